//! The rules of stage 2C, one checkpoint each, in the order in which students encounter them.
//!
//! S0 is the student's server, and the harness simulates the others: see `Script`. Comments write a log as
//! the terms of its entries: in [1, 1, 2], entry 3 has term 2.

mod terms;

use std::time::Duration;

use harness::cases;
use harness::{
    FollowerLog, Graded, NO_ENTRY, POLL_INTERVAL, SILENCE_MAX, SavedState, Script, append, command, entry_id,
    heartbeat, index_of, rule, terms_of, vote_request, vote_request_with,
};
use labgrading::Class;
use labraft::{AppendEntriesArgs, Term};
use labrpc::{Leg, Moment};

/// The term and the vote are persisted before the reply is sent, and the vote no earlier than its term.
pub(super) fn vote_is_saved(test: Graded) {
    test.with_script(3, |script| {
        let granted = script.request_vote(2, vote_request(10, 2)).vote_granted;
        check_granted(script, granted);
        let disk = script.disk_when_answered();
        script.expect(
            rule::SAVED_BEFORE_ANSWER,
            "S0 votes for S2 in term 10, and persists the term and the vote",
            disk.current_term == 10 && disk.voted_for == Some(2),
            format_args!("S0 voted for S2 in term 10, but replied while its disk had {disk:?}"),
        );
        // S0's next vote is for another candidate, or for itself.
        script.crash_at(Moment::AfterSave, 1);
        if script.world().seed() % 2 == 1 {
            script.try_ask(1, vote_request(20, 1));
        } else {
            script.wait_until(SILENCE_MAX, POLL_INTERVAL, || !script.is_up());
        }
        let SavedState { current_term, voted_for, .. } = script.disk();
        // Without any vote, S0 could vote a second time in term 10.
        let (rule, vote) = match voted_for {
            Some(vote) => (rule::VOTE_SAVED_WITH_TERM, format!("a vote for S{vote}")),
            None => (rule::ONE_VOTE, "no vote".into()),
        };
        script.expect_of_save(
            rule,
            "S0 saves its next term and its next vote together",
            current_term != 10 || voted_for == Some(2),
            format_args!("S0 voted for S2 in term 10, but then saved term 10 and {vote}"),
        );
    });
}

/// A server remembers its vote after a crash.
pub(super) fn vote_survives(test: Graded) {
    test.with_script(3, |script| {
        let granted = script.request_vote(2, vote_request(10, 2)).vote_granted;
        check_granted(script, granted);
        script.restart();
        script.expect(
            rule::ONE_VOTE,
            "S0 remembers after a crash that it voted for S2 in term 10",
            !script.request_vote(1, vote_request(10, 1)).vote_granted,
            "S0 voted for S2 in term 10 and, after a crash, also for S1",
        );
        let again = script.request_vote(2, vote_request(10, 2));
        script.expect(
            rule::VOTES_FOR_FIRST,
            "S0, which voted for S2 in term 10, votes for S2 again if S2 repeats its request",
            again.vote_granted || again.term != 10,
            "S0 voted for S2 in term 10 and, after a crash, denied S2 the same vote",
        );
        // S0 may have started an election in the meantime and voted for itself, but it can vote again in a higher
        // term.
        let later = script.lead(1) + 1;
        script.expect(
            rule::VOTES_FOR_FIRST,
            format_args!("after a crash, S0 votes for the first candidate in term {later}"),
            script.request_vote(1, vote_request(later, 1)).vote_granted,
            format_args!("after a crash, S0 denied its vote to S1, the first candidate in term {later}"),
        );
    });
}

