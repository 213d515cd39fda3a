//! Sweeps the delay of the last replies that an isolated leader receives before a read.
//!
//! A leader may serve reads from a lease, so the read begins only once a new leader could have completed a write. That
//! failover time depends on the design, and is measured on S0 itself.

use std::time::Duration;

use harness_core::cases::swept_delay;
use harness_core::limits::SCRIPT_POLL;
use labrpc::{Leg, Request};
use raft_types::{AppendEntriesArgs, Term};

use super::{Script, heartbeat};

/// Longer than any heartbeat interval or election timeout.
const HELD_WITHIN: Duration = Duration::from_secs(3);

/// Longer than a round trip.
const ROUND_TRIP: Duration = Duration::from_millis(15);

impl Script {
    /// Makes S0 follow a new leader, which then falls silent. Returns S0's term.
    pub fn depose(&self) -> Term {
        let term = self.get_state().0 + 10;
        self.append_entries(1, heartbeat(term, 1));
        term
    }

    /// Waits for a held reply, and isolates S0. Calls `begin_read` once no peer has heard from S0 for `failover`. The held
    /// replies arrive before or just after that, depending on the seed. `held` names them, for coverage.
    pub fn read_after_failover<T>(
        &self,
        held: &str,
        failover: Duration,
        begin_read: impl FnOnce() -> T,
    ) -> T {
        let (part, delay) = swept_delay(&self.context, failover);
        if self.wait_until(HELD_WITHIN, SCRIPT_POLL, || !self.world().held().is_empty()) {
            self.context.probe(format_args!("delays before a read: {held}, part {part}"));
        }
        self.sleep(ROUND_TRIP);
        self.lose_requests();
        self.sleep(delay.min(failover));
        if delay <= failover {
            self.release_held();
        }
        self.sleep(failover.saturating_sub(delay) + ROUND_TRIP);
        let read = begin_read();
        self.sleep(delay.saturating_sub(failover));
        self.release_held();
        read
    }

    /// Like [`Script::read_after_failover`], but the held replies arrive at once, and the threads that handle them may
    /// stall instead. They resume just before or just after the read begins, depending on the seed.
    pub fn read_after_stall<T>(&self, failover: Duration, begin_read: impl FnOnce() -> T) -> T {
        self.wait_until(HELD_WITHIN, SCRIPT_POLL, || !self.world().held().is_empty());
        self.sleep(ROUND_TRIP);
        self.lose_requests();
        let stall = if self.world().seed().is_multiple_of(2) { failover } else { failover + 2 * ROUND_TRIP };
        self.stall_over(Leg::Reply, AppendEntriesArgs::KIND, stall, || {
            self.release_held();
            self.sleep(ROUND_TRIP);
        });
        self.sleep(failover);
        begin_read()
    }
}
