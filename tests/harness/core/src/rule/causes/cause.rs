//! One row of a chapter's table of usual causes, and the runs for which a hint may quote it.

use crate::rule::Rule;
use crate::source_files::Part;

pub(super) struct Cause {
    pub(super) stage: &'static str,
    pub(super) rules: &'static [&'static Rule],
    /// What a run must have recorded for this cause to be possible.
    pub(super) conditions: &'static [Condition],
    /// Each is a cause by itself, and is shown without the rest of its row.
    pub(super) alternatives: &'static [&'static str],
}

pub(super) enum Condition {
    /// The report names a line at which a thread is blocked.
    Blocked,
    /// A thread waits for a lock that it holds itself.
    SelfDeadlock,
    /// The failure is anything but that.
    NoSelfDeadlock,
    /// Raft panicked on an index or a subtraction.
    IndexPanic,
    /// The service panicked on an error from `decode`.
    DecodePanic,
    /// The run does not prove that the lock's holder alone is at fault.
    NotOnlyHolder,
}

/// What a failed run has recorded.
#[derive(Clone, Copy)]
pub(crate) struct Facts<'a> {
    /// The owner of the line that the report blames.
    pub(crate) part: Option<Part>,
    pub(crate) is_self_deadlock: bool,
    pub(crate) is_holders_fault: bool,
    /// The observed behaviour, which includes the message of a panic. `unwrap` keeps only the text of an error.
    pub(crate) seen: &'a str,
}

impl Condition {
    pub(super) fn holds(&self, Facts { part, is_self_deadlock, is_holders_fault, seen }: Facts<'_>) -> bool {
        const INDEX_ERRORS: [&str; 3] = ["out of bounds", "out of range", "subtract with overflow"];
        match self {
            Condition::Blocked => part.is_some(),
            Condition::SelfDeadlock => is_self_deadlock,
            Condition::NoSelfDeadlock => !is_self_deadlock,
            Condition::NotOnlyHolder => !is_holders_fault,
            Condition::IndexPanic => {
                part == Some(Part::Raft) && INDEX_ERRORS.iter().any(|error| seen.contains(error))
            }
            Condition::DecodePanic => part == Some(Part::Service) && seen.contains("Malformed("),
        }
    }
}
