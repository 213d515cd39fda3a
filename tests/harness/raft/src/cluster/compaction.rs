//! Log compaction: every server discards the entries that its service's snapshots cover.

use harness_core::limits::{AGREED_POLL, AGREED_WITHIN};
use harness_core::{Deadline, rule};
use raft_types::Index;

use super::Cluster;

impl Cluster {
    /// Checks that every server that has applied `entry` has compacted its log on disk. `snapshots` has the index of
    /// each service's last snapshot before that entry was submitted, so a server may postpone saving a snapshot until
    /// it saves another entry.
    pub(super) fn check_compacted(&self, snapshots: &[Index], entry: Index) {
        for (server, &index) in snapshots.iter().enumerate() {
            let is_due = || self.applied(server) >= entry && self.running().contains(&server);
            let behind = || self.monitor.saved_snapshot(server).filter(|&saved| saved < index && is_due());
            let deadline = || Deadline::new(self.world(), [self.node(server)], AGREED_WITHIN);
            if behind().is_none() || deadline().wait_until(AGREED_POLL, || behind().is_none()) {
                continue;
            }
            self.fail(
                self.about(rule::LOG_IS_CUT, [server]),
                format_args!("S{server} saves a state whose snapshot covers entries up to {index}"),
                format_args!(
                    "S{server}'s service took a snapshot up to entry {index}, but more than {} s later the log on \
                     S{server}'s disk still begins at entry {}",
                    AGREED_WITHIN.as_secs(),
                    behind().unwrap_or_default() + 1
                ),
            );
        }
    }
}
