//! The graded tests of stage 4F: shards migrate and servers take snapshots while transactions are in doubt.

#![cfg(all(feature = "shard", in_catalog = "shard_4f"))]

mod rules;

use std::time::Duration;

use harness::shard::{Client, Decisions, Job, Retried, Returned, Setup, ShardCluster, X, Y, Z};
use harness::{Graded, Load};
use labshard::transactions::{DecideArgs, PrepareArgs, ResolveArgs};

// The `#[test]` functions, one for each of the stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/shard_4f.rs"));

/// The log size in bytes at which servers take a snapshot.
const LIMIT: Option<usize> = Some(1_000);

const TWO: Setup = Setup { limit: LIMIT, ..Setup::of(&[X, Y]) };
const THREE: Setup = Setup { groups: &[X, Y, Z], ..TWO };

const BUSY: Load = Load { keys: 6, gets: 0.3, puts: 0.3, rest: Duration::from_millis(40) };

/// Starts a transaction on shards 1 and 5, and delays its Prepare, Decide or Resolve. Any three consecutive seeds cover
/// all three.
fn begin_delayed(store: &ShardCluster, client: &Client) -> Job<Returned> {
    let operations = store.appends(&[1, 5]);
    store.read(client, &[1, 5]);
    match store.seed() % 3 {
        0 => store.begin_until::<PrepareArgs>(client, operations),
        1 => store.begin_until::<ResolveArgs>(client, operations),
        _ => store.begin_until::<DecideArgs>(client, operations),
    }
}

/// Four clients run transactions during five configuration changes. On odd seeds, the servers' threads stall.
fn during_migrations(test: Graded) {
    test.with_transactions(THREE, Decisions::Recorded, |store| {
        let controller = store.open(&[X, Y, Z]);
        if store.seed() % 2 == 1 {
            store.stall(60);
        }
        let coordinators = store.coordinate(4, BUSY, Duration::from_secs(1));
        for _ in 0..5 {
            store.sleep_ms(100);
            store.change(&controller, &store.other_groups());
        }
        store.stop_coordinators(coordinators);
    });
}

/// A coordinator is paused after each of its messages in turn, while all shards move to the other group. On even seeds,
/// another client then reads the keys.
/// Finally, shards move between a request and its retry.
fn in_doubt_moves(test: Graded) {
    const MESSAGES_MAX: u32 = 20;
    test.with_transactions(TWO, Decisions::Recorded, |store| {
        let (controller, coordinator, reader) = (store.open(&[X]), store.new_client(), store.new_client());
        for (nth, group) in (1..=MESSAGES_MAX).zip([Y, X].into_iter().cycle()) {
            store.read(&coordinator, &[1, 5]);
            let meanwhile = || {
                store.change(&controller, &[group]);
                store.read(&reader, if store.seed().is_multiple_of(2) { &[5, 1] } else { &[] });
            };
            if !store.pause_coordinator(&coordinator, store.appends(&[1, 5]), nth, meanwhile) {
                break;
            }
        }
        store.retry_across_migrations(Retried::Transactions);
    });
}

/// A coordinator crashes after a number of messages that depends on the seed. Its shards move twice, and their old groups
/// are decommissioned, before any client meets its locks.
fn abandoned_moves(test: Graded) {
    test.with_transactions(THREE, Decisions::Recorded, |store| {
        let (controller, coordinator, reader) = (store.open(&[X]), store.new_client(), store.new_client());
        [&coordinator, &reader].into_iter().for_each(|client| store.read(client, &[1, 6]));
        store.crash_coordinator(&coordinator, store.appends(&[1, 6]), 1 + store.seed() as u32 % 5);
        store.change(&controller, &[X, Y]);
        store.change(&controller, &[Z]);
        [X, Y].into_iter().for_each(|group| store.switch_off(group));
        store.read(&reader, &[6, 1]);
    });
}

/// Both groups take snapshots while a transaction is in doubt, and restart from them. Then they restart under load, in
/// the middle of a change.
fn all_restart(test: Graded) {
    test.with_transactions(TWO, Decisions::Recorded, |store| {
        store.configure("1 XXXXYYYY");
        let (coordinator, writer) = (store.new_client(), store.new_client());
        let call = begin_delayed(store, &coordinator);
        store.append(&writer, [0, 4].into_iter().cycle().take(80));
        store.restart(&[X, Y]);
        store.read(&writer, if store.seed().is_multiple_of(2) { &[5] } else { &[] });
        store.heal();
        _ = store.wait(call);

        let coordinators = store.coordinate(3, BUSY, Duration::from_secs(1));
        store.sleep_ms(400);
        let (change, after) =
            (store.begin_change(&store.new_controller(), &[Y]), store.random().range(5..70));
        store.sleep_ms(after);
        store.restart(&[X, Y]);
        store.wait(change);
        store.stop_coordinators(coordinators);
    });
}

/// Twelve seconds of random faults in the groups, the network, the clients and the controllers.
fn fault_storm(test: Graded) {
    test.with_transactions(THREE, Decisions::Recorded, |store| {
        store.transaction_storm(Duration::from_secs(12), true)
    });
}

/// Like `4c::random_requests`, with the requests of two-phase commit and of recovery.
#[allow(dead_code, reason = "a course's catalogue may lack this test")]
fn random_requests(test: Graded) {
    test.with_participant_model();
}
