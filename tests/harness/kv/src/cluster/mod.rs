//! A cluster that runs the key-value service, and its clients.
//!
//! Lab 3 tests use these methods for clients, and those of [`Cluster`] for servers. Every client operation is
//! recorded in a [`History`], which is checked for linearizability at the end of the test. Tests therefore never need
//! to compare a result with an expected value.

mod client;
mod compaction;
mod coverage;
mod request_log;
mod scenarios;
mod stalls;
mod storm;
mod suspensions;
mod swaps;
mod waiting;
mod workload;

use std::borrow::Cow;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::{OPERATION_WITHIN, POLL_INTERVAL};
use harness_core::{
    Context, OperationKind, Step, SystemUnderTest, Task, Violation, blocking_line, node_of, rule,
};
use harness_raft::{Cluster, Monitor, RaftProgress};
use kv_types::PutAppendArgs;
use labcheck::{KvInput, OpId};
use labrpc::channel::RecvTimeoutError;
use labrpc::{
    Disk, Effect, InFlight, Kinds, Leg, LinkRule, Links, Moment, NodeId, Request, Stuck, ThreadRole,
    WaitReason, WaitingThread, World,
};
use raft_types::ServerId;

use self::client::ClientNode;
pub use self::client::{Client, Pending};
pub(crate) use self::client::{Slot, start_client};
use self::coverage::RequestProbes;
pub(crate) use self::request_log::{Outcome, RequestLog, SentRequest};
pub(crate) use self::workload::REQUESTS;
pub use self::workload::Use;
use crate::history::{History, Invocation};
use crate::service::{KV_SERVICE, ServiceChecks};

/// A running service.
pub struct KvCluster {
    /// The servers. Tests inject faults through this field.
    pub servers: Cluster,
    monitor: Rc<Monitor>,
    clients: Vec<ClientNode>,
    history: Rc<RefCell<History>>,
    /// The clients' requests and their replies.
    pub(crate) calls: Rc<RequestLog>,
    checks: Rc<ServiceChecks>,
    progress: Rc<RaftProgress>,
    /// Extra text for the report if the history is not linearizable: see [`KvCluster::explain`].
    explanation: Cow<'static, str>,
    /// Counts the calls to [`KvCluster::work`], each of which has its own random streams.
    workloads: u64,
}

impl KvCluster {
    /// Runs a test: starts the service, calls `body`, reads every key once more, and checks the history. Servers take a
    /// snapshot when their logs reach `limit` bytes.
    pub fn run(context: &Context, limit: Option<usize>, body: fn(&mut KvCluster)) {
        let mut kv = KvCluster::start(Monitor::install(context), limit);
        body(&mut kv);
        kv.finish();
    }

    /// Starts the service on the monitor's servers. The caller must end with [`KvCluster::check_results`].
    pub fn start(monitor: Rc<Monitor>, limit: Option<usize>) -> KvCluster {
        let context = &monitor.context().clone();
        let calls = RequestLog::new(context.nodes().servers);
        context.decode_requests(crate::decoder::decode);
        monitor.observe_before(calls.clone());
        let (servers, checks) = KV_SERVICE.start(monitor.clone(), limit);
        let progress = RaftProgress::follow(&monitor);
        if context.is_probing() {
            monitor.observe_after(Rc::new(RequestProbes::new(context, calls.clone(), &checks)));
        }
        let (clients, history) = (Vec::new(), History::new(context));
        KvCluster {
            servers,
            monitor,
            clients,
            history,
            calls,
            checks,
            progress,
            explanation: "".into(),
            workloads: 0,
        }
    }

    fn context(&self) -> &Context {
        self.servers.context()
    }

    fn world(&self) -> &World {
        self.servers.world()
    }

    /// The size of the snapshot on a server's disk, in bytes.
    pub fn snapshot_bytes(&self, server: ServerId) -> usize {
        Disk::simulated(node_of(server)).read_blob().len()
    }

