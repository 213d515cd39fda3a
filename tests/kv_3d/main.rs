//! Stage 3D: compare-and-swap.
//!
//! As in 3A, the harness records and checks every client operation.

#![cfg(all(feature = "kv", in_catalog = "kv_3d"))]

mod rules;

use std::time::Duration;

use harness::{Graded, KvCluster};
use labrpc::{InFlight, Leg, Moment};

// The `#[test]` functions, one for each of this stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/kv_3d.rs"));

/// The log size in bytes at which a server takes a snapshot, as in 3B.
const LIMIT: Option<usize> = Some(1_000);

/// Five clients increment a counter with get and swap, over a network that drops 10% of messages in each direction.
/// The final count equals the number of successful swaps.
fn counter(test: Graded) {
    test.with_service(3, None, |kv| kv.count_up(5, Duration::from_secs(2)));
}

/// Two clients race to swap the same value, and one wins. The leader crashes around the time of the commit, usually
/// before the clients receive their replies, so they must retry. Then swaps and their duplicates run under stalls.
fn lost_answers(test: Graded) {
    test.with_service(3, None, |kv| {
        let clients = kv.new_clients(2);
        let mut value = String::new();
        for round in 0..12 {
            let leader = kv.servers.check_one_leader();
            let (moment, nth) = match kv.servers.faults().below(6) {
                0 => (Moment::AfterSave, 1),
                1 => (kv.servers.sent(Leg::Request, "AppendEntries"), 1),
                2 => (kv.servers.sent(Leg::Request, "AppendEntries"), 2),
                _ => (Moment::Sent { leg: Leg::Reply, kind: "Swap" }, 1),
            };
            kv.servers.crash_at(leader, moment, nth, InFlight::Lost);
            let news = [1, 2].map(|place| format!("{round}.{place}"));
            let swaps = [0, 1].map(|place| {
                let swap = kv.begin_swap(clients[place], "0", &value, &news[place]);
                kv.servers.sleep_some(1..15);
                swap
            });
            kv.servers.sleep_some(50..600);
            kv.servers.start1(leader);
            let found = swaps.map(|swap| kv.wait(&swap));
            let won = found.iter().position(|found| *found == Some(value.clone()));
            value = won.map_or(value, |place| news[place].clone());
        }
        // A crash that is still scheduled would leave its server down.
        (0..3).for_each(|server| kv.servers.world().forget_crashes(harness::node_of(server)));
        kv.heal();
        // The values recur, so a swap that is executed twice can succeed twice.
        kv.stall_operations(&[
            KvCluster::begin_get,
            |kv, client, key| kv.begin_swap(client, key, "", "held"),
            |kv, client, key| kv.begin_swap(client, key, "held", ""),
        ]);
    });
}

/// Fifteen seconds of random faults while clients swap values and servers take snapshots.
fn swap_storm(test: Graded) {
    test.with_any_service(LIMIT, |kv| kv.storm_over_swaps(Duration::from_secs(15), 20));
}

/// Like `3b::random_requests`, with swaps.
#[allow(dead_code, reason = "a course's catalogue may lack this test")]
fn random_requests(test: Graded) {
    test.with_swap_model();
}
