//! The graded tests of stage 4D: two-phase commit. Coordinators never crash, and shards never move.
//!
//! The harness checks every vote and commit, and that the history is strictly serializable, so most tests only set up a
//! scenario.

#![cfg(all(feature = "shard", in_catalog = "shard_4d"))]

mod rules;

use std::time::Duration;

use harness::shard::{Decisions, Setup, ShardCluster, X, Y, expect, get};
use harness::{Graded, Load, TRANSACTION_TIME};
use labrpc::{Effect, InFlight, Leg, Moment, Request};
use labshard::transactions::{PrepareArgs, ResolveArgs};

// The `#[test]` functions, one for each of the stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/shard_4d.rs"));

/// Shards 0 to 3 are on X, and shards 4 to 7 on Y.
const SPLIT: &str = "1 XXXXYYYY";

/// A load in which about every other transaction meets a lock.
const BUSY: Load = Load { keys: 6, gets: 0.3, puts: 0.3, rest: Duration::from_millis(40) };

fn with_two_groups(test: Graded, body: fn(&mut ShardCluster)) {
    test.with_transactions(Setup::of(&[X, Y]), Decisions::Optional, body);
}

/// Runs the seed's profile of `load` on `clients` clients for this many milliseconds.
fn run_load(store: &ShardCluster, clients: usize, load: Load, milliseconds: u64) {
    let coordinators = store.coordinate(clients, load, Duration::from_millis(milliseconds));
    store.sleep_ms(milliseconds);
    store.stop_coordinators(coordinators);
}

/// One client appends to keys in both groups. Another reads those keys in a transaction, and a third one at a time.
fn atomic_writes(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let [writer, reader, plain] = [(); 3].map(|()| store.new_client());
        let writes = store.begin_transactions(&writer, (0..8).map(|_| store.appends(&[1, 5])).collect());
        let reads = store.begin_transactions(&reader, vec![vec![get("k5"), get("k1")]; 8]);
        (0..8).for_each(|_| store.read(&plain, &[1, 5, 1]));
        [writes, reads].into_iter().for_each(|calls| _ = store.wait(calls));
    });
}

/// Five clients append to the same two keys, in both orders. All of their transactions commit.
fn hot_keys(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let begin = |(client, order): (_, &[_; 2])| {
            store.begin_transactions(client, (0..4).map(|_| store.appends(order)).collect())
        };
        let clients = store.new_clients(5);
        let calls = Vec::from_iter(clients.iter().zip([[1, 5], [5, 1]].iter().cycle()).map(begin));
        calls.into_iter().for_each(|calls| _ = store.wait(calls));
    });
}

/// Two clients each expect one key to be empty and append to the other, so only one may commit. Then four clients keep
/// reading a few keys and writing them back.
fn read_modify_write(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let clients = store.new_clients(2);
        clients.iter().for_each(|client| store.read(client, &[1, 5]));
        let calls = [(0, "k1", "k5"), (1, "k5", "k1")].map(|(client, read, written)| {
            store.begin_transaction(&clients[client], vec![expect(read, ""), store.unique_append(written)])
        });
        calls.into_iter().for_each(|call| _ = store.wait(call));
        run_load(store, 4, Load { keys: 3, gets: 0.1, puts: 0.9, ..BUSY }, 800);
    });
}

/// Transactions of all shapes and sizes, between gets and appends. On odd seeds, the servers' threads stall.
fn mixed_load(test: Graded) {
    with_two_groups(test, |store| {
        store.open(&[X, Y]);
        if store.seed() % 2 == 1 {
            store.stall(60);
        }
        run_load(store, 4, BUSY, 1_200);
    });
}

/// The network drops 10% of all messages, and half of the replies to Prepare or to Resolve.
fn unreliable(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        store.make_unreliable();
        match store.seed() % 2 {
            0 => store.affect::<PrepareArgs>(Leg::Reply, Effect::Lose(0.5)),
            _ => store.affect::<ResolveArgs>(Leg::Reply, Effect::Lose(0.5)),
        }
        let coordinators = store.coordinate(3, BUSY, Duration::from_secs(3));
        store.sleep_ms(3_000);
        store.heal();
        store.stop_coordinators(coordinators);
    });
}

/// Most Prepares and Resolves arrive a second time, after their transaction has ended.
fn late_duplicates(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let late = Effect::Duplicate { chance: 0.7, delay: Duration::ZERO..Duration::from_secs(1) };
        store.affect::<PrepareArgs>(Leg::Request, late.clone());
        store.affect::<ResolveArgs>(Leg::Request, late);
        run_load(store, 3, BUSY, 1_000);
        store.sleep_ms(1_000);
    });
}

/// Each group's leader crashes while it persists or acknowledges a Prepare, and its successor during a Resolve.
fn leaders_crash(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let clients = store.new_clients(2);
        for kind in [PrepareArgs::KIND, ResolveArgs::KIND] {
            for group in [X, Y] {
                let leader = store.group(group).check_one_leader();
                let [moment, nth, fate] = [0..4, 1..4, 0..2].map(|range| store.random().range(range));
                let moment = match moment {
                    0 => Moment::BeforeSave,
                    1 => Moment::AfterSave,
                    _ => Moment::Sent { leg: Leg::Reply, kind },
                };
                let in_flight = [InFlight::Delivered, InFlight::Lost][fate as usize];
                store.group(group).crash_at(leader, moment, nth as u32, in_flight);
            }
            let begin =
                |client| store.begin_transactions(client, (0..3).map(|_| store.appends(&[1, 5])).collect());
            Vec::from_iter(clients.iter().map(begin)).into_iter().for_each(|calls| _ = store.wait(calls));
            store.heal();
        }
    });
}

/// One client runs transactions on two shards, without faults or conflicts.
fn speed(test: Graded) {
    const TRANSACTIONS: u32 = 12;
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        store.read(&client, &[1, 5]);
        let calls =
            store.begin_transactions(&client, (0..TRANSACTIONS).map(|_| store.appends(&[1, 5])).collect());
        let begun = calls.begun;
        _ = store.wait(calls);
        store.measure(TRANSACTION_TIME, (store.now() - begun) / TRANSACTIONS);
    });
}
