//! The time in which nothing is wrong: no fault goes on, and none of the past has an effect any more.
//!
//! Only then can a check ask whether an election was needed, or how long an operation takes.

use labrpc::World;

use super::nanos::Nanos;
use crate::ids::Nodes;
use crate::limits::CALLS_RETURN_WITHIN;

/// Since when nothing is wrong.
#[derive(Debug, Default)]
pub(super) struct Calm {
    /// True while a fault goes on that only the test can see, such as a slow server.
    is_hindered: bool,
    /// When a fault last began or ended, and the number of the last call made before.
    changed: (Nanos, u64),
    since: Option<Nanos>,
}

impl Calm {
    /// Since when nothing is wrong; `None` if something is.
    pub(super) fn since(&self) -> Option<Nanos> {
        self.since
    }

    /// Notes that a fault has begun or ended. `is_hindered` says whether any goes on that the world does not show;
    /// `None` if that is as before.
    pub(super) fn end(&mut self, at: Nanos, world: &World, is_hindered: Option<bool>) {
        self.is_hindered = is_hindered.unwrap_or(self.is_hindered);
        self.changed = (at, world.calls_made());
        self.since = None;
    }

    /// Looks whether the calm goes on, or begins.
    pub(super) fn look(&mut self, at: Nanos, world: &World, nodes: Nodes) {
        if self.is_hindered {
            return;
        }
        if world.has_rules() || nodes.all().any(|node| world.stalled_threads(node) > 0) {
            self.end(at, world, None);
        } else if self.since.is_none() && self.is_over(at, world) && is_whole(world, nodes) {
            self.since = Some(at);
        }
    }

    /// True once every call from before the last change has returned.
    fn is_over(&self, at: Nanos, world: &World) -> bool {
        let (changed, last_call) = self.changed;
        at - changed >= CALLS_RETURN_WITHIN.as_nanos() as Nanos
            || world.oldest_call().is_none_or(|oldest| oldest > last_call)
    }
}

/// True if all servers are up, and reach each other.
fn is_whole(world: &World, nodes: Nodes) -> bool {
    nodes.all().all(|from| world.is_up(from) && nodes.all().all(|to| !world.is_cut(from, to)))
}
