//! What happened in a run, and what led to what.
//!
//! The harness of the tests writes a [`Trace`] while a run is in progress ([`Writer`]). Reports are made from
//! it: [`events_before`](Trace::events_before) picks the events that led to a failure,
//! [`standing`](Trace::standing) draws the servers as they stood at a moment,
//! [`stalls_behind`](Trace::stalls_behind) shows the threads that had stalled. [`TraceFile`] is the same run
//! as plain columns: `cargo lab trace` and every picture read nothing else.
//!
//! This crate knows Raft's terms but no student's code, so edits to that code never rebuild it. It depends on
//! no other package of the kit.
//!
//! Read `event.rs` first, then `trace.rs`. No file imports one that is above it:
//!
//! ```text
//! file/                          the trace file
//! parting                        where two runs go different ways
//! past  stalls                   what led to an event
//! row  table  group_table        one event, and the servers at one moment, as text
//! causes  standing  words        one reason for each event, the servers' state, and words for events
//! trace                          all events in order, and how they are written
//! groups  shards                 which servers belong together, and which shards they hold
//! event  outline                 what happens
//! ```

mod causes;
mod event;
mod file;
mod group_table;
mod groups;
mod outline;
mod parting;
mod past;
mod row;
mod shards;
mod stalls;
mod standing;
mod table;
#[cfg(test)]
mod tests;
mod trace;
mod words;

pub use self::event::{
    Bytes, Call, Deed, EntryId, Event, Index, Parcel, Said, Saved, Stall, Term, Way, has_marks, micros,
};
pub use self::file::{Operation, Run, ShardStory, Stretch, TraceFile, Unreadable, Verdict};
pub use self::groups::{Group, renamed};
pub use self::outline::{Entries, Outline};
pub use self::parting::Parting;
pub use self::past::{Moment, Past};
pub use self::row::{Kind, Row};
pub use self::shards::{ShardChange, ShardEvent, Stay};
pub use self::trace::{Order, Trace, Writer};
pub use self::words::{Line, cut, in_columns, seconds};
