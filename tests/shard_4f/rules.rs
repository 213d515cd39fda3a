//! The rules of stage 4F, one checkpoint each, in the order in which students encounter them.

use harness::shard::{Decisions, GroupScript, X, Y, append, attempt_of, expect, get, prepare_of, put};
use harness::{Graded, Rule, rule};
use labshard::transactions::Decision::{Abort, Commit};
use labshard::transactions::{DecideArgs, ResolveArgs, Vote};

use super::{LIMIT, THREE, begin_delayed};

/// The clients whose attempts are in doubt, committed and aborted.
const IN_DOUBT: u64 = 0xc1;
const COMMITTED: u64 = 0xc2;
const ABORTED: u64 = 0xc3;

/// The client whose attempt is in doubt too, but only reads the shard.
const READER: u64 = 0xc4;

/// The client whose attempt only has a condition on the shard.
const EXPECTING: u64 = 0xc6;

/// Freeze does not wait for locks, and nothing changes the shard afterwards.
pub(super) fn frozen_shard_rejects(test: Graded) {
    test.with_participant_script(None, |script| {
        let group = GroupScript::serving(script, &[1]);
        let (id, write) = (attempt_of(IN_DOUBT, 1), [append("k1", "a")]);
        group.prepare(id, &write, &[]);
        let check = |story| {
            group.check_rejected(&prepare_of(attempt_of(0xc2, 1), &[get("other1")]), story);
            group.check_rejected(&DecideArgs { id, proposal: Commit }, story);
            group.check_rejected(&ResolveArgs { id, shard: 1, decision: Commit }, story);
        };
        group.freeze(1, 2);
        check("shard 1 is frozen");
        group.give_away(1, 2);
        check("shard 1 has moved away");
    });
}

/// An attempt that is in doubt keeps its locks and writes at the shard's next owner, even if the shard has no values.
pub(super) fn locks_move(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        prepare(&group);
        let expecting = attempt_of(EXPECTING, 1);
        group.prepare(expecting, &[expect("expected1", "")], &[]);
        let story = &format!("the shard moved with an attempt in doubt{}", group.age_with_prepares());
        let content = group.give_away(1, 2);
        group.next_group();
        group.install(1, 2, &content);
        group.check_reply(
            &prepare_of(attempt_of(0xd5, 1), &[append("expected1", "x")]),
            Vote::Locked(expecting),
            rule::TRANSACTIONS_MOVE,
            &format!("{expecting:?} had an `Expect` of \"expected1\"; {story}"),
        );
        group.resolve(expecting, 1, Commit);
        check_prepared(&mut group, rule::TRANSACTIONS_MOVE, story);
    });
}

/// The next owner knows the decisions and the resolved attempts. On even seeds, the shard returns to the same group.
pub(super) fn decisions_move(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        decide(&group);
        let story = &format!("the shard moved{}", group.age_with_attempts(true));
        prepare(&group);
        // This client has both a resolved attempt and one in doubt.
        let resolved = attempt_of(0xc5, 1);
        group.prepare(resolved, &[get("earlier1")], &[""]);
        group.resolve(resolved, 1, Abort);
        group.prepare(attempt_of(0xc5, 2), &[get("later1")], &[""]);
        let content = group.give_away(1, 2);
        if group.raft.world().seed() % 2 == 1 {
            group.next_group();
        }
        group.install(1, 3, &content);
        check_decided(&group, rule::TRANSACTIONS_MOVE, story);
        check_prepared(&mut group, rule::TRANSACTIONS_MOVE, story);
        let story = "the attempt was resolved, its client prepared the next one, and the shard moved";
        group.check_reply(
            &prepare_of(resolved, &[get("earlier1")]),
            Vote::Stale,
            rule::TRANSACTIONS_MOVE,
            story,
        );
    });
}

/// The state of transactions survives a restart from a snapshot, also while their shard is frozen. It does not outlive the
/// shard's Delete.
pub(super) fn restart_keeps_transactions(test: Graded) {
    test.with_participant_script(LIMIT, |script| {
        let group = GroupScript::for_snapshots(script, &[1, 2]);
        group.prepare(attempt_of(0xc7, 1), &[append("k2", "moved away")], &[]);
        let mut group = check_snapshot(group, GroupScript::restart, "S0 restarted from a snapshot");
        group.give_away(2, 4);
        group.make_snapshot();
        group.raft.expect(
            rule::ATTEMPTS_DROPPED,
            "a snapshot without the attempts of shard 2",
            !String::from_utf8_lossy(&group.raft.disk_snapshot()).contains("moved away"),
            "shard 2 is deleted, but S0's next snapshot still contains its prepared write \"moved away\"",
        );
    });
}

/// That state also reaches a server that has fallen behind. It does not grow with one client's resolved attempts.
pub(super) fn snapshot_replaces_state(test: Graded) {
    test.with_participant_script(LIMIT, |script| {
        let story = "S0 fell behind and received a snapshot";
        let group = GroupScript::for_snapshots(script, &[1, 2]);
        // The primary shard may keep old decisions, so these attempts run on another.
        group.check_keeps_no_history(rule::RESOLVED_DROPPED, "a Prepare and a Resolve", |round| {
            let id = attempt_of(0xc8, round);
            group.prepare(id, &[put("k2", "a")], &[]);
            group.resolve(id, 2, if round.is_multiple_of(2) { Commit } else { Abort });
        });
        check_snapshot(group, GroupScript::next_server, story);
    });
}

