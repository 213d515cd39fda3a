//! The state of the running thread.

use std::cell::Cell;
use std::panic::Location;

use super::context::{Door, Gate, Resume};
use super::threads::ThreadId;
use crate::ids::NodeId;
use crate::location::CallSite;
use crate::watcher::Provenance;

/// Whether the running thread may wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// The thread may wait.
    Normal,
    /// The thread is unwinding from a crash or a panic. Every operation returns immediately, because a destructor
    /// must not wait for threads that may never run again.
    Unwinding,
}

/// State that belongs to the running thread and changes with every switch.
pub(super) struct Running {
    pub(super) thread: Cell<Option<ThreadId>>,
    pub(super) node: Cell<NodeId>,
    pub(super) gate: Gate,
    /// Number of operations until the thread may be preempted. Remains at 1 while the thread unwinds.
    pub(super) until_preempted: Cell<u32>,
    /// True while the thread is being killed.
    pub(super) killed: Cell<bool>,
    /// Number of times that the killed thread was unwound. Greater than 1 only if it caught the unwind.
    pub(super) swallowed: Cell<u32>,
    /// The call site of the last operation.
    pub(super) at: Cell<CallSite>,
    pub(super) provenance: Cell<Provenance>,
    /// The lowest address of the thread's stack, where its guard page is.
    pub(super) stack_limit: Cell<usize>,
}

/// The saved state of the thread, if any, that resumed another thread. It is restored when control returns.
pub(super) struct Outer {
    thread: Option<ThreadId>,
    node: NodeId,
    door: Option<Door>,
    killed: bool,
    swallowed: u32,
    until_preempted: u32,
    stack_limit: usize,
}

impl Running {
    /// Creates the initial state, in which no thread is running.
    pub(super) fn nobody(until_preempted: u32) -> Running {
        Running {
            thread: Cell::new(None),
            node: Cell::new(NodeId::TESTER),
            gate: Gate::closed(),
            until_preempted: Cell::new(until_preempted),
            killed: Cell::new(false),
            swallowed: Cell::new(0),
            at: Cell::new(Location::caller()),
            provenance: Cell::default(),
            stack_limit: Cell::new(0),
        }
    }

    /// Switches to the state of a thread that is about to be resumed, and returns the old state.
    pub(super) fn enter(&self, thread: ThreadId, node: NodeId, how: Resume, stack_limit: usize) -> Outer {
        let outer = Outer {
            thread: self.thread.replace(Some(thread)),
            node: self.node.replace(node),
            door: self.gate.close(),
            killed: self.killed.replace(how == Resume::Kill),
            swallowed: self.swallowed.replace(0),
            until_preempted: self.until_preempted.get(),
            stack_limit: self.stack_limit.replace(stack_limit),
        };
        if how == Resume::Kill {
            self.note_unwinding();
        }
        outer
    }

    /// Restores the old state after the thread has given up control.
    pub(super) fn leave(&self, outer: Outer) {
        let was_killed = self.killed.replace(outer.killed);
        self.thread.set(outer.thread);
        self.node.set(outer.node);
        self.gate.restore(outer.door);
        self.swallowed.set(outer.swallowed);
        self.stack_limit.set(outer.stack_limit);
        if was_killed {
            self.until_preempted.set(outer.until_preempted);
        }
    }

    /// Makes every further operation of the thread take the slow path, which checks whether the thread is
    /// unwinding.
    pub(super) fn note_unwinding(&self) {
        self.until_preempted.set(1);
    }
}
