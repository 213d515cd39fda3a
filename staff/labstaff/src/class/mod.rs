//! Grades a class. The data flows through these modules, in this order:
//!
//! 1. `intake` finds each submission's files, and `roster` finds its author.
//! 2. `verdicts` builds and runs them. A verdict is never edited.
//! 3. `decisions` are the staff's: the policy, late days, weights and adjustments.
//! 4. `scores` computes a grade from verdicts and decisions.
//! 5. `feedback` is for one student, `overview` for the staff, and `exports` for a course system.
//!
//! `results_folder` stores all of this, and `commands` has `grade`, `collect`, `similar` and `quiz --sheets`.

pub(crate) mod commands;
pub(crate) mod decisions;
pub(crate) mod exports;
pub(crate) mod feedback;
pub(crate) mod intake;
pub(crate) mod overview;
pub(crate) mod results_folder;
pub(crate) mod roster;
pub(crate) mod scores;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod verdicts;

pub use self::results_folder::plan::Shard;
pub use self::verdicts::hidden_tests::{released_catalog, released_text};
pub use self::verdicts::reference::as_students;
