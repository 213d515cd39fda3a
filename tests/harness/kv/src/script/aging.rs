//! Checks that a service forgets nothing with time or with use.

use harness_core::cases::{LONG_TIME, MANY, is_extreme};
use labkv::WrongLeader;
use labrpc::Request;

use super::server::ServiceScript;

impl ServiceScript {
    /// On one seed in ten, lets two minutes pass, and then executes a write for each of about a thousand new clients.
    /// Returns a phrase for a report, which is empty on other seeds.
    pub fn age<T: Clone + 'static, R>(&self, write: impl Fn(u64) -> R) -> String
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone,
    {
        if !is_extreme(self.raft.world().seed()) {
            return String::new();
        }
        self.probe("state checked after two minutes and a thousand entries");
        self.raft.sleep(LONG_TIME);
        (0..MANY as u64).for_each(|client| _ = self.ask(&write(0x10000 + client)));
        format!(", {} s and {MANY} writes later", LONG_TIME.as_secs())
    }
}
