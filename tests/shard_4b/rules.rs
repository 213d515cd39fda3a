//! The rules of stage 4B, one checkpoint each, in the order in which students encounter them.
//!
//! Only the student's server can decode shard data, so S0 acts first as the old group and then, with an empty disk,
//! as the new one.

use std::time::Duration;

use harness::shard::{GroupScript, Setup, X, Y, Z, append_to, put_to};
use harness::{Graded, RequestCase, ServiceScript, rule};
use labrpc::{Effect, Leg};
use labshard::{Action, Content, DeleteArgs, ExecuteArgs, FreezeArgs, GroupId, InstallArgs, Outcome, SHARDS};

/// The initial write in most checkpoints.
fn first_write() -> ExecuteArgs {
    append_to(1, "a", 0xc1, 1)
}

/// Sets up S0 to serve shards 1 and 2, and executes the first write.
fn written(script: &mut ServiceScript) -> GroupScript<'_> {
    let group = GroupScript::serving(script, &[1, 2]);
    group.execute(&first_write());
    group
}

/// A frozen shard rejects both writes and reads. The group keeps serving its other shards.
pub(super) fn frozen_answers_nobody(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        group.freeze(1, 2);
        let later = group.age_with(2);
        group.check_not_here(1, rule::ONE_OWNER, &format!("shard 1 is frozen{later}"));
        group.check_value(2, "", rule::OTHER_SHARDS_STAY, "only shard 1 is frozen");
    });
}

/// A shard is still frozen after a server replays its log.
pub(super) fn freeze_is_logged(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        group.freeze(1, 2);
        group.restart();
        group.check_not_here(1, rule::ONE_OWNER, "shard 1 was frozen before S0 restarted");
        group.check_deposed(&[RequestCase::rejected(FreezeArgs { shard: 2, number: 2 })]);
    });
}

/// The new group serves the values that the old group stored, whatever and however many they are. An empty shard stays empty.
///
/// It acknowledges the data only once that is committed.
pub(super) fn arrives_ready_to_serve(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        // The odd key depends on the shard.
        let (sampled, empty) = ([0, 3, 4, 5, 6, 7][group.raft.world().seed() as usize % 6], 2);
        group.install(sampled, 1, &Content::default());
        group.write_samples(sampled);
        let keys = group.write_many_keys(sampled);
        let [content, samples, nothing] = [1, sampled, empty].map(|shard| group.freeze(shard, 2));
        arrive(&mut group, &content, "a", "\"a\" was appended, and the shard moved to a new group");
        group.install(sampled, 2, &samples);
        group.check_samples(sampled, rule::CONTENT_IS_WHOLE, "the shard moved to a new group");
        group.check_many_keys(&keys, rule::CONTENT_IS_WHOLE, "the shard moved to a new group");
        group.install(empty, 2, &nothing);
        group.check_value(empty, "", rule::CONTENT_IS_WHOLE, "an empty shard moved to a new group");
        group.next_group();
        group.check_deposed(&[RequestCase::rejected(InstallArgs { shard: 1, number: 2, content })]);
    });
}

/// The reply to Freeze may be lost, so a retry must also return the shard data.
pub(super) fn frozen_again_same_content(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        group.freeze(1, 2);
        let later = group.age_with(2);
        let content = group.freeze(1, 2);
        let story =
            format!("Freeze arrived twice{later}, and a new group installed the data from the second reply");
        arrive(&mut group, &content, "a", &story);
        group.execute(&first_write());
        group.check_value(
            1,
            "a",
            rule::SESSIONS_MOVE,
            &format!("{story}; the append of \"a\" was then retried"),
        );
    });
}

