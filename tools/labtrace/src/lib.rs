//! Traces: the events of a run, and their causes.
//!
//! The test harness writes a [`Trace`] while a run is in progress ([`Writer`]). The functions in `analysis` turn the trace
//! of a failure into the sections of a report. [`TraceFile`] is the same run in columnar form; it is the only input to
//! `cargo lab trace` and the diagrams.
//!
//! This crate uses Raft concepts but no student code, so editing student code never triggers a rebuild. It depends on
//! no other package in the kit.
//!
//! Read `event.rs` first, then `trace.rs`. No module imports one listed above it:
//!
//! ```text
//! file/                            the trace file
//! analysis/                        what a report shows about a failure
//! report/                          a report as data, and its layout
//! log_commands  requests           which request a log command contains, and what that request means
//! row                              one event, as text
//! raft_fields  watching  unwatched Raft's state among the watched variables, and how they are recorded
//! causes  server_state  describe   each event's cause, its effect on the servers, and its description
//! annotations                      what is recorded beside the events
//! trace                            all events in order, and how they are recorded
//! inference                        what the events prove about a server, and what they leave open
//! groups  shards                   which servers form a group, and which shards they own
//! roles                            which servers vote, and which clients hold a lock
//! meaning  write_text              what a field stands for, and how its changes read
//! variables  execution  steps      the changes to watched variables; the threads' waits, statements and values
//! event  outline  setup            the events, and what was unusual about the run
//! shorten  syntax                  how a long value is cut; the form of a statement
//! ```

#[allow(missing_docs)]
pub mod analysis;
mod annotations;
mod append_reply;
mod causes;
mod describe;
mod event;
#[allow(missing_docs)]
pub mod execution;
mod file;
mod groups;
mod inference;
mod log_commands;
mod meaning;
mod outline;
mod raft_fields;
#[allow(missing_docs)]
pub mod report;
#[allow(missing_docs)]
pub mod requests;
mod roles;
mod row;
mod server_state;
mod setup;
mod shards;
mod shorten;
#[allow(missing_docs)]
pub mod steps;
#[allow(missing_docs)]
mod syntax;
#[cfg(test)]
mod tests;
mod trace;
mod unwatched;
#[allow(missing_docs)]
pub mod variables;
mod watching;
mod write_text;

pub use self::analysis::FailurePoint;
pub use self::describe::{Line, seconds};
pub use self::event::{
    Bytes, Call, Direction, EntryId, Event, EventKind, Index, Message, Payload, Saved, Stall, micros,
};
pub use self::file::{Diagnosis, Path, steps as stored_steps};
pub use self::file::{Operation, Run, ShardTimeline, StateSpan, TraceFile, Unreadable, Verdict};
pub use self::groups::{Group, renamed};
pub use self::meaning::Subject;
pub use self::outline::{Entries, Outline};
pub use self::report::in_columns;
pub use self::roles::{LockEvent, LockStep, SavedVoters};
pub use self::row::{Kind, Row};
pub use self::shards::{ShardChange, ShardEvent, ShardOwnership};
pub use self::trace::note_end_of_fault;
pub use self::trace::{Linearization, Trace, Writer};
pub use self::unwatched::{FULL_TRACE, choose_gap, note_gap};
