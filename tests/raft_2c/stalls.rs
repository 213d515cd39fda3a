//! Stage 2C: persistence on servers whose threads stall at random.

use std::time::Duration;

use harness::Cluster;
use labrpc::Stalls;

/// Stalls that last longer than a round trip to a majority.
const STALLS: Stalls = Stalls { one_in: 40, span: Duration::from_millis(1)..Duration::from_millis(200) };

/// Threads stall and servers crash while only two of three servers are connected, so the leader's own replica counts.
pub(crate) fn saves(cluster: &mut Cluster) {
    cluster.one(3);
    for stalls in cluster.stalls_by_round(4, STALLS) {
        let leader = cluster.check_settled();
        let away = (leader + 1 + cluster.faults().below(2) as usize) % 3;
        cluster.disconnect(away);
        cluster.stall_all(&stalls);
        for _ in 0..6 {
            cluster.start_everywhere();
            cluster.sleep_some(5..60);
        }
        let crashed = cluster.faults().below(3) as usize;
        cluster.crash1(crashed);
        cluster.connect(away);
        cluster.sleep_some(50..500);
        cluster.start1(crashed);
        cluster.end_stalls();
        cluster.check_settled();
    }
    cluster.one(3);
}
