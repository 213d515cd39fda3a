//! A mutant: one small change to a solution.

use std::fmt::{self, Display};
use std::ops::Range;
use std::path::PathBuf;

/// A change to a solution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mutant {
    /// Its number, starting at 1.
    pub number: usize,
    /// The kind of change.
    pub kind: Kind,
    /// A description of the file, the function and the change.
    pub name: String,
    /// The file's path within the kit.
    pub file: PathBuf,
    /// The line on which the change starts.
    pub line: usize,
    /// The name of the function or struct that it changes.
    pub(crate) function: String,
    /// The bytes of that item, from its signature or its `derive` to its closing brace.
    pub(crate) extent: Range<usize>,
    /// The edit that has the same effect without a switch; `None` if it takes more than one replacement.
    pub(crate) change: Option<Change>,
}

impl Mutant {
    /// True if both mutants change the same function.
    pub fn shares_function_with(&self, other: &Mutant) -> bool {
        self.file == other.file && self.extent == other.extent
    }

    pub(crate) fn small_change(&self) -> &Change {
        self.change.as_ref().expect("a small change is one replacement")
    }
}

/// A replacement in a source file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    /// The bytes to replace.
    pub(crate) range: Range<usize>,
    /// The new text.
    pub(crate) replacement: String,
}

/// The kinds of change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "`Display` describes each kind")]
pub enum Kind {
    Deleted,
    DeletedEffect,
    Negated,
    Boundary,
    Swapped,
    Unlocked,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Kind; 6] =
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
