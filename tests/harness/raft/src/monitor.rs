//! Monitors a cluster: translates simulator events into Raft events and passes them to every check.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use harness_core::{Context, Incarnation, Nodes, Observers, Scope, Violation, rule};
use labrpc::{Body, Event, Leg, Message, NodeId, Observer, What, World};
use raft_types::{
    ApplyMsg, Bytes, Command, Configuration, EntryId, Index, InstallSnapshotArgs, SavedState, ServerId, Term,
};

use crate::checks::{
    Checks, Costs, ElectionHistory, Heartbeats, HintInRange, InformationFlow, RaftEvent, Replication,
    Situations, Stamp, place_of,
};
use crate::decoder::RaftFact;
use crate::entry_id::entry_id;
use crate::message::{RaftReply, RaftRequest};
use crate::ranges::Ranges;
use crate::saved_voters::record_voters;

/// Checks every event of one cluster.
pub struct Monitor {
    context: Context,
    /// The initial configuration; `None` if the membership is fixed.
    initial: Option<Configuration>,
    inner: RefCell<Inner>,
    costs: RefCell<Costs>,
    is_readable: Cell<bool>,
    is_on: Cell<bool>,
    checks_costs: Cell<bool>,
    /// The number of commands that servers have accepted.
    started: Cell<usize>,
    ranges: Ranges,
    /// Observers that receive each event before the checks.
    pub(crate) before: Rc<Observers>,
    /// Observers that receive each event after the checks.
    after: Observers,
}

struct Inner {
    checkers: Checkers,
    /// The request for every call so far. The request for call n is at index n - 1.
    requests: Vec<Option<RaftRequest>>,
}

struct Checkers {
    world: World,
    checks: Checks,
    /// Does not decode messages, so it also checks servers with custom messages.
    information_flow: InformationFlow,
    /// `None` before the stage that introduces logs.
    hints: Option<HintInRange>,
    /// `None` for servers with custom messages.
    heartbeats: Option<Heartbeats>,
    elections: ElectionHistory,
    replication: Replication,
    situations: Option<Situations>,
    peers: PeerKind,
}

/// What the servers other than S0 are. Unless they are real, they share state without messages and have no timers. Only
/// [`Checks`] then apply, and only to S0.
#[derive(Clone, Copy, PartialEq)]
enum PeerKind {
    Real,
    /// They do only what Raft allows.
    Model,
    /// They may do anything.
    Script {
        is_reconfigurable: bool,
    },
}

impl Checkers {
    fn on_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        let is_of_peer = seen.endpoint().is_some_and(|server| server != 0);
        match self.peers {
            PeerKind::Model if is_of_peer => return self.checks.assume(seen),
            PeerKind::Script { .. } if is_of_peer => return Ok(()),
            // A harmless violation has an owner, which provokes and judges it.
            PeerKind::Script { .. } => return self.checks.on_event(seen),
            PeerKind::Real | PeerKind::Model => {}
        }
        self.elections.on_event(self.world.now(), seen);
        self.replication.on_event(seen);
        self.situations.iter_mut().for_each(|situations| situations.on_event(seen));
        // `checks` run first, because their violations are more informative.
        self.checks.on_event(seen)?;
        if self.peers == PeerKind::Real {
            self.information_flow.on_event(seen)?;
        }
        // Last, because the run continues after these violations, and every check must have seen the event.
        let hint = self.hints.as_mut().map_or(Ok(()), |hints| hints.on_event(seen));
        let warning = self.checks.take_warning().and(hint);
        let voters_of = |leader, term| self.checks.voters_of(leader, term);
        self.heartbeats
            .as_mut()
            .map_or(Ok(()), |heartbeats| heartbeats.on_event(seen, voters_of))
            .and(warning)
    }
}

impl Monitor {
    /// Creates a monitor for the servers of `context`. The caller must forward those servers' events to it.
    pub fn new(context: &Context) -> Rc<Monitor> {
        Monitor::among(context, None, PeerKind::Real)
    }

