//! Stage 2D: snapshots on servers whose threads stall at random.

use std::time::Duration;

use harness::Cluster;
use labrpc::Stalls;

/// Stalls that last longer than it takes to commit two commands, by which time a newer snapshot exists.
const STALLS: Stalls = Stalls { one_in: 30, span: Duration::from_millis(5)..Duration::from_millis(100) };

/// A follower that is far behind receives a snapshot while threads stall and the services take newer ones.
pub(crate) fn snapshots(cluster: &mut Cluster) {
    cluster.snapshot_every(2);
    cluster.one(3);
    for stalls in cluster.stalls_by_round(5, STALLS) {
        let leader = cluster.check_settled();
        let behind = (leader + 1) % 3;
        cluster.disconnect(behind);
        cluster.start_with_leaders(6);
        cluster.one(2);
        cluster.stall_all(&stalls);
        cluster.connect(behind);
        for _ in 0..12 {
            cluster.start_with_leaders(2);
            cluster.sleep_some(1..25);
        }
        cluster.end_stalls();
        cluster.check_committed_is_applied();
    }
    cluster.one(3);
}
