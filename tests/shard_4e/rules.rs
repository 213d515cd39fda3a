//! The rules of stage 4E, one checkpoint each, in the order in which students encounter them.
//!
//! The harness acts as a crashed coordinator, or as a client that recovers the student's attempt.

use std::time::Duration;

use harness::shard::{
    Client, GroupScript, LONG_OUTAGE_MS, ShardCluster, append, append_to, attempt_of, expect, get,
};
use harness::{Graded, RequestCase, rule};
use labrpc::{Effect, Leg};
use labshard::transactions::Decision::{Abort, Commit};
use labshard::transactions::{
    DecideArgs, LOCK_TIMEOUT, LockHolderArgs, PrepareArgs, ResolveArgs, Served, TransactionId, Vote,
};
use labshard::{Action, ExecuteArgs};

use super::{SPLIT, with_two_groups};

/// Whichever proposal comes first is the reply to all later ones, also after a restart. The primary shard need not have
/// seen a Prepare.
///
/// A deposed leader decides nothing, not even Abort.
pub(super) fn first_proposal_wins(test: Graded) {
    test.with_participant_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        let cases =
            [(attempt_of(0xc1, 1), Commit), (attempt_of(0xc2, 1), Abort), (attempt_of(0xc3, 1), Abort)];
        group.prepare(cases[0].0, &[append("k1", "a")], &[]);
        group.prepare(cases[1].0, &[append("other1", "b")], &[]);
        for (id, first) in cases {
            group.check_decision(id, first, first, rule::FIRST_PROPOSAL_WINS, "the attempt is undecided");
        }
        if group.raft.world().seed().is_multiple_of(2) {
            group.restart();
        }
        let opposite = |decision| if decision == Commit { Abort } else { Commit };
        for (id, first) in cases {
            let story = format!("the first proposal was {first:?}");
            for proposal in [opposite(first), first, opposite(first)] {
                group.check_decision(id, proposal, first, rule::FIRST_PROPOSAL_WINS, &story);
            }
        }
        let elsewhere = TransactionId { primary: 2, ..attempt_of(0xc4, 1) };
        group.check_rejected(&DecideArgs { id: elsewhere, proposal: Abort }, "shard 2 was never installed");
        let losers = cases.map(|(id, first)| {
            let args = DecideArgs { id, proposal: opposite(first) };
            RequestCase::allowing(args, move |reply| [Served::Here(first), Served::NotHere].contains(reply))
        });
        group.check_late_duplicates(rule::FIRST_PROPOSAL_WINS, &losers);
        group.prepare(attempt_of(0xd1, 1), &[append("new1", "c")], &[]);
        group.check_deposed(&[(0xd1, Commit), (0xd1, Abort), (0xd2, Abort)].map(|(client, proposal)| {
            let args = DecideArgs { id: attempt_of(client, 1), proposal };
            RequestCase::allowing(args, |reply| *reply == Served::NotHere)
        }));
    });
}

/// Another participant may still be in doubt long after the primary shard has resolved the attempt.
pub(super) fn decision_outlives_locks(test: Graded) {
    test.with_participant_script(None, |script| {
        let group = GroupScript::serving(script, &[1]);
        let cases = [(attempt_of(0xc1, 1), Commit, Abort), (attempt_of(0xc2, 1), Abort, Commit)];
        // Other clients' transactions must not displace these decisions.
        let others = (0xd0..0xe4).map(|client| (attempt_of(client, 7), Commit, Abort));
        for (id, decision, _) in cases.into_iter().chain(others) {
            group.prepare(id, &[append("k1", "a")], &[]);
            group.check_decision(
                id,
                decision,
                decision,
                rule::FIRST_PROPOSAL_WINS,
                "the attempt is undecided",
            );
            group.resolve(id, 1, decision);
        }
        group.raft.sleep(Duration::from_secs(20));
        let others = if group.age_with_attempts(true).is_empty() { "" } else { ", before a thousand other clients' attempts" };
        for (id, decision, opposite) in cases {
            let story = format!(
                "the decision was {decision:?}, and the primary shard resolved the attempt at least 20 s ago{others}"
            );
            group.check_decision(id, opposite, decision, rule::FIRST_PROPOSAL_WINS, &story);
        }
    });
}

/// The decision on one attempt says nothing about the client's others, and a delayed Decide does not replace it.
pub(super) fn decisions_are_per_attempt(test: Graded) {
    test.with_participant_script(None, |script| {
        let group = GroupScript::serving(script, &[1]);
        let attempt = |number| attempt_of(0xc1, number);
        let check = |number, proposal, expected, story: &str| {
            group.check_decision(attempt(number), proposal, expected, rule::FIRST_PROPOSAL_WINS, story);
        };
        for (number, decision) in [(1, Commit), (2, Abort), (3, Commit)] {
            group.prepare(attempt(number), &[append("k1", "a")], &[]);
            check(number, decision, decision, "only the client's earlier attempts are decided");
            group.resolve(attempt(number), 1, decision);
        }
        check(2, Abort, Abort, "attempt 2 was aborted, and attempt 3 committed");
        check(3, Abort, Commit, "attempt 3 was committed, and then a delayed Decide for attempt 2 arrived");
    });
}

