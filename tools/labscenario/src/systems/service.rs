//! The key-value service with its clients, as the system of a scenario.

use std::mem;
use std::ops::DerefMut;
use std::rc::Rc;

use harness_kv::{Invocation, KvCluster};
use harness_raft::{Cluster, Monitor};
use labcheck::KvInput;
use labgrading::scenario::Settings;

use crate::outcome::Skip;
use crate::scenario::{Action, Operation};
use crate::system::System;

pub(super) struct Service {
    kv: KvCluster,
    /// The number of results at the last check.
    checked: usize,
}

impl Service {
    pub(super) fn start(monitor: Rc<Monitor>, settings: &Settings) -> Service {
        let mut kv = KvCluster::start(monitor, settings.limit);
        kv.new_clients(settings.clients);
        Service { kv, checked: 0 }
    }
}

impl System for Service {
    fn cluster(&mut self, _: usize) -> Box<dyn DerefMut<Target = Cluster> + '_> {
        Box::new(&mut self.kv.servers)
    }

    fn perform(&mut self, action: &Action<usize>) -> Result<(), Skip> {
        let Action::Invoke(client, key, operation) = action.clone() else {
            unreachable!("the parser has refused any other action")
        };
        let (input, expected) = match operation {
            Operation::Put(value) => (KvInput::Put(value), None),
            Operation::Append(value) => (KvInput::Append(value), None),
            Operation::Swap(expected, new) => (KvInput::Put(new), Some(expected)),
            _ => (KvInput::Get, None),
        };
        self.kv.enqueue(Invocation { client, key, input, expected });
        Ok(())
    }

    fn tick(&mut self) {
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
