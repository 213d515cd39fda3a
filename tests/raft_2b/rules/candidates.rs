//! Checks that S0's RequestVote names the last entry of its log.
//!
//! A candidate may read its log long before its request arrives, so these checks run only while that log cannot change.

use harness::{NO_ENTRY, Script, append, entry_id, rule};
use labraft::{EntryId, Term};

use super::{append_accepted, claimed_last};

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