/// A server remembers its term after a crash, whichever message has brought it.
pub(super) fn term_survives(test: Graded) {
    test.with_script(3, |script| {
        // Saving the log is the next task.
        script.excuse(rule::SAVED_BEFORE_ANSWER);
        script.append_entries(1, heartbeat(10, 1));
        // Once S0 has acknowledged an entry in a term, it must not forget that term.
        script.replicate(1, append(10, 1, NO_ENTRY, &[10], 0));
        script.restart();
        let (term, _) = script.get_state();
        script.expect(
            rule::TERM_NEVER_FALLS,
            "after a crash, S0 is in term 10 or higher",
            term >= 10,
            format_args!("S0 received an entry of term 10; after a crash, it was in term {term}"),
        );
        script.expect(
            rule::OLD_TERM_REJECTED,
            "S0 rejects a leader of term 9",
            !script.append_entries(2, heartbeat(9, 2)).success,
            format_args!("after a crash, S0 was in term {term}, but accepted a heartbeat of term 9"),
        );
        terms::on_each_path(script);
        terms::late_rejection(script);
    });
}

/// A follower persists entries before it acknowledges them, so they survive a crash.
pub(super) fn entries_survive(test: Graded) {
    test.with_script(3, |script| {
        store(script, append(5, 1, NO_ENTRY, &[4, 5], 0));
        check_acknowledged(script, &[4, 5]);
        store(script, append(5, 1, entry_id(2, 5), &[5], 0));
        check_acknowledged(script, &[4, 5, 5]);
        script.restart();
        let term = script.lead(1);
        script.expect(
            rule::STORED_IS_KEPT,
            "S0 still has entry 3 of term 5 after a crash and a new leader's heartbeat",
            script.append_entries(1, append(term, 1, entry_id(3, 5), &[5], 0)).success,
            "S0 rejected an entry that follows entry 3",
        );
        if cases::is_extreme(script.world().seed()) {
            let term = script.lead(1);
            store(script, append(term, 1, entry_id(4, 5), &[term; cases::MANY], 0));
            script.restart();
            let last = entry_id(4 + cases::MANY, term);
            script.expect(
                rule::STORED_IS_KEPT,
                format_args!("S0 still has entry {last} after a crash"),
                script.append_as_leader(1, append(term, 1, last, &[], 0)).success,
                format_args!(
                    "S0 acknowledged {} entries, restarted, and rejected a heartbeat after the last",
                    last.index
                ),
            );
        }
    });
}

/// When a server replaces conflicting entries, it also replaces them on disk.
pub(super) fn replaced_entries_survive(test: Graded) {
    test.with_script(3, |script| {
        store(script, append(3, 1, NO_ENTRY, &[1, 1, 1], 0));
        store(script, append(4, 2, entry_id(1, 1), &[2], 0));
        script.restart();
        check_log(script, &[1, 2]);
        let longer = vote_request_with(9, 1, entry_id(3, 1));
        script.expect(
            rule::STORED_IS_KEPT,
            "after a crash, S0 has entry 2 of term 2, and denies its vote to a candidate whose last entry \
             has term 1",
            !script.request_vote(1, longer).vote_granted,
            "S0 voted for that candidate",
        );
        check_replaced_by_as_many(script);
    });
}

/// Replaces an entry with a different one, so that the log's contents change but its length does not.
fn check_replaced_by_as_many(script: &Script) {
    let term = script.lead(2);
    script.append_entries(2, append(term, 2, entry_id(1, 1), &[term], 0));
    check_log(script, &[1, term]);
    script.restart();
    check_log(script, &[1, term]);
}

/// A leader persists an entry before it counts its own replica.
pub(super) fn start_is_saved(test: Graded) {
    test.with_script(3, |script| {
        script.answer_appends_truthfully(&[FollowerLog::default(), FollowerLog::default()]);
        script.elect();
        script.silence(2);
        let started = script.start_as_leader(&command("a"));
        script.wait_applied(1);
        check_log(script, &[started.term]);
        script.restart();
        check_log(script, &[started.term]);
    });
}

