//! The rules of stage 3A, one checkpoint each, in the order in which students encounter them.
//!
//! The first checkpoints run the student's client against scripted servers. The rest run the student's server on a
//! Raft with scripted peers: see `ServiceScript`. Scripted clients have IDs such as `c1`, and count their operations
//! from 1. Their sequence numbers begin where those of the student's client do.

mod log;

use std::collections::BTreeMap;
use std::time::Duration;

use harness::{Answer, Graded, RequestCase, Sent, ServiceScript, Tried, append_of, get_of, put_of, rule};

/// The client tries each server in turn, moving on if it is rejected or gets no reply, until a server executes the
/// operation. This may take many attempts.
pub(super) fn client_finds_leader(test: Graded) {
    test.with_client_script(3, |script| {
        let client = script.new_client();
        let first = script.random().below(3) as usize;
        for (number, leader) in [first, first + 1, first + 2, first].into_iter().enumerate() {
            let mut answers = [Answer::Refusal; 3];
            answers[leader % 3] = Answer::Ok;
            answers[(leader + 1) % 3] = Answer::Silence;
            script.answer(&answers);
            script.append(client, &format!("x{number}"));
        }
        script.refuse_next(40);
        script.append(client, "late");
        if script.begin_long_outage() {
            script.append(client, "much later");
        }
        if script.begin_long_outage() {
            script.get(client);
        }
        script.silence_each_leader(|leader| _ = script.append(client, &format!("y{leader}")));
        script.silence_each_leader(|_| script.get(client));
    });
}

/// Every retry of an operation has the same client ID and sequence number, and no other operation shares them.
/// The sequence numbers increase. On one seed in ten, the test also compares the IDs of thousands of clients.
///
/// A race phase follows, on the client's threads.
pub(super) fn requests_keep_their_number(test: Graded) {
    test.with_client_script(3, |script| {
        let clients = [script.new_client(), script.new_client()];
        let mut known: BTreeMap<_, String> = BTreeMap::new();
        let mut latest = BTreeMap::new();
        for step in 0..8 {
            script.answer_from_one();
            let client = clients[step % 2];
            let operation = format!("C{client} append(\"k\", \"x{step}\")");
            let tried = script.append(client, &format!("x{step}"));
            let named = |tried: &Tried| (tried.client, tried.number);
            let first = &tried[0];
            script.check_number_kept(&operation, &tried);
            if let Some(earlier) = known.insert(named(first), operation.clone()) {
                script.expect(
                    rule::OWN_NUMBER,
                    "a unique ID for each client, and a new sequence number for each operation",
                    false,
                    format_args!(
                        "{earlier} and {operation} both have sequence number {} and client ID {:?}",
                        first.number, first.client
                    ),
                );
            }
            if let Some(before) = latest.insert(first.client, first.number) {
                script.expect(
                    rule::NUMBERS_INCREASE,
                    "a higher sequence number for each new write, so that servers can recognize late \
                     duplicates",
                    first.number > before,
                    format_args!(
                        "{operation} has sequence number {}, but the client's previous write had {before}",
                        first.number
                    ),
                );
            }
        }
        let [first, second] = [(); 2]
            .map(|()| script.append(clients[0], "same").last().map(|tried| (tried.client, tried.number)));
        script.expect(
            rule::OWN_NUMBER,
            "a new sequence number for each operation, even if it equals the last one",
            first != second,
            "C0 appended the same value twice, with the same sequence number",
        );
        if script.seed() % 10 == 2 {
            script.check_ids_differ();
        }
        script.enumerate_races(|script, client, value| _ = script.append(client, value));
    });
}

