//! Injects individual faults into a cluster: cut links, lossy networks, crashes, and slow, paused or stalled servers.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use labrpc::{
    Effect, HeldMessage, InFlight, Kinds, Leg, LinkRule, LinkRuleId, Links, Moment, NodeId, Stalls, World,
    unreliable,
};
use labtrace::note_end_of_fault;

use crate::context::Context;
use crate::fact::Fact;
use crate::fault_free::{FaultFreePeriod, Strictness};
use crate::nodes::ServerId;
use crate::observers::Observers;

/// Longer delays count as faults, because a server may mistake them for a failure.
const FAIR_DELAY: Duration = Duration::from_millis(10);

/// The request kinds that servers send each other, by purpose. Faults can target them.
#[derive(Clone, Copy, Debug)]
pub struct Protocol {
    /// Requests a vote.
    pub election: &'static str,
    /// Replicates data, and serves as the heartbeat.
    pub replication: &'static str,
    /// Transfers a snapshot.
    pub snapshot: &'static str,
}

impl Protocol {
    pub(crate) fn requests(self) -> [&'static str; 3] {
        [self.election, self.replication, self.snapshot]
    }
}

/// Tracks a cluster's active faults, and starts and stops them.
pub struct FaultControl {
    pub(crate) context: Context,
    pub(crate) protocol: Protocol,
    /// The observers of the cluster's events.
    pub(crate) observers: Rc<Observers>,
    servers: Vec<ServerFaults>,
    /// The network rules that suspend liveness checks.
    lossy_rules: Vec<LinkRuleId>,
    /// In a recorded run, each rule with the serial number of the event that announced it.
    announced_rules: Vec<(LinkRuleId, usize)>,
    /// The number of active targeted stalls.
    targeted_stalls: usize,
    fault_free: FaultFreePeriod,
    on_change: Box<dyn Fn(bool)>,
}

#[derive(Clone, Default)]
struct ServerFaults {
    is_disconnected: bool,
    is_paused: bool,
    is_slow: bool,
    has_slow_disk: bool,
    has_stalls: bool,
    /// The peers with which this server cannot exchange messages, as last recorded.
    cut_off_from: Vec<ServerId>,
}

impl FaultControl {
    /// Adds the servers' nodes to the simulation. `observers` must receive their events. `on_change` is called
    /// whenever a fault begins or ends; its argument is true as long as a fault that cannot be queried from `World`
    /// is active.
    pub fn new(
        context: &Context,
        protocol: Protocol,
        observers: Rc<Observers>,
        on_change: impl Fn(bool) + 'static,
    ) -> FaultControl {
        let (world, nodes) = (context.world(), context.nodes());
        nodes.add_to(world);
        FaultControl {
            context: context.clone(),
            protocol,
            observers,
            servers: vec![ServerFaults::default(); nodes.servers],
            lossy_rules: Vec::new(),
            announced_rules: Vec::new(),
            targeted_stalls: 0,
            fault_free: FaultFreePeriod::new(world.clone(), nodes, Strictness::Liveness),
            on_change: Box::new(on_change),
        }
    }

    /// The start of the current fault-free period, during which a correct cluster makes progress; `None` if no such
    /// period is under way.
    pub fn fault_free_since(&mut self) -> Option<Duration> {
        self.fault_free.update()
    }

    /// Ends the current fault-free period because a fault has begun or ended. This type's other methods call it
    /// automatically.
    pub fn note_change(&mut self) {
        self.record_links();
        self.fault_free.set_degraded(self.is_degraded());
        self.fault_free.interrupt();
        self.note_targeted_stalls(self.targeted_stalls);
    }

    /// Records the number of active targeted stalls. Costs are not checked during them: a thread that stalls while
    /// holding a lock can make its server unresponsive, and no event reveals the stall.
    pub(crate) fn note_targeted_stalls(&mut self, count: usize) {
        self.targeted_stalls = count;
        (self.on_change)(self.is_degraded() || count > 0);
    }

