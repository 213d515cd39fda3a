//! One row of a chapter's table of usual causes, and the runs for which a hint may quote it.

use crate::rule::Rule;
use crate::source_files::Part;

pub(super) struct Cause {
    pub(super) stage: &'static str,
    pub(super) rules: &'static [&'static Rule],
    /// Without any, the row applies only to a checkpoint, and only if it is the stage's sole row for the rule.
    pub(super) conditions: &'static [Condition],
    pub(super) text: &'static str,
}

pub(super) enum Condition {
    /// The test isolates one rule. In other tests, the same violation can have many more causes.
    Checkpoint,
    /// The report names a line at which a thread is blocked.
    Blocked,
    /// Raft panicked on an index or a subtraction.
    IndexPanic,
    /// The service panicked on an error from `decode`.
    DecodePanic,
    /// A run does not record what would tell this cause from others, so only the book lists it.
    Unrecorded,
}

/// What a failed run has recorded.
#[derive(Clone, Copy)]
pub(crate) struct Facts<'a> {
    pub(crate) is_checkpoint: bool,
    /// The owner of the line that the report blames.
    pub(crate) part: Option<Part>,
    /// The observed behaviour, which includes the message of a panic. `unwrap` keeps only the text of an error.
    pub(crate) seen: &'a str,
}

impl Condition {
    pub(super) fn holds(&self, Facts { is_checkpoint, part, seen }: Facts<'_>) -> bool {
        const INDEX_ERRORS: [&str; 3] = ["out of bounds", "out of range", "subtract with overflow"];
        match self {
            Condition::Checkpoint => is_checkpoint,
            Condition::Blocked => part.is_some(),
            Condition::IndexPanic => {
                part == Some(Part::Raft) && INDEX_ERRORS.iter().any(|error| seen.contains(error))
            }
            Condition::DecodePanic => part == Some(Part::Service) && seen.contains("Malformed("),
            Condition::Unrecorded => false,
        }
    }
}
