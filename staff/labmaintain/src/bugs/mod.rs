//! Validates the tests against incorrect implementations that they must catch, and correct ones that they must pass.
//!
//! - A bug (`collection.rs`) must fail. `detection.rs` and `ranges.rs` grade it, and `table.rs` records the result.
//!   `benchmark.rs` measures its report, `flaws.rs` and `claims.rs` check it, and `golden.rs` keeps some reports whole.
//!   It must also fail after a harmless substitution (`habits.rs`).
//! - A variant (`variants.rs`) is an alternative correct design, and must pass.
//! - A step (`steps.rs`) is an unfinished reference, and must pass exactly the checkpoints up to its task.
//! - A mutant (`mutants/`) is a small, generated change to the reference or to a variant.
//!
//! Each is a patch (`patch/`) or a folder (`design.rs`) that is applied to a work tree and graded like a submission.
//! `selection.rs` picks them, `batch.rs` schedules them, `bundle/` lets them share a build, and `grader.rs`
//! grades each one. `edit.rs` maintains the patches, and `single.rs` supports the other commands.

mod batch;
mod benchmark;
mod builder;
mod bundle;
mod claims;
mod collection;
mod design;
mod detection;
mod edit;
mod flaws;
mod golden;
mod grader;
mod habits;
pub(crate) mod mutants;
mod outcome;
mod patch;
mod ranges;
mod selection;
mod single;
mod steps;
mod table;
mod variants;
mod warnings;

pub(crate) use self::batch::run;
pub(crate) use self::design::model_solution;
pub(crate) use self::edit::{check, export, import};
pub(crate) use self::grader::Options;
pub(crate) use self::habits::Habit;
pub(crate) use self::selection::Selection;
pub(crate) use self::single::{InPlaceOfReference, build_variant, changed_reference};
pub(crate) use self::variants::has_probe;