/// One write enters the log just before Freeze, and one just after. Every executed write migrates with the shard.
pub(super) fn log_order_decides(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        let pause = || group.raft.sleep(Duration::from_millis(10));
        let (early, late) = (append_to(1, "b", 0xc2, 1), append_to(1, "c", 0xc3, 1));
        [1, 2].iter().for_each(|&peer| group.raft.hold_replies(peer));
        let before = group.send(&early);
        pause();
        let freeze = group.send(&FreezeArgs { shard: 1, number: 2 });
        pause();
        let after = group.send(&late);
        pause();
        group.raft.release();
        let why = "it can reach its peers";
        let content = group.wait_let_go(&freeze, why).ok().flatten().unwrap_or_else(|| group.freeze(1, 2));
        let outcomes = [before, after].map(|write| group.wait_let_go(&write, why));
        let acknowledged =
            match outcomes.each_ref().map(|outcome| matches!(outcome, Ok(Outcome::Executed(_)))) {
                [true, true] => "the old group acknowledged both",
                [true, false] => "the old group acknowledged \"b\", and the new one \"c\"",
                [false, true] => "the old group acknowledged \"c\", and the new one \"b\"",
                [false, false] => "the new group acknowledged both",
            };
        group.next_group();
        group.install(1, 2, &content);
        for (write, outcome) in [early, late].iter().zip(outcomes) {
            if !matches!(outcome, Ok(Outcome::Executed(_))) {
                group.execute(write);
            }
        }
        let story = format!("\"b\" arrived just before Freeze and \"c\" just after; {acknowledged}");
        group.check_value(1, "abc", rule::CONTENT_IS_WHOLE, &story);
    });
}

/// Writes that the old group executed are retried at the new group, even one that left its shard without a value.
pub(super) fn sessions_travel(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        let put = put_to(2, "", 0xc2, 1);
        group.execute(&put);
        let later = group.age_with(1);
        let [content, emptied] = [1, 2].map(|shard| group.freeze(shard, 2));
        arrive(&mut group, &content, "a", "\"a\" was appended, and the shard moved to a new group");
        group.execute(&first_write());
        group.check_value(
            1,
            "a",
            rule::SESSIONS_MOVE,
            &format!("the shard moved{later}, and the append of \"a\" was retried at its new group"),
        );
        group.install(2, 2, &emptied);
        group.execute(&append_to(2, "b", 0xc3, 1));
        group.execute(&put);
        group.check_value(
            2,
            "b",
            rule::SESSIONS_MOVE,
            "the shard moved, \"b\" was appended, and an earlier put of \"\" was retried at its new group",
        );
    });
}

/// Installing a shard changes neither the values nor the sessions of the group's other shards.
pub(super) fn other_shards_stay(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        let content = group.freeze(1, 2);
        group.next_group();
        group.install(3, 1, &Content::default());
        let write = append_to(3, "b", 0xc1, 2);
        group.execute(&write);
        group.install(1, 2, &content);
        group.check_value(
            1,
            "a",
            rule::CONTENT_IS_WHOLE,
            "\"a\" was appended, and the shard moved to a new group",
        );
        group.check_value(
            3,
            "b",
            rule::OTHER_SHARDS_STAY,
            "\"b\" was appended in shard 3, then shard 1 was installed",
        );
        group.execute(&write);
        group.check_value(
            3,
            "b",
            rule::OTHER_SHARDS_STAY,
            "shard 1 was installed, then the append of \"b\" in shard 3 was retried",
        );
    });
}

/// Installs shard 1 on a new group and checks its value.
fn arrive(group: &mut GroupScript<'_>, content: &Content, expected: &str, story: &str) {
    group.next_group();
    group.install(1, 2, content);
    group.check_value(1, expected, rule::CONTENT_IS_WHOLE, story);
}

/// Delete drops only the specified shard.
///
/// A deposed leader acknowledges no new migration step, even one that seems to have no effect.
pub(super) fn deletes_one_shard(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        group.execute(&append_to(2, "b", 0xc1, 2));
        group.give_away(1, 2);
        group.check_not_here(1, rule::ONE_OWNER, "shard 1 is deleted");
        group.check_value(
            2,
            "b",
            rule::OTHER_SHARDS_STAY,
            "\"b\" was appended in shard 2, and shard 1 was deleted",
        );
        let again = group.ask(&FreezeArgs { shard: 1, number: 2 });
        let seen = "shard 1 is deleted, but Freeze for config 2 still returns data";
        group.raft.expect(rule::DELETED_IS_NOT_RETURNED, "the reply `None`", again.is_none(), seen);
        group.freeze(2, 2);
        group.install(3, 2, &Content::default());
        group.check_deposed(&[
            RequestCase::rejected(InstallArgs { shard: 1, number: 3, content: Content::default() }),
            RequestCase::rejected(DeleteArgs { shard: 2, number: 2 }),
            RequestCase::rejected(FreezeArgs { shard: 3, number: 3 }),
            // A new leader may have executed the steps that precede these.
            RequestCase::rejected(FreezeArgs { shard: 1, number: 4 }),
            RequestCase::rejected(FreezeArgs { shard: 4, number: 4 }),
            RequestCase::rejected(DeleteArgs { shard: 4, number: 4 }),
        ]);
    });
}

