//! The rules of stage 4D, one checkpoint each, in the order in which students encounter them.
//!
//! A participant is tested in isolation, with scripted Raft peers. A coordinator runs against the student's own groups,
//! with the harness as a competing coordinator.

use std::time::Duration;

use harness::shard::{
    Client, GroupScript, ShardCluster, Y, append, append_to, attempt_of, expect, get, prepare_of, put, put_to,
};
use harness::{Graded, RequestCase, rule};
use labrpc::{Effect, Leg};
use labshard::transactions::Decision::{Abort, Commit};
use labshard::transactions::{DecideArgs, Mismatch, PrepareArgs, ResolveArgs, Served, Vote};
use labshard::{Action, ExecuteArgs, Outcome, SHARDS, ShardId};

use super::{SPLIT, with_two_groups};

/// The client that writes outside transactions.
const PLAIN: u64 = 0xc0;

/// Each operation sees the stored values, and the writes of the operations before it. Each shard votes for itself.
pub(super) fn operations_in_order(test: Graded) {
    test.with_participant_script(None, |script| {
        let group = GroupScript::serving(script, &[1, 2]);
        group.execute(&append_to(1, "a", PLAIN, 1));
        let operations = [
            get("k1"),
            append("k1", "b"),
            get("new1"),
            get("k1"),
            put("k1", "c"),
            append("k1", "d"),
            get("k1"),
        ];
        group.prepare(attempt_of(0xc1, 1), &operations, &["a", "", "ab", "cd"]);
        group.prepare(attempt_of(0xc1, 1), &[append("k2", "e"), expect("k2", "e"), get("k2")], &["e"]);
        group.check_rejected(&prepare_of(attempt_of(0xc2, 1), &[get("k3")]), "shard 3 was never installed");
    });
}

/// A failed `Expect` yields the key's actual value. A missing key counts as empty.
pub(super) fn mismatch_votes_no(test: Graded) {
    test.with_participant_script(None, |script| {
        let group = GroupScript::serving(script, &[1, 2, 3, 4]);
        group.execute(&append_to(1, "ab", PLAIN, 1));
        group.execute(&append_to(4, "a", PLAIN, 2));
        let cases = [
            (vec![append("new1", "x"), expect("k1", "a")], "k1", "ab"),
            (vec![expect("k2", "a")], "k2", ""),
            (vec![expect("k3", ""), put("k3", "b"), expect("k3", "")], "k3", "b"),
        ];
        for (client, (operations, key, value)) in (0xc1..).zip(cases) {
            let no = Vote::No(Mismatch { key: key.into(), value: value.into() });
            let story = format!("{key:?} has the value {value:?} when its `Expect` is evaluated");
            group.check_reply(
                &prepare_of(attempt_of(client, 1), &operations),
                no,
                rule::VOTE_IS_EVALUATED,
                &story,
            );
        }
        group.prepare(attempt_of(0xc4, 1), &[expect("k4", "a"), expect("new4", ""), get("k4")], &["a"]);
    });
}

/// A key that one attempt reads or writes cannot be written by another, and a key that it writes cannot be read. The
/// two may be attempts of the same client.
pub(super) fn conflict_votes_locked(test: Graded) {
    test.with_participant_script(None, |script| {
        let group = GroupScript::serving(script, &[1]);
        let holder = attempt_of(0xc1, 1);
        let held = [append("a1", "a"), put("p1", "p"), get("g1"), expect("e1", "")];
        group.prepare(holder, &held, &[""]);
        let writes = held.iter().map(|operation| append(operation.key(), "x"));
        let others =
            writes.chain([put("g1", "x"), get("a1"), get("p1"), expect("a1", "x"), expect("p1", "")]);
        for (client, operation) in (0xc2..).zip(others) {
            let story = format!("{holder:?} has prepared {held:?}");
            let args = prepare_of(attempt_of(client, 1), &[get(&format!("free{client:x}-1")), operation]);
            group.check_reply(&args, Vote::Locked(holder), rule::KEYS_ARE_LOCKED, &story);
        }
        let (next, story) =
            (prepare_of(attempt_of(0xc1, 2), &held[..1]), format!("{holder:?} is not resolved"));
        group.check_reply(&next, Vote::Locked(holder), rule::KEYS_ARE_LOCKED, &story);
    });
}

