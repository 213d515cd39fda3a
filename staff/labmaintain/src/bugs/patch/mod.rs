//! The file format for bugs, steps and variants: `key: value` lines, a description, and changes to the reference.
//!
//! ```text
//! drop-assert: a candidate votes for itself
//!
//! The voter ignores `voted_for`.
//!
//! --- staff/solutions/raft/election.rs
//! @@ fn request_vote
//! -        let vote_granted = args.term == current_term && may_vote && is_up_to_date;
//! +        let vote_granted = args.term == current_term && is_up_to_date;
//! ```
//!
//! Hunks have no line numbers, so they survive edits elsewhere. `@@` is followed by an anchor: the `fn`, `struct`,
//! `enum` or `trait` to search, or nothing for the whole file. The hunk's context and removed lines must occur
//! exactly once there. If there is no match, the search is repeated ignoring comment text. All hunks are matched
//! against the original file.
//!
//! - `base: NAME` first applies the patch `NAME.patch` from the same folder. Steps are chained this way.
//! - `drop-assert: MESSAGE` then deletes the `assert!` line with this message from the reference.
//!
//! A file's changes may also be an ordinary unified diff (`--- a/PATH`, `+++ b/PATH`), as printed by `git diff`.

mod anchor;
mod diff;
mod file;
mod hunk;

pub(super) use self::file::{Patch, Sources, patches_in, read_sources};