    pub(crate) fn len(&self) -> usize {
        self.servers.len()
    }

    pub(crate) fn world(&self) -> &World {
        self.context.world()
    }

    /// The node of a server or client. Clients are numbered after the servers.
    pub(crate) fn node(&self, number: usize) -> NodeId {
        self.context.nodes().of(number)
    }

    /// Records which servers cannot exchange messages, if that has changed.
    fn record_links(&mut self) {
        if !self.world().is_recording() {
            return;
        }
        for server in 0..self.len() {
            let is_cut = |from, to| self.world().is_cut(self.node(from), self.node(to));
            let peers = (0..self.len()).filter(|&peer| peer != server);
            let cut: Vec<ServerId> =
                peers.filter(|&peer| is_cut(server, peer) || is_cut(peer, server)).collect();
            if self.servers[server].cut_off_from != cut {
                self.servers[server].cut_off_from.clone_from(&cut);
                self.world().note_fact(self.node(server), || Fact::CutOffFrom(cut));
            }
        }
    }

    /// True while a server is paused, slow or stalling, or the network drops or delays messages.
    fn is_degraded(&self) -> bool {
        let is_impaired = |server: &ServerFaults| {
            server.is_paused || server.is_slow || server.has_slow_disk || server.has_stalls
        };
        !self.lossy_rules.is_empty() || self.servers.iter().any(is_impaired)
    }
}

/// The state of the one-way link between two servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Link {
    Up,
    Cut,
}

/// Network faults.
impl FaultControl {
    /// Isolates a server from all others, in both directions.
    pub fn disconnect(&mut self, server: ServerId) {
        self.servers[server].is_disconnected = true;
        self.update_links_of(server);
        self.world().note_network(&format!("{} is isolated", self.name_of(server)));
    }

    /// Reconnects a server to all others that are not isolated.
    pub fn connect(&mut self, server: ServerId) {
        self.servers[server].is_disconnected = false;
        self.update_links_of(server);
        self.world().note_network(&format!("{} is reconnected", self.name_of(server)));
    }

    /// The servers that are up and not isolated.
    pub fn connected(&self) -> Vec<ServerId> {
        let is_connected = |&server: &ServerId| !self.servers[server].is_disconnected && self.is_up(server);
        (0..self.len()).filter(is_connected).collect()
    }

    /// Partitions the cluster so that servers can communicate only within their group. Unlisted servers are isolated.
    pub fn partition(&mut self, groups: &[&[ServerId]]) {
        for from in 0..self.len() {
            for to in 0..self.len() {
                let together = groups.iter().any(|group| group.contains(&from) && group.contains(&to));
                self.set_link(from, to, if together { Link::Up } else { Link::Cut });
            }
        }
        self.world().note_network(&format!("partitioned into {groups:?}{}", self.context.nodes().suffix()));
        if self.world().is_recording() {
            let nodes_of = |group: &&[ServerId]| {
                let servers = group.iter().filter(|&&server| server < self.len());
                servers.map(|&server| self.node(server).0 as usize).collect()
            };
            self.context.trace().lock().partitioned(groups.iter().map(nodes_of).collect());
        }
        self.note_change();
    }

    /// Connects all servers, removes all network rules, and ends pauses, stalls and slowdowns. Held messages stay
    /// held, and crashed servers stay down.
    pub fn heal(&mut self) {
        self.world().clear_rules();
        self.lossy_rules.clear();
        self.announced_rules.clear();
        for server in 0..self.len() {
            self.servers[server].is_disconnected = false;
            (0..self.len()).for_each(|peer| self.set_link(server, peer, Link::Up));
            if self.servers[server].is_paused {
                self.resume(server);
            }
            if self.servers[server].is_slow {
                self.slow(server, Duration::ZERO..Duration::ZERO);
            }
            if self.servers[server].has_slow_disk {
                self.slow_disk(server, Duration::ZERO..Duration::ZERO);
            }
        }
        (0..self.len()).for_each(|server| self.end_stalls(server));
        self.world().note_network("all partitions healed");
        self.note_change();
    }

