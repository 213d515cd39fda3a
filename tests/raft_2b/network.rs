//! Stage 2B: log replication with slow, duplicate, reordered and held messages, and under a partial partition.

use std::time::Duration;

use harness::{Graded, node_of};
use labrpc::{Effect, HeldMessage, Kinds, Leg, LinkRule, Links, long_reordering};

use super::SEVERAL_TIMEOUTS;

/// Requests are duplicated and reordered, with delays of up to several seconds. Old messages must not undo new ones.
/// On every other seed, the leader is then replaced over a steadily slow network.
pub(super) fn reordered_appends(test: Graded) {
    test.with_cluster(3, |cluster| {
        cluster.one(3);
        cluster.add_rule(long_reordering(Leg::Request));
        cluster.add_rule(twice());
        for _ in 0..15 {
            cluster.start_with_leaders(3);
            cluster.sleep_some(50..600);
        }
        cluster.heal();
        cluster.one(3);
        if cluster.world().seed() % 2 == 1 {
            cluster.check_slow_failover();
        }
    });
}

/// Acknowledgements are held while leadership changes, and arrive several terms later.
/// Finally, messages and threads are suspended across re-elections and other changes.
pub(super) fn held_acks(test: Graded) {
    test.with_cluster(5, |cluster| {
        cluster.one(5);
        for _ in 0..4 {
            let leader = cluster.check_settled();
            let slow = cluster.faults().below(5) as usize;
            cluster.add_rule(LinkRule {
                links: Links::From(node_of(slow)),
                kinds: cluster.kinds("AppendEntries"),
                leg: cluster.leg(Leg::Reply),
                effect: Effect::Hold,
            });
            cluster.start_many(leader, 4);
            cluster.sleep(Duration::from_millis(20));
            cluster.disconnect(leader);
            cluster.sleep(SEVERAL_TIMEOUTS);
            cluster.connect(leader);
            cluster.sleep(SEVERAL_TIMEOUTS / 2);
            cluster.start_with_leaders(2);
            let chosen = cluster.faults().next_u64();
            cluster.release(|held: &HeldMessage| (held.call ^ chosen).is_multiple_of(2));
            cluster.sleep(Duration::from_millis(100));
            cluster.heal();
            cluster.release(|_| true);
            cluster.one(5);
        }
        cluster.suspensions(false);
    });
}

/// Two servers cannot reach each other, but both can reach all the others. The cluster makes progress whichever
/// server is leader.
pub(super) fn partial_partition(test: Graded) {
    test.with_cluster(5, |cluster| {
        cluster.one(5);
        for _ in 0..3 {
            let leader = cluster.check_settled();
            let other = (leader + 1 + cluster.faults().below(4) as usize) % 5;
            cluster.cut(leader, other);
            cluster.cut(other, leader);
            // The server with no link to the leader repeatedly starts elections, and may depose it.
            for _ in 0..6 {
                cluster.start_with_leaders(2);
                cluster.sleep_some(100..900);
            }
            cluster.heal();
            cluster.one(5);
        }
    });
}

/// Duplicates messages, with a delay of up to a second.
fn twice() -> LinkRule {
    let delay = Duration::ZERO..Duration::from_secs(1);
    LinkRule {
        links: Links::All,
        kinds: Kinds::All,
        leg: None,
        effect: Effect::Duplicate { chance: 0.5, delay },
    }
}