/// Even a transaction that only reads, or that has one participant, may be aborted by a recovery.
pub(super) fn decides_before_resolving(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        for operations in [store.appends(&[5, 1]), vec![get("k1"), get("k5")], store.appends(&[5])] {
            _ = store.transact(&client, operations);
            store.check_resolved(&client);
        }
        // The reply is what counts, not the request.
        let call = store.begin_until::<DecideArgs>(&client, store.appends(&[1, 5]));
        store.sleep_ms(5_000);
        store.heal();
        _ = store.wait(call);
        // A Decide whose call fails may have been recorded.
        store.affect::<DecideArgs>(Leg::Reply, Effect::Lose(1.0));
        let call = store.begin_transaction(&client, store.appends(&[1, 5]));
        store.wait_out_ms(5_000);
        store.heal();
        _ = store.wait(call);
    });
}

/// A recovery aborts the attempt just before the coordinator's Commit arrives, or before its last Prepare does.
pub(super) fn obeys_decision(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        let call = store.begin_until::<DecideArgs>(
            &client,
            vec![store.unique_append("k1"), get("k5"), store.unique_append("k5")],
        );
        let id = store.wait_attempt(&client, &call, |attempt| attempt.is_prepared());
        store.resolve(id, [1, 5][store.seed() as usize % 2], store.decide(id, Abort));
        store.heal();
        _ = store.wait(call);
        store.check_resolved(&client);

        let call = store.begin_until::<PrepareArgs>(&client, store.appends(&[1, 5]));
        let id = store.wait_attempt(&client, &call, |attempt| attempt.id != id);
        let decision = store.decide(id, Abort);
        [1, 5].into_iter().for_each(|shard| store.resolve(id, shard, decision));
        store.heal();
        _ = store.wait(call);
        store.check_resolved(&client);
    });
}

/// While a committed attempt's Resolves are delayed or lost, the same client starts no other attempt.
pub(super) fn resolves_before_next(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        match store.seed() % 2 {
            0 => store.hold::<ResolveArgs>(&client),
            _ => store.affect::<ResolveArgs>(Leg::Request, Effect::Lose(1.0)),
        }
        let next = vec![store.unique_append("other1"), store.unique_append("other5")];
        let calls = store.begin_transactions(&client, vec![store.appends(&[1, 5]), next]);
        store.sleep_ms(if store.seed() % 10 < 2 { LONG_OUTAGE_MS } else { 10_000 });
        store.heal();
        _ = store.wait(calls);
    });
}

/// A coordinator has crashed after some or all of its Prepares. Its primary shard may be one that the client never uses.
pub(super) fn recovers_undecided(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        store.leave_in_doubt(&[1]);
        store.leave_in_doubt(&[6, 5]);
        _ = store.transact(&client, vec![get("k1"), store.unique_append("k5"), get("k5")]);
        _ = store.transact(&client, store.appends(&[6]));
        // One call has to recover the same attempt on two shards.
        store.leave_in_doubt(&[2, 7]);
        _ = store.transact(&client, store.appends(&[2, 7]));
    });
}

/// A coordinator has crashed after its decision to commit. On even seeds, it had already resolved the primary shard.
pub(super) fn recovers_committed(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let (client, id) = (store.new_client(), store.leave_in_doubt(&[6, 1, 5]));
        let decision = store.decide(id, Commit);
        if store.seed().is_multiple_of(2) {
            store.resolve(id, 6, decision);
        }
        _ = store.transact(&client, vec![get("k1")]);
        _ = store.transact(&client, vec![expect("k5", ""), get("k6")]);
        _ = store.transact(&client, vec![get("k6")]);
    });
}

/// A client does not abort an attempt that has only just got in its way, even if it has waited for another before.
/// Nor does it forget how long it has waited for one holder when it meets another.
pub(super) fn waits_before_recovery(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let client = store.new_client();
        let meet = |store: &ShardCluster, call: &_, holder| {
            store.wait_attempt(&client, call, |attempt| attempt.count_votes(&Vote::Locked(holder)) > 0);
            let has_waited = !store.recovers_within(&client, holder, Duration::from_millis(250));
            let seen = "C0 tried to recover an attempt within 250 ms of meeting its lock";
            store.reject_request::<DecideArgs>(rule::RECOVERY_WAITS, &client);
            store.expect_of(&[holder], rule::RECOVERY_WAITS, "no recovery for 500 ms", has_waited, seen);
        };
        let first = store.leave_in_doubt(&[1]);
        let call = store.begin_transaction(&client, store.appends(&[1]));
        meet(store, &call, first);
        // The lock changes hands while the client's next Prepare is delayed.
        store.hold::<PrepareArgs>(&client);
        store.sleep_ms(1_000);
        if !call.is_over() && store.attempt(first).has_locks_on(1) {
            store.resolve(first, 1, store.decide(first, Abort));
            let second = store.leave_in_doubt(&[1]);
            store.heal();
            meet(store, &call, second);
        }
        store.heal();
        _ = store.wait(call);
        check_timer_per_holder(store, &client);
    });
}