/// A candidate persists its new term and its own vote before it acts as leader.
pub(super) fn candidacy_is_saved(test: Graded) {
    test.with_script(3, |script| {
        let term = script.elect();
        let disk = script.disk();
        script.expect(
            rule::SAVED_BEFORE_LEADING,
            format_args!("S0 persists term {term} and its vote for itself before it acts as leader"),
            disk.current_term == term && disk.voted_for == Some(0),
            format_args!("S0 is leader in term {term}, but its disk has {disk:?}"),
        );
        script.restart();
        script.deny_votes();
        let again = script.request_vote(1, vote_request_with(term, 1, entry_id(9, term)));
        script.expect(
            rule::ONE_VOTE,
            format_args!("S0, which won term {term} with its own vote, denies its vote to S1"),
            !again.vote_granted,
            format_args!("after a crash, S0 voted for S1 in term {term}"),
        );
    });
}

/// A server that crashes immediately after granting a vote still remembers that vote.
pub(super) fn crash_after_vote(test: Graded) {
    test.with_script(3, |script| {
        script.crash_at(Moment::Sent { leg: Leg::Reply, kind: "RequestVote" }, 1);
        let granted = script.try_ask(2, vote_request(10, 2)).is_some_and(|reply| reply.vote_granted);
        check_granted(script, granted);
        script.restart();
        let again = script.request_vote(1, vote_request(10, 1)).vote_granted;
        script.expect(
            rule::ONE_VOTE,
            "S0 persists its vote for S2 before it replies",
            !again,
            "S0 voted for S2 in term 10, crashed, and voted for S1 in the same term",
        );
    });
}

/// A server that crashes immediately after acknowledging entries still has them.
pub(super) fn crash_after_ack(test: Graded) {
    test.with_script(3, |script| {
        script.append_entries(1, heartbeat(3, 1));
        script.crash_at(Moment::Sent { leg: Leg::Reply, kind: "AppendEntries" }, 1);
        let accepted =
            script.try_ask(1, append(3, 1, NO_ENTRY, &[3, 3], 0)).is_some_and(|reply| reply.success);
        script.expect(
            rule::CONSISTENCY_CHECK,
            "S0 accepts the first entries of the log, which have no predecessor",
            accepted,
            "S0 did not accept the first entries of the log",
        );
        script.restart();
        check_log(script, &[3, 3]);
    });
}

/// A server crashes between the save and the reply. The leader resends the entries, and the server must not
/// append them twice.
pub(super) fn save_without_answer(test: Graded) {
    test.with_script(3, |script| {
        script.append_entries(1, heartbeat(3, 1));
        script.crash_at(Moment::AfterSave, 1);
        script.try_ask(1, append(3, 1, NO_ENTRY, &[3, 3], 0));
        script.restart();
        let term = script.lead(1);
        let reply = script.append_entries(1, append(term, 1, NO_ENTRY, &[3, 3], 2));
        script.expect(
            rule::STORED_IS_KEPT.with_class(Class::Liveness),
            "S0 accepts entries that it has already saved",
            reply.success,
            "S0 rejected entries that the leader resent",
        );
        check_log(script, &[3, 3]);
        script.wait_applied(2);
    });
}

/// A server that crashes before the save may lose only entries that it has not acknowledged.
pub(super) fn crash_before_save(test: Graded) {
    test.with_script(3, |script| {
        store(script, append(3, 1, NO_ENTRY, &[3, 3], 0));
        script.crash_at(Moment::BeforeSave, 1);
        script.try_ask(1, append(3, 1, entry_id(2, 3), &[3], 0));
        script.restart();
        let disk = script.disk();
        script.expect(
            rule::STORED_IS_KEPT,
            "S0 still has entries 1 and 2 of term 3 on disk, and at most entry 3 after them",
            matches!(terms_of(&disk)[..], [3, 3] | [3, 3, 3]) && disk.current_term >= 3,
            format_args!("S0's disk has {disk:?}"),
        );
        let term = script.lead(1);
        script.expect(
            rule::STORED_IS_KEPT,
            "S0 accepts entry 3 when the leader resends it",
            script.append_entries(1, append(term, 1, entry_id(2, 3), &[3], 0)).success,
            "S0 rejected entry 3",
        );
    });
}

