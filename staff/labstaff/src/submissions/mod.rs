//! Finds, grades and reports on a class's submissions.
//!
//! `discover.rs` finds the submissions, `unpack.rs` reads one, `extract.rs` picks the files to grade, and `grader.rs`
//! builds and runs them. `report.rs` summarizes one result, `results.rs` writes it, and `summary.rs` prints the table.
//! `plan.rs`, `hidden_seeds.rs` and `late_days.rs` hold the data shared by all shards of a class.
//! `feedback.rs` renders a result from its report and `details.rs`. `kit_hash.rs` decides which edits outdate it.
//! `ownership.rs` decides which files in the results folder may be replaced, and `changes.rs` lists changed grades.
//! `scoring.rs` computes a grade from `verdicts.rs` and `decisions.rs`, which `result_file.rs` and `records.rs` store.
//! `lock.rs` orders the commands on one folder. `overview` is the page of the whole class.
//! `control.rs`, `review.rs`, `branches.rs` and `answers.rs` find the results that the staff should look at.

pub(crate) mod answers;
mod archives;
mod branches;
pub(crate) mod build_doubt;
mod candidates;
pub(crate) mod changes;
pub(crate) mod control;
pub(crate) mod corrections;
pub(crate) mod decisions;
mod details;
pub(crate) mod discover;
mod extract;
pub(crate) mod feedback;
pub(crate) mod files;
pub(crate) mod grader;
mod gradescope;
pub(crate) mod hidden_seeds;
pub(crate) mod hidden_tests;
mod kit_copies;
pub(crate) mod kit_hash;
pub(crate) mod late_days;
pub(crate) mod lock;
mod note;
pub(crate) mod outcome;
pub(crate) mod overview;
pub(crate) mod ownership;
mod partial_credit;
pub(crate) mod plan;
mod rebuild;
pub(crate) mod records;
pub(crate) mod reference;
pub(crate) mod report;
pub(crate) mod result_file;
pub(crate) mod results;
pub(crate) mod review;
#[cfg(test)]
pub(crate) mod samples;
pub(crate) mod scoring;
pub(crate) mod submission;
pub(crate) mod summarized;
pub(crate) mod summary;
mod unfinished;
pub(crate) mod unpack;
pub(crate) mod unstarted;
mod verdicts;
#[cfg(test)]
mod working_copies;

pub(crate) use self::plan::Shard;
pub(crate) use self::rebuild::build;
