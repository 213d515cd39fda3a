//! The system that a scenario runs: Raft alone, the key-value service with its clients, or the sharded store.

use std::ops::DerefMut;
use std::rc::Rc;

use harness_core::{Context, SystemUnderTest};
use harness_raft::{Cluster, Monitor};
use labraft::ServerId;

use crate::events::Events;
use crate::scenario::{Action, Scenario};

pub(crate) trait System {
    /// The servers of a group. Before lab 4, there is only one.
    fn cluster(&mut self, group: usize) -> Box<dyn DerefMut<Target = Cluster> + '_>;

    /// Queues a call of a client or a controller, or crashes or restarts one.
    fn act_on_caller(&mut self, _action: &Action<usize>) {}

    /// Checks the results that clients have received so far.
    fn check_so_far(&mut self) {}

    /// Checks that the system makes progress, within the graded tests' limits. All faults must have ended.
    fn check_progress(&mut self);

    /// Runs the checks that end a run.
    fn check_at_end(&mut self) {}
}

/// Starts the servers and the clients.
pub(crate) fn start(context: &Context, scenario: &Scenario, events: Rc<Events>) -> Box<dyn System> {
    #[cfg(feature = "shard")]
    if let Some(sharding) = &scenario.sharding {
        return Box::new(crate::sharded_system::Sharded::start(context, scenario, sharding, events));
    }
    assert!(scenario.sharding.is_none(), "a scenario with a stage needs the feature `shard`");
    let monitor = Monitor::install(context).for_safety();
    monitor.observe_after(events);
    #[cfg(feature = "kv")]
    if scenario.clients > 0 {
        return Box::new(service::Service::start(monitor, scenario));
    }
    assert!(scenario.clients == 0, "a scenario with clients needs the feature `kv`");
    let cluster = Cluster::new(monitor, None, None);
    cluster.snapshot_every(scenario.snapshots);
    Box::new(Raft(cluster))
}

/// Calls `get_state` on every running server, which also checks and records the results. Returns the leader with the
/// highest term.
pub(crate) fn poll(cluster: &mut Cluster) -> Option<ServerId> {
    let leaders = (0..cluster.len()).filter_map(|server| {
        if cluster.control().is_paused(server) {
            return None;
        }
        let (term, is_leader) = cluster.get_state(server)?;
        is_leader.then_some((term, server))
    });
    leaders.max().map(|(_, server)| server)
}

struct Raft(Cluster);

impl System for Raft {
    fn cluster(&mut self, _: usize) -> Box<dyn DerefMut<Target = Cluster> + '_> {
        Box::new(&mut self.0)
    }

    fn check_progress(&mut self) {
        // A run without commands must not depend on stage 2B.
        match self.0.n_taken() {
            0 => self.0.check_one_leader(),
            _ => self.0.one(self.0.len()),
        };
    }
}

#[cfg(feature = "kv")]
mod service {
    use std::mem;

    use harness_kv::{Invocation, KvCluster};
    use labcheck::KvInput;

    use super::{Action, Cluster, DerefMut, Monitor, Rc, Scenario, System};
    use crate::scenario::Operation;

    pub(super) struct Service {
        kv: KvCluster,
        /// The number of results at the last check.
        checked: usize,
    }

    impl Service {
        pub(super) fn start(monitor: Rc<Monitor>, scenario: &Scenario) -> Service {
            let mut kv = KvCluster::start(monitor, scenario.limit);
            kv.new_clients(scenario.clients);
            Service { kv, checked: 0 }
        }
    }

    impl System for Service {
        fn cluster(&mut self, _: usize) -> Box<dyn DerefMut<Target = Cluster> + '_> {
            Box::new(&mut self.kv.servers)
        }

        fn act_on_caller(&mut self, action: &Action<usize>) {
            let Action::Invoke(client, key, operation) = action.clone() else { return };
            let input = match operation {
                Operation::Put(value) => KvInput::Put(value),
                Operation::Append(value) => KvInput::Append(value),
                _ => KvInput::Get,
            };
            self.kv.enqueue(Invocation { client, key, input, expected: None });
        }

        fn check_so_far(&mut self) {
            if mem::replace(&mut self.checked, self.kv.n_returned()) != self.checked {
                self.kv.check_history();
            }
        }

        fn check_progress(&mut self) {
            self.kv.check_progress();
        }

        fn check_at_end(&mut self) {
            self.kv.check_results();
        }
    }
}