/// A client that has found the leader sends its next operation to that server first.
pub(super) fn client_remembers_leader(test: Graded) {
    test.with_client_script(5, |script| {
        const OPERATIONS: usize = 10;
        let client = script.new_client();
        let leader = 2 + script.random().below(3) as usize;
        let mut answers = [Answer::Refusal; 5];
        answers[leader] = Answer::Ok;
        script.answer(&answers);
        script.append(client, "first");
        let in_vain = (0..OPERATIONS)
            .map(|number| script.append(client, &format!("x{number}")))
            .flat_map(|tried| tried.into_iter().filter(|tried| tried.server != leader).collect::<Vec<_>>())
            .count();
        script.expect(
            rule::LEADER_REMEMBERED,
            format_args!("C0 first tries S{leader}, which executed its last operation"),
            in_vain < OPERATIONS,
            format_args!(
                "S{leader} is leader, but in {OPERATIONS} operations C0 sent {in_vain} requests to other \
                 servers"
            ),
        );
    });
}

/// A server that is not the leader rejects both writes and reads, without waiting for a timeout.
pub(super) fn only_leader_answers(test: Graded) {
    test.with_service_script(3, None, |script| {
        let write = script.send(&put_of(0xc1, 1, "k", "a"));
        let read = script.send(&get_of(0xc2, 1, "k"));
        let why = "S0 is not the leader";
        check_refused(script, "put", &write, why);
        check_refused(script, "get", &read, why);
        script.check_refuses_at_once(&put_of(0xc3, 1, "k", "b"));
    });
}

/// A leader appends a client's write to its log and replicates it.
pub(super) fn writes_are_logged(test: Graded) {
    test.with_service_script(3, None, log::writes_are_logged);
}

/// A write is acknowledged once a majority has stored it, and not before.
pub(super) fn answers_after_commit(test: Graded) {
    test.with_service_script(3, None, log::answers_after_commit);
}

/// A get reflects all earlier writes, whatever their keys and values. A leader that cannot reach a majority cannot
/// guarantee that, so it must not serve gets.
pub(super) fn reads_need_majority(test: Graded) {
    test.with_service_script(3, None, |script| {
        log::reads_need_majority(script);
        // These clients have no sessions yet.
        script.sweep_late_replies(
            |client| put_of(0x1000 + client, 1, "late", "b"),
            |client| get_of(0x1000 + client, 1, "late"),
            |_| true,
        );
    });
}

/// A new leader overwrites the entry that a handler is waiting for. The handler must neither reply Ok nor wait
/// forever, whatever the two operations are, and whether or not their keys exist.
pub(super) fn answers_for_its_own(test: Graded) {
    test.with_service_script(3, None, |script| script.check_displaced_operations(false));
}

/// An isolated leader fails pending requests. It may serve reads for a while if it has a lease. The server keeps
/// working if an entry commits just as its handler times out.
///
/// This holds for every kind of request, even one that finds or changes nothing.
pub(super) fn lone_leader_lets_go(test: Graded) {
    test.with_service_script(3, None, |script| {
        script.raft.elect();
        script.ask(&put_of(0xc1, 1, "k", "a"));
        script.raft.lose_requests();
        let why = "S0 cannot reach any other server";
        let write = script.send(&put_of(0xc1, 2, "k", "b"));
        script.raft.sleep(log::LEASE_IS_OVER);
        let read = script.send(&get_of(0xc2, 1, "k"));
        check_refused(script, "put", &write, why);
        check_refused(script, "get", &read, why);
        script.raft.end_rules();
        script.ask(&put_of(0xc1, 2, "k", "b"));
        if script.raft.world().seed().is_multiple_of(3) {
            script.commit_at_timeout(&get_of(0xc3, 1, "k"), &get_of(0xc3, 2, "k"));
        } else {
            script.commit_at_timeout(&put_of(0xc1, 3, "k", "c"), &put_of(0xc1, 4, "k", "d"));
        }
        script.check_deposed(&[
            RequestCase::rejected(get_of(0xd1, 1, "k")),
            RequestCase::rejected(get_of(0xd2, 1, "missing")),
            RequestCase::rejected(put_of(0xd3, 1, "k", "e")),
            RequestCase::rejected(put_of(0xd4, 1, "missing", "")),
            RequestCase::rejected(append_of(0xd5, 1, "k", "f")),
        ]);
    });
}

