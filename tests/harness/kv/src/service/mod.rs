//! A student's service on a Raft cluster, and the checks that apply to such a service in any lab.

mod refusals;
mod snapshot_history;
mod snapshots;
mod write_latency;

use std::any::Any;
use std::cell::RefCell;
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::WRITE_SPREAD;
use harness_core::thread_dump::APPLY_CHANNEL;
use harness_core::{Fact, Incarnation};
use harness_raft::{Cluster, Monitor, Stamp};
use labkv::{KvServer, KvService, PutAppendArgs, PutAppendReply};
use labraft::{ApplyMsg, Persister, Raft};
use labrpc::channel::{self, Receiver};
use labrpc::sync::Arc;
use labrpc::{Handlers, NodeId};

use self::refusals::Refusals;
pub use self::snapshot_history::SnapshotHistory;
use self::snapshots::Snapshots;
use self::write_latency::WriteLatency;

/// Creates a student's server on top of a Raft instance, and returns its handlers.
pub type MakeService = fn(Arc<Raft>, Receiver<ApplyMsg>, Persister, Option<usize>) -> Handlers;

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
    make: |raft, applied, persister, limit| KvServer::make(raft, applied, persister, limit).handlers(),
    is_write: |request| request.is::<PutAppendArgs>(),
    is_refusal: |reply| reply.downcast_ref().is_some_and(PutAppendReply::is_err),
};

/// The service-level checks for one cluster.
pub struct ServiceChecks {
    monitor: Rc<Monitor>,
    snapshots: Rc<Snapshots>,
    writes: RefCell<WriteLatency>,
}

impl Service {
    /// Starts the service on the monitor's servers. They take a snapshot when their logs reach `limit` bytes.
    pub fn start(self, monitor: Rc<Monitor>, limit: Option<usize>) -> (Cluster, Rc<ServiceChecks>) {
        let snapshots = Rc::new(Snapshots::new(monitor.context(), limit));
        monitor.observe_before(snapshots.clone());
        monitor.observe_after(Rc::new(Refusals::new(&monitor, self)));
        let checks =
            Rc::new(ServiceChecks { monitor: monitor.clone(), snapshots, writes: RefCell::default() });
        let of_server = checks.clone();
        let serve = move |incarnation, raft: &Arc<Raft>, messages, persister, limit| {
            (self.make)(raft.clone(), of_server.intercept(incarnation, messages), persister, limit)
        };
        (Cluster::new(monitor, Some(Rc::new(serve)), limit), checks)
    }
}

impl ServiceChecks {
    /// Routes a server's apply channel through a harness thread, so that the checks can observe it.
    fn intercept(self: &Rc<Self>, server: Incarnation, messages: Receiver<ApplyMsg>) -> Receiver<ApplyMsg> {
        let ((forward, applied), checks) = (channel::bounded(0), self.clone());
        let node = self.monitor.nodes().of(server.server);
        self.monitor.context().world().spawn_on(node, APPLY_CHANNEL, move || {
            for message in messages.iter() {
                checks.monitor.applied(server, &message);
                if matches!(message, ApplyMsg::Snapshot { .. }) {
                    checks.snapshots.installed(server.server);
                }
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

    /// True if any log is currently too long. Its server may be about to take a snapshot.
    pub fn has_long_log(&self) -> bool {
        self.snapshots.has_long_log()
    }

    /// If snapshots are enabled, waits for the servers to apply everything and checks that their logs are short.
    pub fn check_log_sizes(&self) {
        self.snapshots.check_log_sizes();
    }

    /// Checks that no server repeatedly takes snapshots while its log is short.
    pub fn check_snapshots_needed(&self) {
        self.snapshots.check_needed();
    }

    /// The log size in bytes at which servers take a snapshot; `None` if snapshots are disabled.
    pub fn limit(&self) -> Option<usize> {
        self.snapshots.limit
    }

    /// Runs the final checks, and records the metrics of the service and its underlying `cluster`.
    pub fn finish(&self, cluster: &Cluster) {
        self.snapshots.check_none_without_limit();
        cluster.record_metrics();
        self.monitor.context().add_metrics(self.writes.borrow().metrics());
    }
}
