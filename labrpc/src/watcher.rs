//! The interface through which a test sees watched values.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;

use crate::ids::NodeId;
use crate::location::CallSite;

/// Receives every access to a watched value. It runs on the accessing thread, and must not block.
pub trait Watcher {
    /// Called while no mutable reference to the value exists.
    fn access(&self, access: &Access<'_>);

    /// True while it formats a value.
    fn is_formatting(&self) -> bool;

    /// Reads a log inside the value that it is formatting, and returns the text to print in its place.
    fn read_log(&self, log: &dyn WatchedLog) -> String;

    /// True if a thread may have changed a value since the watcher last saw it. At the end of the run, every thread
    /// is then unwound, which releases its locks.
    fn awaits_release(&self) -> bool;
}

/// A log inside a watched value.
pub trait WatchedLog {
    /// The indexes of its entries.
    fn indexes(&self) -> Range<usize>;

    /// The term and the command of an entry.
    fn entry(&self, index: usize) -> (u64, &Arc<[u8]>);

    /// The text of an entry.
    fn describe(&self, index: usize) -> String;
}

/// Identifies a watched value on its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ValueId {
    /// The value in a mutex.
    Mutex(u32),
    /// The value of this type that is passed to `watch`.
    Type(&'static str),
}

/// What a thread is about to do with a watched value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccessKind {
    /// Nothing. It has created the mutex, or called `watch`.
    Sample,
    /// Borrow it immutably.
    Read,
    /// Borrow it mutably.
    Write,
    /// Release its lock.
    Release,
}

/// An access to a watched value.
pub struct Access<'a> {
    /// The accessing thread's node.
    pub node: NodeId,
    /// Which value it is.
    pub id: ValueId,
    /// The kind of access.
    pub kind: AccessKind,
    /// Its source line.
    pub at: CallSite,
    /// The value.
    pub value: &'a dyn Debug,
}

/// What led a thread to its current operation.
#[derive(Clone, Copy, Debug, Default)]
pub struct Provenance {
    /// The test's number for the event that the thread is handling. It travels with messages on channels, and ends
    /// when the thread waits for something new.
    pub cause: Option<u32>,
    /// The line that sent the last message which the thread has received on a channel.
    pub sender: Option<CallSite>,
    /// The thread's last access to a watched value or, failing that, its first lock.
    pub last_access: Option<CallSite>,
}
