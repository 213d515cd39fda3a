//! The observer of a run: it translates the world's events into Raft's terms, and has every check judge them.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use labraft::{ApplyMsg, Bytes, Command, EntryId, Index, PersistentState, ServerId, Term};
use labrpc::{Body, Event, Incarnation, Leg, Message, NodeId, Observer, What, World};

use crate::checks::{Checks, Costs, Elections, Knowledge, Scope, Seen, Stamp, place_of};
use crate::fact::Fact;
use crate::finding::{Finding, Findings, end_run};
use crate::ids::{Life, Nodes};
use crate::message::{RaftReply, RaftRequest};

/// Watches a cluster.
pub(crate) struct Watch {
    world: World,
    pub(crate) nodes: Nodes,
    scope: Scope,
    findings: Findings,
    inner: RefCell<Inner>,
    costs: RefCell<Costs>,
    is_readable: Cell<bool>,
    is_on: Cell<bool>,
    /// The number of commands that servers have taken.
    started: Cell<usize>,
    /// Observers that see every event before it is judged.
    before: RefCell<Vec<Rc<dyn Observer>>>,
}

struct Inner {
    judges: Judges,
    /// The requests of all calls so far. That of call n is at n - 1.
    requests: Vec<Option<RaftRequest>>,
}

struct Judges {
    world: World,
    checks: Checks,
    /// Reads no messages, so it judges servers that use their own messages too.
    knowledge: Knowledge,
    elections: Elections,
}

impl Judges {
    fn see(&mut self, seen: &Seen<'_>) -> Result<(), Finding> {
        self.elections.see(self.world.now(), seen);
        // `checks` come first, because their findings say more.
        self.checks.see(seen)?;
        self.knowledge.see(seen)
    }
}

impl Watch {
    /// A watch over the servers on `nodes` that judges what is in `scope`.
    pub(crate) fn new(world: World, nodes: Nodes, scope: Scope, findings: Findings) -> Watch {
        let judges = Judges {
            world: world.clone(),
            checks: Checks::new(nodes.servers, scope),
            knowledge: Knowledge::new(nodes, scope),
            elections: Elections::default(),
        };
        let costs = RefCell::new(Costs::new(world.clone(), nodes, scope));
        Watch {
            world,
            costs,
            nodes,
            scope,
            findings,
            inner: RefCell::new(Inner { judges, requests: Vec::new() }),
            is_readable: Cell::new(true),
            is_on: Cell::new(true),
            started: Cell::default(),
            before: RefCell::default(),
        }
    }

    /// Shows `observer` every event from now on, before it is judged.
    pub(crate) fn show_first(&self, observer: Rc<dyn Observer>) {
        self.before.borrow_mut().push(observer);
    }

    /// Stops judging.
    pub(crate) fn turn_off(&self) {
        self.is_on.set(false);
    }

    /// Adapts the checks to servers that use their own messages. Called before any message is sent.
    pub(crate) fn cannot_read_messages(&self) {
        if self.is_readable.replace(false) {
            self.inner.borrow_mut().judges.checks = Checks::blind(self.nodes.servers, self.scope);
        }
    }

    /// True when the servers use the kit's messages.
    pub(crate) fn is_readable(&self) -> bool {
        self.is_readable.get()
    }

    /// The scope of the checks.
    pub(crate) fn scope(&self) -> Scope {
        self.scope
    }

    /// The place for a finding of a check that runs elsewhere.
    #[cfg(feature = "kv")]
    pub(crate) fn findings(&self) -> Findings {
        self.findings.clone()
    }

    /// Ends the run with a finding.
    pub(crate) fn end_run(&self, finding: Finding) -> ! {
        end_run(&self.world, &self.findings, finding.on(self.nodes))
    }

    /// Notes that the harness is about to call `get_state` of a server. The result goes to [`Watch::state`].
    pub(crate) fn asked(&self, server: ServerId) -> Option<Stamp> {
        self.moment_of(self.nodes.of(server))
    }

    /// Judges a server's claim to lead, made by `get_state` while other calls of the harness were under way.
    pub(crate) fn claimed(&self, of: Life, term: Term) {
        self.judge(&Seen::Claimed { of, term });
    }

    /// The last committed entry, if the leader of `term` committed it.
    pub(crate) fn last_committed_in(&self, term: Term) -> Option<Index> {
        self.inner.borrow().judges.checks.last_committed_in(term)
    }

