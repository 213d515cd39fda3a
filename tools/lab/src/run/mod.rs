//! Runs the test binaries and stores their results.
//!
//! `process.rs` runs one test, and `runner.rs` runs many in parallel. Each test gets a grade (`grade.rs`).
//! `saved_grades.rs` and `traces.rs` store the results between commands, and `next_step.rs` uses them to work out
//! what the student should do next. `scenario.rs` runs scenarios, on the binaries that `installed.rs` keeps.

pub(crate) mod binaries;
pub mod grade;
mod installed;
pub(crate) mod next_step;
pub(crate) mod process;
pub mod runner;
pub(crate) mod saved_grades;
pub mod scenario;
pub mod traces;