    /// Ends all faults, as [`Cluster::heal`] does, releases held messages, restarts crashed servers, and reconnects
    /// every client to every server.
    pub fn heal(&mut self) {
        self.servers.recover();
        let all: Vec<ServerId> = (0..self.servers.len()).collect();
        (0..self.clients.len()).for_each(|client| self.connect_client(Client(client), &all));
    }

    /// Adds `explanation` to the report if the history is not linearizable. Any operation of the run may be the
    /// wrong one, so state only what the test has done or observed.
    pub fn explain(&mut self, explanation: impl Into<Cow<'static, str>>) {
        self.explanation = explanation.into();
    }

    /// If snapshots are enabled, checks that the logs are short.
    pub fn check_log_sizes(&mut self) {
        self.checks.check_log_sizes();
    }

    /// Checks that no server repeatedly takes snapshots while its log is short, or ones that free little of it.
    pub fn check_snapshots_needed(&self) {
        self.checks.check_snapshots_needed();
    }

    fn finish(mut self) {
        self.heal();
        let reader = self.new_client();
        self.read_all(reader);
        self.check_results();
    }

    /// Checks the history, and runs the service's final checks.
    pub fn check_results(&self) {
        let illegal = self.history.borrow().judge();
        if let Some((violation, _)) = illegal {
            let parts = [violation.seen.as_str(), &self.explanation];
            let seen = parts.map(str::trim).join("\n\n");
            self.context().end_run(Violation { seen: seen.trim_end().into(), ..violation });
        }
        self.checks.finish(&self.servers);
    }
}

/// Clients.
impl KvCluster {
    /// Starts a client that is connected to all servers.
    pub fn new_client(&mut self) -> Client {
        let number = self.clients.len();
        let (node, code) = start_client(self.context(), number, self.servers.len());
        self.clients.push(ClientNode {
            node,
            context: self.context().clone(),
            checks: self.checks.clone(),
            calls: self.calls.clone(),
            code,
            queue: Rc::default(),
            reaches_majority: true,
        });
        Client(number)
    }

    /// Starts `count` clients that are connected to all servers.
    pub fn new_clients(&mut self, count: usize) -> Vec<Client> {
        (0..count).map(|_| self.new_client()).collect()
    }

    /// The node on which a client runs.
    pub(crate) fn node(&self, client: Client) -> NodeId {
        self.clients[client.0].node
    }

    /// The number of requests of this kind that a client has sent so far.
    pub(crate) fn requests_of(&self, client: Client, kind: &str) -> usize {
        let asked = self.calls.of_client(self.node(client), 0..u64::MAX);
        asked.iter().filter(|asked| asked.kind == kind).count()
    }

    /// Connects a client to these servers and disconnects it from all others.
    pub fn connect_client(&mut self, client: Client, servers: &[ServerId]) {
        let node = self.clients[client.0].node;
        for server in 0..self.servers.len() {
            let change = if servers.contains(&server) { World::mend } else { World::cut };
            change(self.world(), node, node_of(server));
            change(self.world(), node_of(server), node);
        }
        self.clients[client.0].reaches_majority = servers.len() > self.servers.len() / 2;
        self.world().note_network(&format!("C{} can reach servers {servers:?}", client.0));
        self.servers.control().note_change();
    }

    /// Drops all replies to a client until [`KvCluster::heal`].
    pub fn keep_answers_from(&mut self, client: Client) {
        let links = Links::To(self.clients[client.0].node);
        let effect = Effect::Lose(1.0);
        self.servers.add_rule(LinkRule { links, kinds: Kinds::All, leg: Some(Leg::Reply), effect });
    }

    /// Crashes a client right after it sends `nth` more PutAppend requests. The outcome of that operation remains
    /// unknown.
    pub fn give_up_after(&mut self, client: Client, nth: u32) {
        self.crash_after_sending(client, PutAppendArgs::KIND, nth);
    }

    fn crash_after_sending(&mut self, client: Client, kind: &'static str, nth: u32) {
        let moment = Moment::Sent { leg: Leg::Request, kind };
        self.world().crash_at(self.clients[client.0].node, moment, nth, InFlight::Delivered);
    }

