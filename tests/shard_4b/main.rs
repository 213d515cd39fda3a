//! The graded tests of stage 4B: shards migrate while clients keep running. There is one controller, which never
//! crashes.
//!
//! The harness's `migrations.rs` checks every migration step, so most tests only set up a scenario.

#![cfg(all(feature = "shard", in_catalog = "shard_4b"))]

mod rules;

use std::time::Duration;

use harness::shard::{Retried, Setup, ShardCluster, X, Y, Z};
use harness::{Graded, Load, MOVE_PAUSE};
use labrpc::{Effect, InFlight, Leg, Moment, Request};
use labshard::{DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, SHARDS};

// The `#[test]` functions, one for each of the stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/shard_4b.rs"));

const TWO: Setup = Setup::of(&[X, Y]);
const THREE: Setup = Setup::of(&[X, Y, Z]);

/// A load with almost no think time, so that every migration overlaps an operation.
const EAGER: Load = Load { keys: SHARDS as u64, gets: 0.2, puts: 0.0, rest: Duration::from_millis(2) };

/// Y joins, then X leaves and is decommissioned.
fn join_and_leave(test: Graded) {
    test.with_groups(TWO, |store| {
        let (controller, client) = (store.open(&[X]), store.new_client());
        for among in [&[X, Y][..], &[Y]] {
            store.append(&client, 0..SHARDS);
            store.change(&controller, among);
        }
        store.switch_off(X);
        store.append(&client, 0..SHARDS);
    });
}

/// Shards move to Y and back. Then all migration steps are resent, and a client with a stale configuration looks for
/// the shards on Y. Finally, leaders change between the steps of three more migrations.
fn there_and_back(test: Graded) {
    test.with_groups(TWO, |store| {
        let (controller, client, sleeper) = (store.open(&[X]), store.new_client(), store.new_client());
        store.append(&client, 0..SHARDS);
        let away = store.change(&controller, &[X, Y]);
        let moved = (0..SHARDS).filter(|&shard| away.owners[shard] == Y);
        store.append(&sleeper, moved.clone());
        store.change(&controller, &[X]);
        store.append(&client, moved.clone());
        store.repeat_steps(usize::MAX);
        store.append(&sleeper, moved);
        store.migrate_across_leader_changes();
    });
}

/// Six configuration changes under load from five clients.
fn under_load(test: Graded) {
    test.with_groups(THREE, |store| change_under_load(store, 6, 5));
}

/// Configuration changes under load, while the network drops 10% of all messages and half of the replies to clients.
fn unreliable(test: Graded) {
    test.with_groups(THREE, |store| {
        store.make_unreliable();
        store.affect::<ExecuteArgs>(Leg::Reply, Effect::Lose(0.5));
        change_under_load(store, 2, 4);
    });
}

fn change_under_load(store: &mut ShardCluster, changes: usize, clients: usize) {
    let controller = store.open(&[X, Y, Z]);
    let busy = store.work(&store.new_clients(clients));
    for _ in 0..changes {
        store.sleep_ms(30);
        store.change(&controller, &store.other_groups());
    }
    store.heal();
    store.stop_work(busy);
}

/// A change is blocked because the new group is down. Shards that do not move are served at full speed. Then the change
/// is blocked at a Delete, and a shard that has arrived is served too.
fn others_go_on(test: Graded) {
    test.with_groups(TWO, |store| {
        store.switch_off(Y);
        let change = store.begin_change(&store.open(&[X]), &[X, Y]);
        let owners = store.wait_listed(&change, 2).owners;
        store.sleep_ms(200);
        let client = store.new_client();
        store.measure_speed(&client, &Vec::from_iter((0..SHARDS).filter(|&shard| owners[shard] == X)));
        store.affect::<DeleteArgs>(Leg::Request, Effect::Lose(1.0));
        store.switch_on(Y);
        store.wait_arrived(&change);
        store.check_progress(&client);
        store.heal();
        store.wait(change);
    });
}

/// The old or the new group goes down in the middle of a change, and the change waits for it.
fn waits_for_group(test: Graded) {
    test.with_groups(TWO, |store| {
        let controller = store.open(&[X, Y]);
        store.append(&store.new_client(), 0..SHARDS);
        let change = store.begin_change(&controller, &[Y]);
        let (group, after) = ([X, Y][store.seed() as usize % 2], store.random().below(60));
        store.sleep_ms(after);
        store.switch_off(group);
        store.sleep_ms(2_000);
        store.switch_on(group);
        store.wait(change);
        store.switch_off(X);
    });
}

/// The leaders of the old and the new group crash while persisting a migration step or replying to it.
/// Finally, shards move between a request and its retry, and messages and threads are suspended across changes.
fn leaders_crash(test: Graded) {
    test.with_groups(TWO, |store| {
        let controller = store.open(&[X]);
        let busy = store.work(&store.new_clients(2));
        let [freeze, install, delete] = [FreezeArgs::KIND, InstallArgs::KIND, DeleteArgs::KIND];
        for (among, steps) in [(&[X, Y][..], [freeze, install]), (&[X], [install, delete])] {
            let leaders = [X, Y].map(|group| (group, store.group(group).check_one_leader()));
            for ((group, leader), kind) in leaders.into_iter().zip(steps) {
                let mut random = store.random();
                let moment = match random.below(4) {
                    0 => Moment::BeforeSave,
                    1 => Moment::AfterSave,
                    _ => Moment::Sent { leg: Leg::Reply, kind },
                };
                let in_flight = if random.chance(0.5) { InFlight::Delivered } else { InFlight::Lost };
                store.group(group).crash_at(leader, moment, random.range(1..5) as u32, in_flight);
            }
            store.change(&controller, among);
            store.heal();
        }
        store.stop_work(busy);
        store.retry_across_migrations(Retried::Operations);
        store.suspensions();
    });
}

/// Writes race with Freeze while threads stall. Only the log order may decide the outcome.
fn write_meets_freeze(test: Graded) {
    test.with_groups(TWO, |store| {
        let controller = store.open(&[X, Y]);
        store.stall(60);
        let load = Load { keys: 3, rest: EAGER.rest * 2, ..store.usual_load() };
        let busy = store.work_for(&store.new_clients(3), load, Duration::from_millis(400));
        store.change(&controller, &[X]);
        store.change(&controller, &[Y]);
        store.stop_work(busy);
    });
}

/// A migration blocks its shard's clients only briefly.
fn pause(test: Graded) {
    test.with_groups(TWO, |store| {
        let (controller, clients) = (store.open(&[X, Y]), store.new_clients(3));
        clients.iter().for_each(|client| _ = store.append(client, 0..SHARDS));
        let busy = store.work_with(&clients, EAGER);
        store.change(&controller, &[Y]);
        let longest = store.stop_work(busy);
        store.measure(MOVE_PAUSE, longest);
    });
}
