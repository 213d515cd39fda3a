//! Warnings about code that works in a simulation, but not on real threads.

use std::fmt::{self, Display};
use std::time::Duration;

/// An operation that the simulator has allowed, although crossbeam-channel or parking_lot would not.
///
/// It is displayed with its lines and a remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warning {
    /// What the code did.
    pub kind: WarningKind,
    /// The virtual time of the operation.
    pub at: Duration,
    /// The line of the operation, such as `labraft/src/raft.rs:41:9`.
    pub line: String,
    /// The line of the earlier operation that it conflicts with.
    pub earlier_line: String,
}

/// The ways in which the simulator is more lenient than real threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WarningKind {
    /// On a rendezvous channel, a sender took a thread in `Select::ready` for a waiting receiver.
    ReadyIsNoReceiver,
    /// A thread took a read lock that it already held.
    RecursiveRead,
    /// Two threads waited on one condition variable at once, with different mutexes.
    TwoMutexes,
}

impl Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Warning { line, earlier_line, .. } = self;
        match self.kind {
            WarningKind::ReadyIsNoReceiver => write!(
                f,
                "on real threads, the sender at {line} would find no receiver: on a `bounded(0)` channel, the thread \
                 in `Select::ready` at {earlier_line} does not count as one. Wait with `select!` there, or use \
                 `bounded(1)`."
            ),
            WarningKind::RecursiveRead => write!(
                f,
                "on real threads, `read` at {line} deadlocks if a writer is waiting: this thread already holds the \
                 read lock, from {earlier_line}. Use that guard, or drop it first."
            ),
            WarningKind::TwoMutexes => write!(
                f,
                "on real threads, the wait at {line} would panic: the thread at {earlier_line} waits on the same \
                 `Condvar` with another mutex. Give each mutex its own `Condvar`."
            ),
        }
    }
}
