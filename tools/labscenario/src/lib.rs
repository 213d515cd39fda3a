//! Scenarios: scripted runs of a cluster and its clients, in which nothing goes wrong except what the script says.
//!
//! A [`Scenario`] is parsed from text and prints as text; the book's `scenarios.md` has the format. [`Support`] says how
//! much of Raft the linked code implements, and a [`Runner`] executes a scenario on that code under the safety checks.
//! [`Search`] looks for a scenario that fails. Each module uses only those in the groups before it.

// The format.
mod parse;
mod scenario;

// The parts of a run.
mod actions;
mod events;
mod outcome;
mod stalls;
mod support;
mod system;
mod timers;

mod tester;

mod runner;

mod search;

pub use self::events::Site;
pub use self::outcome::{ClockReading, Outcome, Skip};
pub use self::parse::BYTES_MAX;
pub use self::runner::{Execution, Runner};
pub use self::scenario::{Action, MessageId, Operation, Point, Scenario, Step, Target, Trigger};
pub use self::search::{Conclusion, Ending, Search, serve_search};
pub use self::support::Support;