    /// Judges the result of `get_state`, which was called at `asked`.
    pub(crate) fn state(&self, of: Life, asked: Option<Stamp>, term: Term, is_leader: bool) {
        self.judge(&Seen::State { of, term, is_leader });
        self.inner.borrow_mut().judges.knowledge.answered(of.server, asked, term);
    }

    /// Notes that the harness is about to call `start` of a server. The result goes to [`Watch::started`].
    pub(crate) fn offered(&self, to: ServerId, command: &Command) -> Option<Stamp> {
        self.costs.borrow_mut().offered(to);
        self.inner.borrow_mut().judges.knowledge.offered(to, command)
    }

    /// Judges the result of `start`, which was called at `asked` and took the command.
    pub(crate) fn started(&self, of: Life, asked: Option<Stamp>, started: EntryId, command: &Command) {
        self.started.set(self.started.get() + 1);
        self.judge(&Seen::Started { of, started, command });
        self.inner.borrow_mut().judges.knowledge.answered(of.server, asked, started.term);
    }

    /// Notes that the harness is about to call `read_index` of a server, which may ask all others.
    pub(crate) fn reads(&self, at: ServerId) {
        self.costs.borrow_mut().offered(at);
    }

    /// Judges an index that `read_index` has returned. Before the call, services had received entries up to
    /// `received`.
    pub(crate) fn read_index(&self, of: Life, received: Index, index: Index) {
        self.judge(&Seen::ReadIndex { of, received, index });
    }

    /// A new moment in the life of a node, which no other node can know of.
    pub(crate) fn moment_of(&self, node: NodeId) -> Option<Stamp> {
        self.inner.borrow_mut().judges.knowledge.moment_of(node)
    }

    /// Notes that an operation has returned, which a client called at `called`.
    #[cfg(feature = "kv")]
    pub(crate) fn operated(&self, client: NodeId, called: std::time::Duration, is_write: bool) {
        if self.costs.borrow_mut().operated(client, called, is_write) {
            // The report on slow writes shows what happened before the slowest of them returned.
            self.world.note_fact(NodeId::TESTER, || Fact::Measured(crate::limits::WRITE_SPREAD.into()));
        }
    }

    /// Judges a client's write that began at `begun` and has returned.
    #[cfg(feature = "kv")]
    pub(crate) fn written(&self, client: NodeId, begun: Stamp, what: &impl std::fmt::Display) {
        let verdict = self.inner.borrow().judges.knowledge.written(client, begun, what);
        if let Err(finding) = verdict {
            self.end_run(finding);
        }
    }

    /// The number of commands that servers have taken.
    pub(crate) fn n_started(&self) -> usize {
        self.started.get()
    }

    /// Judges a message that a service has received.
    pub(crate) fn applied(&self, by: Life, message: &ApplyMsg) {
        self.world.note_fact(self.nodes.of(by.server), || Fact::Applied(message.clone()));
        self.judge(&Seen::Applied { by, message });
    }

    /// Judges a snapshot that a service is about to pass to its server.
    pub(crate) fn snapshotted(&self, by: Option<Life>, index: Index, snapshot: &Bytes) {
        self.judge(&Seen::Snapshotted { by, index, snapshot });
    }

    /// Calls `f` with the elections so far.
    pub(crate) fn elections<R>(&self, f: impl FnOnce(&Elections) -> R) -> R {
        f(&self.inner.borrow().judges.elections)
    }

    /// Notes the snapshot of a service under test. Its calls of `snapshot` are not seen, but a server that
    /// saves or sends a new snapshot got it from its own service or from another server's. It may send one
    /// before it is saved, because a snapshot covers only committed entries.
    fn note_snapshot(&self, index: Index, snapshot: &Bytes) {
        if self.scope == Scope::Service && !snapshot.is_empty() {
            self.snapshotted(None, index, snapshot);
        }
    }

    fn judge(&self, seen: &Seen<'_>) {
        self.judge_by(|inner| inner.judges.see(seen));
    }

    /// Has `judge` judge an event of a call by its request, if that is one of the paper's.
    fn judge_call(&self, call: u64, judge: impl FnOnce(&mut Judges, &RaftRequest) -> Result<(), Finding>) {
        self.judge_by(|Inner { judges, requests }| match requests.get(call as usize - 1) {
            Some(Some(request)) => judge(judges, request),
            _ => Ok(()),
        });
    }

