//! Defines fault-free periods. Liveness and costs are checked only during such periods.
//!
//! A period begins once no fault is active, and every call that was in flight when the last fault began or ended has
//! returned. [`Strictness`] determines which faults count.

use std::time::Duration;

use labrpc::{NodeId, World};

use crate::limits::CALLS_RETURN_WITHIN;
use crate::nodes::Nodes;

/// What a check needs from a fault-free period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// For liveness checks: no messages are dropped, held or delayed, and no server is slow, paused or stalled.
    /// Servers may be down or partitioned, because a test waits only for those that can make progress.
    Liveness,
    /// For cost checks: in addition, the network has no rules at all, and all servers are up and connected.
    Cost,
}

/// Tracks the current fault-free period of a cluster.
pub struct FaultFreePeriod {
    world: World,
    nodes: Nodes,
    strictness: Strictness,
    /// True during a fault that cannot be queried from `World`, such as a slow server.
    is_degraded: bool,
    /// When a fault last began or ended, and the ID of the last call made before then.
    last_change: (Duration, u64),
    since: Option<Duration>,
}

impl FaultFreePeriod {
    /// Tracks the servers on `nodes`, from the start of the run.
    pub fn new(world: World, nodes: Nodes, strictness: Strictness) -> FaultFreePeriod {
        let last_change = (Duration::ZERO, 0);
        FaultFreePeriod { world, nodes, strictness, is_degraded: false, last_change, since: None }
    }

    /// The start of the period, as of the last update; `None` if no period is in progress.
    #[inline]
    pub fn since(&self) -> Option<Duration> {
        self.since
    }

    /// Ends the period because a fault has begun or ended.
    pub fn interrupt(&mut self) {
        self.last_change = (self.world.now(), self.world.calls_made());
        self.since = None;
    }

    /// Sets whether a fault that cannot be queried from `World` is active.
    pub fn set_degraded(&mut self, is_degraded: bool) {
        self.is_degraded = is_degraded;
    }

    /// Checks whether the period is still in progress or a new one begins now, and returns its start time.
    pub fn update(&mut self) -> Option<Duration> {
        let (world, nodes) = (&self.world, self.nodes);
        let is_stalled = || nodes.all().any(|node| world.stalled_threads(node) > 0);
        match self.strictness {
            _ if self.is_degraded => self.since = None,
            Strictness::Liveness if !world.held().is_empty() || is_stalled() => self.since = None,
            // Cost checks are not notified when such a fault ends, so the period starts from the last time the fault
            // was observed.
            Strictness::Cost if has_visible_fault(world, nodes.all()) => self.interrupt(),
            _ if self.since.is_some() => {}
            Strictness::Cost if !self.is_fully_connected() => {}
            _ => self.since = self.old_calls_have_returned().then(|| world.now()),
        }
        self.since
    }

    fn old_calls_have_returned(&self) -> bool {
        let (changed_at, last_call) = self.last_change;
        self.world.now() - changed_at >= CALLS_RETURN_WITHIN
            || self.world.oldest_call().is_none_or(|oldest| oldest > last_call)
    }

    fn is_fully_connected(&self) -> bool {
        let reaches_all = |from| self.nodes.all().all(|to| !self.world.is_cut(from, to));
        self.nodes.all().all(|node| self.world.is_up(node) && reaches_all(node))
    }
}

/// True if any network rule is active, or if threads are being stalled on one of these nodes.
pub fn has_visible_fault(world: &World, mut nodes: impl Iterator<Item = NodeId>) -> bool {
    world.has_rules() || nodes.any(|node| world.has_stalls(node))
}
