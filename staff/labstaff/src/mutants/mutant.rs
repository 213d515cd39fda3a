//! A mutant and its verdict.

use std::fmt::{self, Display};
use std::path::PathBuf;

/// A change to the reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mutant {
    pub(super) number: usize,
    pub(super) kind: Kind,
    /// A description of the file, the function and the change.
    pub(super) name: String,
    /// The file's path within the kit.
    pub(super) file: PathBuf,
    pub(super) line: usize,
}

/// The kinds of change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Deleted,
    DeletedEffect,
    Negated,
    Boundary,
    Swapped,
    Unlocked,
}

impl Kind {
    pub(super) const ALL: [Kind; 6] =
        [Kind::Deleted, Kind::DeletedEffect, Kind::Negated, Kind::Boundary, Kind::Swapped, Kind::Unlocked];
}

impl Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::Deleted => "a statement is deleted",
            Kind::DeletedEffect => "a save or a notification is deleted",
            Kind::Negated => "a condition is negated",
            Kind::Boundary => "a condition or a bound is loosened or tightened",
            Kind::Swapped => "two statements are swapped",
            Kind::Unlocked => "the lock is released between two statements",
        })
    }
}

pub(super) enum Verdict {
    Killed {
        /// The last seed of the round that killed it.
        by_seed: u64,
        test: String,
        summary: String,
    },
    /// It passed as expected, because it is as correct as the reference.
    Equivalent,
    Survived,
}
