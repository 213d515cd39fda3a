//! The log: commands and no-op entries, and the mapping between log positions and the service's indexes.
//!
//! Each item stores a running count of commands, which is the service's index. On disk, the first record stores
//! the position at which the log starts, because the contract requires `last_included` to use the service's indexes.

use labrpc::codec::{decode, encode};
use serde::{Deserialize, Serialize};

use crate::{Bytes, Command, Entry, EntryId, Index, PersistentState, Term};

/// A 1-based position in the log. Unlike the service's index, it includes no-op entries.
pub(super) type Place = usize;

/// A position and its term.
pub(super) type Position = (Place, Term);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Item {
    pub(super) term: Term,
    /// The number of commands up to and including this item.
    pub(super) index: Index,
    pub(super) command: Option<Command>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    /// The snapshot's last position, its term, and the corresponding service index.
    pub(super) base: Position,
    pub(super) base_index: Index,
    pub(super) items: Vec<Item>,
}

#[labrpc::traced]
impl Log {
    pub(super) fn load(state: &PersistentState) -> Log {
        let EntryId { index: base_index, term: base_term } = state.last_included;
        let Some((first, rest)) = state.log.split_first() else { return Log::default() };
        let base: Place = decode(&first.command.0).expect("it was saved so");
        let item = |entry: &Entry| decode(&entry.command.0).expect("it was saved so");
        Log { base: (base, base_term), base_index, items: rest.iter().map(item).collect() }
    }

    /// The log in its persistent form, and the snapshot's last included entry.
    pub(super) fn to_save(&self) -> (Vec<Entry>, EntryId) {
        let entry = |term, bytes: Vec<u8>| Entry { term, command: Command(bytes.into()) };
        let first = entry(self.base.1, encode(&self.base.0));
        let rest = self.items.iter().map(|item| entry(item.term, encode(item)));
        ([first].into_iter().chain(rest).collect(), EntryId { index: self.base_index, term: self.base.1 })
    }

    pub(super) fn last(&self) -> Position {
        (self.base.0 + self.items.len(), self.items.last().map_or(self.base.1, |item| item.term))
    }

    /// The number of commands up to a position.
    pub(super) fn index_at(&self, place: Place) -> Index {
        match place.checked_sub(self.base.0 + 1) {
            Some(item) => self.items[item].index,
            None => self.base_index,
        }
    }

    /// The term at a position, if it is in the log or is the snapshot's last position.
    pub(super) fn term_at(&self, place: Place) -> Option<Term> {
        match place.checked_sub(self.base.0)? {
            0 => Some(self.base.1),
            item => self.items.get(item - 1).map(|item| item.term),
        }
    }

    /// The items after a position, or after the snapshot if that is later.
    pub(super) fn after(&self, place: Place) -> &[Item] {
        &self.items[place.max(self.base.0) - self.base.0..]
    }

    pub(super) fn push(&mut self, term: Term, command: Option<Command>) -> Index {
        let index = self.index_at(self.last().0) + usize::from(command.is_some());
        self.items.push(Item { term, index, command });
        index
    }

    /// Truncates the log from a position onwards.
    pub(super) fn truncate(&mut self, place: Place) {
        self.items.truncate(place - self.base.0 - 1);
    }

    /// The position of the command with this index, if it is in the log.
    pub(super) fn place_of(&self, index: Index) -> Option<Place> {
        let item = self.items.iter().position(|item| item.index == index && item.command.is_some())?;
        Some(self.base.0 + 1 + item)
    }

    /// Compacts the log up to `base`, which covers `index` commands. Keeps the suffix if it is known to match.
    pub(super) fn cover(&mut self, base: Position, index: Index) {
        if self.term_at(base.0) == Some(base.1) {
            self.items.drain(..base.0 - self.base.0);
        } else {
            self.items.clear();
        }
        (self.base, self.base_index) = (base, index);
    }
}

/// A snapshot and its position in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Snapshot {
    pub(super) base: Position,
    pub(super) index: Index,
    pub(super) bytes: Bytes,
}
