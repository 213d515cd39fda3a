//! The interface through which a test sees watched values, waits, and the statements that run.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;

use crate::ids::NodeId;
use crate::location::CallSite;
use crate::thread_info::ThreadRole;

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

    /// Called when the thread with this serial number starts, waits, wakes up or exits.
    fn thread(&self, _serial: u32, _event: ThreadEvent) {}

    /// Called after the note that records a line which the code under test has printed or logged.
    fn printed(&self) {}

    /// Called as a thread runs a [`traced`](crate::traced) function. It must not unwind.
    fn probe(&self, _serial: u32, _probe: Probe<'_>) {}
}

/// A point in traced code. An index refers to the function's table.
#[derive(Clone, Copy)]
pub enum Probe<'a> {
    /// A function or a closure was called. The index is that of its first statement.
    Enter(&'static Function, usize),
    /// The innermost call has ended, possibly by unwinding.
    Leave,
    /// A statement is about to run.
    Statement(&'static Function, usize),
    /// A site has this value.
    Value(&'static Function, usize, &'a dyn Value),
}

/// A value in traced code. Formatting it may run the student's code.
pub trait Value: Debug {
    /// The name of its type.
    fn type_name(&self) -> &'static str;
}

impl<T: Debug + ?Sized> Value for &T {
    fn type_name(&self) -> &'static str {
        std::any::type_name::<T>()
    }
}

/// A thread's serial number, and a line that it has reached.
pub type ThreadAt = (u32, CallSite);

/// A change in a thread's state.
#[derive(Clone, Debug)]
pub enum ThreadEvent {
    /// It was created, by this thread if it is not a handler.
    Spawned(NodeId, ThreadRole, Option<ThreadAt>),
    /// It begins to wait at this line.
    Blocked(WaitKind, CallSite),
    /// Another thread has ended its wait. The line is that of the other's last operation.
    Woken(ThreadAt),
    /// It runs again. True if the wait has timed out.
    Resumed(bool),
    /// It is about to unwind from a panic.
    Panicked,
    /// Its function has returned.
    Exited,
}

/// What a thread waits for.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub enum WaitKind {
    /// With the holder, and the line at which that took the lock.
    Lock(Option<ThreadAt>),
    Reply(NodeId),
    FullChannel,
    Message,
    Select,
    Notification,
    Join,
    Sleep,
    Disk,
    Stall,
}

/// A [`traced`](crate::traced) function.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct Function {
    pub name: &'static str,
    pub file: &'static str,
    pub first_line: usize,
    pub last_line: usize,
    pub returns_value: bool,
    /// True for a destructor or a dereference, which runs without a call in the source.
    pub is_implicit: bool,
    /// In source order; never empty.
    pub statements: &'static [Statement],
    pub sites: &'static [Site],
}

/// A statement or a match arm.
#[derive(Debug)]
pub struct Statement {
    /// Its first line.
    pub line: usize,
    /// Its last line before any statement that it contains.
    pub end_line: usize,
    /// The number of statements that it contains. They follow it in the table.
    pub nested: usize,
    /// The line on which its last write ends.
    pub last_write_line: usize,
    /// The fields that it assigns, lends mutably, or modifies through a method of std's collections.
    pub writes: &'static [&'static str],
    /// What reports need in order to show it.
    pub syntax: Syntax,
}

/// The form of a statement. A trace copies it into `labtrace`'s type of the same name, which explains the fields.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct Syntax {
    pub kind: StatementKind,
    pub span: [usize; 4],
    pub subject: [usize; 4],
    pub blocks: &'static [[usize; 4]],
    pub binds: &'static [&'static str],
    pub uses: &'static [&'static str],
    /// A trace copies these into `FieldRead`s.
    pub reads: &'static [(&'static str, Option<&'static str>, usize)],
}

/// See [`Syntax`].
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub enum StatementKind {
    Other,
    Routine,
    Exit,
    Variable,
    Refutable,
}

/// An expression or a binding whose value is recorded.
#[derive(Debug)]
#[allow(missing_docs)]
pub struct Site {
    pub kind: SiteKind,
    /// Empty unless it is a variable.
    pub name: &'static str,
    /// The index of the statement that contains it. It has no meaning for an argument.
    pub statement: usize,
    /// The line and the column at which it begins, and those after its end. All count from 1.
    pub span: [usize; 4],
}

/// What a [`Site`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum SiteKind {
    Argument,
    Local,
    /// An operand of `&&` or `||`, a whole condition that has neither, or a pattern that may fail to match.
    Condition,
    /// Like [`SiteKind::Condition`], for one that stands under a `!`. Its span and its value leave that out.
    Negated,
    /// One side of a comparison.
    Operand,
    /// The pattern of an arm, which has a value only if that arm was taken.
    Arm,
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
    /// The value in a lock.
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
    /// The serial number of the thread that sent it.
    pub sending_thread: u32,
    /// The thread's last access to a watched value or, failing that, its first lock.
    pub last_access: Option<CallSite>,
}
