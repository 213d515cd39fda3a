//! Tests of `grade`, `collect` and `export` together, from a download to the gradebook.
//!
//! Only the grader is replaced, so nothing is compiled: a `raft.rs` that contains a number earns that many points.

mod assistants;
mod cases;
mod corrections;
mod course;
mod decisions;
mod defaults;
mod feedback;
mod folders;
mod matching;
mod no_verdict;
mod random;
mod replacing;
mod reuse;
mod review;
pub(crate) mod samples;
mod term;
