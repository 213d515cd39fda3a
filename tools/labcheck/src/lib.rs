//! A linearizability checker.
//!
//! Clients invoke concurrent operations on a store. The store is *linearizable* if each operation appears to take
//! effect atomically at some instant between its invocation and its response, called its *linearization point*. The
//! order of these points, a *linearization*, explains everything that clients observed as if the operations had run
//! sequentially. This crate takes the *history* of client operations and finds a linearization, proves that none
//! exists, or gives up when it reaches its limits.
//!
//! | to check | use |
//! |---|---|
//! | a key-value store with get, put, append and swap | [`KvHistory`], then [`check_kv`] and [`report_kv`] |
//! | a file of EDN events, or a Jepsen log | [`check_file_text`] |
//! | any other object | [`Model`], then [`check_model`] |
//!
//! The result is a [`Verdict`]. For an illegal history it contains a *witness*: a small set of operations that
//! contradict each other.
//!
//! There are two engines. If all values written to a key are distinguishable, *engine A* (`unique/`) recovers the
//! write order directly from the values. It always reaches a verdict, in about the time it takes to read the history.
//! *Engine B* (`search/`) handles all other histories by searching for a linearization. That problem is NP-complete
//! in general, so the search may reach its [`Limits`]. Engine B shrinks each refutation to a minimal proof. Both
//! engines replay a linearization before trusting it.
//!
//! Verdicts and reports never depend on clocks, thread scheduling or hash map iteration order.
//!
//! To read the code, start with `history.rs`, `verdict.rs` and `kv.rs`. No file imports one listed above it:
//!
//! ```text
//! file/                                  checks history files
//! picture                                data for a diagram of a history
//! report/                                reports on the history of a key-value store
//! kv                                     checks the history of a key-value store
//! swaps                                  keys with swap operations
//! dispatch                               checks each key with the appropriate engine
//! unique/  search/  explain              engine A, engine B, and proofs for B's witnesses
//! certify  key_history  proof            shared by both engines
//! history  verdict  event  hash          basic types
//! ```

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

mod certify;
mod dispatch;
mod event;
mod explain;
mod file;
mod hash;
mod history;
mod key_history;
mod kv;
mod picture;
mod proof;
mod report;
mod search;
mod swaps;
mod unique;
mod verdict;

pub use file::{
    Drawn, FilePicture, FileReport, LineError, check_file_text, check_file_text_from, picture_of_file,
};
pub use history::{KvHistory, KvInput, KvOperation, KvOutcome, OpId};
pub use kv::{KvVerdict, KvWitness, check_kv, check_kv_within};
pub use picture::{Explained, explain_kv};
pub use proof::Anomaly;
pub use report::{
    Background, Sections, report_kv, report_kv_in, report_kv_observed, report_kv_sections, report_kv_with,
};
pub use search::{KvModel, Model, Operation, RegisterInput, RegisterModel, Witness, check_model};
pub use verdict::{Limits, Undecided, Verdict};

/// The reader of history files, for checkers of other consistency models.
pub mod events {
    pub use crate::file::{Entries, Mistake, Place, Value, field, has_transactions, is_nemesis, read_events};
}

/// The text formatting of reports, for checkers of other consistency models.
pub mod text {
    pub use crate::report::text::{count, quoted, shortened, wrap};
}
