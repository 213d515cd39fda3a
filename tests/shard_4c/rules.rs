//! The rules of stage 4C, one checkpoint each, in the order in which students encounter them.
//!
//! The harness acts as the other controller, and its `migrations.rs` checks how the student's controller reacts.

use harness::shard::{GroupScript, Setup, ShardCluster, X, Y, Z, append_to, put_to};
use harness::{Graded, ServiceScript, rule};
use labshard::{Action, Content, ExecuteArgs};

use super::LIMIT;

/// Leaves configuration 2 unfinished. Thirteen consecutive seeds cover stopping before its first step and after each
/// step.
fn abandon_change(store: &ShardCluster) {
    store.configure("1 XXXXXXXX");
    store.add_line("2 YYYYXXXX");
    store.take_steps((store.seed() % 13 + 4) as usize % 13);
}

/// `finish` completes whatever another controller left unfinished: nothing, the first configuration, or a later one.
/// It does not repeat a configuration that is done.
pub(super) fn finishes_any_step(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.finish();
        store.add_line("1 XXXXXXXX");
        store.take_steps(3);
        store.finish();
        abandon_change(store);
        store.finish();
        let late = store.new_controller();
        store.wait(store.begin_finish(&late));
        let steps = store.steps_sent(&late);
        store.expect(
            store.about(rule::DONE_IS_NOT_REPEATED, [late.node]),
            "`finish` only reads the configuration log",
            steps == 0,
            format_args!("configuration 2 was already done, but `finish` sent {steps} migration steps"),
        );
    });
}

/// `change` first finishes the pending configuration, even if that configuration already has the requested groups.
pub(super) fn finishes_first(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        abandon_change(store);
        let controller = store.open(&[X, Y]);
        store.add_line("3 YYYYYYYY");
        store.take_steps(1);
        store.change(&controller, &[Y, Z]);
        // What a controller remembers of its last change may be outdated.
        store.add_line("5 YYYYYYYY");
        store.change(&controller, &[Y, Z]);
    });
}

/// Only the last Delete is missing, and its target group is down. The configuration is not done until that group
/// acknowledges the Delete.
pub(super) fn done_comes_last(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.configure("1 XXXXXXXX");
        store.add_line("2 YYYYXXXX");
        store.take_steps(11);
        store.switch_off(X);
        let finish = store.begin_finish(&store.new_controller());
        store.wait_out_ms(10_000);
        store.switch_on(X);
        store.wait(finish);
        store.check_acknowledged(2);
    });
}

/// Another controller's line wins. It has the same groups, but moves different shards.
pub(super) fn acts_on_the_list_only(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        let change = store.overtake(&store.open(&[X]), &[X, Y], "2 YXXYXYYX");
        store.wait(change);
    });
}

/// Another controller's line wins, with different groups. The losing controller rebalances from the winning line.
pub(super) fn loser_tries_again(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        let change = store.overtake(&store.open(&[X]), &[X, Z], "2 YXXYXYYX");
        store.wait(change);
    });
}

/// Another controller finishes the change, and the old group is decommissioned. A delayed line duplicates an older
/// `done` line.
pub(super) fn looks_again_when_silent(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        let controller = store.open(&[X]);
        // The controller blocks on either Freeze or Install.
        let down = [Y, X][store.seed() as usize / 2 % 2];
        store.switch_off(down);
        let change = store.begin_change(&controller, &[Y]);
        store.wait_listed(&change, 2);
        store.sleep_ms(500);
        store.pause(&controller, |store| {
            store.switch_on(down);
            store.take_over();
            store.configure("3 ZZZZZZZZ");
            store.add_line("1 done");
            [X, Y].into_iter().for_each(|group| store.make_unavailable(group));
        });
        store.wait(change);
    });
}

/// After a restart from a snapshot, a frozen shard is still frozen, and an active shard still has its sessions. No
/// write falls between the snapshot and the log.
pub(super) fn frozen_after_restart(test: Graded) {
    test.with_group_script(LIMIT, |script| {
        let story = "S0 restarted from a snapshot";
        let mut group = check_snapshot(script, (GroupScript::restart, rule::SHARDS_IN_SNAPSHOT), story);
        group.check_filling(rule::SHARDS_IN_SNAPSHOT, story);
        // Few snapshots race with a write.
        for _ in 0..5 {
            group.make_snapshot();
            group.restart();
            group.check_filling(rule::SHARDS_IN_SNAPSHOT, story);
        }
    });
}