/// A coordinator that misses the vote sends Prepare again. The attempt does not conflict with itself.
pub(super) fn duplicate_prepare(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        let (id, operations) = (attempt_of(0xc1, 1), [get("k1"), append("k1", "a"), get("k1")]);
        group.prepare(id, &operations, &["", "a"]);
        if group.raft.world().seed().is_multiple_of(2) {
            group.restart();
        }
        let yes = Vote::Yes(vec![String::new(), "a".into()]);
        group.check_reply(
            &prepare_of(id, &operations),
            yes,
            rule::SAME_VOTE,
            "the same Prepare got the vote Yes",
        );
    });
}

/// A get is rejected while an attempt may still write its key, and a write also while an attempt has only read it.
pub(super) fn locked_key_is_rejected(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1, 2, 3]);
        let id = attempt_of(0xc1, 1);
        group.prepare(id, &[append("k1", "a")], &[]);
        group.prepare(id, &[get("k2")], &[""]);
        group.prepare(id, &[expect("k3", "")], &[]);
        let story = format!("a prepared attempt appends to \"k1\"{}", group.age_with_prepares());
        group.check_not_here(1, rule::KEYS_ARE_LOCKED, &story);
        for write in [put_to(1, "x", PLAIN, 1), append_to(2, "x", PLAIN, 2), put_to(3, "x", PLAIN, 3)] {
            let seen = format!("a prepared attempt uses {:?}, but S0 executed {write:?}", write.key);
            let is_rejected = group.ask(&write) == Outcome::NotHere;
            group.raft.expect(rule::KEYS_ARE_LOCKED, "the reply `NotHere`", is_rejected, seen);
        }
    });
}

/// A lock covers one key, not its shard. A vote other than Yes locks nothing.
pub(super) fn other_keys_stay_free(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        group.prepare(attempt_of(0xc1, 1), &[append("k1", "a")], &[]);
        group.ask(&prepare_of(attempt_of(0xc2, 1), &[append("a1", "x"), expect("b1", "x")]));
        group.ask(&prepare_of(attempt_of(0xc3, 1), &[append("c1", "x"), append("k1", "x")]));
        let story = "only the attempt on \"k1\" may hold a lock";
        for (number, key) in (1..).zip(["k11", "a1", "b1", "c1"]) {
            let read =
                ExecuteArgs { key: key.into(), action: Action::Get, ..append_to(1, "", PLAIN, number) };
            let (reply, empty) = (group.ask(&read), Outcome::Executed(String::new()));
            let rule =
                if reply == Outcome::NotHere { rule::ONLY_KEYS_ARE_LOCKED } else { rule::WRITES_AT_COMMIT };
            let seen = format!("{story}, but S0 replied {reply:?} to {read:?}");
            group.raft.expect(rule, format!("the reply {empty:?}"), reply == empty, seen);
        }
        let other = prepare_of(attempt_of(0xc4, 1), &[append("a1", "x"), append("c1", "x"), get("k11")]);
        group.check_reply(&other, Vote::Yes(vec![String::new()]), rule::ONLY_KEYS_ARE_LOCKED, story);
        group.check_not_here(1, rule::KEYS_ARE_LOCKED, "the attempt on \"k1\" is still prepared");
    });
}

/// A commit affects only its own attempt and shard. A write that the lock had rejected succeeds afterwards.
pub(super) fn commit_applies_writes(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1, 2]);
        let (id, other, samples) = (attempt_of(0xc1, 1), attempt_of(0xc2, 1), group.samples(1));
        let mut operations = vec![put("k1", "a"), append("k1", "b"), get("read1"), append("twice1", "t")];
        for (number, (key, value)) in (1..).zip(&samples) {
            group.execute(&ExecuteArgs { key: key.clone(), ..put_to(1, "old", 0xc3, number) });
            operations.push(put(key, value));
        }
        (0..2).for_each(|_| _ = group.ask(&prepare_of(id, &operations)));
        group.prepare(id, &[append("k2", "x")], &[]);
        group.prepare(other, &[append("other1", "x")], &[]);
        let write = append_to(1, "c", PLAIN, 1);
        group.ask(&write);
        group.resolve(id, 1, Commit);
        let story = "the attempt was committed on shard 1";
        group.check_unlocked(&["k1", "read1"], story);
        group.check_value(1, "ab", rule::WRITES_AT_COMMIT, story);
        group.check_samples(1, rule::WRITES_AT_COMMIT, story);
        group.check_not_here(2, rule::KEYS_ARE_LOCKED, "the attempt was resolved only on shard 1");
        let competing = prepare_of(attempt_of(0xc4, 1), &[get("other1")]);
        group.check_reply(
            &competing,
            Vote::Locked(other),
            rule::KEYS_ARE_LOCKED,
            "only another attempt was resolved",
        );
        group.execute(&write);
        group.check_value(
            1,
            "abc",
            rule::REFUSAL_HAS_NO_EFFECT,
            "an append arrived while its key was locked, and was retried",
        );
        group.resolve(id, 1, Commit);
        let story = "Prepare and Resolve each arrived twice";
        group.check_value(1, "abc", rule::WRITES_AT_COMMIT, story);
        group.check_key("twice1".into(), "t", rule::WRITES_AT_COMMIT, story);
    });
}

