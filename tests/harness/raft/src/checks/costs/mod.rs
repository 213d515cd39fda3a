//! Cost checks: every run compares the resources that servers use with the work that they do.
//!
//! A correct server may still use a thousand times the resources it needs; no rule in the paper forbids that.
//! Each file here tracks one cost and the work that justifies it. A run continues after it exceeds a limit, so the
//! accounting must stay correct. `limits.rs` in the core harness defines and explains the limits.

mod disk_writes;
mod first_timeout;
mod leader_tenure;
mod message_rate;
mod nanos;
mod reported;
mod sliding_window;
mod thread_count;

use std::any::Any;
use std::time::Duration;

use harness_core::limits::QUIET_AFTER;
use harness_core::thread_dump::stuck_event_loop;
use harness_core::{FaultFreePeriod, Nodes, Scope, Strictness, Violation};
use labgrading::FIRST_WAIT;
use labrpc::{Event, Leg, Message, NodeId, What, World};
use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    SavedState, ServerId,
};

use self::disk_writes::{Save, Saves};
use self::first_timeout::FirstTimeout;
use self::leader_tenure::{LeaderTenure, NeedlessElection};
use self::message_rate::Link;
use self::nanos::{Nanos, nanos};
use self::reported::Reported;
use self::thread_count::ThreadCount;

/// The polling interval for state that no event reports, such as whether a thread is stalled.
const POLL_EVERY: Nanos = 100_000_000;

/// How often threads are counted.
const COUNT_EVERY: Nanos = 2_000_000_000;

/// The costs of a run, and the work that justifies them.
pub(crate) struct Costs {
    world: World,
    nodes: Nodes,
    scope: Scope,
    servers: Vec<ServerCosts>,
    fault_free: FaultFreePeriod,
    tenure: LeaderTenure,
    /// `None` with membership changes, where a removed server rightly starts elections.
    needless_election: Option<Reported>,
    first_timeout: FirstTimeout,
    next_poll: Nanos,
    next_count: Nanos,
}

/// The costs of one server.
#[derive(Debug, Default)]
struct ServerCosts {
    saves: Saves,
    threads: ThreadCount,
    /// The server's outgoing links, one per destination.
    links: Vec<Link>,
}

impl Costs {
    /// Creates a cost tracker for the servers on `nodes`, whose membership may be fixed.
    pub(crate) fn new(world: World, nodes: Nodes, scope: Scope, is_fixed: bool) -> Costs {
        let servers = nodes.servers;
        let costs = || ServerCosts { links: vec![Link::default(); servers], ..ServerCosts::default() };
        Costs {
            fault_free: FaultFreePeriod::new(world.clone(), nodes, Strictness::Cost),
            world,
            nodes,
            scope,
            servers: (0..servers).map(|_| costs()).collect(),
            tenure: LeaderTenure::new(servers),
            needless_election: is_fixed.then(Reported::default),
            first_timeout: FirstTimeout::default(),
            next_poll: 0,
            next_count: 0,
        }
    }

    /// Records that a fault has begun or ended. `is_degraded` indicates whether a fault that the simulator does not
    /// report is active; `None` means no change.
    pub(crate) fn note_fault(&mut self, is_degraded: Option<bool>) {
        is_degraded.into_iter().for_each(|is_degraded| self.fault_free.set_degraded(is_degraded));
        self.fault_free.interrupt();
        self.tenure.note_fault();
    }

    /// Records that a command is about to be submitted to a server.
    pub(crate) fn offered(&mut self, to: ServerId) {
        self.servers[to].links.iter_mut().for_each(Link::add_reason);
        self.servers[to].saves.offer();
    }

    /// The leader that all servers follow, and the time since which they have followed it without any faults.
    pub(crate) fn stable_leader(&self) -> Option<(ServerId, Duration)> {
        let (leader, settled) = self.tenure.settled_leader()?;
        Some((leader, self.fault_free.since()?.max(Duration::from_nanos(settled))))
    }

    /// The run's metrics, which show how close the servers came to their limits.
    pub(crate) fn metrics(&self) -> Vec<(&'static str, f64)> {
        let greatest = |of: fn(&ServerCosts) -> f64| self.servers.iter().map(of).fold(0.0, f64::max);
        let links = || self.servers.iter().flat_map(|server| &server.links).map(Link::most);
        let mut metrics = vec![
            ("heartbeats_in_a_burst", links().map(|most| most.0).max().unwrap_or(0) as f64),
            ("heartbeats_in_a_second", links().map(|most| most.1).max().unwrap_or(0) as f64),
            ("threads", greatest(|server| server.threads.most as f64)),
        ];
        metrics.extend(self.first_timeout.least().map(|least| (FIRST_WAIT, least)));
        if self.scope >= Scope::Disk {
            metrics.push(("saves_without_change", greatest(|server| server.saves.idle())));
            metrics.push(("snapshots_again", greatest(|server| server.saves.again())));
        }
        metrics
    }

    /// Records an event and checks the costs that it affects.
    pub(crate) fn on_event(&mut self, event: &Event<'_>) -> Result<(), Violation> {
        let at = nanos(event.at);
        let polled = if at >= self.next_poll { self.poll(at) } else { Ok(()) };
        self.count(at, event).and(polled)
    }

