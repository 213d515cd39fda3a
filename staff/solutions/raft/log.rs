//! The log (5.3), and its compaction (7).
//!
//! An entry keeps its index forever. `log[0]` is the first entry after the snapshot, so only this file turns
//! indexes into positions in the vector.

use super::{Entry, EntryId, Index, PersistentState, Term};
use crate::ConflictHint;

#[labrpc::traced]
impl PersistentState {
    /// Returns the index of the last entry, even if the snapshot covers it; 0 without one.
    pub(super) fn last_index(&self) -> Index {
        self.last_included.index + self.log.len()
    }

    /// Returns the term of the last entry, even if the snapshot covers it; 0 without one.
    pub(super) fn last_term(&self) -> Term {
        self.log.last().map_or(self.last_included.term, |entry| entry.term)
    }

    /// Returns the term of the entry at `index`; `None` beyond the last entry and before the snapshot's last
    /// one. Without a snapshot, index 0 has term 0.
    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        match index.checked_sub(self.last_included.index)? {
            0 => Some(self.last_included.term),
            position => self.log.get(position - 1).map(|entry| entry.term),
        }
    }

    /// Returns the entries from `index` on, which must not have been compacted.
    pub(super) fn entries_from(&self, index: Index) -> &[Entry] {
        &self.log[self.position(index)..]
    }

    /// True if the log matches a leader's at `index`. The snapshot covers only committed entries, which every
    /// leader has.
    pub(super) fn matches(&self, index: Index, term: Term) -> bool {
        index < self.last_included.index || self.term_at(index) == Some(term)
    }

    /// Builds the conflict hint for a mismatch at `index`.
    pub(super) fn conflict_at(&self, index: Index) -> ConflictHint {
        match self.term_at(index) {
            None => ConflictHint { term: None, index: self.last_index() + 1 },
            Some(term) => {
                let of_term = self.log.partition_point(|entry| entry.term < term);
                ConflictHint { term: Some(term), index: self.last_included.index + 1 + of_term }
            }
        }
    }

    /// Returns the index of the last entry of `term`, if the log has any.
    pub(super) fn last_index_of(&self, term: Term) -> Option<Index> {
        let up_to_term = self.log.partition_point(|entry| entry.term <= term);
        let index = self.last_included.index + up_to_term;
        (self.term_at(index) == Some(term)).then_some(index)
    }

    /// Returns the position of the first of `entries`, which follow `prev`, that is missing from the log. Compacted
    /// entries count as present.
    pub(super) fn first_new(&self, prev: Index, entries: &[Entry]) -> Option<usize> {
        let covered = self.last_included.index.saturating_sub(prev);
        (covered..entries.len()).find(|&new| self.term_at(prev + 1 + new) != Some(entries[new].term))
    }

    /// Replaces all entries from `index` on with `entries`.
    pub(super) fn replace_from(&mut self, index: Index, entries: &[Entry]) {
        let position = self.position(index);
        self.log.truncate(position);
        assert!(self.last_term() <= entries[0].term, "terms never decrease along a log");
        self.log.extend_from_slice(entries);
    }

    /// Discards the entries that a snapshot up to `last_included` covers. Later entries are kept if the log matches
    /// the snapshot's last entry.
    pub(super) fn discard_through(&mut self, last_included: EntryId) {
        if self.term_at(last_included.index) == Some(last_included.term) {
            self.log.drain(..self.position(last_included.index + 1));
        } else {
            self.log.clear();
        }
        self.last_included = last_included;
    }

    fn position(&self, index: Index) -> usize {
        assert!(index > self.last_included.index, "a snapshot covers entry {index}");
        index - self.last_included.index - 1
    }
}