/// After a crash, the service starts with an empty state, so it must receive every entry again, starting from the
/// first.
pub(super) fn applies_again(test: Graded) {
    test.with_script(3, |script| {
        script.replicate(1, append(3, 1, NO_ENTRY, &[3, 3, 3], 2));
        script.wait_applied(2);
        script.restart();
        let term = script.lead(1);
        script.append_entries(1, append(term, 1, entry_id(3, 3), &[], 3));
        let applied = script.wait_applied(3);
        let indexes: Vec<usize> = applied.iter().map(index_of).collect();
        script.expect(
            rule::APPLIED_AGAIN,
            "after a restart, S0's service receives entries 1, 2 and 3",
            indexes == [1, 2, 3],
            format_args!("S0's service received entries {indexes:?}"),
        );
    });
}

/// A crashed leader restarts as a follower. It can win another election with its persisted log, and then commits the
/// entries in that log.
pub(super) fn leader_comes_back(test: Graded) {
    test.with_script(3, |script| {
        let logs = script.answer_appends_truthfully(&[FollowerLog::default(), FollowerLog::default()]);
        let first = script.elect();
        script.lose_requests();
        script.start_as_leader(&command("a"));
        // `start` does not guarantee durability, so a server may save the entry a moment later, or lose it.
        script.sleep(Duration::from_millis(100));
        let terms = terms_of(&script.disk());
        script.restart();
        script.end_rules();
        // S0 may already have won another election, but only in a higher term.
        script.expect(
            rule::BEGINS_AS_FOLLOWER,
            format_args!("after a crash, S0 is no longer the leader of term {first}"),
            script.get_state() != (first, true),
            format_args!("S0 still claims to be leader in term {first}"),
        );
        let second = script.elect_after(first);
        script.start_as_leader(&command("b"));
        script.wait_applied(terms.len() + 1);
        script.sleep(Duration::from_secs(1));
        let expected = [terms, vec![second]].concat();
        let log = logs.lock()[0].terms.clone();
        script.expect(
            rule::STORED_IS_KEPT,
            format_args!(
                "S0 sends S1 entries with terms {expected:?}: it had saved all but the last before the crash"
            ),
            log == expected,
            format_args!("S1's log has entries with terms {log:?}"),
        );
    });
}

/// Checks that S0 voted for S2, the first candidate in term 10.
fn check_granted(script: &Script, granted: bool) {
    script.expect(
        rule::VOTES_FOR_FIRST.by_action(),
        "S0 votes for S2, the first candidate in term 10",
        granted,
        "S0 did not vote for S2, the first candidate in term 10",
    );
}

/// Sends S0 entries from a leader, and checks that it accepts them.
fn store(script: &Script, args: AppendEntriesArgs) {
    let text = format!("{args:?}");
    script.expect(
        rule::CONSISTENCY_CHECK,
        "S0 accepts entries that start the log or follow an entry that it has",
        script.append_entries(args.leader_id, args).success,
        format_args!("S0 rejected {text}"),
    );
}

/// Checks the log that was on S0's disk when it accepted entries.
fn check_acknowledged(script: &Script, terms: &[Term]) {
    check_saved(script, terms, &script.disk_when_answered());
}

fn check_log(script: &Script, terms: &[Term]) {
    check_saved(script, terms, &script.disk());
}

fn check_saved(script: &Script, terms: &[Term], disk: &SavedState) {
    let saved = terms_of(disk);
    script.expect(
        rule::SAVED_BEFORE_ANSWER,
        format_args!("S0's disk has entries with terms {terms:?}"),
        saved == terms,
        format_args!("S0's disk had entries with terms {saved:?} instead of {terms:?}"),
    );
}
