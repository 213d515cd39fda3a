//! Stage 2E: reads on a leader that relies on clocks, under clock drift.
//!
//! A design that does not rely on clocks passes regardless of drift.

use std::time::Duration;

use harness::{Cluster, node_of};
use labraft::ServerId;
use labrpc::{Effect, Leg, LinkRule, Links};

/// The clock drift that the `read_index` contract allows for, in parts per million: 20% fast or slow.
const DRIFT: i64 = 200_000;

/// A server that does not hear from a leader starts an election within this time. With PreVote, it never starts one
/// while another server still hears from the leader.
const STANDS_WITHIN: Duration = Duration::from_secs(2);

/// The longest lease in any design expires well within this time.
const READS_FOR: Duration = Duration::from_millis(700);

/// A leader can reach only one of its two followers. The other starts an election, and the leader is isolated at that
/// moment, so a lease confirmed by the first follower has not yet expired when the new leader commits.
pub(crate) fn drifting(cluster: &mut Cluster) {
    for _ in 0..4 {
        let leader = cluster.check_reads();
        let (near, far) = ((leader + 1) % 3, (leader + 2) % 3);
        cluster.drift(leader, -DRIFT);
        cluster.drift(near, DRIFT);
        cluster.drift(far, DRIFT);
        if cluster.faults().chance(0.5) {
            answer_late(cluster, near, leader);
        }
        cluster.cut(leader, far);
        cluster.cut(far, leader);
        replace(cluster, leader, near, far);
        cluster.heal();
        (0..3).for_each(|server| cluster.drift(server, 0));
    }
    cluster.check_reads();
}

/// Delays a follower's replies enough that a lease measured from their arrival would last too long.
fn answer_late(cluster: &mut Cluster, follower: ServerId, leader: ServerId) {
    let effect =
        Effect::ExtraDelay { chance: 1.0, delay: Duration::from_millis(100)..Duration::from_millis(300) };
    cluster.add_rule(LinkRule {
        links: Links::One(node_of(follower), node_of(leader)),
        kinds: cluster.kinds("AppendEntries"),
        leg: cluster.leg(Leg::Reply),
        effect,
    });
}

/// Partitions `leader` from `near` as soon as `near` changes term, or once it is clear that the term will not change.
/// Submits a command to the new leader while reading continuously from the old one.
fn replace(cluster: &mut Cluster, leader: ServerId, near: ServerId, far: ServerId) {
    let old = cluster.get_state(near).map(|(term, _)| term);
    let end = cluster.now() + STANDS_WITHIN;
    while cluster.get_state(near).map(|(term, _)| term) == old && cluster.now() < end {
        cluster.sleep(Duration::from_millis(1));
    }
    // Replies that are in flight still arrive.
    cluster.cut(leader, near);
    let (end, mut reads, mut led) = (cluster.now() + READS_FOR, Vec::new(), None);
    while cluster.now() < end {
        for server in [near, far] {
            let state = cluster.get_state(server).filter(|(_, leads)| *leads);
            if state.is_some() && state != led {
                cluster.start_many(server, 1);
                led = state;
            }
        }
        reads.push(cluster.begin_read(leader));
        cluster.sleep(Duration::from_millis(2));
    }
    reads.iter().for_each(|read| _ = cluster.wait_read(read));
}
