//! The ledger of costs: in every run, what servers spend is compared with the work that they have done.
//!
//! A server that works may still cost a thousand times what it should, and no rule of the paper forbids that. Each file
//! here holds one cost and the work that explains it. Passing a limit ends the run; `limits.rs` has the limits and their
//! reasons. How long writes take is judged over all seeds (`medians.rs`).

mod calm;
mod crew;
mod disk;
mod lately;
mod nanos;
mod patience;
#[cfg(feature = "kv")]
mod refusals;
mod reign;
mod traffic;
#[cfg(feature = "kv")]
mod writes;

use std::any::Any;

use labgrading::FIRST_WAIT;
use labraft::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, PersistentState,
    RequestVoteArgs, ServerId,
};
use labrpc::{Event, Leg, Message, NodeId, What, World};

use self::calm::Calm;
use self::crew::Crew;
use self::disk::{Save, Saves};
use self::nanos::{Nanos, nanos};
use self::patience::Patience;
use self::reign::{Needless, Reign};
use self::traffic::Link;
use super::seen::Scope;
use crate::finding::Finding;
use crate::ids::Nodes;
use crate::limits::QUIET_AFTER;
use crate::threads::busy_alone;

/// The time between two looks at what no event shows, such as whether a thread is stalled.
const LOOK_EVERY: Nanos = 100_000_000;

/// The time between two counts of all threads.
const COUNT_EVERY: Nanos = 2_000_000_000;

/// The costs of a run, and the work beside them.
pub(crate) struct Costs {
    world: World,
    nodes: Nodes,
    scope: Scope,
    servers: Vec<Spending>,
    calm: Calm,
    reign: Reign,
    patience: Patience,
    next_look: Nanos,
    next_count: Nanos,
    #[cfg(feature = "kv")]
    refusals: refusals::Refusals,
    #[cfg(feature = "kv")]
    writes: writes::Writes,
}

/// What one server spends.
#[derive(Debug, Default)]
struct Spending {
    saves: Saves,
    crew: Crew,
    /// Its links to all servers.
    links: Vec<Link>,
}

impl Costs {
    /// The costs of the servers on `nodes`.
    pub(crate) fn new(world: World, nodes: Nodes, scope: Scope) -> Costs {
        let servers = nodes.servers;
        let spending = || Spending { links: vec![Link::default(); servers], ..Spending::default() };
        Costs {
            world,
            nodes,
            scope,
            servers: (0..servers).map(|_| spending()).collect(),
            calm: Calm::default(),
            reign: Reign::new(servers),
            patience: Patience::default(),
            next_look: 0,
            next_count: 0,
            #[cfg(feature = "kv")]
            refusals: refusals::Refusals::default(),
            #[cfg(feature = "kv")]
            writes: writes::Writes::default(),
        }
    }

    /// Notes that a fault has begun or ended. `is_hindered` says whether any goes on that the world does not
    /// show; `None` if that is as before.
    pub(crate) fn disturb(&mut self, is_hindered: Option<bool>) {
        self.calm.end(nanos(self.world.now()), &self.world, is_hindered);
        self.reign.disturb();
    }

    /// Notes that a server is about to be offered a command.
    pub(crate) fn offered(&mut self, to: ServerId) {
        self.servers[to].links.iter_mut().for_each(Link::add_reason);
        self.servers[to].saves.offer();
    }

    /// Notes that an operation has returned, which a client called at `called`. Returns true for the longest write so far
    /// while nothing was wrong.
    #[cfg(feature = "kv")]
    pub(crate) fn operated(&mut self, client: NodeId, called: std::time::Duration, is_write: bool) -> bool {
        let now = nanos(self.world.now());
        let returned_before = self.writes.returned(client, now);
        let (Some(calm), Some(settled)) = (self.calm.since(), self.reign.settled()) else { return false };
        // The client's first operation may have to find the leader.
        let is_judged = is_write && returned_before > calm.max(settled) && self.reaches_all(client);
        is_judged && self.writes.add(now - nanos(called))
    }

    #[cfg(feature = "kv")]
    fn reaches_all(&self, client: NodeId) -> bool {
        let is_cut = |server: NodeId| self.world.is_cut(client, server) || self.world.is_cut(server, client);
        !self.nodes.all().any(is_cut)
    }

    /// The measures of the run. Those of writes are judged over all seeds, and the others show how far a server stays
    /// from its limits.
    pub(crate) fn measures(&self) -> Vec<(&'static str, f64)> {
        let greatest = |of: fn(&Spending) -> f64| self.servers.iter().map(of).fold(0.0, f64::max);
        let links = || self.servers.iter().flat_map(|server| &server.links).map(Link::most);
        let mut measures = vec![
            ("heartbeats_in_a_burst", links().map(|most| most.0).max().unwrap_or(0) as f64),
            ("heartbeats_in_a_second", links().map(|most| most.1).max().unwrap_or(0) as f64),
            ("threads", greatest(|server| server.crew.most as f64)),
        ];
        measures.extend(self.patience.least().map(|least| (FIRST_WAIT, least)));
        if self.scope >= Scope::Disk {
            measures.push(("saves_without_change", greatest(|server| server.saves.idle())));
            measures.push(("snapshots_again", greatest(|server| server.saves.again())));
        }
        #[cfg(feature = "kv")]
        measures.extend(self.writes.measures());
        measures
    }

