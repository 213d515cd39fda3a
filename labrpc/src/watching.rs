//! Lets a test see the variables of the code under test, and the source line behind each event.
//!
//! Code under test uses only [`watch`] and [`Mutex::watched`](crate::sync::Mutex::watched). They pass their value to
//! the run's [`Watcher`], which decides whether to format it. Without a watcher, they do nothing. Neither takes virtual
//! time or a random number, so watching does not change a run.

use std::any::type_name;
use std::fmt::Debug;
use std::panic::Location;

use crate::kernel;
pub use crate::probes::{Call, Tap, WithoutDebug, enter, probe, record_outcome, record_simple};
pub use crate::watcher::{
    Access, AccessKind, Function, Probe, Provenance, Site, SiteKind, Statement, StatementKind, Syntax,
    ThreadAt, ThreadEvent, Value, ValueId, WaitKind, WatchedLog, Watcher,
};

/// Shows the fields of `state` in reports and traces, for a design without a lock.
///
/// Call it once per iteration of the loop that owns the state. Outside [`traced`](crate::traced) code, each change since
/// the previous call is attributed to the line of this call.
///
/// It does nothing in a graded run or outside a simulation.
#[track_caller]
pub fn watch<T: Debug>(state: &T) {
    if let Some(kernel) = kernel::current() {
        kernel.access(ValueId::Type(type_name::<T>()), AccessKind::Sample, Location::caller(), state);
    }
}

/// True while a [`Watcher`] formats a value. A type whose usual `Debug` text is a summary can then list its fields.
pub fn is_formatting() -> bool {
    kernel::current().is_some_and(|kernel| kernel.watcher().is_some_and(Watcher::is_formatting))
}

/// The text that stands for `log` while a [`Watcher`] formats a value. The watcher reads the entries directly, which
/// is much faster than formatting all of them after every change.
pub fn log_placeholder(log: &dyn WatchedLog) -> String {
    kernel::current().and_then(|kernel| Some(kernel.watcher()?.read_log(log))).unwrap_or_default()
}

/// Formats a source location as `path:line`, with forward slashes.
pub fn source_line(at: &Location<'_>) -> String {
    format!("{}:{}", crate::location::tidy(at.file()), at.line())
}

/// Simplifies the path of a source file, as [`source_line`] does.
pub fn source_file(path: &str) -> String {
    crate::location::tidy(path)
}