    /// Reads `key` through `client` and returns the value.
    pub fn get(&mut self, client: Client, key: &str) -> String {
        let pending = self.begin_get(client, key);
        self.wait(&pending).unwrap_or_default()
    }

    /// Puts a unique value through `client`, and waits for the put to return.
    pub fn put(&mut self, client: Client, key: &str) {
        let pending = self.begin_put(client, key);
        self.wait(&pending);
    }

    /// Puts the empty string through `client`, and waits for the put to return.
    pub fn clear(&mut self, client: Client, key: &str) {
        let step = Step { kind: OperationKind::Put, key: 0, size: Some(0) };
        let operation = self.history.borrow_mut().new_step(client.0, key, step);
        let pending = self.begin_operation(client, operation);
        self.wait(&pending);
    }

    /// Appends a unique value through `client`, and waits for the append to return.
    pub fn append(&mut self, client: Client, key: &str) {
        let pending = self.begin_append(client, key);
        self.wait(&pending);
    }

    /// Invokes a get of `key` on `client` without waiting.
    pub fn begin_get(&mut self, client: Client, key: &str) -> Pending {
        self.begin(client, key, KvInput::Get)
    }

    /// Invokes a put of a unique value on `client` without waiting.
    pub fn begin_put(&mut self, client: Client, key: &str) -> Pending {
        self.begin(client, key, KvInput::Put(()))
    }

    /// Invokes an append of a unique value on `client` without waiting.
    pub fn begin_append(&mut self, client: Client, key: &str) -> Pending {
        self.begin(client, key, KvInput::Append(()))
    }

    fn begin(&mut self, client: Client, key: &str, input: KvInput<()>) -> Pending {
        let operation = self.history.borrow_mut().new_operation(client.0, key, input);
        self.begin_operation(client, operation)
    }

    fn begin_operation(&mut self, client: Client, operation: Invocation) -> Pending {
        let (node, history) = (self.clients[client.0].clone(), self.history.clone());
        Task::spawn(self.world(), node.node, "client", operation.clone(), move || {
            node.perform(&history, &operation)
        })
    }

    /// Waits for an operation to return. Returns the value read by a get, or `None` for a write or if the client
    /// crashed.
    pub fn wait(&mut self, pending: &Pending) -> Option<String> {
        loop {
            match pending.wait_timeout(POLL_INTERVAL) {
                Ok(value) => return value,
                Err(RecvTimeoutError::Timeout) => self.check_operations(),
                // The client has crashed.
                Err(RecvTimeoutError::Disconnected) => return None,
            }
        }
    }

    /// Waits until a server is handling a client request, then stalls its handlers for `span`. Has no effect if the
    /// server replies immediately.
    pub fn hold_handlers_up(&mut self, server: ServerId, span: Duration) {
        /// Long enough for a client to try each unreachable server once.
        const COMES_WITHIN: Duration = Duration::from_secs(1);
        /// Long enough to start an operation, and much shorter than a handler's timeout.
        const BEGUN: Duration = Duration::from_millis(30);
        let from = self.servers.now();
        while self.calls.handling(server) == 0 && self.servers.now() - from < COMES_WITHIN {
            self.servers.sleep(Duration::from_millis(1));
        }
        self.servers.sleep(BEGUN);
        for kind in ["Get", "PutAppend"] {
            self.world().stall_handlers(node_of(server), kind, span);
        }
        self.servers.control().note_change();
    }

