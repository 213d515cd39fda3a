//! Scenarios: scripted runs of a cluster and its clients, in which nothing goes wrong except what the script says.
//!
//! A [`Scenario`] is parsed from text and prints as text; the book's `scenarios.md` has the format, and
//! `labgrading::scenario` the table of stages. [`Support`] says how
//! much of Raft the linked code implements, and a [`Runner`] executes a scenario on that code under the safety checks.
//! [`Search`] looks for a scenario that fails. Each module uses only those in the groups before it.

// The format.
mod nodes;
mod parse;
mod print;
mod scenario;
mod sharding;
mod validate;

// The parts of a run.
mod actions;
mod events;
mod lasting_cuts;
mod outcome;
mod protocol;
mod stalls;
mod support;
mod system;
mod systems;
mod timers;

mod tester;

mod runner;

mod search;

mod command;

pub use self::command::main;
pub use self::events::{ProtocolSite, Site};
pub use self::nodes::Target;
pub use self::outcome::{ClockReading, Outcome, Skip};
pub use self::runner::{Execution, Runner};
pub use self::scenario::{
    Action, LockUse, Membership, MessageId, Operation, Point, Scenario, Step, Trigger, Verb, Which,
};
pub use self::search::Search;
pub use self::sharding::ProtocolMessage;
pub use self::support::Support;