    /// Notes that a fault has begun or ended, and whether any goes on that the world does not show.
    pub(crate) fn note_change(&self, is_hindered: bool) {
        self.costs.borrow_mut().disturb(Some(is_hindered));
    }

    /// Notes that the network has changed, which another cluster of the world may have done.
    #[cfg(feature = "shard")]
    pub(crate) fn note_network(&self) {
        self.costs.borrow_mut().disturb(None);
    }

    /// The run's costs, as measures.
    pub(crate) fn costs(&self) -> Vec<(&'static str, f64)> {
        self.costs.borrow().measures()
    }

    fn judge_by(&self, judge: impl FnOnce(&mut Inner) -> Result<(), Finding>) {
        if !self.is_on.get() {
            return;
        }
        let verdict = judge(&mut self.inner.borrow_mut());
        if let Err(finding) = verdict {
            self.end_run(finding);
        }
    }

    fn sent(&self, message: &Message<'_>) {
        let Some(from) = self.life(message.from) else { return };
        match message.leg {
            Leg::Request => {
                let request = message.body.and_then(RaftRequest::of);
                if let Some(RaftRequest::Snapshot(args)) = &request {
                    self.note_snapshot(args.last_included_index, &args.snapshot);
                }
                *place_of(&mut self.inner.borrow_mut().requests, message.call as usize - 1) = request;
                self.judge_call(message.call, |judges, request| {
                    judges.see(&Seen::RequestLeft { from, request })
                });
            }
            Leg::Reply => {
                let Some(reply) = message.body.and_then(RaftReply::of) else { return };
                // The network knows who asked. The request's own fields may be wrong.
                let Some(asker) = self.nodes.server_on(message.to) else { return };
                let delivery = message.delivery;
                self.judge_call(message.call, |judges, request| {
                    judges.see(&Seen::ReplyLeft { from, asker, request, reply: &reply, delivery })
                });
            }
        }
    }

    fn delivered(&self, message: &Message<'_>, to: Life) {
        match message.leg {
            Leg::Request => {
                let delivery = message.delivery;
                self.judge_call(message.call, |judges, request| {
                    judges.see(&Seen::RequestDelivered { to, request, delivery })
                });
            }
            Leg::Reply => {
                let reply = message.body.and_then(RaftReply::of);
                let (Some(reply), Some(from)) = (reply, self.life(message.from)) else { return };
                self.judge_call(message.call, |judges, request| {
                    judges.see(&Seen::ReplyDelivered { from, to, request, reply: &reply })
                });
            }
        }
    }

    /// The life of a server; `None` for the tester and for clients.
    fn life(&self, of: Incarnation) -> Option<Life> {
        self.nodes.server_on(of.node).map(|server| Life { server, incarnation: of.number })
    }
}

impl Observer for Watch {
    fn observe(&self, event: &Event<'_>) {
        self.before.borrow().iter().for_each(|observer| observer.observe(event));
        self.inner.borrow_mut().judges.knowledge.follow(event.what);
        match event.what {
            What::Sent(message) => self.sent(message),
            What::Delivered(message) => {
                let incarnation = self.world.incarnation(message.to);
                if let Some(to) = self.life(Incarnation { node: message.to, number: incarnation }) {
                    self.delivered(message, to);
                }
            }
            What::Saved { node, incarnation, kept, body, blob, .. } => {
                let by = self.life(Incarnation { node: *node, number: *incarnation });
                if let (Some(by), Some(state)) = (by, state_of(*body)) {
                    if let Some(snapshot) = blob {
                        self.note_snapshot(state.last_included.index, snapshot);
                    }
                    self.judge(&Seen::Saved { by, state, kept: *kept, snapshot: *blob });
                }
            }
            What::NodeStarted { node, incarnation } => {
                if let Some(life) = self.life(Incarnation { node: *node, number: *incarnation }) {
                    self.judge(&Seen::Booted { life });
                }
            }
            What::NodeCrashed { node, incarnation } => {
                if let Some(life) = self.life(Incarnation { node: *node, number: *incarnation }) {
                    self.judge(&Seen::Crashed { life });
                }
            }
            _ => {}
        }
        if self.is_on.get() {
            let verdict = self.costs.borrow_mut().see(event);
            verdict.unwrap_or_else(|finding| self.end_run(finding));
        }
    }
}

fn state_of(body: &dyn Body) -> Option<&PersistentState> {
    body.as_any().downcast_ref()
}
