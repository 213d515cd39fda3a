//! Helpers for the entry IDs that appear in messages and saved states.

use raft_types::{AppendEntriesArgs, EntryId, Index, RequestVoteArgs, SavedState, Term};

/// The placeholder that precedes the first entry of every log.
pub const NO_ENTRY: EntryId = entry_id(0, 0);

/// The entry with this index and term.
#[inline]
pub const fn entry_id(index: Index, term: Term) -> EntryId {
    EntryId { index, term }
}

/// The last entry of a candidate's log.
#[inline]
pub fn last_log_entry(args: &RequestVoteArgs) -> EntryId {
    entry_id(args.last_log_index, args.last_log_term)
}

/// The entry that precedes those in the message.
#[inline]
pub(crate) fn previous_entry(args: &AppendEntriesArgs) -> EntryId {
    entry_id(args.prev_log_index, args.prev_log_term)
}

/// The last entry in the message, or the preceding entry if the message has none. A faulty message may specify an
/// arbitrary `prev_log_index`.
#[inline]
pub(crate) fn last_sent_entry(args: &AppendEntriesArgs) -> EntryId {
    let term = args.entries.last().map_or(args.prev_log_term, |entry| entry.term);
    entry_id(args.prev_log_index.saturating_add(args.entries.len()), term)
}

/// The last entry of a saved log, or of its snapshot if the log is empty.
#[inline]
pub(crate) fn last_saved_entry(state: &SavedState) -> EntryId {
    let term = state.log.last().map_or(state.last_included.term, |entry| entry.term);
    entry_id(state.last_included.index + state.log.len(), term)
}

/// A sort key for the last entry of a log. The more up-to-date log has the greater key: terms are compared first,
/// then indexes (Raft 5.4.1).
#[inline]
pub(crate) fn up_to_date(last: EntryId) -> (Term, Index) {
    (last.term, last.index)
}
