//! The files of a results folder.
//!
//! `plan.rs`, `decisions_file.rs`, `summary_file.rs` and `result_file.rs` are one file each, and `results.rs` keeps them up to date.
//! `ownership.rs` decides which files may be replaced, `lock.rs` orders the commands, and `changes.rs` lists changed grades.
//! `conflicts.rs` and `shard_tables.rs` notice what merging folders would lose, and `earlier_scores.rs` remembers what may have
//! been uploaded.

pub(crate) mod changes;
pub(crate) mod conflicts;
pub(crate) mod decisions_file;
pub(crate) mod details;
pub(crate) mod earlier_scores;
pub(crate) mod lock;
pub(crate) mod ownership;
pub(crate) mod plan;
pub(crate) mod result_file;
pub(crate) mod results;
pub(crate) mod shard_tables;
pub(crate) mod summary_file;