fn check_snapshot<'a>(
    mut group: GroupScript<'a>,
    recover: fn(&mut GroupScript<'a>),
    story: &str,
) -> GroupScript<'a> {
    decide(&group);
    let story = &format!("{story}{}", group.age_with_attempts(true));
    prepare(&group);
    let is_frozen = group.raft.world().seed().is_multiple_of(3);
    if is_frozen {
        group.freeze(1, 2);
    }
    group.make_snapshot();
    recover(&mut group);
    if is_frozen {
        group.install(1, 3, &group.give_away(1, 2));
    }
    check_decided(&group, rule::TRANSACTIONS_IN_SNAPSHOT, story);
    check_prepared(&mut group, rule::TRANSACTIONS_IN_SNAPSHOT, story);
    group
}

/// Leaves two attempts in doubt on shard 1.
fn prepare(group: &GroupScript<'_>) {
    group.prepare(attempt_of(IN_DOUBT, 1), &[append("k1", "a"), get("k1"), get("read1")], &["a", ""]);
    group.prepare(attempt_of(READER, 1), &[get("seen1")], &[""]);
}

/// Checks that the attempts of [`prepare`] still have their locks, and commits them.
fn check_prepared(group: &mut GroupScript<'_>, rule: Rule, story: &str) {
    let reader = attempt_of(READER, 1);
    let writer = prepare_of(attempt_of(0xd4, 1), &[append("seen1", "x")]);
    group.check_reply(
        &writer,
        Vote::Locked(reader),
        rule,
        &format!("{reader:?} had read \"seen1\"; {story}"),
    );
    group.resolve(reader, 1, Commit);
    let id = attempt_of(IN_DOUBT, 1);
    for (client, key) in (0xd1..).zip(["k1", "read1"]) {
        let story = format!("{id:?} had locked {key:?}; {story}");
        group.check_reply(
            &prepare_of(attempt_of(client, 1), &[append(key, "x")]),
            Vote::Locked(id),
            rule,
            &story,
        );
    }
    group.check_not_here(1, rule, &format!("{id:?} had locked \"k1\"; {story}"));
    let yes = Vote::Yes(vec!["a".into(), String::new()]);
    let duplicate = prepare_of(id, &[append("k1", "a"), get("k1"), get("read1")]);
    group.check_reply(
        &duplicate,
        yes,
        rule::SAME_VOTE,
        &format!("the same Prepare got the vote Yes; {story}"),
    );
    group.resolve(id, 1, Commit);
    let story = format!("{story}, and the attempt was committed");
    group.check_unlocked(&["k1", "read1"], &story);
    group.check_value(1, "a", rule, &story);
}

/// Commits one attempt and aborts another on shard 1. Neither leaves a value behind.
fn decide(group: &GroupScript<'_>) {
    for (client, decision) in [(COMMITTED, Commit), (ABORTED, Abort)] {
        let id = attempt_of(client, 1);
        group.prepare(id, &[get("decided1")], &[""]);
        group.check_decision(id, decision, decision, rule::FIRST_PROPOSAL_WINS, "the attempt is undecided");
        group.resolve(id, 1, decision);
    }
}

/// Checks that the shard remembers the attempts of [`decide`].
fn check_decided(group: &GroupScript<'_>, rule: Rule, story: &str) {
    for (client, decision, opposite) in [(COMMITTED, Commit, Abort), (ABORTED, Abort, Commit)] {
        let id = attempt_of(client, 1);
        group.check_decision(
            id,
            opposite,
            decision,
            rule,
            &format!("the decision was {decision:?}; {story}"),
        );
        let story = format!("the attempt was resolved; {story}");
        group.check_reply(&prepare_of(id, &[get("decided1")]), Vote::Stale, rule, &story);
    }
}

/// Both participants move while a request is delayed. Their old groups then reject it, or on even seeds are shut down.
pub(super) fn coordinator_follows_shard(test: Graded) {
    test.with_transactions(THREE, Decisions::Recorded, |store| {
        store.configure("1 XXXXYYYY");
        let client = store.new_client();
        let call = begin_delayed(store, &client);
        store.add_line("2 ZZZZZZZZ");
        // Shard 1 stays frozen for a while, so that no group serves it.
        store.take_steps(4);
        store.heal();
        store.wait_out_ms(2_000);
        store.take_over();
        if store.seed().is_multiple_of(2) {
            [X, Y].into_iter().for_each(|group| store.switch_off(group));
        }
        _ = store.wait(call);
        store.check_resolved(&client);
    });
}

/// A client with an old configuration meets a lock, whose primary shard has moved with the decision to commit.
pub(super) fn recovery_follows_shard(test: Graded) {
    test.with_transactions(THREE, Decisions::Recorded, |store| {
        store.configure("1 XXXXYYYY");
        let client = store.new_client();
        store.read(&client, &[1, 5]);
        store.decide(store.leave_in_doubt(&[1, 5]), Commit);
        store.configure("2 ZZZZYYYY");
        if store.seed().is_multiple_of(2) {
            store.switch_off(X);
        }
        match store.seed() / 2 % 2 {
            0 => _ = store.transact(&client, vec![get("k5")]),
            _ => store.read(&client, &[5]),
        }
    });
}
