//! Traces: the events of a run, and their causes.
//!
//! The test harness writes a [`Trace`] while a run is in progress ([`Writer`]). Reports are built from it:
//! [`events_before`](Trace::events_before) selects the events that led to a failure,
//! [`state_table`](Trace::state_table) formats the servers' state at one point in time, and
//! [`stalls_behind`](Trace::stalls_behind) lists the threads that stalled. [`TraceFile`] is the same run in columnar
//! form; it is the only input to `cargo lab trace` and the diagrams.
//!
//! This crate uses Raft concepts but no student code, so editing student code never triggers a rebuild. It depends on
//! no other package in the kit.
//!
//! Read `event.rs` first, then `trace.rs`. No module imports one listed above it:
//!
//! ```text
//! file/                            the trace file
//! explanation/                     the changes and threads that a report shows
//! divergence                       where two runs diverge
//! anomalies                        unusual behaviour that the events prove
//! commands                         which operation a log command contains
//! causal_history  stalls           what led to an event
//! focus                            the events that a failure concerns
//! row  state_table  group_table    one event, and the servers' state at one moment, as text
//! memory  watching                 Raft's state among the watched variables, and how they are recorded
//! causes  server_state  describe   each event's cause, its effect on the servers, and its description
//! trace                            all events in order, and how they are recorded
//! evidence                         what the events prove about a server, and what they leave open
//! groups  shards                   which servers form a group, and which shards they own
//! meaning  write_text              what a field stands for, and how its changes read
//! variables  execution             the changes to watched variables; the threads' waits and statements
//! event  outline  setup            the events, and what was unusual about the run
//! ```

mod anomalies;
mod causal_history;
mod causes;
mod commands;
mod compat;
mod describe;
mod divergence;
mod event;
mod evidence;
#[doc(hidden)]
pub mod execution;
mod explanation;
mod file;
mod focus;
mod group_table;
mod groups;
mod meaning;
mod memory;
mod outline;
mod row;
mod server_state;
mod setup;
mod shards;
mod stalls;
mod state_table;
#[cfg(test)]
mod tests;
mod trace;
#[doc(hidden)]
pub mod variables;
mod watching;
mod write_text;

pub use self::causal_history::{CausalHistory, FailurePoint};
pub use self::describe::{Line, cut, in_columns, seconds};
pub use self::divergence::Divergence;
pub use self::event::{
    Bytes, Call, Direction, EntryId, Event, EventKind, Index, Message, Payload, Saved, Stall, Term, micros,
};
pub use self::file::{Operation, Run, ShardTimeline, StateSpan, TraceFile, Unreadable, Verdict};
pub use self::groups::{Group, renamed};
pub use self::meaning::Subject;
pub use self::outline::{Entries, Outline};
pub use self::row::{Kind, Row};
pub use self::shards::{ShardChange, ShardEvent, ShardOwnership};
pub use self::trace::{Linearization, Trace, Writer};

#[doc(hidden)]
pub use self::commands::has_marks;
pub use self::compat::*;
#[doc(hidden)]
pub use self::explanation::{Explanation, Question, Symptom};
#[doc(hidden)]
pub use self::file::{Diagnosis, Path};
