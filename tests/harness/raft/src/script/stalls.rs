//! Stalls S0's threads, so that they act on stale state.
//!
//! A stall can make a correct follower start an election, and a correct leader step down because it has not heard
//! from a majority. A script that stalls S0 therefore uses [`Script::append_as_leader`] and
//! [`Script::start_unless_deposed`].

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::AGREED_POLL;
use harness_core::nemesis::StallTarget;
use harness_core::node_of;
use labrpc::Leg;
use raft_types::{Command, EntryId};

use super::{S0, Script};

/// How often a script checks whether S0's threads have resumed. This is also a suitable heartbeat interval for its
/// peers.
const LOOK: Duration = Duration::from_millis(100);

impl Script {
    /// While `meanwhile` runs, stalls about half of the S0 threads that receive a message with the given leg and
    /// kind. Each thread stalls for `stall` within its next few steps. After any other such reply, the next thread of S0 to
    /// run stalls instead, because the reply may have been passed to it.
    pub fn stall_over(&self, leg: Leg, kind: &'static str, stall: Duration, meanwhile: impl FnOnce()) {
        let target = StallTarget { node: node_of(S0), kind, leg, span: stall };
        self.targeted_stalls.begin(target);
        meanwhile();
        self.targeted_stalls.end(target);
    }

    /// Skips `skipped` of S0's unlocks, and stalls the thread that makes the next one. Returns when that stall will end, or
    /// `None` if S0 does not unlock that often `within` this time.
    pub fn stall_at_unlock(&self, skipped: u64, stall: Duration, within: Duration) -> Option<Duration> {
        let end = Rc::new(Cell::new(None));
        let noted = end.clone();
        let world = self.world().clone();
        let unlocks = Cell::new(0);
        self.world().stall_after_unlocks(move |node, _| {
            if node != node_of(S0) || unlocks.replace(unlocks.get() + 1) != skipped {
                return None;
            }
            noted.set(Some(world.now() + stall));
            Some(stall)
        });
        let limit = self.now() + within;
        while end.get().is_none() && self.now() < limit {
            self.sleep(AGREED_POLL);
        }
        self.world().stall_after_unlocks(|_, _| None);
        end.get()
    }

    /// Submits `command` to S0 on a thread that stalls for `stall` within its next few steps.
    pub fn stall_over_start(&self, command: Command, stall: Duration) {
        let targeted_stalls = self.targeted_stalls.clone();
        self.sent_entries.forget_log();
        self.server.begin_start(self.world(), command, move || targeted_stalls.stall_here(stall), |_| ());
    }

    /// Like [`Script::start_as_leader`], but returns `None` if S0 is no longer leader and has been stalled since the
    /// script elected it.
    pub fn start_unless_deposed(&self, command: &Command) -> Option<EntryId> {
        let started = self.start(command);
        if started.is_none() && self.stalled_time() == self.stalled_when_elected {
            self.fail_as_not_leader(command);
        }
        started
    }

    /// The total time during which at least one of S0's threads has been stalled.
    pub fn stalled_time(&self) -> Duration {
        self.now() - self.world().running_time(node_of(S0))
    }

    /// Waits until none of S0's threads is stalled, and then a little longer. Calls `meanwhile` every 100 ms.
    pub fn wait_for_stalls(&self, mut meanwhile: impl FnMut()) {
        let mut left = 3;
        while left > 0 {
            meanwhile();
            self.sleep(LOOK);
            left = if self.world().stalled_threads(node_of(S0)) > 0 { 3 } else { left - 1 };
        }
    }
}