    fn among(context: &Context, initial: Option<Configuration>, peers: PeerKind) -> Rc<Monitor> {
        let (world, nodes, scope) = (context.world(), context.nodes(), context.scope());
        let (checks, ranges) = match peers {
            PeerKind::Script { is_reconfigurable } => {
                (Checks::scripted(nodes.servers, scope, is_reconfigurable), Ranges::of_script(context))
            }
            PeerKind::Real | PeerKind::Model => {
                (Checks::new(nodes.servers, scope, initial), Ranges::of_cluster(context))
            }
        };
        let checkers = Checkers {
            world: world.clone(),
            checks: checks.tolerant(context.tolerates(rule::SAVED_BEFORE_ANSWER)),
            information_flow: InformationFlow::new(nodes, scope, initial),
            hints: (scope >= Scope::Logs).then(|| HintInRange::new(nodes.servers)),
            heartbeats: Some(Heartbeats::new(world.clone(), nodes, scope)),
            elections: ElectionHistory::default(),
            replication: Replication::new(nodes.servers),
            situations: Situations::new(context),
            peers,
        };
        let costs = RefCell::new(Costs::new(world.clone(), nodes, scope, initial.is_none()));
        let before = Rc::new(Observers::default());
        if let Some(initial) = initial {
            record_voters(context, initial, &before);
        }
        Rc::new(Monitor {
            context: context.clone(),
            initial,
            costs,
            inner: RefCell::new(Inner { checkers, requests: Vec::new() }),
            is_readable: Cell::new(true),
            is_on: Cell::new(true),
            checks_costs: Cell::new(true),
            started: Cell::default(),
            ranges,
            before,
            after: Observers::default(),
        })
    }

    /// A monitor for a simulation with a single cluster. It receives all of the simulation's events.
    pub fn install(context: &Context) -> Rc<Monitor> {
        let monitor = Monitor::new(context);
        context.observe(monitor.clone());
        monitor
    }

    /// Like [`Monitor::install`], for a cluster whose membership starts as `initial` and can change.
    pub fn install_reconfigurable(context: &Context, initial: Configuration) -> Rc<Monitor> {
        let monitor = Monitor::among(context, Some(initial), PeerKind::Real);
        context.observe(monitor.clone());
        monitor
    }

    /// Drops the checks on timing and costs, which assume a fair network.
    pub fn for_safety(self: Rc<Self>) -> Rc<Monitor> {
        self.checks_costs.set(false);
        {
            let checkers = &mut self.inner.borrow_mut().checkers;
            (checkers.hints, checkers.heartbeats, checkers.situations) = (None, None, None);
        }
        self
    }

    /// Like [`Monitor::new`], for a model-based test.
    pub(crate) fn for_model(context: &Context, initial: Option<Configuration>) -> Rc<Monitor> {
        Monitor::among(context, initial, PeerKind::Model).for_safety()
    }

    /// Like [`Monitor::new`], for S0 among scripted peers. Its violations are [postponed](Context::postpone).
    pub(crate) fn for_script(context: &Context, is_reconfigurable: bool) -> Rc<Monitor> {
        Monitor::among(context, None, PeerKind::Script { is_reconfigurable }).for_safety()
    }

    /// Records the state of a modelled peer, whose first `kept` entries are unchanged.
    pub(crate) fn model_saved(&self, peer: ServerId, state: &SavedState, kept: usize) {
        self.check_by(|inner| inner.checkers.checks.assume_saved(peer, state, kept));
    }

    /// The initial configuration; `None` if the membership is fixed.
    pub(crate) fn initial(&self) -> Option<Configuration> {
        self.initial
    }

    /// Stops checking whether a membership change is safe. Its consequences are still checked.
    pub(crate) fn allow_unsafe_changes(&self) {
        self.inner.borrow_mut().checkers.checks.allow_unsafe_changes();
    }

    /// The context of the cluster.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// The nodes of the cluster.
    #[inline]
    pub fn nodes(&self) -> Nodes {
        self.context.nodes()
    }

    /// Passes every event to `observer` from now on, before the checks see it.
    pub fn observe_before(&self, observer: Rc<dyn Observer>) {
        self.before.add(observer);
    }

    /// Passes every event to `observer` from now on, after the checks have seen it.
    pub fn observe_after(&self, observer: Rc<dyn Observer>) {
        self.after.add(observer);
    }

    /// Disables all checks, except that of the ranges of numbers.
    pub fn turn_off(&self) {
        self.is_on.set(false);
    }

