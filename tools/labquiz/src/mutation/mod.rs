//! The mutation engine: any number of mutants, each one small change to a solution, in a single build.
//!
//! Each mutation sits next to the original code behind a switch, and an environment variable selects the active one,
//! so a mutant needs no recompilation. `find/` finds the mutation sites, `edits.rs` and `mutated.rs` generate the
//! code, and `compile.rs` drops the mutants that do not compile.

mod compile;
mod edits;
mod find;
mod mutant;
mod mutated;
mod parse;
mod syntax;

pub use self::find::{Guard, Operators};
pub(crate) use self::mutant::Change;
pub use self::mutant::{Kind, Mutant};
pub use self::mutated::{Mutated, Source, VARIABLE};
