//! Stage 2B: gives a cluster a history before a test measures its costs. Threads left over from earlier terms, or a
//! backoff that is never reset, cost nothing in a new cluster.

use std::time::Duration;

use harness::{CALLS_RETURN_WITHIN, Cluster};

/// Enough for each of three servers to lead about three times.
const FAILOVERS: usize = 8;

/// Long enough for hundreds of calls to fail.
const OUTAGE: Duration = Duration::from_secs(20);

/// On one seed in ten, takes the cluster through several failovers and a long outage, and lets it recover.
pub(super) fn age_on_some_seeds(cluster: &mut Cluster) {
    if cluster.world().seed() % 10 != 3 {
        return;
    }
    let servers = cluster.len();
    for _ in 0..FAILOVERS {
        let leader = cluster.check_settled();
        cluster.disconnect(leader);
        cluster.one(servers - 1);
        cluster.connect(leader);
        cluster.one(servers);
    }
    let leader = cluster.check_settled();
    (0..servers).for_each(|server| cluster.disconnect(server));
    cluster.sleep(OUTAGE);
    cluster.heal();
    cluster.check_settled();
    cluster.one(servers);
    // This is the server whose heartbeats failed during the outage.
    cluster.have_lead(leader);
    cluster.sleep(CALLS_RETURN_WITHIN);
    cluster.one(servers);
    cluster.context().note_setup(|| {
        format!("the run began with {FAILOVERS} leader isolations and an outage of {} s", OUTAGE.as_secs())
    });
}
