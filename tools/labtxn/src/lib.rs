//! A strict serializability checker for list-append transactions.
//!
//! Each key holds a list, which starts out empty. A transaction appends elements to lists and reads whole lists. A
//! history is *strictly serializable* if its transactions could have run one at a time, in an order in which a
//! transaction that completed before another was invoked comes first.
//!
//! If the elements of each key are unique, a read reveals who wrote the list, and in which order. The dependencies
//! between transactions then follow without a search, and [`check`] is exact: either they form a cycle, or any order
//! that respects them is a valid serial order. Apart from sorting, it takes time linear in the size of the history.
//!
//! Verdicts never depend on clocks or on hash map iteration order.
//!
//! To read the code, start with `history.rs` and `check.rs`. No file imports one listed above it:
//!
//! ```text
//! bin/labtxn/                 the command, which checks a file in Elle's format
//! check                       the steps of a check
//! classify                    labels the edges of a cycle, and names its anomaly
//! cycle  replay               finds the shortest cycle; certifies a serial order
//! graph                       the dependency graph and its strongly connected components
//! accesses                    what each transaction did to each key
//! versions                    the order of each key's elements
//! sentences                   a witness in prose
//! verdict  anomaly  history   basic types
//! ```

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

mod accesses;
mod anomaly;
mod check;
mod classify;
mod cycle;
mod graph;
mod history;
mod replay;
mod sentences;
mod verdict;
mod versions;

pub use anomaly::Anomaly;
pub use check::check;
pub use history::{Operation, Status, Transaction};
pub use sentences::{Names, shown};
pub use verdict::{Dependency, Edge, Undecided, Verdict, Witness};
