//! Sends a get to an isolated leader whose last replies from its peers were delayed.

use std::fmt::Debug;
use std::time::Duration;

use harness_core::limits::POLL_INTERVAL;
use harness_core::rule;
use kv_types::WrongLeader;
use labrpc::Request;

use super::ServiceScript;

/// Other checkpoints report a handler that takes longer.
const REPLIED_WITHIN: Duration = Duration::from_secs(1);

/// What the delayed replies answer.
#[derive(Clone, Copy, Debug)]
enum Held {
    Write,
    Get,
    Heartbeat,
    Vote,
    /// A write, whose replies arrive in time, but stall their threads.
    Stalled,
}

impl ServiceScript {
    /// Checks that S0 serves no get once a new leader could have completed a write, however late its last replies arrive.
    /// `write` and `get` build the first request of a client. `is_served` is false for a rejection. S0 is left isolated.
    pub fn sweep_late_replies<T: Clone + 'static, U: Clone + Debug + 'static, W, G>(
        &mut self,
        write: fn(u64) -> W,
        get: fn(u64) -> G,
        is_served: fn(&U) -> bool,
    ) where
        W: Request<Reply = Result<T, WrongLeader>> + Clone + Debug,
        G: Request<Reply = Result<U, WrongLeader>> + Clone + Debug,
    {
        let mut failover = Duration::MAX;
        let cases = [Held::Vote, Held::Heartbeat, Held::Get, Held::Write, Held::Stalled, Held::Stalled];
        for (client, held) in (0xe1..).step_by(3).zip(cases) {
            let deposed = self.raft.now();
            let term = self.raft.depose();
            self.raft.release();
            self.raft.elect_after(term);
            self.ask(&write(client));
            failover = failover.min(self.raft.now() - deposed);
            match held {
                Held::Write | Held::Stalled => _ = self.send(&write(client + 1)),
                Held::Get => _ = self.send(&get(client + 1)),
                Held::Heartbeat => {}
                Held::Vote => _ = self.raft.depose(),
            }
            self.raft.hold_all_replies();
            let begin_read = || self.send(&get(client + 2));
            let read = match held {
                Held::Stalled => self.raft.read_after_stall(failover, begin_read),
                _ => self.raft.read_after_failover(&format!("{held:?}"), failover, begin_read),
            };
            self.raft.wait_until(REPLIED_WITHIN, POLL_INTERVAL, || read.is_over());
            if let Some(Ok(reply)) = read.answer()
                && is_served(&reply)
            {
                self.fail_on_reply(
                    &read,
                    rule::OPERATION_NEEDS_MAJORITY,
                    "S0 replies WrongLeader: a new leader may have changed the value",
                    format_args!(
                        "S0 replied {reply:?} to {}, although no peer had heard from S0 for {} ms.\nEarlier in this run, that \
                         was long enough to elect a leader and complete a write.",
                        read.call,
                        failover.as_millis()
                    ),
                );
            }
        }
    }
}
