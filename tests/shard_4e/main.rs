//! The graded tests of stage 4E: coordinators crash and pause, and other clients recover their transactions.
//!
//! Every test ends with an append to each key, which returns only if no lock remains on it.

#![cfg(all(feature = "shard", in_catalog = "shard_4e"))]

mod rules;

use std::time::Duration;

use harness::shard::{Client, Decisions, Setup, ShardCluster, X, Y, get};
use harness::{Graded, Load};
use labrpc::{Effect, Leg};
use labshard::ShardId;
use labshard::transactions::{DecideArgs, PrepareArgs, ResolveArgs};

// The `#[test]` functions, one for each of the stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/shard_4e.rs"));

/// Shards 0 to 3 are on X, and shards 4 to 7 on Y.
const SPLIT: &str = "1 XXXXYYYY";

/// The participants of the transaction that is interrupted. Two of them share a group.
const PARTICIPANTS: [ShardId; 3] = [1, 2, 5];

/// The most messages after which a coordinator is interrupted. Three participants need seven.
const MESSAGES_MAX: u32 = 30;

const BUSY: Load = Load { keys: 4, gets: 0.3, puts: 0.3, rest: Duration::from_millis(80) };

fn with_two_groups(test: Graded, body: fn(&mut ShardCluster)) {
    test.with_transactions(Setup::of(&[X, Y]), Decisions::Recorded, body);
}

/// Reads the participants' keys in a random order, either one at a time or in a transaction.
fn read_participants(store: &ShardCluster, client: &Client) {
    let mut shards = PARTICIPANTS;
    store.random().shuffle(&mut shards);
    if store.random().chance(0.5) {
        return store.read(client, &shards);
    }
    _ = store.transact(client, shards.map(|shard| get(&format!("k{shard}"))).into());
}

/// A coordinator crashes after its first message, the next one after its second, and so on until one survives. The last
/// message is delivered on odd seeds. After each crash, another client reads the keys.
fn coordinator_crashes(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let (mut coordinator, reader) = (store.new_client(), store.new_client());
        for nth in 1..=MESSAGES_MAX {
            // This finds the leaders, so that each message belongs to the transaction.
            store.read(&coordinator, &PARTICIPANTS);
            if !store.crash_coordinator(&coordinator, store.appends(&PARTICIPANTS), nth) {
                break;
            }
            read_participants(store, &reader);
            coordinator = store.restart_client(&coordinator);
        }
    });
}

/// A coordinator is paused after each of its messages in turn, while another client writes to some of its keys. It has
/// read the others, so it must not commit an attempt that was recovered meanwhile.
fn coordinator_pauses(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let (coordinator, other) = (store.new_client(), store.new_client());
        for nth in 1..=MESSAGES_MAX {
            store.read(&coordinator, &PARTICIPANTS);
            let operations = match store.seed() % 3 {
                0 => vec![get("k1"), get("k2"), get("k5")],
                1 => store.appends(&PARTICIPANTS),
                _ => vec![get("k1"), store.unique_append("k2"), get("k5")],
            };
            let written = [&[1, 5][..], &[2], &[5], &PARTICIPANTS][store.random().below(4) as usize];
            if !store.pause_coordinator(&coordinator, operations, nth, || {
                _ = store.transact(&other, store.appends(written))
            }) {
                break;
            }
        }
    });
}

/// A coordinator crashes with its Decide in flight. That request arrives at about the time when two clients recover
/// different shards of the transaction.
fn recoveries_race(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let [coordinator, one, other] = [(); 3].map(|()| store.new_client());
        store.read(&coordinator, &PARTICIPANTS);
        store.begin_until::<DecideArgs>(&coordinator, store.appends(&PARTICIPANTS));
        store.crash_client(&coordinator);
        let calls = [(&one, 2), (&other, 5)].map(|(client, shard)| {
            store.hold::<DecideArgs>(client);
            store.begin_transaction(client, store.appends(&[shard]))
        });
        [&one, &other].into_iter().zip(&calls).for_each(|(client, call)| store.wait_held(client, call));
        store.heal();
        calls.into_iter().for_each(|call| _ = store.wait(call));
    });
}

/// A coordinator crashes just before or after its decision, and one group goes down. Clients of the other group must
/// not guess the decision.
fn primary_down(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let [coordinator, one, other] = [(); 3].map(|()| store.new_client());
        let operations = store.appends(&[1, 5]);
        match store.seed() % 2 {
            0 => store.begin_until::<DecideArgs>(&coordinator, operations),
            _ => store.begin_until::<ResolveArgs>(&coordinator, operations),
        };
        store.crash_client(&coordinator);
        let primary = store.last_attempt(&coordinator).expect("it has prepared").id.primary;
        let (down, shard) = if primary < 4 { (X, 5) } else { (Y, 1) };
        store.switch_off(down);
        store.heal();
        let (write, transaction) =
            (store.begin_append(&one, shard), store.begin_transaction(&other, store.appends(&[shard])));
        store.sleep_ms(6_000);
        store.switch_on(down);
        store.wait(write);
        _ = store.wait(transaction);
    });
}

/// Most requests arrive a second time, up to two seconds later, while coordinators crash and pause.
fn late_duplicates(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let late = Effect::Duplicate { chance: 0.7, delay: Duration::ZERO..Duration::from_secs(2) };
        store.affect::<PrepareArgs>(Leg::Request, late.clone());
        store.affect::<DecideArgs>(Leg::Request, late.clone());
        store.affect::<ResolveArgs>(Leg::Request, late);
        disturb_clients(store, 3, 4);
        store.sleep_ms(2_000);
    });
}

/// Five clients crash, restart and pause, also in the middle of a recovery.
fn clients_come_and_go(test: Graded) {
    with_two_groups(test, |store| {
        store.open(&[X, Y]);
        disturb_clients(store, 5, 7);
    });
}

/// Runs a load, and injects new faults into its clients in each of several rounds.
fn disturb_clients(store: &ShardCluster, clients: usize, rounds: u32) {
    const ROUND: Duration = Duration::from_millis(700);
    let mut coordinators = store.coordinate(clients, BUSY, ROUND * rounds);
    for _ in 0..rounds {
        store.sleep_ms(ROUND.as_millis() as u64);
        store.disturb(&mut coordinators);
    }
    store.stop_coordinators(coordinators);
}

/// Ten seconds of random faults in the groups, the network and the clients.
fn fault_storm(test: Graded) {
    with_two_groups(test, |store| store.transaction_storm(Duration::from_secs(10), false));
}