    /// Cuts the one-way link from `from` to `to`.
    pub fn cut(&mut self, from: ServerId, to: ServerId) {
        self.set_link(from, to, Link::Cut);
        self.world().note_network(&format!("{} cannot send to {}", self.name_of(from), self.name_of(to)));
        self.note_change();
    }

    /// Restores the one-way link from `from` to `to`.
    pub fn mend(&mut self, from: ServerId, to: ServerId) {
        self.set_link(from, to, Link::Up);
        self.world().note_network(&format!("{} can send to {} again", self.name_of(from), self.name_of(to)));
        self.note_change();
    }

    /// The name of a server or client. Clients are numbered after the servers.
    fn name_of(&self, number: usize) -> String {
        match number.checked_sub(self.len()) {
            None => format!("{}{number}", self.context.nodes().letter),
            Some(client) => format!("C{client}"),
        }
    }

    /// Adds a network rule, which determines what happens to the messages it matches.
    pub fn add_rule(&mut self, rule: LinkRule) -> LinkRuleId {
        let serial = self.world().is_recording().then(|| self.context.trace().lock().added());
        self.world().note_network(&rule.describe(|node| self.world().names().swap_remove(node.0 as usize)));
        let is_fair = match &rule.effect {
            Effect::Delay(range) => range.end <= FAIR_DELAY,
            Effect::Duplicate { .. } => true,
            Effect::ExtraDelay { .. } | Effect::Lose(_) | Effect::Hold => false,
        };
        let id = self.world().add_rule(rule);
        self.announced_rules.extend(serial.map(|serial| (id, serial)));
        if !is_fair {
            self.lossy_rules.push(id);
        }
        self.note_change();
        id
    }

    /// Makes every link unreliable: requests take up to 26 ms, and 10% of messages are dropped in each direction.
    pub fn make_unreliable(&mut self) {
        for rule in unreliable() {
            self.add_rule(rule);
        }
    }

    /// Drops all requests between servers on these links; client requests are unaffected. The servers must use the
    /// protocol's messages.
    pub(crate) fn lose_requests(&mut self, links: Vec<Links>) -> Vec<LinkRuleId> {
        let mut rules = Vec::new();
        for links in links {
            for kind in self.protocol.requests() {
                let (links, kinds, leg) = (links.clone(), Kinds::Only(kind), Some(Leg::Request));
                rules.push(self.add_rule(LinkRule { links, kinds, leg, effect: Effect::Lose(1.0) }));
            }
        }
        rules
    }

    /// Drops the requests of all other servers, so that only `servers` can win elections.
    pub fn favour(&mut self, servers: &[ServerId]) -> Vec<LinkRuleId> {
        let others = (0..self.len()).filter(|server| !servers.contains(server));
        self.lose_requests(others.map(|server| Links::From(self.node(server))).collect())
    }

    /// Removes a rule. Any messages that it has held are not released.
    pub fn remove_rule(&mut self, rule: LinkRuleId) {
        self.world().remove_rule(rule);
        self.lossy_rules.retain(|&lossy| lossy != rule);
        if let Some(position) = self.announced_rules.iter().position(|&(id, _)| id == rule) {
            let (_, serial) = self.announced_rules.remove(position);
            note_end_of_fault(&mut self.context.trace().lock(), serial, self.world().now());
        }
        self.note_change();
    }

    /// Releases the held messages that `select` picks, and returns how many there were.
    pub fn release(&mut self, select: impl Fn(&HeldMessage) -> bool) -> usize {
        let released = self.world().release(select);
        match released {
            0 => {}
            1 => self.world().note_network("1 held message released"),
            _ => self.world().note_network(&format!("{released} held messages released")),
        }
        self.note_change();
        released
    }

