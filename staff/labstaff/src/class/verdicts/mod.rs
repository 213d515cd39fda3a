//! Builds and runs submissions.
//!
//! `grader/` does that in one of `sandboxes.rs`, and `control.rs` runs the reference on the tests that they fail. The result is in
//! `unscored.rs`.

pub(crate) mod build_doubt;
mod build_marker;
pub(crate) mod control;
pub(crate) mod facts;
pub(crate) mod grader;
pub(crate) mod hidden_seeds;
pub(crate) mod hidden_tests;
pub(crate) mod kit_hash;
pub(crate) mod note;
pub(crate) mod outcome;
pub(crate) mod partial_credit;
pub(crate) mod rebuild;
pub(crate) mod reference;
pub(crate) mod sandboxes;
pub(crate) mod unfinished;
pub(crate) mod unscored;
