//! Stage 2A: elections among servers whose threads stall at random.

use std::time::Duration;

use harness::Cluster;
use labrpc::Stalls;

/// Stalls long enough for a new term to begin between two of a candidate's steps.
const STALLS: Stalls = Stalls { one_in: 25, span: Duration::from_millis(1)..Duration::from_millis(700) };

/// Threads stall while leaders are isolated and rejoin. Servers whose elections failed rejoin with higher terms.
/// Throughout, the harness polls every server to see whether it claims to be leader.
pub(crate) fn elections(cluster: &mut Cluster) {
    cluster.check_settled();
    for stalls in cluster.stalls_by_round(3, STALLS) {
        cluster.stall_all(&stalls);
        let asking = cluster.keep_asking();
        for _ in 0..4 {
            let cut_off = cluster.faults().below(3) as usize;
            cluster.disconnect(cut_off);
            cluster.sleep_some(300..1_200);
            cluster.connect(cut_off);
            cluster.sleep_some(0..300);
        }
        drop(asking);
        cluster.end_stalls();
        cluster.check_settled();
    }
}
