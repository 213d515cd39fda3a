//! Runs the test binaries and stores their results.
//!
//! `process.rs` runs one test, and `runner.rs` runs many in parallel. Each test gets a grade (`grade.rs`).
//! `saved_grades/` and `traces.rs` store the results between commands. From them follow each test's `status.rs`, and
//! the student's `next_step/`. `compile_error.rs` stores why the code cannot be built.
//! `scenario.rs` runs scenarios, on the binaries that `installed.rs` keeps.

pub(crate) mod binaries;
pub(crate) mod compile_error;
pub mod grade;
pub(crate) mod installed;
pub mod next_step;
pub(crate) mod notes;
pub(crate) mod own_tests;
pub(crate) mod process;
mod process_output;
pub mod runner;
pub(crate) mod saved_grades;
pub mod scenario;
pub(crate) mod status;
pub mod traces;
