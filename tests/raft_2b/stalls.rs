//! Stage 2B: log replication on servers whose threads stall at random.

use std::time::Duration;

use harness::Cluster;
use labrpc::Stalls;

/// Stalls long enough for a leader to replace a whole log between two of a thread's steps.
const WHILE_DEPOSED: Stalls =
    Stalls { one_in: 20, span: Duration::from_millis(1)..Duration::from_millis(200) };

/// Stalls that last longer than the round trip needed to commit a command.
const WHILE_BUSY: Stalls = Stalls { one_in: 40, span: Duration::from_millis(2)..Duration::from_millis(60) };

/// An isolated leader accepts commands that are never committed. When it rejoins, more commands
/// arrive while the new leader replaces the old leader's log.
pub(crate) fn starts(cluster: &mut Cluster) {
    cluster.one(3);
    for stalls in cluster.stalls_by_round(3, WHILE_DEPOSED) {
        let old = cluster.check_settled();
        cluster.disconnect(old);
        cluster.start_many(old, 8);
        cluster.one(2);
        cluster.stall(old, stalls);
        for _ in 0..4 {
            let command = cluster.fresh_command();
            cluster.begin_start(old, &command);
        }
        cluster.connect(old);
        for _ in 0..10 {
            let command = cluster.fresh_command();
            cluster.begin_start(old, &command);
            cluster.sleep_some(1..25);
        }
        cluster.end_stalls();
        cluster.check_settled();
    }
    cluster.one(3);
}

/// Commands arrive while threads stall, and then stop arriving. Every committed command must still be applied.
pub(crate) fn applies(cluster: &mut Cluster) {
    cluster.one(3);
    for stalls in cluster.stalls_by_round(7, WHILE_BUSY) {
        cluster.stall_all(&stalls);
        for _ in 0..4 {
            cluster.start_with_leaders(1);
            cluster.sleep_some(1..30);
        }
        cluster.end_stalls();
        cluster.check_committed_is_applied();
    }
    cluster.one(3);
}