    /// True unless the checks are disabled.
    pub(crate) fn is_on(&self) -> bool {
        self.is_on.get()
    }

    /// Adapts the checks to servers with custom messages. Called before any message is sent.
    pub(crate) fn cannot_read_messages(&self) {
        if self.is_readable.replace(false) {
            let checkers = &mut self.inner.borrow_mut().checkers;
            checkers.checks = Checks::opaque(self.nodes().servers, self.context.scope());
            checkers.heartbeats = None;
        }
    }

    /// True if the servers use the standard messages.
    pub(crate) fn is_readable(&self) -> bool {
        self.is_readable.get()
    }

    /// Records that the harness is about to call `get_state` on a server. The result goes to [`Monitor::state`].
    pub(crate) fn asked(&self, server: ServerId) -> Option<Stamp> {
        self.moment_of(self.nodes().of(server))
    }

    /// Checks a leadership claim from a `get_state` call that ran concurrently with other harness calls.
    pub(crate) fn claimed(&self, of: Incarnation, term: Term) {
        self.check(&RaftEvent::Claimed { of, term });
    }

    /// The last committed index, unless commits cannot be observed.
    pub fn last_committed(&self) -> Option<Index> {
        self.inner.borrow().checkers.checks.last_committed()
    }

    /// The last committed entry, if the leader of `term` committed it.
    pub(crate) fn last_committed_in(&self, term: Term) -> Option<Index> {
        self.inner.borrow().checkers.checks.last_committed_in(term)
    }

    /// The last index that the snapshot on a server's disk covers; `None` if the checks are disabled.
    pub(crate) fn saved_snapshot(&self, server: ServerId) -> Option<Index> {
        self.is_on.get().then(|| self.inner.borrow().checkers.checks.saved_snapshot(server))
    }

    /// Checks the result of `get_state`, which was called at `asked`.
    pub(crate) fn state(&self, of: Incarnation, asked: Option<Stamp>, term: Term, is_leader: bool) {
        self.check(&RaftEvent::State { of, term, is_leader });
        self.inner.borrow_mut().checkers.information_flow.answered(of.server, asked, term);
    }

    /// Records that the harness is about to call `start` on a server. The result goes to [`Monitor::started`].
    pub(crate) fn offered(&self, to: ServerId, command: &Command) -> Option<Stamp> {
        self.costs.borrow_mut().offered(to);
        self.inner.borrow_mut().checkers.information_flow.offered(to, command)
    }

    /// Checks the result of a successful `start` call made at `asked`.
    pub(crate) fn started(&self, of: Incarnation, asked: Option<Stamp>, started: EntryId, command: &Command) {
        self.started.set(self.started.get() + 1);
        self.ranges.check_taken(self.nodes().of(of.server), started);
        self.check(&RaftEvent::Started { of, started, command });
        self.inner.borrow_mut().checkers.information_flow.answered(of.server, asked, started.term);
    }

    /// Records that the harness is about to call `read_index` on a server, which may then contact all its peers.
    pub(crate) fn reads(&self, at: ServerId) {
        self.costs.borrow_mut().offered(at);
    }

    /// Checks an index returned by `read_index`. Before the call, services had received entries up to
    /// `received`.
    pub(crate) fn read_index(&self, of: Incarnation, received: Index, index: Index) {
        self.check(&RaftEvent::ReadIndex { of, received, index });
    }

    /// Creates a moment in a node's execution that no other node can know of yet.
    pub fn moment_of(&self, node: NodeId) -> Option<Stamp> {
        self.inner.borrow_mut().checkers.information_flow.moment_of(node)
    }

    /// The leader that all servers follow, and the time since which they have followed it without any faults.
    pub fn stable_leader(&self) -> Option<(ServerId, Duration)> {
        self.costs.borrow().stable_leader()
    }

    /// Checks a completed client write that began at `begun`.
    pub fn written(&self, client: NodeId, begun: Stamp, what: &impl std::fmt::Display) {
        let verdict = self.inner.borrow().checkers.information_flow.written(client, begun, what);
        if let Err(violation) = verdict {
            self.context.report(violation);
        }
    }

    /// The number of commands that servers have accepted.
    pub(crate) fn n_started(&self) -> usize {
        self.started.get()
    }

