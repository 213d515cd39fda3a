//! The graded tests of stage 4A: keys sharded across several groups. No shard migrates yet.
//!
//! `ShardCluster` provides the methods that the tests call. Every run ends with a read of all keys and a
//! linearizability check.

#![cfg(all(feature = "shard", in_catalog = "shard_4a"))]

mod rules;

use std::time::Duration;

use harness::shard::{Setup, X, Y, Z};
use harness::{Graded, Load, rule};
use labrpc::{Effect, Leg};
use labshard::{ExecuteArgs, InstallArgs, SHARDS};

// The `#[test]` functions, one for each of the stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/shard_4a.rs"));

const TWO: Setup = Setup::of(&[X, Y]);
const THREE: Setup = Setup::of(&[X, Y, Z]);

/// Two clients get, put and append on several keys per shard, starting before the first configuration exists.
fn three_groups(test: Graded) {
    test.with_groups(THREE, |store| {
        let load = Load { keys: 16, puts: 0.3, ..Load::default() };
        let busy = store.work_for(&store.new_clients(2), load, Duration::from_millis(1_000));
        store.open(&[X, Y, Z]);
        store.sleep_ms(400);
        store.stop_work(busy);
    });
}

/// One group is down. Operations on its keys block, while all other keys are served.
fn one_group_down(test: Graded) {
    test.with_groups(THREE, |store| {
        let owners = store.change(&store.new_controller(), &[X, Y, Z]).owners;
        let (patient, other) = (store.new_client(), store.new_client());
        store.append(&patient, 0..SHARDS);
        let shard = store.random().below(SHARDS as u64) as usize;
        store.switch_off(owners[shard]);
        let waiting = store.begin_append(&patient, shard);
        store.append(&other, (0..SHARDS).filter(|&served| owners[served] != owners[shard]));
        store.sleep_ms(2_000);
        store.switch_on(owners[shard]);
        store.wait(waiting);
    });
}

/// The network drops 10% of all messages, starting before the first configuration.
fn unreliable(test: Graded) {
    test.with_groups(TWO, |store| {
        store.make_unreliable();
        store.open(&[X, Y]);
        let busy = store.work_for(&store.new_clients(4), store.usual_load(), Duration::from_millis(1_100));
        store.sleep_ms(1_100);
        store.heal();
        store.stop_work(busy);
    });
}

/// Each group's leader is partitioned from its followers. Clients can still reach it, and must find the new leader.
/// Finally, leaders are re-elected while work from their earlier term is pending.
fn leaders_change(test: Graded) {
    test.with_groups(TWO, |store| {
        store.open(&[X, Y]);
        let clients = store.new_clients(3);
        for group in [X, Y] {
            let leader = store.group(group).check_one_leader();
            let busy = store.work(&clients);
            store.sleep_ms(120);
            store.group(group).disconnect(leader);
            store.sleep_ms(500);
            store.stop_work(busy);
            store.heal();
        }
        store.re_elections();
    });
}

/// Most client requests and Installs are duplicated, with a delay of up to a second.
fn late_duplicates(test: Graded) {
    test.with_groups(TWO, |store| {
        let again = Effect::Duplicate { chance: 0.8, delay: Duration::ZERO..Duration::from_secs(1) };
        store.affect::<InstallArgs>(Leg::Request, again.clone());
        store.affect::<ExecuteArgs>(Leg::Request, again);
        store.open(&[X, Y]);
        let busy = store.work(&store.new_clients(3));
        store.sleep_ms(550);
        store.stop_work(busy);
        store.sleep_ms(1_000);
    });
}

/// A client must cache the configuration. Reading it for every operation would make the configuration store a
/// bottleneck for all groups.
fn list_read_seldom(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        const WRITES: usize = 40;
        store.configure("1 XYZXYZXY");
        let client = store.new_client();
        store.append(&client, 0..SHARDS);
        let before = client.list_reads();
        store.append(&client, (0..SHARDS).cycle().take(WRITES));
        let reads = client.list_reads() - before;
        store.expect(
            store.about(rule::LIST_READ_SELDOM, [client.node]),
            "C0 caches the configuration",
            reads <= WRITES / 4,
            format_args!(
                "C0 read the configuration log {reads} times for {WRITES} writes, although it had not changed"
            ),
        );
    });
}

/// An operation takes no longer than in lab 3, and no request is forgotten while the handler of another one stalls.
fn speed(test: Graded) {
    test.with_groups(TWO, |store| {
        let owners = store.change(&store.new_controller(), &[X, Y]).owners;
        store.measure_speed(&store.new_client(), &Vec::from_iter(0..SHARDS));
        store.time_bursts(owners[0], 0);
    });
}
