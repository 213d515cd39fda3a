//! Checks that S0's RequestVote names the last entry of its log.
//!
//! A candidate may read its log long before its request arrives, so these checks run only while that log cannot change.

use harness::{NO_ENTRY, Script, append, entry_id, last_log_entry, rule};
use labraft::{EntryId, Term};

use super::append_accepted;

/// Gives S0 the log [1, 1, 2]. On even seeds it grows one entry at a time, and S0 starts an election after each.
pub(super) fn store_three_entries(script: &mut Script) {
    if !script.world().seed().is_multiple_of(2) {
        return append_accepted(script, append(2, 1, NO_ENTRY, &[1, 1, 2], 0), "entries 1 to 3");
    }
    let mut term = 2;
    let mut last = NO_ENTRY;
    for next in [entry_id(1, 1), entry_id(2, 1), entry_id(3, 2)] {
        let reply = script.append_as_leader(1, append(term, 1, last, &[next.term], 0));
        script.expect(
            rule::CONSISTENCY_CHECK,
            format_args!("S0 accepts entry {next}, because the logs match up to that point"),
            reply.success,
            format_args!("S0 rejected entry {next}"),
        );
        check_names_last(script, reply.term, next);
        last = next;
        term = script.get_state().0 + 2;
    }
}

/// Waits for S0's first election after `term`, and checks that S0 names `last`, the last entry that it has accepted.
pub(super) fn check_names_last(script: &mut Script, term: Term, last: EntryId) {
    let claimed = claimed_last(script, term, entry_id(1, 1));
    script.expect_of_last_request(
        rule::CANDIDATE_NAMES_LAST,
        format_args!("S0 requests votes with last entry {} of term {}", last.index, last.term),
        claimed == last,
        format_args!(
            "S0 has accepted entries up to {last}, but its RequestVote gives {claimed} as its last entry"
        ),
    );
}

/// Checks the last entry that S0 advertises when it starts an election. `first` is an entry that S0 is known to have,
/// and `causes` explains some likely wrong values.
pub(super) fn check_last(script: &mut Script, first: EntryId, expected: EntryId, causes: &[(EntryId, &str)]) {
    let last = claimed_last(script, 0, first);
    let cause = causes.iter().find(|(shown, _)| *shown == last);
    let cause = cause.map_or(String::new(), |(_, cause)| format!(": {cause}"));
    let asks_with = |last: EntryId| format!("votes with last entry {} of term {}", last.index, last.term);
    // No truncation can raise the term of an entry.
    let is_misnamed = cause.is_empty() && last.term > expected.term;
    script.expect_of_last_request(
        if is_misnamed { rule::CANDIDATE_NAMES_LAST } else { rule::ONLY_CONFLICTS_GO },
        format_args!("S0 requests {}", asks_with(expected)),
        last == expected,
        format_args!("S0 requested {}{cause}", asks_with(last)),
    );
}

/// Waits until S0 starts an election in a term above `after`, and returns the last entry that it advertises. Fails
/// the run if S0 advertises an empty log despite having the entry `first`.
pub(super) fn claimed_last(script: &mut Script, after: Term, first: EntryId) -> EntryId {
    script.forget();
    let (_, args) = script.wait_for_candidate(after);
    let last = last_log_entry(&args);
    if last == NO_ENTRY {
        let has_first = script.append_entries(1, append(args.term + 10, 1, first, &[], 0)).success;
        script.expect_of_last_request(
            rule::CANDIDATE_NAMES_LAST,
            "S0's RequestVote carries the index and term of its last entry",
            !has_first,
            format_args!(
                "S0's RequestVote gives 0@0 as its last entry, but its log is not empty: it accepts a \
                 heartbeat that follows entry {first}"
            ),
        );
    }
    last
}