/// One key of a transaction stays locked by a crashed coordinator, while healthy attempts keep locking the other. Which of
/// two holders a vote names depends on the server, so the order of the keys alternates with the seed.
fn check_timer_per_holder(store: &mut ShardCluster, client: &Client) {
    const ROUNDS_MAX: usize = 60;
    /// A client may act on a vote only after its backoff, so it gets several chances.
    const OVERDUE_VOTES: usize = 3;
    let keys = ["a1", "b1"];
    let [busy, abandoned] = if store.seed().is_multiple_of(2) { keys } else { [keys[1], keys[0]] };
    let crashed = store.prepare_and_leave(vec![store.unique_append(abandoned)]);
    // The lock must stay, or the client could take the other key too.
    store.hold::<DecideArgs>(client);
    let call = store.begin_transaction(client, keys.map(|key| store.unique_append(key)).into());
    let blocked =
        store.wait_attempt(client, &call, |attempt| attempt.count_votes(&Vote::Locked(crashed)) > 0);
    let blocked_at = store.now();
    let overdue_at = blocked_at + 2 * LOCK_TIMEOUT;
    let has_proposed = || store.attempt(crashed).has_proposal_of(client.node);
    let meets = |holder| {
        let before = store.conflicts_with(client, holder);
        let has_met = || store.conflicts_with(client, holder) > before;
        for _ in 0..100 {
            if !has_met() && !has_proposed() {
                store.sleep_ms(2);
            }
        }
        has_met()
    };
    let mut overdue_votes = 0;
    let mut other_holders = 0;
    for _ in 0..ROUNDS_MAX {
        if has_proposed() || overdue_votes > OVERDUE_VOTES {
            break;
        }
        let healthy = store.prepare_and_leave(vec![store.unique_append(busy)]);
        meets(healthy);
        store.resolve(healthy, 1, store.decide(healthy, Abort));
        other_holders += usize::from(store.conflicts_with(client, healthy) > 0);
        overdue_votes += usize::from(meets(crashed) && store.now() > overdue_at);
    }
    let mut seen = format!(
        "{crashed:?} has blocked C0 for over a second, but C0 has not tried to recover it.\n\
         The test counts from {:.3} s, when C0's attempt {blocked:?} had got the vote Locked by {crashed:?}.",
        blocked_at.as_secs_f64()
    );
    match other_holders {
        0 => {}
        1 => seen += &format!("\nIn between, another attempt blocked C0 on {busy:?}."),
        _ => seen += &format!("\nIn between, other attempts blocked C0 on {busy:?}."),
    }
    store.involve(rule::TIMER_PER_HOLDER, client);
    let is_recovered = has_proposed() || overdue_votes <= OVERDUE_VOTES;
    store.expect_of(
        &[crashed, blocked],
        rule::TIMER_PER_HOLDER,
        "a recovery after 500 ms",
        is_recovered,
        &seen,
    );
    store.heal();
    _ = store.wait(call);
}

/// The reply names the holder of a key that is read or written, and nobody for a free key.
pub(super) fn names_lock_holder(test: Graded) {
    test.with_participant_script(None, |script| {
        let group = GroupScript::serving(script, &[1, 2]);
        let [writer, reader] = [0xc1, 0xc2].map(|client| attempt_of(client, 1));
        group.prepare(writer, &[append("k2", "a")], &[]);
        group.prepare(reader, &[get("read2")], &[""]);
        let mut number = 0;
        let mut check = |key: &str, expected: Option<TransactionId>, story: &str| {
            number += 1;
            // The reply may be out of date, so this get first brings S0 up to date.
            group.execute(&ExecuteArgs { action: Action::Get, ..append_to(1, "", 0xc0, number) });
            let reply = group.ask(&LockHolderArgs { key: key.into() });
            let seen = format!("{story}, but S0 replied {reply:?} to LockHolder({key:?})");
            group.raft.expect(
                rule::LOCK_HOLDER_IS_NAMED,
                format!("the reply {expected:?}"),
                reply == expected,
                seen,
            );
        };
        check("k2", Some(writer), "an attempt that writes the key is prepared");
        check("read2", Some(reader), "an attempt that reads the key is prepared");
        check("free2", None, "no attempt uses the key");
        check("k3", None, "the key's shard was never installed");
        group.resolve(writer, 2, Abort);
        check("k2", None, "the key's attempt was aborted");
    });
}

/// A get or an append meets the lock of an attempt that is undecided, or committed.
pub(super) fn plain_call_recovers(test: Graded) {
    with_two_groups(test, |store| {
        store.configure(SPLIT);
        let (client, id) = (store.new_client(), store.leave_in_doubt(&[6, 1]));
        if store.seed() % 2 == 1 {
            store.decide(id, Commit);
        }
        store.read(&client, &[1]);
        store.append(&client, [6]);
    });
}