    /// Enters an event, and judges the costs that it changes.
    pub(crate) fn see(&mut self, event: &Event<'_>) -> Result<(), Finding> {
        let at = nanos(event.at);
        if at >= self.next_look {
            self.look(at)?;
        }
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
                    if message.leg == Leg::Request && self.server(message.from.node).is_none() {
                        // A client's request, which may arrive more than once.
                        self.offered(to);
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
                let (by, state) = (self.server(*node), body.as_any().downcast_ref::<PersistentState>());
                let (Some(by), Some(state)) = (by, state) else { return Ok(()) };
                let save = Save { state, kept: *kept, bytes: *bytes, snapshot: *blob };
                self.servers[by].saves.add(by, *node, save, &self.world)
            }
            What::NodeStarted { node, .. } | What::NodeCrashed { node, .. } => {
                if let Some(server) = self.server(*node) {
                    self.calm.end(at, &self.world, None);
                    self.reign.crashed(server);
                    self.servers[server].saves.crashed();
                    self.patience.started(server, at);
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Looks at what no event shows.
    fn look(&mut self, at: Nanos) -> Result<(), Finding> {
        self.next_look = at + LOOK_EVERY;
        self.calm.look(at, &self.world, self.nodes);
        if at >= self.next_count && self.calm.since().is_some() {
            self.next_count = at + COUNT_EVERY;
            for (server, spending) in self.servers.iter_mut().enumerate() {
                spending.crew.count(server, self.nodes.of(server), &self.world)?;
            }
        }
        Ok(())
    }

    /// The server on a node; `None` for the tester's and for those of clients.
    #[inline]
    fn server(&self, node: NodeId) -> Option<ServerId> {
        self.nodes.server_on(node)
    }

    fn sent(&mut self, at: Nanos, message: &Message<'_>) -> Result<(), Finding> {
        let Some(to) = self.server(message.to) else { return self.answered(at, message) };
        let Some(from) = self.server(message.from.node) else { return Ok(()) };
        let body = message.body.map(|body| body.as_any());
        if message.leg == Leg::Reply {
            self.reply_left(at, from, to, body);
            return Ok(());
        }
        let link = &mut self.servers[from].links[to];
        if let Some(args) = read::<AppendEntriesArgs>(body) {
            self.reign.leads(from, args.term);
            if args.entries.is_empty() {
                return link.beat(at, from, to);
            }
        } else if let Some(args) = read::<InstallSnapshotArgs>(body) {
            self.reign.leads(from, args.term);
        } else if let Some(args) = read::<RequestVoteArgs>(body) {
            return self.stands(at, from, args);
        } else {
            // Nobody knows whether it is a heartbeat.
            link.load(at, from, to)?;
            // Servers with their own messages may answer with a request.
            self.servers[to].links[from].add_reason();
            return Ok(());
        }
        link.load(at, from, to)
    }

    /// Judges a server's answer to a client.
    #[cfg(feature = "kv")]
    fn answered(&mut self, at: Nanos, message: &Message<'_>) -> Result<(), Finding> {
        let (Some(by), Some(calm)) = (self.server(message.from.node), self.calm.since()) else {
            return Ok(());
        };
        let Some(settled) = self.reign.settled_under(by) else { return Ok(()) };
        self.refusals.add(by, at - calm.max(settled), message.body.map(|body| body.as_any()))
    }

    #[cfg(not(feature = "kv"))]
    fn answered(&mut self, _: Nanos, _: &Message<'_>) -> Result<(), Finding> {
        Ok(())
    }

    fn reply_left(&mut self, at: Nanos, from: ServerId, to: ServerId, body: Option<&dyn Any>) {
        let append = read::<AppendEntriesReply>(body);
        if !append.is_some_and(|reply| reply.success) {
            self.servers[to].links[from].add_reason();
        }
        if self.reign.settled().is_none() {
            let snapshot = || read::<InstallSnapshotReply>(body).map(|reply| reply.term);
            let term = append.map(|reply| reply.term).or_else(snapshot);
            term.into_iter().for_each(|term| self.reign.answers(from, term, at));
        }
    }

    /// Judges whether an election was needed.
    fn stands(&mut self, at: Nanos, candidate: ServerId, args: &RequestVoteArgs) -> Result<(), Finding> {
        self.patience.stands(candidate, at);
        self.calm.look(at, &self.world, self.nodes);
        if let (Some(calm), Some((leader, settled))) = (self.calm.since(), self.reign.deposed_by(args.term)) {
            let calm = at - calm.max(settled);
            if calm >= nanos(QUIET_AFTER) {
                let silence = at - self.servers[leader].links[candidate].last();
                let waiting = self.world.waiting_threads(self.nodes.of(leader));
                let busy = busy_alone(&waiting).cloned();
                return Err(Needless { leader, candidate, term: args.term, calm, silence, busy }.finding());
            }
        }
        self.reign.stands(args.term);
        Ok(())
    }
}

/// The message with this body, if it is of this kind.
#[inline]
fn read<T: Any>(body: Option<&dyn Any>) -> Option<&T> {
    body.and_then(|body| body.downcast_ref())
}