    /// Updates a server's links: a link is up if neither end is isolated.
    fn update_links_of(&mut self, server: ServerId) {
        for peer in 0..self.len() {
            let are_connected = !self.servers[server].is_disconnected && !self.servers[peer].is_disconnected;
            let link = if are_connected { Link::Up } else { Link::Cut };
            self.set_link(server, peer, link);
            self.set_link(peer, server, link);
        }
        self.note_change();
    }

    fn set_link(&self, from: ServerId, to: ServerId, link: Link) {
        let (from, to) = (self.node(from), self.node(to));
        match link {
            _ if from == to => {}
            Link::Up => self.world().mend(from, to),
            Link::Cut => self.world().cut(from, to),
        }
    }
}

/// Server faults.
impl FaultControl {
    /// True unless the server has crashed.
    pub fn is_up(&self, server: ServerId) -> bool {
        self.world().is_up(self.node(server))
    }

    /// Schedules a crash for the `nth` time (counting from 1) that the server next reaches `moment`.
    pub fn crash_at(&mut self, server: ServerId, moment: Moment, nth: u32, in_flight: InFlight) {
        self.world().crash_at(self.node(server), moment, nth, in_flight);
        self.note_change();
    }

    /// True while the server is paused.
    pub fn is_paused(&self, server: ServerId) -> bool {
        self.servers[server].is_paused
    }

    /// Suspends the threads of a server until [`FaultControl::resume`].
    pub fn pause(&mut self, server: ServerId) {
        self.world().pause(self.node(server));
        self.servers[server].is_paused = true;
        self.note_change();
    }

    /// Resumes a paused server.
    pub fn resume(&mut self, server: ServerId) {
        self.world().resume(self.node(server));
        self.servers[server].is_paused = false;
        self.note_change();
    }

    /// Delays each wake-up of a server's threads by a random duration in `lateness`. An empty range disables this.
    pub fn slow(&mut self, server: ServerId, lateness: Range<Duration>) {
        self.servers[server].is_slow = !lateness.is_empty();
        self.world().slow(self.node(server), lateness);
        self.note_change();
    }

    /// Makes a server's clock run faster than virtual time by this many parts per million, or slower if negative.
    pub fn drift(&mut self, server: ServerId, parts_per_million: i64) {
        const EXACT: u64 = 1_000_000;
        self.world().set_clock_rate(self.node(server), EXACT.saturating_add_signed(parts_per_million).max(1));
    }

    /// Makes each of a server's saves take a random duration in `delay`. An empty range disables this.
    pub fn slow_disk(&mut self, server: ServerId, delay: Range<Duration>) {
        self.servers[server].has_slow_disk = !delay.is_empty();
        self.world().set_disk_delay(self.node(server), delay);
        self.note_change();
    }

    /// Stalls a server's threads at random, until [`FaultControl::end_stalls`] or a crash.
    pub fn stall(&mut self, server: ServerId, stalls: Stalls) {
        self.servers[server].has_stalls = true;
        self.world().stall(self.node(server), Some(stalls));
        self.note_change();
    }

    /// Like [`FaultControl::stall`], but aimed at expiring timeouts: see [`World::stall_at_timeouts`].
    pub fn stall_at_timeouts(&mut self, server: ServerId, stalls: Stalls) {
        self.servers[server].has_stalls = true;
        self.world().stall_at_timeouts(self.node(server), stalls);
        self.note_change();
    }

    /// Stops stalling a server's threads. Stalls in progress run to completion.
    pub fn end_stalls(&mut self, server: ServerId) {
        if std::mem::replace(&mut self.servers[server].has_stalls, false) {
            self.world().stall(self.node(server), None);
            self.note_change();
        }
    }
}

/// Returns the crash point just after a server sends a message of unknown kind. A reply between servers makes a
/// promise that must be persisted first, so the first message after a save is assumed to be a reply.
pub fn sent_opaque(leg: Leg) -> Moment {
    match leg {
        Leg::Reply => Moment::SentAfterSave,
        Leg::Request => Moment::SentAny,
    }
}
