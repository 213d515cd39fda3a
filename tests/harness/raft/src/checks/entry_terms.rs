//! Checks the terms of the entries in a request. That needs no history, so scripts check it too.

use harness_core::{Violation, rule};
use raft_types::{AppendEntriesArgs, ServerId};

use crate::entry_id::last_sent_entry;

/// A follower that is still in the request's term would accept a later entry, and a leader of a term in between could
/// overwrite it.
pub(crate) fn check_entry_terms(sender: ServerId, args: &AppendEntriesArgs) -> Result<(), Violation> {
    let last = last_sent_entry(args);
    if args.entries.is_empty() || last.term <= args.term {
        return Ok(());
    }
    Err(Violation::new(
        rule::NO_ENTRY_OF_LATER_TERM,
        format_args!(
            "a request of term {} has only entries that S{sender} had as leader of that term",
            args.term
        ),
        format_args!(
            "S{sender} sent AppendEntries of term {} with entry {} of term {}",
            args.term, last.index, last.term
        ),
    ))
}