    /// Checks a message that a service has received.
    pub fn applied(&self, by: Incarnation, message: &ApplyMsg) {
        self.context.world().note_fact(self.nodes().of(by.server), || RaftFact::Applied(message.clone()));
        self.ranges.check_applied(self.nodes().of(by.server), message);
        self.check(&RaftEvent::Applied { by, message });
    }

    /// Checks a snapshot that a service is about to pass to its server.
    pub(crate) fn snapshotted(&self, by: Option<Incarnation>, index: Index, snapshot: &Bytes) {
        self.check(&RaftEvent::Snapshotted { by, index, snapshot });
    }

    /// Calls `f` with the progress of replication.
    pub(crate) fn replication<R>(&self, f: impl FnOnce(&Replication) -> R) -> R {
        f(&self.inner.borrow().checkers.replication)
    }

    /// Calls `f` with the election history.
    pub(crate) fn elections<R>(&self, f: impl FnOnce(&ElectionHistory) -> R) -> R {
        f(&self.inner.borrow().checkers.elections)
    }

    /// Records a snapshot from a service under test. The service's calls to `snapshot` are not observed, but a server
    /// that saves or sends a new snapshot must have received it from its own service or another server's. A server
    /// may send a snapshot before saving it, because a snapshot covers only committed entries.
    fn note_snapshot(&self, index: Index, snapshot: &Bytes) {
        if self.context.scope() == Scope::Service && !snapshot.is_empty() {
            self.snapshotted(None, index, snapshot);
        }
    }

    fn check(&self, seen: &RaftEvent<'_>) {
        self.check_by(|inner| inner.checkers.on_event(seen));
    }

    /// Calls `check` with the request of `call`, if it is one of the paper's RPCs.
    fn check_call(
        &self,
        call: u64,
        check: impl FnOnce(&mut Checkers, &RaftRequest) -> Result<(), Violation>,
    ) {
        self.check_by(|Inner { checkers, requests }| match requests.get(call as usize - 1) {
            Some(Some(request)) => check(checkers, request),
            _ => Ok(()),
        });
    }

    /// Records that a fault has begun or ended, and whether a fault that the simulator does not report is active.
    pub(crate) fn note_change(&self, is_degraded: bool) {
        self.note_fault(Some(is_degraded));
    }

    /// Records a network change, which may have been made by another cluster in the simulation.
    pub fn note_network(&self) {
        self.note_fault(None);
    }

    fn note_fault(&self, is_degraded: Option<bool>) {
        self.costs.borrow_mut().note_fault(is_degraded);
        self.inner.borrow_mut().checkers.heartbeats.iter_mut().for_each(Heartbeats::note_fault);
    }

    /// The run's costs, as metrics.
    pub(crate) fn costs(&self) -> Vec<(&'static str, f64)> {
        self.costs.borrow().metrics()
    }

    fn check_by(&self, check: impl FnOnce(&mut Inner) -> Result<(), Violation>) {
        if !self.is_on.get() {
            return;
        }
        let verdict = check(&mut self.inner.borrow_mut());
        let Err(violation) = verdict else { return };
        if !matches!(self.inner.borrow().checkers.peers, PeerKind::Script { .. }) {
            return self.context.report(violation);
        }
        // Not every check has seen this event.
        self.turn_off();
        self.context.postpone(violation);
    }

    fn saved(&self, by: Incarnation, state: &SavedState, kept: usize, blob: Option<&Bytes>) {
        let snapshot = blob.map(Configuration::detach);
        if let Some(snapshot) = &snapshot {
            self.note_snapshot(state.last_included.index, snapshot);
        }
        self.check(&RaftEvent::Saved { by, state, kept, snapshot: snapshot.as_ref() });
        if let Some(blob) = blob {
            self.check_attached(by, "saved", state.last_included, blob);
        }
    }

    /// Checks the configuration of a snapshot up to `last`, as a server has saved or sent it.
    fn check_attached(&self, by: Incarnation, how: &'static str, last: EntryId, snapshot: &Bytes) {
        if self.initial.is_some() {
            let configuration = Configuration::attached_to(snapshot);
            self.check(&RaftEvent::Attached { by: by.server, how, last, configuration });
        }
    }