/// An abort leaves no trace. A delayed duplicate of it does not affect the client's next attempt.
///
/// A deposed leader acknowledges no Resolve, and votes neither Yes nor No.
pub(super) fn abort_discards_writes(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        let [first, second] = [1, 2].map(|number| attempt_of(0xc1, number));
        group.execute(&append_to(1, "a", PLAIN, 1));
        group.prepare(first, &[append("k1", "b"), put("new1", "c"), get("read1")], &[""]);
        group.resolve(first, 1, Abort);
        let story = "the attempt was aborted";
        group.check_unlocked(&["k1", "new1", "read1"], story);
        group.check_value(1, "a", rule::WRITES_AT_COMMIT, story);
        group.check_key("new1".into(), "", rule::WRITES_AT_COMMIT, story);
        group.prepare(second, &[append("k1", "d")], &[]);
        group.resolve(first, 1, Abort);
        group.check_not_here(
            1,
            rule::KEYS_ARE_LOCKED,
            "attempt 2 is prepared, and only attempt 1 was aborted",
        );
        group.resolve(second, 1, Commit);
        group.check_value(
            1,
            "ad",
            rule::WRITES_AT_COMMIT,
            "attempt 1 was aborted twice, and attempt 2 committed",
        );
        let holder = attempt_of(0xc2, 1);
        group.prepare(holder, &[append("held1", "e")], &[]);
        let prepare = |client, operation| {
            let is_retried = |reply: &_| matches!(reply, Served::NotHere | Served::Here(Vote::Locked(_)));
            RequestCase::allowing(prepare_of(attempt_of(client, 1), &[operation]), is_retried)
        };
        let resolve = |id, decision| {
            RequestCase::allowing(ResolveArgs { id, shard: 1, decision }, |reply| *reply == Served::NotHere)
        };
        group.check_deposed(&[
            prepare(0xd1, get("k1")),
            prepare(0xd2, append("new1", "f")),
            prepare(0xd3, expect("read1", "g")),
            prepare(0xd4, get("held1")),
            resolve(holder, Commit),
            // A new leader may have prepared these attempts.
            resolve(attempt_of(0xd5, 1), Commit),
            resolve(attempt_of(0xd6, 1), Abort),
        ]);
    });
}

