//! The kernel's interface to nodes, implemented by the layer above.

use std::rc::Rc;

use super::threads::ThreadId;
use crate::ids::NodeId;
use crate::location::CallSite;
use crate::units::Nanos;

/// The kernel's interface to nodes. To the kernel itself, a node is just an ID shared by a group of threads.
pub(crate) trait NodeModel {
    /// Returns the node's name in reports.
    fn name(&self, node: NodeId) -> Rc<str>;

    /// Converts the global time `now` to the node's local time.
    fn local_time(&self, node: NodeId, now: Nanos) -> Nanos;

    /// Returns how much global time elapses while the node's clock advances by `span`.
    fn world_span(&self, node: NodeId, span: Nanos) -> Nanos;

    /// If the node is paused, parks a ready thread and returns true.
    fn park_if_paused(&self, thread: ThreadId, node: NodeId) -> bool;

    /// Returns a random delay for a thread that has just become ready, or `None` if the node is not slow.
    fn draw_lateness(&self, node: NodeId) -> Option<Nanos>;

    /// Called when the running thread reaches a stall point. Returns the stall's end time if the thread stalls there.
    fn stall_at(&self, point: StallPoint, at: CallSite) -> Option<Nanos>;

    /// Called when a wait of the running thread has timed out after `waited`, if threads can stall.
    fn timed_out(&self, waited: Nanos);
}

/// A point at which a thread can stall, as if the operating system had descheduled it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StallPoint {
    /// The text that precedes the source line in a report, such as `after it saved at`.
    pub(crate) words: &'static str,
    /// The weight of this stall point, relative to an ordinary one.
    pub(crate) weight: u32,
}

impl StallPoint {
    /// Before an operation, such as a lock acquisition or a send.
    pub(super) const OPERATION: StallPoint =
        StallPoint { words: "before its call into labrpc at", weight: 1 };

    /// Before a new thread's first statement. Only a hook stalls a thread here.
    pub(crate) const THREAD_START: StallPoint = StallPoint { words: "after it was spawned at", weight: 0 };

    /// After a thread releases a lock. Most races between a server's threads begin here.
    pub(crate) const AFTER_UNLOCK: StallPoint =
        StallPoint { words: "after it released the lock it took at", weight: 8 };
}
