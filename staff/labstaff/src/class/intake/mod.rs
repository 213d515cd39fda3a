//! Finds the submissions in a download, and the files to grade in each.
//!
//! `discover.rs` finds the submissions, `unpack.rs` reads one, and `extract.rs` picks its files.

mod archives;
pub(crate) mod branches;
mod candidates;
pub(crate) mod discover;
mod extract;
pub(crate) mod files;
mod kit_copies;
pub(crate) mod public_answers;
pub(crate) mod submission;
#[cfg(test)]
mod tests;
pub(crate) mod unpack;
