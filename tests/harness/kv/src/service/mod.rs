//! A student's service on a Raft cluster, and the checks that apply to such a service in any lab.

mod handler_latency;
mod refusals;
mod snapshots;
mod write_latency;

use std::any::Any;
use std::cell::RefCell;
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use crate::handles::{self, MakeService};
use harness_core::limits::{SERVICE_MAKE_WITHIN, WRITE_SPREAD};
use harness_core::thread_dump::APPLY_CHANNEL;
use harness_core::{Fact, Incarnation, Violation, rule};
use harness_raft::{Cluster, Monitor, RaftHandle, Stamp};
use kv_types::{PutAppendArgs, PutAppendReply};
use labrpc::channel::{self, Receiver};
use labrpc::{Handlers, NodeId};
use raft_types::{ApplyMsg, Index, ServerId};

use self::handler_latency::HandlerLatency;
use self::refusals::Refusals;
pub(crate) use self::snapshots::{LOG_FACTOR_MAX, SNAPSHOT_WITHIN, Snapshots};
use self::write_latency::WriteLatency;

/// A request that arrives within this time of a leader taking over may have been sent under the previous leader, or
/// have to wait for a follower that is catching up.
const STABLE_FOR: Duration = Duration::from_secs(1);

/// A lab's description of its service.
#[derive(Clone, Copy, Debug)]
pub struct Service {
    /// Creates a server.
    pub make: MakeService,
    /// True for a request that a stable leader must execute.
    pub is_write: fn(&dyn Any) -> bool,
    /// True for a `WrongLeader` reply.
    pub is_refusal: fn(&dyn Any) -> bool,
}

/// The lab 3 service.
pub const KV_SERVICE: Service = Service {
    make: handles::make_server,
    is_write: |request| request.is::<PutAppendArgs>(),
    is_refusal: |reply| reply.downcast_ref().is_some_and(PutAppendReply::is_err),
};

/// The service-level checks for one cluster.
pub struct ServiceChecks {
    monitor: Rc<Monitor>,
    snapshots: Rc<Snapshots>,
    handlers: Rc<HandlerLatency>,
    writes: RefCell<WriteLatency>,
}

impl Service {
    /// Starts the service on the monitor's servers. They take a snapshot when their logs reach `limit` bytes.
    pub fn start(self, monitor: Rc<Monitor>, limit: Option<usize>) -> (Cluster, Rc<ServiceChecks>) {
        let snapshots = Rc::new(Snapshots::new(monitor.context(), limit));
        monitor.observe_before(snapshots.clone());
        monitor.observe_after(Rc::new(Refusals::new(&monitor, self)));
        let handlers = Rc::new(HandlerLatency::new(&monitor));
        monitor.observe_after(handlers.clone());
        let checks = Rc::new(ServiceChecks {
            monitor: monitor.clone(),
            snapshots,
            handlers,
            writes: RefCell::default(),
        });
        let of_server = checks.clone();
        let serve = move |incarnation: Incarnation, raft: &RaftHandle, messages, persister, limit| {
            of_server.snapshots.started(incarnation.server, limit);
            let applied = of_server.intercept(incarnation, messages);
            of_server.time_make(incarnation.server, || (self.make)(raft, applied, persister, limit))
        };
        (Cluster::new(monitor, Some(Rc::new(serve)), limit), checks)
    }
}

impl ServiceChecks {
    /// Calls a service's `make`, and checks that it does not block.
    fn time_make(&self, server: ServerId, make: impl FnOnce() -> Handlers) -> Handlers {
        let (context, node) = (self.monitor.context(), self.monitor.nodes().of(server));
        let begun = context.world().running_time(node);
        let handlers = make();
        let took = context.world().running_time(node) - begun;
        if took > SERVICE_MAKE_WITHIN {
            context.report(Violation::new(
                rule::SERVICE_MAKE_DOES_NOT_WAIT,
                format!("the `make` of S{server}'s service returns within {} ms", SERVICE_MAKE_WITHIN.as_millis()),
                format!(
                    "the service's `make` blocked for {} ms on S{server}.\nThe server handles no message until \
                     `make` returns, not even Raft's.",
                    took.as_millis()
                ),
            ));
        }
        handlers
    }

