//! Mutation testing: hundreds of mutants, each one small change to the reference, in a single build.
//!
//! Each mutation sits next to the original code behind a switch, and an environment variable selects the active one,
//! so a mutant needs no recompilation. `find.rs` finds the mutation sites, `edits.rs` and `reference.rs` generate the
//! code, `compile.rs` drops mutants that do not compile, `grading.rs` runs the tests, `survivors.rs` reads the
//! explanations for surviving mutants, and `table.rs` writes the result.

mod compile;
mod edits;
mod find;
mod grading;
mod mutant;
mod reference;
mod survivors;
mod syntax;
mod table;

pub(crate) use self::grading::run;
pub(crate) use self::reference::{number_of, overlay_of};