/// Another server's snapshot replaces the whole state of a server that has fallen behind.
///
/// A race phase follows: the server must stay safe if one of its threads is preempted at any point.
pub(super) fn snapshot_arrives(test: Graded) {
    test.with_group_script(LIMIT, |script| {
        check_snapshot(
            script,
            (GroupScript::next_server, rule::SNAPSHOT_BECOMES_STATE),
            "S0 fell behind and received a snapshot",
        );
        harness::shard::enumerate_races(script);
    });
}

/// Takes a snapshot in which shard 1 is frozen, shard 2 is served and shard 3 has moved away. Checks all three after
/// `recover`.
fn check_snapshot<'a>(
    script: &'a mut ServiceScript,
    (recover, first_rule): (fn(&mut GroupScript<'a>), rule::Rule),
    story: &str,
) -> GroupScript<'a> {
    let mut group = GroupScript::for_snapshots(script, &[1, 2, 3]);
    let write = append_to(2, "b", 0xc2, 1);
    group.execute(&append_to(1, "a", 0xc1, 1));
    group.execute(&write);
    let later = group.age_with(2);
    let sampled = 1 + group.raft.world().seed() as usize % 2;
    group.write_samples(sampled);
    group.freeze(1, 2);
    group.give_away(3, 2);
    group.make_snapshot();
    recover(&mut group);
    group.check_value(2, "b", first_rule, story);
    group.check_not_here(1, rule::SHARDS_IN_SNAPSHOT, &format!("{story} taken while shard 1 was frozen"));
    group.check_not_here(3, rule::SHARDS_IN_SNAPSHOT, &format!("{story} taken after shard 3 had moved away"));
    group.execute(&write);
    group.check_value(
        2,
        "b",
        rule::SESSIONS_IN_SNAPSHOT,
        &format!("{story}, and the append of \"b\" was retried{later}"),
    );
    group.install(1, 3, &group.give_away(1, 2));
    let story = format!("{story}, and the frozen shard moved");
    group.check_value(1, "a", rule::SHARDS_IN_SNAPSHOT, &story);
    group.check_samples(sampled, rule::SHARDS_IN_SNAPSHOT, &story);
    group
}

/// A snapshot keeps the configuration numbers of shards that have moved away. Requests that change nothing still lead
/// to snapshots, and so do the entries that a follower applies.
///
/// Frequent restarts do not make the log grow, and snapshots do not pile up while the log is reapplied.
pub(super) fn numbers_after_restart(test: Graded) {
    test.with_group_script(LIMIT, |script| {
        let mut group = GroupScript::for_snapshots(script, &[1, 2]);
        group.give_away(1, 2);
        group.make_snapshot();
        group.restart();
        group.install(1, 1, &Content::default());
        let story =
            "shard 1 moved away in config 2, S0 restarted from a snapshot, and a stale Install for config 1 arrived";
        group.check_not_here(1, rule::SHARDS_IN_SNAPSHOT, story);
        group.check_idle_requests(2, 1);
        group.check_follower_compacts(|number, value| put_to(2, value, 0xc3, number));
        group.check_compaction(|number, value| put_to(2, value, 0xc2, number));
    });
}

/// A snapshot contains no values from shards that have moved away, and no history of requests.
pub(super) fn content_leaves_disk(test: Graded) {
    test.with_group_script(LIMIT, |script| {
        let mut group = GroupScript::for_snapshots(script, &[1]);
        group.execute(&append_to(1, "moved away", 0xc1, 1));
        group.give_away(1, 2);
        group.make_snapshot();
        group.raft.expect(
            rule::CONTENT_DROPPED,
            "a snapshot without the values of shard 1",
            !String::from_utf8_lossy(&group.raft.disk_snapshot()).contains("moved away"),
            "shard 1 is deleted, but S0's next snapshot still contains its value \"moved away\"",
        );
        group.install(1, 3, &Content::default());
        group.check_keeps_no_history(rule::HISTORY_DROPPED, "a write, a get and a migration", |round| {
            let write = if round.is_multiple_of(2) { put_to } else { append_to };
            group.execute(&write(1, "a", 0xc2, 2 * round - 1));
            group.execute(&ExecuteArgs { action: Action::Get, ..put_to(1, "", 0xc2, 2 * round) });
            group.install(1, 2 * round + 3, &group.give_away(1, 2 * round + 2));
        });
    });
}
