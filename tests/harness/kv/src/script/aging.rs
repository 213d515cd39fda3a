//! Checks that a service forgets nothing with time or with use, and that it keeps no history.

use harness_core::cases::{LONG_TIME, MANY, is_extreme};
use harness_core::limits::{OPERATION_WITHIN, SCRIPT_POLL};
use harness_core::rule::Rule;
use kv_types::WrongLeader;
use labrpc::Request;

use super::server::ServiceScript;

/// The number of clients whose requests are sent together. A Raft may commit only once per heartbeat.
const GROUP_SIZE: usize = 20;

/// The rounds of requests before a snapshot is first measured, and between the two measurements. A design may keep a
/// fixed number of old requests.
const WARM_UP: u64 = 50;
const ROUNDS: u64 = 300;

/// By how many bytes a snapshot may grow: numbers get longer, and a request may be under way.
const GROWTH_MAX: usize = 600;

impl ServiceScript {
    /// On one seed in ten, lets two minutes pass, and then executes a write for each of about a thousand new clients.
    /// Returns a phrase for a report, which is empty on other seeds.
    pub fn age<T: Clone + 'static, R>(&self, write: impl Fn(u64) -> R) -> String
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone,
    {
        self.age_by("writes", |clients| {
            for &client in clients {
                self.ask(&write(client));
            }
        })
    }

    /// Like [`ServiceScript::age`], for the requests that fill the table under test. `act` gets the IDs of a few clients
    /// at a time, and `what` names their requests.
    pub fn age_by(&self, what: &str, act: impl Fn(&[u64])) -> String {
        if !is_extreme(self.raft.world().seed()) {
            return String::new();
        }
        self.probe("state checked after two minutes and a thousand entries");
        self.raft.sleep(LONG_TIME);
        let clients: Vec<u64> = (0x10000..).take(MANY).collect();
        for group in clients.chunks(GROUP_SIZE) {
            act(group);
        }
        format!(", {} s and {MANY} {what} later", LONG_TIME.as_secs())
    }

    /// Like [`ServiceScript::ask`], for concurrent requests of different clients.
    pub fn ask_all<T: Clone + 'static, R>(&self, requests: impl IntoIterator<Item = R>) -> Vec<T>
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone,
    {
        let calls: Vec<_> = requests.into_iter().map(|args| (self.send(&args), args)).collect();
        self.raft.wait_until(OPERATION_WITHIN, SCRIPT_POLL, || calls.iter().all(|(sent, _)| sent.is_over()));
        let reply = |(sent, args): &(super::Sent<_>, R)| {
            sent.answer().and_then(Result::ok).unwrap_or_else(|| self.ask(args))
        };
        calls.iter().map(reply).collect()
    }

    /// On one seed in ten, checks that the snapshot does not grow with requests that leave the state as large as it was.
    /// `round` sends some of them, and gets a number from 1; `what` names them. The limit must be 1,000 bytes.
    pub fn check_keeps_no_history(&self, rule: Rule, what: &str, round: impl Fn(u64)) {
        let Some([before, after]) = self.snapshot_growth(round) else { return };
        self.raft.expect(
            rule,
            format_args!("the snapshot grows by at most {GROWTH_MAX} bytes"),
            false,
            format_args!(
                "the snapshot keeps growing: from {before} to {after} bytes, during {ROUNDS} rounds of {what}.\n\
                 They came from one client, and added no key."
            ),
        );
    }

    /// The sizes of the snapshot before and after many rounds, if it has grown with them. Only one seed in ten tries.
    pub fn snapshot_growth(&self, round: impl Fn(u64)) -> Option<[usize; 2]> {
        if !is_extreme(self.raft.world().seed()) {
            return None;
        }
        let saved = self.raft.disk();
        let start = saved.last_included.index + saved.log.len();
        let mut number = 0;
        while number < WARM_UP || self.raft.disk().last_included.index <= start + GROUP_SIZE {
            // Another test charges a service that takes no snapshots.
            if number == ROUNDS {
                return None;
            }
            number += 1;
            round(number);
        }
        let before = self.raft.disk_snapshot().len();
        for more in 1..=ROUNDS {
            round(number + more);
        }
        self.probe("snapshot measured after hundreds of requests");
        let after = self.raft.disk_snapshot().len();
        (after > before + GROWTH_MAX).then_some([before, after])
    }
}