/// A stale Install does not resurrect a shard that has moved away.
pub(super) fn number_outlives_shard(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        group.give_away(1, 2);
        group.check_not_here(1, rule::ONE_OWNER, "shard 1 is deleted");
        let later = group.age_with(2);
        group.install(1, 1, &Content::default());
        group.check_not_here(
            1,
            rule::OLD_NUMBER_IGNORED,
            &format!("shard 1 moved away in config 2, then a stale Install for config 1 arrived{later}"),
        );
    });
}

/// Shard 1 moves away in configuration 2 and moves back in configuration 3.
fn back_again(script: &mut ServiceScript) -> GroupScript<'_> {
    let group = written(script);
    group.install(1, 3, &group.give_away(1, 2));
    group
}

/// A stale Install neither overwrites a shard that has moved back nor unfreezes one that is moving away again.
///
/// Nor does a duplicate of any step that reaches a new leader.
pub(super) fn old_install_ignored(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = written(script);
        let content = group.give_away(1, 2);
        group.install(1, 3, &content);
        group.install(1, 1, &Content::default());
        group.check_value(
            1,
            "a",
            rule::OLD_NUMBER_IGNORED,
            "shard 1 moved back in config 3, then a stale Install for config 1 arrived",
        );
        group.execute(&append_to(1, "b", 0xc1, 2));
        group.install(1, 3, &content);
        group.check_value(
            1,
            "ab",
            rule::OLD_NUMBER_IGNORED,
            "\"b\" was appended, then a duplicate Install for config 3 arrived",
        );
        group.freeze(1, 4);
        group.install(1, 3, &content);
        group.check_not_here(
            1,
            rule::OLD_NUMBER_IGNORED,
            "shard 1 was frozen for config 4, then a stale Install for config 3 arrived",
        );
        let cases = [
            RequestCase::any_reply(FreezeArgs { shard: 1, number: 2 }),
            RequestCase::any_reply(DeleteArgs { shard: 1, number: 2 }),
            RequestCase::any_reply(InstallArgs { shard: 1, number: 3, content }),
            RequestCase::allowing(FreezeArgs { shard: 1, number: 4 }, Option::is_some),
        ];
        group.check_late_duplicates(rule::CONTENT_KEPT, &cases);
        group.install(1, 5, &group.give_away(1, 4));
        let story = "duplicates of earlier steps arrived before S0 had reapplied its log";
        group.check_value(1, "ab", rule::OLD_NUMBER_IGNORED, story);
    });
}

/// A stale Freeze does not freeze a shard that has moved back.
pub(super) fn old_freeze_ignored(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = back_again(script);
        group.ask(&FreezeArgs { shard: 1, number: 2 });
        group.check_value(
            1,
            "a",
            rule::OLD_NUMBER_IGNORED,
            "shard 1 moved back in config 3, then a stale Freeze for config 2 arrived",
        );
    });
}

/// A stale Delete drops neither a shard that has moved back nor one that is frozen for a later migration.
pub(super) fn old_delete_ignored(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = back_again(script);
        let late = DeleteArgs { shard: 1, number: 2 };
        group.ask(&late);
        group.check_value(
            1,
            "a",
            rule::OLD_NUMBER_IGNORED,
            "shard 1 moved back in config 3, then a stale Delete for config 2 arrived",
        );
        group.freeze(1, 4);
        group.ask(&late);
        group.install(1, 5, &group.give_away(1, 4));
        group.check_value(
            1,
            "a",
            rule::OLD_NUMBER_IGNORED,
            "shard 1 was frozen for config 4, a stale Delete for config 2 arrived, and the Freeze was retried",
        );
        check_mismatched_steps(&group);
    });
}

