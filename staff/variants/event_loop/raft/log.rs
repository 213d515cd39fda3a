//! Log queries and updates for leaders and followers.
//!
//! Part of `../raft.rs`.

use crate::{ConflictHint, Entry, EntryId, Index, PersistentState, Term};

/// `log[0]` is the entry after the snapshot's last index, which is called the base here.
#[labrpc::traced]
impl PersistentState {
    pub(super) fn base(&self) -> Index {
        self.last_included.index
    }

    pub(super) fn last_index(&self) -> Index {
        self.base() + self.log.len()
    }

    pub(super) fn last_term(&self) -> Term {
        self.log.last().map_or(self.last_included.term, |entry| entry.term)
    }

    /// The term of the entry at `index`; `None` if it is compacted or beyond the end of the log.
    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base() {
            Some(self.last_included.term)
        } else {
            self.entry(index).map(|entry| entry.term)
        }
    }

    pub(super) fn entry(&self, index: Index) -> Option<&Entry> {
        self.log.get(index.checked_sub(self.base() + 1)?)
    }

    /// At most `limit` entries after `prev`, which must not precede the base.
    pub(super) fn entries_after(&self, prev: Index, limit: usize) -> Vec<Entry> {
        self.log[prev - self.base()..].iter().take(limit).cloned().collect()
    }

    /// The conflict hint for a leader whose entry at `prev` has term `prev_term`; `None` if the logs match there.
    pub(super) fn conflict(&self, prev: Index, prev_term: Term) -> Option<ConflictHint> {
        match self.term_at(prev) {
            // Entries in a snapshot are committed, so they match the leader's.
            _ if prev <= self.base() => None,
            Some(term) if term == prev_term => None,
            Some(term) => {
                Some(ConflictHint { term: Some(term), index: self.first_index_of(term).unwrap_or(prev) })
            }
            None => Some(ConflictHint { term: None, index: self.last_index() + 1 }),
        }
    }

    /// The new next index after a follower rejects the entries following `prev`. Skips the entire conflicting term if
    /// that term is known.
    pub(super) fn back_up(&self, prev: Index, hint: Option<ConflictHint>) -> Index {
        match hint {
            Some(ConflictHint { term: None, index }) => index,
            Some(ConflictHint { term: Some(term), index }) => {
                let shared = self.indexes().rfind(|&mine| mine < prev && self.term_at(mine) == Some(term));
                shared.map_or(index, |shared| shared + 1)
            }
            None => self.term_at(prev).and_then(|term| self.first_index_of(term)).unwrap_or(prev),
        }
    }

    /// Stores the entries after `prev`. The logs must match up to `prev`. Returns whether the log changed.
    pub(super) fn store(&mut self, prev: Index, entries: Vec<Entry>) -> bool {
        let mut changed = false;
        for (index, entry) in (prev + 1..).zip(entries) {
            // An entry that is already present does not invalidate those after it.
            if index > self.base() && self.term_at(index) != Some(entry.term) {
                self.log.truncate(index - self.base() - 1);
                self.log.push(entry);
                changed = true;
            }
        }
        changed
    }

    /// Replaces the log up to `index`, which must be in the log, with a snapshot.
    pub(super) fn compact(&mut self, index: Index) {
        let covered = self.log.drain(..index - self.last_included.index);
        self.last_included = EntryId { index, term: covered.last().expect("it covers an entry").term };
    }

    fn first_index_of(&self, term: Term) -> Option<Index> {
        self.indexes().find(|&index| self.term_at(index) == Some(term))
    }

    fn indexes(&self) -> impl DoubleEndedIterator<Item = Index> + use<> {
        self.base() + 1..self.last_index() + 1
    }
}
