//! A cluster whose servers are just request handlers. It provides randomized workloads and storms for small labs.

use std::rc::Rc;
use std::time::Duration;

use labrpc::{Handlers, NodeId, Purpose, thread};

use crate::context::Context;
use crate::fault_control::{FaultControl, Protocol};
use crate::limits::{ANSWER_WITHIN, OPERATION_WITHIN, POLL_INTERVAL};
use crate::nemesis::{self, Mix, Storm};
use crate::nodes::ServerId;
use crate::observers::Observers;
use crate::rule;
use crate::system::SystemUnderTest;
use crate::task::Task;
use crate::workload::{Load, Operation, Workload};

/// A cluster of running servers, together with its fault control.
pub struct BasicCluster {
    control: FaultControl,
    requests: [&'static str; 2],
    serve: fn(NodeId) -> Handlers,
}

impl BasicCluster {
    /// Starts the servers. `serve` runs on a server's node each time it starts. `requests` are the request kinds that
    /// clients use to write and to read.
    pub fn start(
        context: &Context,
        requests: [&'static str; 2],
        serve: fn(NodeId) -> Handlers,
    ) -> BasicCluster {
        let observers = Rc::new(Observers::default());
        context.observe(observers.clone());
        // Faults that target messages between servers hit the clients' requests instead.
        let protocol = Protocol { election: requests[1], replication: requests[0], snapshot: requests[0] };
        let control = FaultControl::new(context, protocol, observers, |_| ());
        let mut cluster = BasicCluster { control, requests, serve };
        (0..cluster.control.len()).for_each(|server| cluster.boot(server));
        cluster
    }

    /// Injects up to `count` random faults within `span`, while clients run a [`Load`]; the seed determines the load
    /// and the number of clients. `perform` runs on a client's node, and must retry until its operation succeeds.
    /// Fails the run if an operation does not return after the storm.
    pub fn storm_under_load(
        &mut self,
        span: Duration,
        count: usize,
        perform: impl Fn(&Operation) + Clone + 'static,
    ) {
        let context = self.control.context.clone();
        let world = context.world();
        let (clients, load) = Load::draw(&mut world.stream(Purpose::Faults, 0));
        let mut workload = Workload::default();
        for client in 0..clients {
            let node = world.add_node(&format!("C{client}"));
            world
                .start(node, ANSWER_WITHIN, Handlers::new)
                .expect("a node without a server starts immediately");
            let (driver, perform) =
                (workload.driver(world.stream(Purpose::Workload, 1 << 16 | client as u64)), perform.clone());
            workload
                .clients
                .push(Task::spawn_polled(world, node, "client", client, move || driver.run(load, perform)));
        }
        let storm = Storm { clients, requests: self.requests, ..Storm::new(span, count, Mix::Service) };
        nemesis::run(self, storm);
        workload.stop();
        while let Some(task) = workload.clients.iter().find(|task| task.is_running()) {
            if self.control.fault_free_since().is_some_and(|since| world.now() - since > OPERATION_WITHIN) {
                let (client, seconds) = (task.call, OPERATION_WITHIN.as_secs());
                let seen = format!("C{client}'s operation has not returned after {seconds} s without faults");
                context.involve(rule::OPERATION_RETURNS, [task.node]);
                context.fail(rule::OPERATION_RETURNS, format!("C{client}'s operation returns"), seen);
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}

impl SystemUnderTest for BasicCluster {
    fn control(&mut self) -> &mut FaultControl {
        &mut self.control
    }

    fn boot(&mut self, server: ServerId) {
        let (node, serve) = (self.control.node(server), self.serve);
        // A storm may crash a server during startup.
        if self.control.world().start(node, ANSWER_WITHIN, move || serve(node)).is_err()
            && self.control.is_up(server)
        {
            let seen = format!("S{server} did not start within {} s", ANSWER_WITHIN.as_secs());
            self.control.context.about(rule::MAKE_RETURNS, [server]);
            self.control.context.fail(rule::MAKE_RETURNS, format!("S{server} starts"), seen);
        }
    }
}
