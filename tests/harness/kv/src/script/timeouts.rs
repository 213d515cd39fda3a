//! Races between a handler's timeout and the commit of its entry.

use std::fmt::Debug;
use std::time::Duration;

use harness_core::limits::LET_GO_WITHIN;
use harness_core::node_of;
use kv_types::WrongLeader;
use labrpc::Request;

use super::ServiceScript;

/// Longer than it takes to commit and apply an entry.
const STALL: Duration = Duration::from_millis(300);

/// Longer than the variation in a request's round trip.
const MARGIN: Duration = Duration::from_millis(12);

/// The interval at which the script polls a handler.
const POLL: Duration = Duration::from_millis(4);

impl ServiceScript {
    /// Commits an entry after its handler has timed out, but before the handler can act on that. `first` measures the
    /// handler's timeout, and `second` runs into the race. S0 must then execute both.
    pub fn commit_at_timeout<T: Clone + 'static, R>(&self, first: &R, second: &R)
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone + Debug,
    {
        let (world, server) = (self.raft.world(), node_of(0));
        self.raft.hold_all_replies();
        let sent = self.send(first);
        self.raft.wait_until(LET_GO_WITHIN, POLL, || sent.is_over());
        let timeout = self.raft.now() - sent.begun;
        self.raft.release();
        self.ask(first);

        self.raft.hold_all_replies();
        let sent = self.send(second);
        // A handler may wake up several times. Even seeds aim at its last wake-up, and odd seeds at its first.
        let is_last = world.seed().is_multiple_of(2);
        self.raft.sleep(if is_last { timeout.saturating_sub(MARGIN).max(MARGIN) } else { MARGIN });
        world.stall_handlers(server, R::KIND, STALL);
        self.raft.wait_until(LET_GO_WITHIN, POLL, || sent.is_over() || world.stalled_threads(server) > 0);
        if !sent.is_over() {
            self.context.probe("commit between a handler's timeout and its next step");
        }
        self.raft.release();
        _ = self.wait_let_go(&sent, "its peers' replies, which were delayed, can now reach it");
        self.ask(second);
    }
}
