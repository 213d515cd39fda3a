//! Time limits that exclude the time that a test takes from a server with stalls, pauses and slow disks.

use std::time::Duration;

use labrpc::{NodeId, World, thread};

use crate::run_limits;

/// A deadline in the [running time](World::running_time) of some nodes. It passes once each of them has had the
/// whole limit, or once faults have extended it by [`EXTENSION_MAX`](crate::limits::EXTENSION_MAX).
#[derive(Clone, Debug)]
pub struct Deadline {
    world: World,
    ends: Vec<(NodeId, Duration)>,
    latest: Duration,
}

impl Deadline {
    /// Gives each of `nodes` another `limit` of running time.
    pub fn new(world: &World, nodes: impl IntoIterator<Item = NodeId>, limit: Duration) -> Deadline {
        // The tester's running time is virtual time, so a deadline without nodes does not pass early.
        let nodes = [NodeId::TESTER].into_iter().chain(nodes);
        let ends = nodes.map(|node| (node, world.running_time(node) + limit)).collect();
        Deadline { world: world.clone(), ends, latest: world.now() + limit + run_limits::extension_max() }
    }

    /// True once every node has run for longer than the limit.
    pub fn has_passed(&self) -> bool {
        // A test that waits for a node that it has paused must not blame that node.
        let is_overdue = |node| self.world.now() > self.latest && !self.world.is_paused(node);
        self.ends.iter().all(|&(node, end)| self.world.running_time(node) > end || is_overdue(node))
    }

    /// Evaluates `condition` every `poll` until it is true. Returns false if the deadline passes first.
    pub fn wait_until(&self, poll: Duration, mut condition: impl FnMut() -> bool) -> bool {
        while !condition() {
            if self.has_passed() {
                return false;
            }
            thread::sleep(poll);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{Config, Handlers};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_pause_postpones_only_the_deadlines_of_the_paused_node() {
        let report = labrpc::run(&Config::new(1), |world| {
            let [paused, other] = ["S0", "S1"].map(|name| world.add_node(name));
            world.start(paused, SECOND, Handlers::new).unwrap();
            let both = Deadline::new(&world, [paused, other], SECOND);
            let only_other = Deadline::new(&world, [other], SECOND);
            world.pause(paused);
            thread::sleep(3 * SECOND);
            world.resume(paused);
            assert!(only_other.has_passed() && !both.has_passed());
            assert!(!both.wait_until(SECOND / 10, || false));
            assert_eq!(world.now().as_secs(), 4);
        });
        report.outcome.unwrap();
    }
}
