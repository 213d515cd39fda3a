//! Mutation testing: grades hundreds of mutants of the reference, which `labquiz::mutation` embeds in a single build.
//!
//! `reference.rs` lists the files to mutate, `grading.rs` runs the tests, `survivors.rs` reads the explanations for
//! surviving mutants, and `table.rs` writes the result.

mod grading;
mod reference;
mod survivors;
mod table;
mod verdict;

pub(crate) use self::grading::run;
pub(crate) use self::reference::{number_of, overlay_of};