/// Checks the cases of Freeze and Delete that no correct controller causes. Shard 2 is served with configuration
/// number 1, and shard 3 was never installed.
fn check_mismatched_steps(group: &GroupScript<'_>) {
    group.execute(&append_to(2, "b", 0xc2, 1));
    for number in [1, 6] {
        group.ask(&DeleteArgs { shard: 2, number });
        let get = ExecuteArgs { action: Action::Get, ..append_to(2, "", 0xc3, number) };
        let reply = group.ask(&get);
        group.raft.expect(
            rule::MISMATCHED_STEP_IGNORED,
            "shard 2 keeps its value \"b\"",
            reply == Outcome::Executed("b".into()),
            format_args!("shard 2 was not frozen when a Delete for config {number} arrived; now S0 replies {reply:?} to a get"),
        );
    }
    let check = |shard, number, has_data: bool, story: &str| {
        let freeze = FreezeArgs { shard, number };
        let [expected, seen] = if has_data { ["shard data", "`None`"] } else { ["`None`", "shard data"] };
        group.raft.expect(
            rule::MISMATCHED_STEP_IGNORED,
            format_args!("Freeze returns {expected}"),
            group.ask(&freeze).is_some() == has_data,
            format_args!("{story}, but {freeze:?} returns {seen}"),
        );
    };
    check(3, 6, false, "shard 3 was never installed");
    check(2, 1, false, "shard 2 was installed in config 1");
    check(2, 6, true, "shard 2 was not frozen when a Delete arrived");
    check(2, 7, false, "shard 2 is frozen for config 6");
    group.ask(&DeleteArgs { shard: 2, number: 7 });
    check(2, 6, true, "shard 2 was frozen for config 6 when a Delete for config 7 arrived");

    group.install(4, 1, &Content::default());
    group.raft.expect(
        rule::NUMBERS_ARE_PER_SHARD,
        "Freeze returns shard data",
        group.ask(&FreezeArgs { shard: 4, number: 2 }).is_some(),
        "shard 4 was installed in config 1, but Freeze for config 2 returns `None`; only other shards have higher numbers",
    );
}

/// While the new group is down, the old one keeps its copy.
pub(super) fn installs_before_it_deletes(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.switch_off(Y);
        let change = store.begin_change(&store.open(&[X]), &[X, Y]);
        store.sleep_ms(10_000);
        store.switch_on(Y);
        store.wait(change);
    });
}

/// Shards that keep their owner are left alone, and a change to the same set of groups appends no configuration. There
/// are more groups than shards, and the changes have up to one group per shard.
pub(super) fn moves_only_what_changes(test: Graded) {
    const GROUPS: [GroupId; SHARDS + 1] =
        [X, Y, Z, GroupId('A'), GroupId('B'), GroupId('D'), GroupId('E'), GroupId('F'), GroupId('G')];
    test.with_groups(Setup { groups: &GROUPS, ..Setup::PLAYED }, |store| {
        let controller = store.open(&[X, Y]);
        for among in [&GROUPS[..3], &GROUPS[SHARDS - store.seed() as usize % SHARDS..]] {
            let [first, again] = [(); 2].map(|()| store.change(&controller, among));
            let newest = store.listed().unwrap_or(again);
            let seen = format!(
                "the newest configuration was `{first}`, and a change to the same groups appended `{newest}`"
            );
            store.expect(
                store.about(rule::NO_NEEDLESS_CONFIG, [controller.node]),
                format!("`change` returns `{first}`"),
                newest == first,
                seen,
            );
        }
    });
}

/// The network drops half of all migration steps and half of their replies. Then a group is unavailable, leaders change,
/// and one kind of step gets no reply for over a minute.
///
/// A race phase follows, on the controller's threads.
pub(super) fn asks_until_answered(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        let controller = store.open(&[X]);
        for leg in [Leg::Request, Leg::Reply] {
            store.affect::<FreezeArgs>(leg, Effect::Lose(0.5));
            store.affect::<InstallArgs>(leg, Effect::Lose(0.5));
            store.affect::<DeleteArgs>(leg, Effect::Lose(0.5));
        }
        store.change(&controller, &[X, Y, Z]);
        // The group that gives shards away, or the one that receives them, is unavailable for a while.
        let group = [X, Y][store.seed() as usize / 2 % 2];
        store.make_unavailable(group);
        let change = store.begin_change(&controller, &[Y]);
        store.sleep_ms(10_000);
        store.switch_on(group);
        store.wait(change);
        store.heal();
        store.replace_leaders();
        store.change(&controller, &[X, Y, Z]);
        store.change_across_outage(&controller, &[X, Y]);
        store.enumerate_races(controller.node, "a controller", || {
            store.change(&controller, &[X, Y, Z]);
            store.change(&controller, &[X, Y]);
        });
    });
}