    /// Checks that an operation has not returned, since it cannot have reached a majority.
    pub fn check_not_over(&self, pending: &Pending) {
        if !pending.is_over() {
            return;
        }
        let operation = &pending.call;
        let asked = {
            let history = self.history.borrow();
            history
                .last_of(operation.client)
                .map_or_else(Vec::new, |id| self.calls.of_operation(&history, id))
        };
        self.context().reject_call(rule::OPERATION_NEEDS_ANSWER, pending.node, operation.name());
        let answer = asked.iter().rev().find(|asked| matches!(asked.end, Outcome::Ok { .. }));
        let (rule, why) = match answer {
            Some(SentRequest { server, .. }) => (
                rule::OPERATION_NEEDS_MAJORITY,
                format!("S{server} replied Ok although it cannot reach a majority"),
            ),
            None => (rule::OPERATION_NEEDS_ANSWER, "no server replied Ok".into()),
        };
        self.context().involve(rule, [pending.node]);
        self.servers.fail(
            rule,
            format_args!("{operation} does not return until a majority is reachable"),
            format_args!("{operation} returned too early: {why}"),
        );
    }

    /// Fails the run if an operation is still pending when a correct service would have completed it. Call this
    /// repeatedly while a test waits for an operation.
    fn check_operations(&mut self) {
        let Some(fair) = self.servers.fault_free_since() else { return };
        let now = self.servers.now();
        let is_late = |(_, operation, begun): &(OpId, Invocation, Duration)| {
            let client = &self.clients[operation.client];
            client.reaches_majority
                && self.world().is_up(client.node)
                && now - fair.max(*begun) > OPERATION_WITHIN
        };
        let late = self.history.borrow().open().find(is_late);
        if let Some((id, operation, begun)) = late {
            let asked = self.calls.of_operation(&self.history.borrow(), id);
            self.progress.note_timeout();
            self.context().end_run(self.timed_out(&operation, begun, &asked));
        }
    }

    fn timed_out(&self, operation: &Invocation, begun: Duration, asked: &[SentRequest]) -> Violation {
        let blockers = self.blockers(asked);
        let shown = Vec::from_iter(self.threads_of(operation).into_iter().map(|thread| thread.stuck));
        self.context().involve(rule::OPERATION_RETURNS, [self.clients[operation.client].node]);
        let violation = Violation::new(
            rule::OPERATION_RETURNS,
            format!("{operation}, invoked at {:.3} s, returns", begun.as_secs_f64()),
            format!("{operation} has not returned after {} s without faults", OPERATION_WITHIN.as_secs()),
        );
        let line = blocking_line(if blockers.is_empty() { &shown } else { &blockers });
        violation.at_line(line)
    }

    /// The server threads that are blocking these requests: the requests' handlers, and threads that have been
    /// blocked for a long time on a lock or a full channel. Any other waiting thread may simply be idle.
    fn blockers(&self, asked: &[SentRequest]) -> Vec<Stuck> {
        /// Longer than any thread waits while its server is making progress.
        const LONG: Duration = Duration::from_secs(1);
        let waiting = |server: ServerId| self.world().thread_dump(node_of(server));
        let mut shown: Vec<Stuck> = Vec::new();
        for asked in asked.iter().filter(|asked| asked.end == Outcome::Open) {
            let handlers: Vec<Stuck> = waiting(asked.server)
                .into_iter()
                .filter(|thread| thread.role == ThreadRole::Handler(asked.kind))
                .map(|thread| thread.stuck)
                .collect();
            match self.calls.handler_position(asked) {
                // Handlers are listed in the arrival order of their requests, but a handler that is currently running
                // is not listed.
                Some((place, all)) if all == handlers.len() => shown.push(handlers[place].clone()),
                _ => shown.extend(handlers),
            }
        }
        let is_long = |stuck: &Stuck| self.servers.now() - stuck.since > LONG;
        let blocks =
            |thread: &WaitingThread| matches!(thread.reason, WaitReason::Lock | WaitReason::FullChannel);
        let all = (0..self.servers.len()).flat_map(waiting).filter(blocks);
        for stuck in all.map(|thread| thread.stuck).filter(is_long) {
            if !shown.contains(&stuck) {
                shown.push(stuck);
            }
        }
        shown
    }

    /// The waiting threads of an operation's client.
    fn threads_of(&self, operation: &Invocation) -> Vec<WaitingThread> {
        self.world().thread_dump(self.clients[operation.client].node)
    }
}
