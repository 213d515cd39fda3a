//! Stops and advances the time of a single node.
//!
//! A node's clock and its threads' deadlines are based on *node time*, which equals global time until a test stops it.
//! While it is stopped, the node's timers are kept here instead of in the timer queue.

use super::threads::ThreadId;
use super::{Action, Kernel};
use crate::ids::NodeId;
use crate::units::Nanos;

/// The time of a node that has been stopped at least once.
pub(super) enum NodeTime {
    /// It is `offset` ahead of global time.
    Running { offset: i64 },
    /// The `timers` are ordered by deadline, in node time.
    Stopped { at: Nanos, timers: Vec<(Nanos, Action)> },
}

impl Kernel {
    /// Returns the node's time, before any drift is applied.
    pub(crate) fn node_now(&self, node: NodeId) -> Nanos {
        match self.node_times.borrow().get(&node) {
            None => self.now(),
            Some(NodeTime::Running { offset }) => self.now().saturating_add_signed(*offset),
            Some(NodeTime::Stopped { at, .. }) => *at,
        }
    }

    pub(crate) fn is_time_stopped(&self, node: NodeId) -> bool {
        matches!(self.node_times.borrow().get(&node), Some(NodeTime::Stopped { .. }))
    }

    /// Stops the node's time, unless it is already stopped.
    pub(crate) fn stop_time(&self, node: NodeId) {
        if self.is_time_stopped(node) {
            return;
        }
        self.note_drift();
        let is_here = |id: ThreadId| self.threads.borrow().get(id).is_some_and(|thread| thread.node == node);
        let is_own = |action: &Action| matches!(action, Action::Wake { thread, .. } if is_here(*thread));
        let (at, mut timers) = (self.node_now(node), self.timers.borrow_mut().extract(is_own));
        for (due, _) in &mut timers {
            *due = at.saturating_add(due.saturating_sub(self.now()));
        }
        self.node_times.borrow_mut().insert(node, NodeTime::Stopped { at, timers });
    }

    /// Lets the node's time continue from where it stopped.
    pub(crate) fn start_time(&self, node: NodeId) {
        let offset = self.node_now(node).wrapping_sub(self.now()).cast_signed();
        let before = self.node_times.borrow_mut().insert(node, NodeTime::Running { offset });
        if let Some(NodeTime::Stopped { timers, .. }) = before {
            for (due, action) in timers {
                self.set_timer(due.saturating_add_signed(-offset), action);
            }
        }
    }

    /// Advances a stopped node's time, and fires the timers that expire.
    pub(crate) fn advance_time(&self, node: NodeId, span: Nanos) {
        if let Some(NodeTime::Stopped { at, timers }) = self.node_times.borrow_mut().get_mut(&node) {
            *at = at.saturating_add(span);
            for (_, action) in timers.extract_if(.., |(due, _)| *due <= *at) {
                self.set_timer(self.now(), action);
            }
        }
    }

    /// Returns the time left on a stopped node's next timer.
    pub(crate) fn next_timer(&self, node: NodeId) -> Option<Nanos> {
        let times = self.node_times.borrow();
        let NodeTime::Stopped { at, timers } = times.get(&node)? else { return None };
        timers.iter().find(|(_, action)| !self.is_stale(action)).map(|(due, _)| due.saturating_sub(*at))
    }

    /// Converts the deadline of the wait that the running thread is about to begin to global time. If its node is
    /// stopped, holds the timer instead, even one that has expired: a loop that waits for the clock would spin.
    #[cold]
    pub(super) fn convert_or_hold(&self, due: Nanos) -> Option<Nanos> {
        match self.node_times.borrow_mut().get_mut(&self.my_node()) {
            None => Some(due),
            Some(NodeTime::Running { offset }) => Some(due.saturating_add_signed(-*offset)),
            Some(NodeTime::Stopped { timers, .. }) => {
                let thread = self.me();
                let wait = self.threads.borrow().get(thread)?.waits.wrapping_add(1);
                timers.retain(|(_, action)| !self.is_stale(action));
                let place = timers.partition_point(|(other, _)| *other <= due);
                timers.insert(place, (due, Action::Wake { thread, wait }));
                None
            }
        }
    }
}
