//! The graded tests of stage 4C: controllers crash and run concurrently, and servers take snapshots.

#![cfg(all(feature = "shard", in_catalog = "shard_4c"))]

mod rules;

use std::time::Duration;

use harness::shard::{LIST, Retried, Setup, ShardCluster, X, Y, Z};
use harness::{Graded, rule};
use labshard::SHARDS;

// The `#[test]` functions, one for each of the stage's entries in `catalog.toml`.
include!(concat!(env!("OUT_DIR"), "/shard_4c.rs"));

/// The log size in bytes at which servers take a snapshot.
const LIMIT: Option<usize> = Some(1_000);

const TWO: Setup = Setup { limit: LIMIT, ..Setup::of(&[X, Y]) };
const THREE: Setup = Setup { groups: &[X, Y, Z], ..TWO };

/// A controller crashes after its nth message, and another one finishes its change. Twenty consecutive seeds cover
/// every n up to 20; moving four shards takes about 16 messages. Then a second controller crashes at a random n, and
/// its successor makes a different change.
fn controller_crashes(test: Graded) {
    test.with_groups(TWO, |store| {
        let first = store.open(&[X, Y]);
        let busy = store.work(&store.new_clients(3));
        store.sleep_ms(150);
        store.crash_after(&first, 1 + store.seed() % 20);
        store.wait_or_crash(store.begin_change(&first, &[X]));
        store.sleep_ms(100);
        store.finish();
        let (second, nth) = (store.new_controller(), store.random().range(2..30));
        store.crash_after(&second, nth);
        store.wait_or_crash(store.begin_change(&second, &[Y]));
        store.wait_for_orphaned_lines();
        store.open(&[X, Y]);
        store.stop_work(busy);
    });
}

/// A controller is paused in the middle of a change, and resumes after two more changes. Its stale requests have no
/// effect.
/// Finally, shards move on between a migration step and its retry.
fn controller_comes_back(test: Graded) {
    test.with_groups(TWO, |store| {
        let slow = store.open(&[X, Y]);
        let busy = store.work(&store.new_clients(3));
        let (change, after) = (store.begin_change(&slow, &[X]), store.random().below(70));
        store.sleep_ms(after);
        store.pause(&slow, |store| {
            store.change(&store.open(&[Y]), &[X, Y]);
            store.sleep_ms(150);
        });
        store.wait(change);
        store.stop_work(busy);
        store.retry_across_migrations(Retried::MigrationSteps);
    });
}

/// Four controllers start changes concurrently. All four changes take effect, one after another.
fn many_controllers(test: Graded) {
    test.with_groups(THREE, |store| {
        store.open(&[X, Y, Z]);
        let busy = store.work(&store.new_clients(3));
        let changes = [&[X, Y][..], &[Y, Z], &[X, Z], &[X]]
            .map(|among| store.begin_change(&store.new_controller(), among));
        changes.into_iter().for_each(|change| _ = store.wait(change));
        store.stop_work(busy);
    });
}

/// While a controller is paused, another one finishes its change, and the old group is decommissioned.
fn group_switched_off(test: Graded) {
    test.with_groups(TWO, |store| {
        let slow = store.open(&[X, Y]);
        store.append(&store.new_client(), 0..SHARDS);
        let (change, after) = (store.begin_change(&slow, &[Y]), store.random().below(50));
        store.wait_listed(&change, 2);
        store.sleep_ms(after);
        store.pause(&slow, |store| {
            store.finish();
            store.switch_off(X);
        });
        store.wait(change);
    });
}

/// The student's own lab 3 store holds the configuration log, and its leader crashes while two controllers compete.
fn own_store(test: Graded) {
    test.with_groups(Setup { groups: &[X, Y, LIST], ..TWO }, |store| {
        let controllers = [store.open(&[X, Y]), store.new_controller()];
        let busy = store.work(&store.new_clients(2));
        let (leader, after) = (store.group(LIST).check_one_leader(), store.random().below(120));
        let changes = [store.begin_change(&controllers[0], &[X]), store.begin_change(&controllers[1], &[Y])];
        store.sleep_ms(after);
        store.group(LIST).crash1(leader);
        changes.into_iter().for_each(|change| _ = store.wait(change));
        store.stop_work(busy);
    });
}

