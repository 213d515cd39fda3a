//! Runs the test binaries and stores their results.
//!
//! `process.rs` runs one test, and `runner.rs` runs many in parallel. Each test gets a grade (`grade.rs`).
//! `saved_grades.rs` and `traces.rs` store the results between commands, and `next_step/` uses them to work out
//! what the student should do next. `compile_error.rs` stores why the code cannot be built.
//! `scenario.rs` runs scenarios, on the binaries that `installed.rs` keeps.

pub(crate) mod binaries;
pub(crate) mod compile_error;
pub mod grade;
pub(crate) mod installed;
pub(crate) mod next_step;
pub(crate) mod process;
pub mod runner;
pub(crate) mod saved_grades;
pub mod scenario;
pub mod traces;
