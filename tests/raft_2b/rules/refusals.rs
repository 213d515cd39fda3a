//! Stage 2B checkpoints about rejections: a server that rejects a request leaves its log unchanged, may return a
//! valid conflict hint, and still adopts a higher term.
//!
//! S0 may already have started elections, so the scripts use terms far above any it could have reached.

use std::time::Duration;

use harness::{
    DEPOSED_WITHIN, FollowerLog, NO_ENTRY, POLL_INTERVAL, Script, append, command, entry_id, heartbeat, rule,
    vote_request,
};
use labgrading::Class;
use labraft::{AppendEntriesArgs, ConflictHint, EntryId, Term};

use super::candidates::claimed_last;

/// A term far above any that S0 could have reached on its own.
const TERM: Term = 1_000;

/// S0 has [1000, 1000, 1010], of which entry 1 is committed. It must reject three messages. It may delete entry 3
/// when the second message shows that the leader has a different entry at that index.
pub(super) fn refusal_changes_nothing(script: &mut Script) {
    let (stale, current) = (TERM + 5, TERM + 20);
    script.replicate(1, append(TERM + 10, 1, NO_ENTRY, &[TERM, TERM, TERM + 10], 1));
    script.wait_applied(1);
    let rows = [
        (append(stale, 2, entry_id(2, TERM), &[stale], 2), "it comes from a stale leader"),
        (append(current, 1, entry_id(3, current), &[current], 3), "entry 3 has a different term"),
        (append(current, 1, entry_id(6, current), &[current], 6), "there is no entry 6"),
    ];
    for (args, why) in &rows {
        refuse(script, args, why);
        script.sleep(Duration::from_millis(30));
        if let Some(message) = script.applied().get(1) {
            script.fail_on_applied(
                message,
                rule::REFUSAL_CHANGES_NOTHING,
                format_args!("S0 keeps its commit index at 1 when it rejects {args:?}: {why}"),
                format_args!("S0 rejected the request, but then applied {message:?}"),
            );
        }
    }
    let last = claimed_last(script, current, entry_id(1, TERM));
    let cause = match last.term {
        term if term == stale => ", which came in a request that it rejected for its stale term",
        term if term == current => {
            ", which came in a request that it rejected because the logs did not match"
        }
        _ => "",
    };
    script.expect(
        rule::REFUSAL_CHANGES_NOTHING,
        format_args!(
            "S0's last entry is still 3 of term {}, or 2 of term {TERM} if it deleted entry 3",
            TERM + 10
        ),
        [entry_id(3, TERM + 10), entry_id(2, TERM)].contains(&last),
        format_args!("S0's last entry is {} of term {}{cause}", last.index, last.term),
    );
}

/// S0 has [1000, 1000, 1000, 1010, 1010]. A leader with different entries backtracks from the end to the beginning to
/// find where the logs match. S0 may truncate its log at each of these indexes.
pub(super) fn hints_are_in_range(script: &mut Script) {
    let current = TERM + 20;
    let theirs = [TERM, TERM, TERM, TERM + 10, TERM + 10];
    script.replicate(1, append(TERM + 10, 1, NO_ENTRY, &theirs, 0));
    let probes = [(9, current), (6, current), (5, TERM + 15), (4, TERM + 15), (2, TERM - 10), (1, TERM - 10)];
    for previous in probes.map(|(index, term)| entry_id(index, term)) {
        let args = append(current, 2, previous, &[], 0);
        let Some(hint) = refuse(script, &args, "S0 has no such entry") else { continue };
        check_hint(script, &theirs, previous, hint);
    }
}

/// S0 is leader and has one entry, so it denies its vote to a candidate with an empty log, and rejects an
/// AppendEntries whose previous index is 5. Both requests carry higher terms.
pub(super) fn refusing_leader_steps_down(script: &mut Script) {
    script.answer_appends_truthfully(&[FollowerLog::default(), FollowerLog::default()]);
    script.append_entries(1, heartbeat(TERM, 1));

    let term = lead(script, TERM);
    let later = term + 10;
    script.expect(
        rule::UP_TO_DATE_VOTE,
        "S0, which has an entry, denies its vote to a candidate with an empty log",
        !script.request_vote(2, vote_request(later, 2)).vote_granted,
        "S0 voted for a candidate with an empty log",
    );
    check_steps_down(script, term, later, "a vote request from S2");

    let term = lead(script, later);
    let later = term + 10;
    refuse(script, &append(later, 2, entry_id(5, later), &[], 0), "there is no entry 5");
    check_steps_down(script, term, later, "AppendEntries from S2");
}

/// Elects S0 in a term above `after` and commits an entry in that term. Afterwards, no peer votes for S0.
fn lead(script: &mut Script, after: Term) -> Term {
    let term = script.elect_after(after);
    let before = script.applied().len();
    script.start_as_leader(&command(&format!("of term {term}")));
    script.wait_applied(before + 1);
    script.deny_votes();
    term
}

fn check_steps_down(script: &Script, term: Term, later: Term, what: &str) {
    let (mut now, mut is_leader) = (term, true);
    let adopts = script.wait_until(DEPOSED_WITHIN, POLL_INTERVAL, || {
        (now, is_leader) = script.get_state();
        now >= later
    });
    let expected = format!(
        "S0, which was leader in term {term} and rejected {what}, becomes a follower in term {later}"
    );
    script.expect(
        rule::REFUSING_LEADER_STEPS_DOWN,
        &expected,
        adopts,
        format_args!(
            "S0's `get_state` returned ({now}, {is_leader}), but S0 should be a follower in term {later}"
        ),
    );
    script.expect(
        rule::REFUSING_LEADER_STEPS_DOWN.with_class(Class::Safety),
        &expected,
        !is_leader,
        format_args!("S0 claims to be leader in term {now}, in which no other server voted for it"),
    );
}

/// Sends S0 an AppendEntries that it must reject. Returns the conflict hint, if S0 gives one in the request's term.
fn refuse(script: &Script, args: &AppendEntriesArgs, why: &str) -> Option<ConflictHint> {
    let reply = script.append_entries(args.leader_id, args.clone());
    script.expect(
        rule::CONSISTENCY_CHECK,
        format_args!("S0 rejects {args:?}: {why}"),
        !reply.success,
        format_args!("S0 accepted {args:?}"),
    );
    reply.conflict.filter(|_| reply.term == args.term)
}

fn check_hint(script: &Script, theirs: &[Term], previous: EntryId, hint: ConflictHint) {
    let EntryId { index, term } = previous;
    script.expect(
        rule::HINT_IN_RANGE,
        format_args!(
            "S0, whose entries have terms {theirs:?}, rejects entries after entry {index} of term {term}; \
             its reply has either a conflict hint between 1 and {index} or no hint"
        ),
        (1..=index).contains(&hint.index),
        format_args!("S0's conflict hint has index {}", hint.index),
    );
    // Any index in range is safe to retry from, so a hint may skip more or fewer entries than it should. With a wrong
    // term, the leader looks up the wrong entries in its own log.
    if let Some(term) = hint.term {
        script.expect(
            rule::HINT_MATCHES_LOG,
            format_args!("the conflict hint names one of S0's entries, which have terms {theirs:?}"),
            hint.index.checked_sub(1).and_then(|place| theirs.get(place)) == Some(&term),
            format_args!(
                "S0's conflict hint names entry {} of term {term}, which S0 does not have",
                hint.index
            ),
        );
    }
}
