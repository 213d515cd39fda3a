//! Catch-up: a lagging follower receives the entries that all other servers have.

use harness_core::Violation;
use harness_core::limits::{AGREED_AT_LAST, AGREED_POLL, POLL_INTERVAL};
use labraft::{EntryId, Index, ServerId};

use super::Cluster;

/// The outcome of waiting for a follower.
enum Waited {
    Reached,
    /// The leader was deposed, and may not have sent the entry.
    LeaderChanged,
    /// All other servers have the entry, so the follower should also have it.
    Behind,
    /// Other servers also lack the entry, so the follower is not at fault.
    NotCommitted,
}

impl Cluster {
    /// Commits fresh commands until `follower` has applied one of them. Fails the run if only the follower lags;
    /// `explain` then builds the violation from the follower's and the other servers' last applied indexes.
    pub fn check_catches_up(&mut self, follower: ServerId, explain: impl Fn(Index, Index) -> Violation) {
        let deadline = self.deadline(AGREED_AT_LAST);
        while !deadline.has_passed() {
            let connected = self.connected();
            let command = self.fresh_command();
            let leader = self.latest_leader_of(&connected);
            let Some(started) = leader.and_then(|leader| self.start(leader, &command)) else {
                self.check_progress_of(&connected);
                self.sleep(POLL_INTERVAL);
                continue;
            };
            let leader = leader.expect("it accepted a command");
            match self.wait_for_follower(follower, leader, started) {
                Waited::Reached => return,
                Waited::LeaderChanged => {}
                Waited::Behind => self.end_run(explain(self.applied(follower), started.index)),
                Waited::NotCommitted => break,
            }
        }
        // This fails the run and reports why the cluster cannot reach agreement.
        self.one(self.len());
    }

    fn wait_for_follower(&mut self, follower: ServerId, leader: ServerId, started: EntryId) -> Waited {
        let EntryId { index, term } = started;
        let begun = self.now();
        loop {
            if self.applied(follower) >= index {
                return Waited::Reached;
            }
            if self.get_state(leader) != Some((term, true)) {
                return Waited::LeaderChanged;
            }
            let fair = self.fault_free_since().map(|fair| fair.max(begun));
            if fair.is_some_and(|since| self.now() - since > self.bound_for(index)) {
                let others = self.n_committed(index);
                return if others + 1 == self.len() { Waited::Behind } else { Waited::NotCommitted };
            }
            self.sleep(AGREED_POLL);
        }
    }
}
