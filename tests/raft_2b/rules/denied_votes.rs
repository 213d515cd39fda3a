//! The stage 2B checkpoint about denied votes and the election timer: each reason for a denial, in each term in which
//! it can occur. Calls from the service must not reset that timer either.

use harness::{NO_ENTRY, Rule, Script, Timeouts, append, command, entry_id, rule, vote_request_with};
use labraft::{EntryId, Term};

/// The last entry of S0's log, [1, 2, 2].
const LAST: EntryId = EntryId { index: 3, term: 2 };

pub(super) fn refused_votes_keep_timer(script: &mut Script) {
    let timeouts = script.watch_timeouts();
    script.replicate(1, append(timeouts.term + 10, 1, NO_ENTRY, &[1, 2, 2], 0));
    // Every case calls `get_state`, so this one comes first.
    let what = "calls of `get_state`";
    script.check_keeps_timer(rule::CALLS_KEEP_TIMER.judging(&"get_state"), &timeouts, what, |_, _| {});

    let logs = [
        ("an empty log", NO_ENTRY),
        ("a shorter log", entry_id(2, 2)),
        ("a longer log with a lower last term", entry_id(9, 1)),
    ];
    for (terms, ahead) in [("in its own term", 0), ("in ever higher terms", 10)] {
        for (log, last) in logs {
            lead(script);
            let what = format!("{terms} from a candidate with {log}");
            check_denials(script, &timeouts, rule::UP_TO_DATE_VOTE, &what, last, |term| term + ahead);
        }
    }

    lead(script);
    check_denials(script, &timeouts, rule::OLD_TERM_REJECTED, "with a stale term", LAST, |term| term - 1);

    let term = script.get_state().0 + 10;
    script.expect(
        rule::VOTES_FOR_FIRST.by_action(),
        format_args!(
            "S0 votes for S1, the first candidate in term {term}, whose log is identical to its own"
        ),
        script.request_vote(1, vote_request_with(term, 1, LAST)).vote_granted,
        format_args!("S0 denied its vote to S1 in term {term}"),
    );
    let what = "in a term in which it has already voted";
    check_denials(script, &timeouts, rule::ONE_VOTE, what, LAST, |term| term);

    lead(script);
    let what = "calls of `start`, which it refuses";
    script.check_keeps_timer(rule::CALLS_KEEP_TIMER.judging(&"start"), &timeouts, what, |script, _| {
        script.start(&command("refused"));
    });
}

/// S2, whose log ends with `last`, keeps requesting a vote that S0 must deny because of `reason`. `asked_in` maps
/// S0's term to the term of the request, and `what` describes the requests.
fn check_denials(
    script: &mut Script,
    timeouts: &Timeouts,
    reason: Rule,
    what: &str,
    last: EntryId,
    asked_in: impl Fn(Term) -> Term,
) {
    let what = format!("vote requests {what}");
    script.check_keeps_timer(rule::REFUSAL_KEEPS_TIMER, timeouts, &what, |script, current| {
        let term = asked_in(current);
        script.expect(
            reason,
            format_args!("S0, whose log ends with {LAST}, denies {what}"),
            !script.request_vote(2, vote_request_with(term, 2, last)).vote_granted,
            format_args!("S0, in term {current}, voted for S2 in term {term}; S2's log ends with {last}"),
        );
    });
}

/// Like `Script::lead`, but the heartbeat names S0's last entry. A follower that always truncates would otherwise lose its
/// log, and be blamed here for its votes.
fn lead(script: &Script) {
    script.append_entries(1, append(script.get_state().0 + 10, 1, LAST, &[], 0));
}
