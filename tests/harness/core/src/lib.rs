//! The part of the test harness that every lab shares. It depends on no lab, so editing a lab never rebuilds it.
//!
//! A test body runs in a [`Context`]. It starts calls as [`Task`]s, drives clients with a [`Workload`], and injects
//! faults through a [`FaultControl`], singly or at random with the [`nemesis`]. A lab supplies its operations (a
//! [`Generator`], usually built on the seed's [`Profile`]), its servers (a [`SystemUnderTest`]) and its checks, which report a [`Violation`].
//!
//! The groups of modules below are layers: each uses only those before it.

// Rules, limits, and the names of nodes and threads.
mod abbreviation;
mod fact;
pub mod limits;
mod nodes;
pub mod rule;
#[doc(hidden)]
pub mod source_files;
pub mod thread_dump;
mod violation;
mod warnings;

// One run: what is recorded, and what a test body can do.
mod context;
mod deadline;
mod fault_selection;
mod observers;
mod probes;
mod profile;
mod recorder;
mod run_limits;
mod task;
mod workload;

// Fault injection.
#[doc(hidden)]
pub mod cases;
mod fault_control;
mod fault_free;
pub mod nemesis;
#[doc(hidden)]
pub mod preemptions;
mod system;

// Support for simple servers that need no harness of their own.
mod basic_cluster;

// Runs a test on its seeds, and decides whether it passes.
mod judge;

// Explains a failure.
mod diagnosis;

// The entry points, which call both.
pub mod runner;

pub use labgrading::Scope;

pub use self::abbreviation::abbreviated;
pub use self::basic_cluster::BasicCluster;
pub use self::context::Context;
pub use self::deadline::Deadline;
pub use self::fact::Fact;
pub use self::fault_control::{FaultControl, Protocol, sent_opaque};
pub use self::fault_free::{FaultFreePeriod, Strictness, has_visible_fault};
pub use self::nodes::{Incarnation, Nodes, ServerId, majority, names, node_of, server_of};
pub use self::observers::Observers;
pub use self::profile::{Profile, Step};
pub use self::recorder::{Decoder, OpenTrace, ReplyOutline};
pub use self::system::SystemUnderTest;
pub use self::task::Task;
pub use self::violation::{Details, Violation, blocking_line};
pub use self::workload::{Driver, Generator, Load, Operation, OperationKind, Workload};