/// A Prepare is stale after its own Resolve, even one that overtook it, and after that of a later attempt.
///
/// This also holds at a new leader, whatever the original vote was.
pub(super) fn late_prepare_is_stale(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        let (attempt, write) = (|number| attempt_of(0xc1, number), [append("k1", "a")]);
        let check_stale = |number, story: &str| {
            group.check_reply(
                &prepare_of(attempt(number), &write),
                Vote::Stale,
                rule::LATE_PREPARE_IS_STALE,
                story,
            );
        };
        group.prepare(attempt(1), &write, &[]);
        group.resolve(attempt(1), 1, Commit);
        check_stale(1, &format!("the attempt was committed{}", group.age_with_attempts(false)));
        group.resolve(attempt(3), 1, Abort);
        check_stale(3, "the attempt was aborted before its Prepare arrived");
        group.resolve(attempt(1), 1, Commit);
        check_stale(3, "the attempt was aborted, and then an older Resolve arrived again");
        check_stale(1, "a later attempt was resolved");
        // Other clients and later attempts are not affected.
        group.prepare(attempt_of(0xc2, 1), &[get("other1")], &[""]);
        group.prepare(attempt(4), &[get("k1")], &["a"]);

        // The first gets the vote Locked, and the second No. Both would get Yes by the time their duplicates arrive.
        let refused = [
            prepare_of(attempt_of(0xc3, 1), &write),
            prepare_of(attempt_of(0xc4, 1), &[expect("new1", "b")]),
        ];
        for args in &refused {
            group.ask(args);
            group.resolve(args.id, 1, Abort);
        }
        group.resolve(attempt(4), 1, Abort);
        group.execute(&ExecuteArgs { key: "new1".into(), ..put_to(1, "b", PLAIN, 1) });
        let is_stale = |reply: &_| matches!(reply, Served::NotHere | Served::Here(Vote::Stale));
        let mut cases = Vec::from(refused.map(|args| RequestCase::allowing(args, is_stale)));
        cases.push(RequestCase::allowing(prepare_of(attempt(1), &write), is_stale));
        cases.push(RequestCase::any_reply(ResolveArgs { id: attempt(1), shard: 1, decision: Commit }));
        group.check_late_duplicates(rule::LATE_PREPARE_IS_STALE, &cases);
        let story = "duplicates for resolved attempts arrived before S0 had reapplied its log";
        group.check_value(1, "a", rule::WRITES_AT_COMMIT, story);
        group.check_unlocked(&["k1", "new1"], story);
    });
}

/// Values come back in the order of the gets, not of the shards. A transaction may touch no shard, one, or all,
/// and finds the leaders that have replaced crashed ones.
pub(super) fn results_in_order(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        let mut shards = Vec::from_iter(0..SHARDS);
        store.random().shuffle(&mut shards);
        let gets = Vec::from_iter(shards.iter().map(|shard| get(&format!("k{shard}"))));
        let write = |key| store.unique_append(key);
        for operations in [
            Vec::new(),
            store.appends(&shards),
            gets,
            vec![get("k5"), write("k1"), get("k1"), write("k5"), get("other1"), get("k5"), get("k1")],
            vec![expect("new2", ""), write("new2"), get("k2"), get("new2")],
        ] {
            _ = store.transact(&client, operations);
        }
        store.replace_leaders();
        _ = store.transact(&client, store.appends(&[1, 5]));
    });
}

/// Nothing commits after a No from the first or the last participant, or while a participant is down.
pub(super) fn needs_all_votes(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        store.append(&client, [1, 5]);
        for (failing, written) in [("k5", "k1"), ("k1", "k5")] {
            _ = store.transact(&client, vec![store.unique_append(written), expect(failing, "")]);
        }
        store.switch_off(Y);
        let call = store.begin_transaction(&client, store.appends(&[1, 5]));
        store.wait_out_ms(5_000);
        store.switch_on(Y);
        _ = store.wait(call);
    });
}

/// After a conflict, a coordinator starts a new attempt. The old one is stale wherever it was aborted, and its reads
/// are void.
pub(super) fn retries_after_conflict(test: Graded) {
    const STALE_VOTES_MAX: usize = 5;
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let (client, shard) = (store.new_client(), [5, 1][store.seed() as usize % 2]);
        let holder = store.leave_in_doubt(&[shard]);
        let call = store.begin_transaction(&client, vec![get("k1"), store.unique_append("k5"), get("k5")]);
        store.wait_attempt(&client, &call, |attempt| attempt.count_votes(&Vote::Locked(holder)) > 0);
        store.resolve(holder, shard, Abort);
        let id =
            store.wait_attempt(&client, &call, |attempt| attempt.count_votes(&Vote::Stale) > STALE_VOTES_MAX);
        let stale = store.attempt(id).count_votes(&Vote::Stale);
        let seen = format!(
            "the coordinator keeps sending Prepare for {id:?}, which got the vote Stale {stale} times"
        );
        store.reject_request::<PrepareArgs>(rule::NEW_ATTEMPT_NUMBER, &client);
        store.expect_of(
            &[id],
            rule::NEW_ATTEMPT_NUMBER,
            "a new attempt number after each abort",
            call.is_over(),
            &seen,
        );
        _ = store.wait(call);
        write_between_attempts(store, &client, shard);
    });
}