/// A duplicate write has no effect, even after a later operation from the same client or many operations from other
/// clients. A new client's first write is not a duplicate.
pub(super) fn repeated_request_once(test: Graded) {
    const OTHER_CLIENTS: u64 = 300;
    test.with_service_script(3, None, |script| {
        script.raft.elect();
        let (first, second) = (append_of(0xc1, 1, "k", "a"), append_of(0xc1, 2, "k", "b"));
        script.ask(&first);
        script.ask(&first);
        check_value(script, 1, "a", "append(\"k\", \"a\") arrived twice");
        script.ask(&second);
        // No client is waiting for the reply to this duplicate.
        let late = script.send(&first);
        script.raft.wait_until(Duration::from_secs(2), Duration::from_millis(10), || late.is_over());
        check_value(script, 2, "ab", "a duplicate append(\"k\", \"a\") arrived after append(\"k\", \"b\")");
        let old = put_of(0xc4, 1, "p", "old");
        script.ask(&old);
        script.ask(&put_of(0xc5, 1, "p", "new"));
        script.ask(&old);
        let value = script.ask(&get_of(0xc5, 2, "p"));
        script.raft.expect(
            rule::EXECUTED_ONCE,
            "get(\"p\") returns \"new\"",
            value == "new",
            format_args!(
                "put(\"p\", \"old\") was retried after another client's put(\"p\", \"new\"); now get(\"p\") \
                 returns {value:?}"
            ),
        );
        // A client that was partitioned for a while still needs its session.
        for other in 0..OTHER_CLIENTS {
            script.ask(&put_of(0x1000 + other, 1, "other", "x"));
        }
        let later = script.age(|client| put_of(client, 1, "other", "x"));
        script.ask(&second);
        let story = format!(
            "append(\"k\", \"b\") was retried after {OTHER_CLIENTS} other clients had written{later}"
        );
        check_value(script, 3, "ab", &story);
        // Only the sequence number identifies a duplicate.
        (1..=2).for_each(|number| script.ask(&append_of(0xc6, number, "same", "a")));
        let value = script.ask(&get_of(0xc6, 3, "same"));
        script.raft.expect(
            rule::EXECUTED_ONCE,
            "get(\"same\") returns \"aa\"",
            value == "aa",
            format_args!(
                "a client appended \"a\" twice, with two sequence numbers; now get(\"same\") \
                 returns {value:?}"
            ),
        );
    });
}

/// An append that appears in the log twice, because it was retried before it committed, takes effect only once.
/// So does any kind of request that a new leader appends again.
///
/// A race phase follows: the server must stay safe if one of its threads is preempted at any point.
pub(super) fn logged_twice_executed_once(test: Graded) {
    test.with_service_script(3, None, |script| {
        log::logged_twice_executed_once(script);
        script.enumerate_races();
    });
}

/// Waits for the reply to an operation, and checks that it is not Ok. `why` explains why Ok would be wrong.
fn check_refused<T: Clone, E: Clone>(
    script: &ServiceScript,
    operation: &str,
    sent: &Sent<Result<T, E>>,
    why: &str,
) {
    script.expect_of_reply(
        sent,
        rule::OPERATION_NEEDS_MAJORITY,
        "S0 replies WrongLeader",
        script.wait_let_go(sent, why).is_err(),
        format_args!("S0 replied Ok to a {operation}, although {why}"),
    );
}

/// Reads `k` as client `c2` with sequence number `number`, and checks the value. `after` describes the preceding
/// events.
fn check_value(script: &ServiceScript, number: u64, expected: &str, after: &str) {
    let value = script.ask(&get_of(0xc2, number, "k"));
    script.raft.expect(
        rule::EXECUTED_ONCE,
        format_args!("get(\"k\") returns {expected:?}"),
        value == expected,
        format_args!("{after}; now get(\"k\") returns {value:?}"),
    );
}