    fn sent(&self, message: &Message<'_>) {
        let Some(from) = self.incarnation(message.from) else { return };
        match message.leg {
            Leg::Request => {
                let request = message.body.and_then(RaftRequest::of);
                if let Some(RaftRequest::Snapshot(args)) = &request {
                    self.note_snapshot(args.last_included_index, &args.snapshot);
                }
                *place_of(&mut self.inner.borrow_mut().requests, message.call as usize - 1) = request;
                let to = self.nodes().server_on(message.to);
                self.check_call(message.call, |checkers, request| {
                    checkers.on_event(&RaftEvent::RequestLeft { from, to, request })
                });
                let args = message.body.and_then(|body| body.as_any().downcast_ref::<InstallSnapshotArgs>());
                if let Some(args) = args {
                    let last = entry_id(args.last_included_index, args.last_included_term);
                    self.check_attached(from, "sent", last, &args.snapshot);
                }
            }
            Leg::Reply => {
                let Some(reply) = message.body.and_then(RaftReply::of) else { return };
                // Take the caller from the network, because the request's own fields may be wrong.
                let Some(asker) = self.nodes().server_on(message.to) else { return };
                let delivery = message.delivery;
                self.check_call(message.call, |checkers, request| {
                    checkers.on_event(&RaftEvent::ReplyLeft { from, asker, request, reply: &reply, delivery })
                });
            }
        }
    }

    fn delivered(&self, message: &Message<'_>, to: Incarnation) {
        match message.leg {
            Leg::Request => {
                let delivery = message.delivery;
                self.check_call(message.call, |checkers, request| {
                    checkers.on_event(&RaftEvent::RequestDelivered { to, request, delivery })
                });
            }
            Leg::Reply => {
                let reply = message.body.and_then(RaftReply::of);
                let (Some(reply), Some(from)) = (reply, self.incarnation(message.from)) else { return };
                self.check_call(message.call, |checkers, request| {
                    checkers.on_event(&RaftEvent::ReplyDelivered { from, to, request, reply: &reply })
                });
            }
        }
    }

    /// The incarnation of a server; `None` for the tester and for clients.
    fn incarnation(&self, of: labrpc::Incarnation) -> Option<Incarnation> {
        self.nodes().server_on(of.node).map(|server| Incarnation { server, number: of.number })
    }
}

impl Observer for Monitor {
    fn observe(&self, event: &Event<'_>) {
        self.ranges.observe(event);
        self.before.observe(event);
        if let Checkers { peers: PeerKind::Real, information_flow, .. } =
            &mut self.inner.borrow_mut().checkers
        {
            information_flow.follow(event.what);
        }
        if !self.is_on.get() {
            return self.after.observe(event);
        }
        match event.what {
            What::Sent(message) => self.sent(message),
            What::Delivered(message) => {
                let incarnation = self.context.world().incarnation(message.to);
                if let Some(to) =
                    self.incarnation(labrpc::Incarnation { node: message.to, number: incarnation })
                {
                    self.delivered(message, to);
                }
            }
            What::Saved { node, incarnation, kept, body, blob, .. } => {
                let by = self.incarnation(labrpc::Incarnation { node: *node, number: *incarnation });
                if let (Some(by), Some(state)) = (by, state_of(*body)) {
                    self.saved(by, state, *kept, *blob);
                }
            }
            What::NodeStarted { node, incarnation } => {
                if let Some(incarnation) =
                    self.incarnation(labrpc::Incarnation { node: *node, number: *incarnation })
                {
                    self.check(&RaftEvent::Booted { incarnation });
                }
            }
            What::NodeCrashed { node, incarnation } => {
                if let Some(incarnation) =
                    self.incarnation(labrpc::Incarnation { node: *node, number: *incarnation })
                {
                    self.check(&RaftEvent::Crashed { incarnation });
                }
            }
            _ => {}
        }
        if self.checks_costs.get() {
            let verdict = self.costs.borrow_mut().on_event(event);
            verdict.unwrap_or_else(|violation| self.context.report(violation));
        }
        self.after.observe(event);
    }
}

fn state_of(body: &dyn Body) -> Option<&SavedState> {
    body.as_any().downcast_ref()
}