    #[inline]
    fn count(&mut self, at: Nanos, event: &Event<'_>) -> Result<(), Violation> {
        match event.what {
            What::Sent(message) => {
                if let Some(by) = self.server(message.from.node) {
                    self.servers[by].saves.sent(message.leg);
                }
                self.sent(at, message)
            }
            What::Delivered(message) => {
                if let Some(to) = self.server(message.to) {
                    self.servers[to].saves.received(message.leg);
                    match (message.leg, self.server(message.from.node)) {
                        // A client request, which may be delivered more than once.
                        (Leg::Request, None) => self.offered(to),
                        (Leg::Reply, Some(from)) => self.servers[to].links[from].answered(at, message.call),
                        _ => {}
                    }
                }
                Ok(())
            }
            What::Unanswered { from, to, .. } => {
                if let (Some(from), Some(to)) = (self.server(from.node), self.server(*to)) {
                    self.servers[from].links[to].add_reason();
                }
                Ok(())
            }
            What::Saved { node, kept, bytes, body, blob, .. } if self.scope >= Scope::Disk => {
                let (by, state) = (self.server(*node), body.as_any().downcast_ref::<SavedState>());
                let (Some(by), Some(state)) = (by, state) else { return Ok(()) };
                let save = Save { state, kept: *kept, bytes: *bytes, snapshot: *blob };
                self.servers[by].saves.add(by, *node, save, &self.world)
            }
            What::NodeStarted { node, .. } | What::NodeCrashed { node, .. } => {
                if let Some(server) = self.server(*node) {
                    self.fault_free.interrupt();
                    self.tenure.crashed(server);
                    self.servers[server].saves.crashed();
                    self.first_timeout.started(server, at);
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Polls the state that no event reports.
    fn poll(&mut self, at: Nanos) -> Result<(), Violation> {
        self.next_poll = at + POLL_EVERY;
        self.fault_free.update();
        if at >= self.next_count && self.fault_free.since().is_some() {
            self.next_count = at + COUNT_EVERY;
            for (server, costs) in self.servers.iter_mut().enumerate() {
                costs.threads.count(server, self.nodes.of(server), &self.world)?;
            }
        }
        Ok(())
    }

    /// The server on a node; `None` for the tester's node and client nodes.
    #[inline]
    fn server(&self, node: NodeId) -> Option<ServerId> {
        self.nodes.server_on(node)
    }

    fn sent(&mut self, at: Nanos, message: &Message<'_>) -> Result<(), Violation> {
        let (Some(from), Some(to)) = (self.server(message.from.node), self.server(message.to)) else {
            return Ok(());
        };
        let body = message.body.map(|body| body.as_any());
        if message.leg == Leg::Reply {
            self.reply_left(at, from, to, body);
            return Ok(());
        }
        let link = &mut self.servers[from].links[to];
        link.called(at, message.call);
        if let Some(args) = read::<AppendEntriesArgs>(body) {
            self.tenure.leads(from, args.term);
            if args.entries.is_empty() {
                return link.heartbeat(at, from, to);
            }
        } else if let Some(args) = read::<InstallSnapshotArgs>(body) {
            self.tenure.leads(from, args.term);
        } else if let Some(args) = read::<RequestVoteArgs>(body) {
            return self.election_started(at, from, args);
        } else {
            // A custom message may or may not be a heartbeat.
            let verdict = link.load(at, from, to);
            // Servers with custom messages may respond with a request.
            self.servers[to].links[from].add_reason();
            return verdict;
        }
        link.load(at, from, to)
    }

    fn reply_left(&mut self, at: Nanos, from: ServerId, to: ServerId, body: Option<&dyn Any>) {
        let append = read::<AppendEntriesReply>(body);
        if !append.is_some_and(|reply| reply.success) {
            self.servers[to].links[from].add_reason();
        }
        if self.tenure.settled().is_none() {
            let snapshot = || read::<InstallSnapshotReply>(body).map(|reply| reply.term);
            let term = append.map(|reply| reply.term).or_else(snapshot);
            term.into_iter().for_each(|term| self.tenure.answers(from, term, at));
        }
    }

    /// Checks whether an election was necessary.
    fn election_started(
        &mut self,
        at: Nanos,
        candidate: ServerId,
        args: &RequestVoteArgs,
    ) -> Result<(), Violation> {
        self.first_timeout.election_started(candidate, at);
        self.fault_free.update();
        if let (Some(fault_free), Some((leader, settled))) =
            (self.fault_free.since(), self.tenure.deposed_by(args.term))
        {
            let fault_free = at - nanos(fault_free).max(settled);
            if let Some(needless_election) = &mut self.needless_election
                && fault_free >= nanos(QUIET_AFTER)
            {
                return needless_election.once(|| {
                    let silence = at - self.servers[leader].links[candidate].last();
                    let waiting = self.world.thread_dump(self.nodes.of(leader));
                    let busy = stuck_event_loop(&waiting).cloned();
                    NeedlessElection { leader, candidate, term: args.term, fault_free, silence, busy }
                        .violation()
                });
            }
        }
        self.tenure.election_started(args.term);
        Ok(())
    }
}

/// Downcasts a message body to `T`.
#[inline]
fn read<T: Any>(body: Option<&dyn Any>) -> Option<&T> {
    body.and_then(|body| body.downcast_ref())
}
