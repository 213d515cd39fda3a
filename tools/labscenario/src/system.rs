//! The system that a scenario runs: Raft alone, or the key-value service with its clients.

use std::rc::Rc;

use harness_raft::{Cluster, Monitor};

use crate::scenario::{Operation, Scenario};

pub(crate) trait System {
    fn cluster(&mut self) -> &mut Cluster;

    /// Queues a client's operation.
    fn invoke(&mut self, _client: usize, _key: &str, _operation: &Operation) {}

    /// Checks the results that clients have received so far.
    fn check_so_far(&mut self) {}

    /// Checks that the system makes progress, within the graded tests' limits. All faults must have ended.
    fn check_progress(&mut self);

    /// Runs the checks that end a run.
    fn check_at_end(&self) {}
}

/// Starts the servers and the clients.
pub(crate) fn start(monitor: Rc<Monitor>, scenario: &Scenario) -> Box<dyn System> {
    #[cfg(feature = "kv")]
    if scenario.clients > 0 {
        return Box::new(service::Service::start(monitor, scenario));
    }
    assert!(scenario.clients == 0, "a scenario with clients needs the feature `kv`");
    let cluster = Cluster::new(monitor, None, None);
    cluster.snapshot_every(scenario.snapshots);
    Box::new(Raft(cluster))
}

struct Raft(Cluster);

impl System for Raft {
    fn cluster(&mut self) -> &mut Cluster {
        &mut self.0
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

    use super::{Cluster, Monitor, Operation, Rc, Scenario, System};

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
        fn cluster(&mut self) -> &mut Cluster {
            &mut self.kv.servers
        }

        fn invoke(&mut self, client: usize, key: &str, operation: &Operation) {
            let input = match operation.clone() {
                Operation::Get => KvInput::Get,
                Operation::Put(value) => KvInput::Put(value),
                Operation::Append(value) => KvInput::Append(value),
            };
            self.kv.enqueue(Invocation { client, key: key.into(), input, expected: None });
        }

        fn check_so_far(&mut self) {
            if mem::replace(&mut self.checked, self.kv.n_returned()) != self.checked {
                self.kv.check_history();
            }
        }

        fn check_progress(&mut self) {
            self.kv.check_progress();
        }

        fn check_at_end(&self) {
            self.kv.check_results();
        }
    }
}
