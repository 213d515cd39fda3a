//! The premise of the tests about snapshots: the logs grow beyond the limit, however compact the commands are.

use harness_core::limits::AGREED_POLL;
use raft_types::ServerId;

use super::{Client, KvCluster};
use crate::service::{LOG_FACTOR_MAX, SNAPSHOT_WITHIN};

impl KvCluster {
    /// Puts at least `count` values. Goes on until each of `servers` has a snapshot that covers an entry from after
    /// this call. The client must reach these servers, and they must reach each other.
    pub fn put_until_snapshot(&mut self, client: Client, key: &str, count: usize, servers: &[ServerId]) {
        let (checks, index) = (self.checks.clone(), self.last_applied());
        let snapshots = checks.snapshots();
        let lacking = || servers.iter().copied().find(|&server| snapshots.lacks(server, index));
        // By then, every log would be too long without a snapshot.
        let enough = snapshots.delivered_bytes() + (LOG_FACTOR_MAX + 1) * checks.limit().unwrap_or(0);
        (0..count).for_each(|_| self.put(client, key));
        while lacking().is_some() && snapshots.delivered_bytes() <= enough {
            let before = self.last_applied();
            self.put(client, key);
            // The checks on the history report a write that bypasses the log.
            if self.last_applied() == before {
                return;
            }
        }
        // A lagging follower gets the time to catch up first.
        self.servers.deadline(5 * SNAPSHOT_WITHIN).wait_until(AGREED_POLL, || lacking().is_none());
        if let Some(server) = lacking() {
            self.context().end_run(snapshots.missing(server, self.last_applied()));
        }
    }

    /// True if any server has a snapshot on its disk.
    pub fn has_snapshot(&self) -> bool {
        (0..self.servers.len()).any(|server| self.snapshot_bytes(server) > 0)
    }

    /// Unless some server has a snapshot, ends all faults and writes until one is due.
    pub fn require_snapshot(&mut self) {
        if !self.has_snapshot() {
            self.heal();
            let client = self.new_client();
            self.put_until_snapshot(client, "filler", 0, &Vec::from_iter(0..self.servers.len()));
        }
    }
}
