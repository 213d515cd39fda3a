//! How far a store has got: its starts, and its durable writes.

use serde::{Deserialize, Serialize};

/// A point in a store's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// A random, non-zero ID for each start of the server. It tells apart the writes that were lost from those that an
    /// older copy has made since.
    pub(super) incarnation: u64,
    /// The number of durable writes since the store was created.
    pub(super) writes: u64,
}

impl Progress {
    /// The encoded size.
    pub(crate) const BYTES: usize = 16;

    /// Encodes progress, or its absence.
    pub(crate) fn to_bytes(progress: Option<Progress>) -> [u8; Progress::BYTES] {
        let both = |progress: Progress| u128::from(progress.incarnation) << 64 | u128::from(progress.writes);
        progress.map_or(0, both).to_le_bytes()
    }

    /// The inverse of [`Progress::to_bytes`].
    pub(crate) fn from_bytes(bytes: [u8; Progress::BYTES]) -> Option<Progress> {
        let both = u128::from_le_bytes(bytes);
        Some(Progress { incarnation: (both >> 64) as u64, writes: both as u64 })
            .filter(|p| p.incarnation != 0)
    }
}

/// The point at which each of a store's incarnations began, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct History(pub(super) Vec<Progress>);

impl History {
    /// True if a store with this history and `writes` writes has passed through `seen`.
    pub(super) fn contains(&self, seen: Progress, writes: u64) -> bool {
        let ends = self.0.iter().skip(1).map(|next| next.writes).chain([writes]);
        self.0
            .iter()
            .zip(ends)
            .any(|(start, end)| start.incarnation == seen.incarnation && seen.writes <= end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_writes_do_not_make_up_for_lost_ones() {
        let at = |incarnation, writes| Progress { incarnation, writes };
        // A copy from write 10 of incarnation 7 was restored, and has made 90 writes since.
        let history = History(vec![at(7, 0), at(9, 10)]);
        for seen in [at(7, 0), at(7, 10), at(9, 10), at(9, 100)] {
            assert!(history.contains(seen, 100), "{seen:?}");
        }
        for seen in [at(7, 11), at(8, 11), at(9, 101)] {
            assert!(!history.contains(seen, 100), "{seen:?}");
        }
    }
}