    /// Routes a server's apply channel through a harness thread, so that the checks can observe it.
    fn intercept(self: &Rc<Self>, server: Incarnation, messages: Receiver<ApplyMsg>) -> Receiver<ApplyMsg> {
        let ((forward, applied), checks) = (channel::bounded(0), self.clone());
        let node = self.monitor.nodes().of(server.server);
        self.monitor.context().world().spawn_on(node, APPLY_CHANNEL, move || {
            for message in messages.iter() {
                checks.monitor.applied(server, &message);
                checks.snapshots.applied(server.server, &message);
                if forward.send(message).is_err() {
                    return;
                }
            }
        });
        applied
    }

    /// Records that a client is about to invoke an operation. Pass the result to [`ServiceChecks::check_replicated`].
    ///
    /// # Panics
    ///
    /// If the client's node is down.
    pub fn invoked(&self, client: NodeId) -> Stamp {
        self.monitor.moment_of(client).expect("a client that invokes an operation is up")
    }

    /// Checks that a write that just returned was replicated to a majority of this cluster.
    pub fn check_replicated(&self, client: NodeId, invoked: Stamp, write: &impl Display) {
        self.monitor.written(client, invoked, write);
    }

    /// Records the response to an operation invoked at `called`. If `is_timed` is true, the operation counts towards
    /// write latency, provided that the leader has been stable since the client's previous operation.
    pub fn returned(&self, client: NodeId, called: Duration, is_timed: bool) {
        let world = self.monitor.context().world();
        let mut writes = self.writes.borrow_mut();
        let previous = writes.returned(client, world.now());
        let Some((_, stable_since)) = self.monitor.stable_leader() else { return };
        let is_cut = |server: NodeId| world.is_cut(client, server) || world.is_cut(server, client);
        // The client's first operation may have to find the leader.
        let counts = is_timed && previous > stable_since && !self.monitor.nodes().all().any(is_cut);
        if counts && writes.add(world.now() - called) {
            // The report on slow writes shows the events that preceded the slowest write's response.
            world.note_fact(NodeId::TESTER, || Fact::Measured(WRITE_SPREAD.into()));
        }
    }

    /// Starts or stops timing every request until the next election, even while threads stall. Otherwise, requests are
    /// timed only after a second without faults. There must be a leader, and no faults except stalls on that leader.
    pub fn time_each_request(&self, is_on: bool) {
        self.handlers.watch(is_on);
    }

    /// The last index that a server has delivered to its service.
    pub(crate) fn last_applied(&self, server: ServerId) -> Index {
        self.snapshots.last_applied(server)
    }

    pub(crate) fn snapshots(&self) -> &Snapshots {
        &self.snapshots
    }

    /// True if any log is currently too long. Its server may be about to take a snapshot.
    pub fn has_long_log(&self) -> bool {
        self.snapshots.has_long_log()
    }

    /// If snapshots are enabled, waits for the servers to apply everything and checks that their logs are short.
    pub fn check_log_sizes(&self) {
        self.snapshots.check_log_sizes();
    }

    /// Checks that no server repeatedly takes snapshots while its log is short, or ones that free little of it.
    pub fn check_snapshots_needed(&self) {
        self.snapshots.check_needed();
    }

    pub(crate) fn check_no_snapshot_overdue(&self) {
        self.snapshots.check_none_overdue();
    }

    /// The log size in bytes at which servers take a snapshot; `None` if snapshots are disabled.
    pub fn limit(&self) -> Option<usize> {
        self.snapshots.limit
    }

    /// Runs the final checks, and records the metrics of the service and its underlying `cluster`.
    pub fn finish(&self, cluster: &Cluster) {
        self.snapshots.check_none_without_limit();
        self.snapshots.check_none_overdue();
        cluster.record_metrics();
        self.monitor.context().add_metrics(self.writes.borrow().metrics());
    }
}