/// While a lock on one shard blocks a transaction, another client changes what it has read on the other.
fn write_between_attempts(store: &mut ShardCluster, client: &Client, locked: ShardId) {
    // A coordinator may resolve after it has returned.
    store.check_resolved(client);
    let holder = store.leave_in_doubt(&[locked]);
    // Otherwise, a client that has the recovery of 4E would abort the holder.
    store.hold::<DecideArgs>(client);
    let operations = vec![get("k1"), store.unique_append("k1"), get("k5"), store.unique_append("k5")];
    let call = store.begin_transaction(client, operations);
    store.wait_attempt(client, &call, |attempt| attempt.count_votes(&Vote::Locked(holder)) > 0);
    // A coordinator may keep its lock while it waits, so this need not return yet.
    let write = store.begin_append(&store.new_client(), if locked == 1 { 5 } else { 1 });
    store.wait_out_ms(400);
    store.resolve(holder, locked, Abort);
    store.heal();
    store.wait(write);
    _ = store.wait(call);
}

/// Every shard that was asked to prepare learns the outcome, whatever it voted, and even if requests are lost.
///
/// A race phase follows, on the coordinator's threads.
pub(super) fn resolves_everywhere(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        store.append(&client, [1, 5]);
        let write = |key| store.unique_append(key);
        let transactions = [
            vec![write("k1"), expect("k5", "")],
            vec![expect("k1", ""), write("k5")],
            vec![get("k1"), get("k5")],
            vec![write("k1"), write("k2"), write("k5")],
        ];
        for operations in transactions {
            store.affect::<ResolveArgs>(Leg::Request, Effect::Lose(1.0));
            let call = store.begin_transaction(&client, operations);
            store.sleep_ms(if store.seed() % 2 == 1 { 100 } else { 3_000 });
            store.heal();
            _ = store.wait(call);
            store.check_resolved(&client);
        }
        store.affect::<ResolveArgs>(Leg::Request, Effect::Lose(1.0));
        let call = store.begin_transaction(&client, vec![store.unique_append("k1"), expect("k5", "")]);
        store.wait_out_ms(0);
        store.heal();
        _ = store.wait(call);
        store.check_resolved(&client);
        // A duplicate Prepare may find the key free that the original found locked.
        let late = Duration::from_millis(400);
        store.affect::<PrepareArgs>(Leg::Request, Effect::Duplicate { chance: 1.0, delay: late..late * 2 });
        let holder = store.leave_in_doubt(&[5]);
        let call = store.begin_transaction(&client, store.appends(&[1, 5]));
        store.wait_attempt(&client, &call, |attempt| attempt.count_votes(&Vote::Locked(holder)) > 0);
        store.resolve(holder, 5, Abort);
        _ = store.wait(call);
        store.sleep_ms(1_000);
        store.check_resolved(&client);
        store.enumerate_races(client.node, "a coordinator", || {
            _ = store.transact(&client, store.appends(&[1, 5]));
            _ = store.transact(&client, vec![store.unique_append("k1"), expect("k5", "")]);
            _ = store.transact(&client, vec![get("k1"), get("k5")]);
        });
        store.check_resolved(&client);
    });
}

/// A coordinator may keep one shard's locks while it waits for another's only if none does the opposite.
pub(super) fn no_circular_wait(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        let waiting = [[1, 5], [5, 1]].map(|[free, locked]| {
            let holder = store.leave_in_doubt(&[locked]);
            // Otherwise, a client that has the recovery of 4E would abort the holder.
            store.hold::<DecideArgs>(&client);
            let call = store.begin_transaction(&client, store.appends(&[free, locked]));
            let id =
                store.wait_attempt(&client, &call, |attempt| attempt.count_votes(&Vote::Locked(holder)) > 0);
            store.sleep_ms(3_000);
            let is_waiting = store.attempt(id).has_locks_on(free);
            store.resolve(holder, locked, Abort);
            store.heal();
            _ = store.wait(call);
            store.check_resolved(&client);
            is_waiting.then_some(id)
        });
        let waiting = Vec::from_iter(waiting.into_iter().flatten());
        let seen = "the coordinator kept its lock on \"k1\" for 3 s while \"k5\" was locked, and later the other way \
                    round";
        store.expect_of(
            &waiting,
            rule::NO_DEADLOCK,
            "the vote Locked aborts the attempt",
            waiting.len() < 2,
            seen,
        );
    });
}