/// Later snapshots contain the values of the shards that stayed, but not of those that moved away. X keeps some
/// shards, because otherwise it would take no snapshot.
fn content_deleted(test: Graded) {
    test.with_groups(TWO, |store| {
        let (controller, client) = (store.open(&[X]), store.new_client());
        // The value of shard n is "x 0 n+1 y". It is never read, so no session caches a copy.
        store.append(&client, 0..SHARDS);
        let owners = store.change(&controller, &[X, Y]).owners;
        let (kept, moved): (Vec<_>, Vec<_>) = (0..SHARDS).partition(|&shard| owners[shard] == X);
        store.append(&client, kept.iter().copied().cycle().take(100));
        store.sleep_ms(500);
        let about_x = store.group(X).about(rule::SNAPSHOT_AT_LIMIT, [0]);
        store.expect(
            about_x,
            "X takes a snapshot once its log reaches the limit of 1,000 bytes",
            store.has_snapshot(X),
            "no server in X has a snapshot after 100 writes",
        );
        store.check_snapshots_needed();
        for shard in moved {
            let (node, server) = store.snapshot_with(X, &format!("x 0 {} y", shard + 1)).unzip();
            store.expect(
                store.about(rule::CONTENT_DROPPED, node),
                format_args!("no snapshot in X contains a value from shard {shard}"),
                server.is_none(),
                format_args!(
                    "100 writes after shard {shard} moved away, {}'s snapshot still contains its value",
                    server.unwrap_or_default()
                ),
            );
        }
        if kept.iter().any(|shard| store.snapshot_with(X, &format!("x 0 {} y", shard + 1)).is_none()) {
            // The value is either lost or encoded in an unusual way. The final reads after a restart show which.
            store.restart(&[X]);
        }
        store.fill_log(&client, kept[0]);
    });
}

/// All servers crash in the middle of each change and restart from their snapshots. On odd seeds, they crash again
/// before they have recovered. Then old migration steps are resent.
/// Finally, messages and threads are suspended across re-elections and other changes.
fn all_restart(test: Graded) {
    test.with_groups(TWO, |store| {
        let controller = store.open(&[X, Y]);
        let busy = store.work_for(&store.new_clients(3), store.usual_load(), Duration::from_secs(2));
        for among in [&[X][..], &[X, Y]] {
            store.sleep_ms(300);
            let (change, after) = (store.begin_change(&controller, among), store.random().range(5..70));
            store.sleep_ms(after);
            store.restart(&[X, Y]);
            if store.seed() % 2 == 1 {
                let up = 1 << store.random().below(9);
                store.sleep_ms(up);
                store.restart(&[X, Y]);
            }
            store.wait(change);
            store.repeat_steps(10);
        }
        store.stop_work(busy);
        store.suspensions();
    });
}

/// Threads stall while two controllers compete, and one follower in each group is down or isolated throughout. Then
/// that follower becomes leader, and a client with the first configuration looks for a shard that has moved away.
fn stalled(test: Graded) {
    test.with_groups(TWO, |store| {
        let owners = |store: &ShardCluster| store.listed().expect("a change has returned").owners;
        let controllers = [store.open(&[X, Y]), store.new_controller()];
        let (stale, first) = (store.new_client(), owners(store));
        store.append(&stale, [0]);
        let sleepers = [X, Y].map(|group| (group, (store.group(group).check_one_leader() + 1) % 3));
        store.stall(60);
        for (group, sleeper) in sleepers {
            // An isolated follower keeps the state that a snapshot must replace.
            match store.seed() % 2 {
                0 => store.group(group).crash1(sleeper),
                _ => store.group(group).disconnect(sleeper),
            }
        }
        let busy = store.work(&store.new_clients(3));
        let changes = [store.begin_change(&controllers[0], &[X]), store.begin_change(&controllers[1], &[Y])];
        changes.into_iter().for_each(|change| _ = store.wait(change));
        store.heal();
        store.stop_work(busy);
        sleepers.into_iter().for_each(|(group, sleeper)| store.group(group).have_lead(sleeper));
        let now = owners(store);
        store.append(&stale, (0..SHARDS).find(|&shard| first[shard] != now[shard]));
        store.change(&controllers[0], &[X, Y]);
    });
}

/// Twelve seconds of random faults in the groups, network, clients and controllers.
fn fault_storm(test: Graded) {
    test.with_groups(THREE, |store| store.storm(Duration::from_secs(12)));
}

/// Like `3b::random_requests`, while shards migrate to another group and back.
#[allow(dead_code, reason = "a course's catalogue may lack this test")]
fn random_requests(test: Graded) {
    test.with_group_model();
}
