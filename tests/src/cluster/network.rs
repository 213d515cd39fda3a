//! Faults: cut links, lossy networks, crashes, slow and paused servers.

use std::ops::Range;
use std::time::Duration;

use labraft::ServerId;
use labrpc::{Effect, HeldMessage, InFlight, Kinds, Leg, LinkRule, LinkRuleId, Links, Moment, unreliable};

use super::Cluster;

/// A longer delay is a fault: a server may take the silence for a failure.
const FAIR_DELAY: Duration = Duration::from_millis(10);

/// The requests that servers send to each other.
const REQUESTS: [&str; 3] = ["RequestVote", "AppendEntries", "InstallSnapshot"];

/// The link on which one server sends to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Link {
    Up,
    Cut,
}

/// Faults of the network.
impl Cluster {
    /// Cuts a server off from all others, in both directions.
    pub fn disconnect(&mut self, server: ServerId) {
        self.members[server].is_connected = false;
        self.update_links_of(server);
        self.world().note_network(&format!("{} is cut off", self.name_of(server)));
    }

    /// Reconnects a server with all others that are not cut off.
    pub fn connect(&mut self, server: ServerId) {
        self.members[server].is_connected = true;
        self.update_links_of(server);
        self.world().note_network(&format!("{} is connected", self.name_of(server)));
    }

    /// The servers that are up and not cut off.
    pub fn connected(&self) -> Vec<ServerId> {
        let is_connected = |&server: &ServerId| self.members[server].is_connected && self.is_up(server);
        (0..self.len()).filter(is_connected).collect()
    }

    /// Divides the cluster into groups whose servers reach only each other. A server in no group is alone.
    pub fn partition(&mut self, groups: &[&[ServerId]]) {
        for from in 0..self.len() {
            for to in 0..self.len() {
                let together = groups.iter().any(|group| group.contains(&from) && group.contains(&to));
                self.set_link(from, to, if together { Link::Up } else { Link::Cut });
            }
        }
        self.world().note_network(&format!("divided into {groups:?}{}", self.watch.nodes.aside()));
        self.note_change();
    }

    /// Connects all servers, removes every rule of the network, and ends pauses, stalls and slowness. Held
    /// messages stay held, and crashed servers stay down.
    pub fn heal(&mut self) {
        self.world().clear_rules();
        self.lossy_rules.clear();
        for server in 0..self.len() {
            self.members[server].is_connected = true;
            (0..self.len()).for_each(|peer| self.set_link(server, peer, Link::Up));
            if self.members[server].is_paused {
                self.resume(server);
            }
            if self.members[server].is_slow {
                self.slow(server, Duration::ZERO..Duration::ZERO);
            }
            if self.members[server].has_slow_disk {
                self.slow_disk(server, Duration::ZERO..Duration::ZERO);
            }
        }
        self.end_stalls();
        self.world().note_network("healed");
        self.note_change();
    }

    /// Cuts the link on which `from` sends to `to`.
    pub fn cut(&mut self, from: ServerId, to: ServerId) {
        self.set_link(from, to, Link::Cut);
        self.world().note_network(&format!("{} cannot send to {}", self.name_of(from), self.name_of(to)));
        self.note_change();
    }

    /// Mends the link on which `from` sends to `to`.
    pub fn mend(&mut self, from: ServerId, to: ServerId) {
        self.set_link(from, to, Link::Up);
        self.world().note_network(&format!("{} can send to {} again", self.name_of(from), self.name_of(to)));
        self.note_change();
    }

    /// The name of a server, or of a client: those are numbered after the servers.
    fn name_of(&self, number: usize) -> String {
        match number.checked_sub(self.len()) {
            None => format!("{}{number}", self.watch.nodes.letter),
            Some(client) => format!("C{client}"),
        }
    }

    /// Adds a rule to the network, which decides what happens to the messages that it matches.
    pub fn add_rule(&mut self, rule: LinkRule) -> LinkRuleId {
        self.world().note_network(&rule.describe(|node| self.world().names().swap_remove(node.0 as usize)));
        let is_fair = match &rule.effect {
            Effect::Delay(range) => range.end <= FAIR_DELAY,
            Effect::Duplicate { .. } => true,
            Effect::ExtraDelay { .. } | Effect::Lose(_) | Effect::Hold => false,
        };
        let id = self.world().add_rule(rule);
        if !is_fair {
            self.lossy_rules.push(id);
        }
        self.note_change();
        id
    }

    /// Makes every link unreliable: requests take up to 26 ms, and a tenth is lost each way.
    pub fn make_unreliable(&mut self) {
        for rule in unreliable() {
            self.add_rule(rule);
        }
    }

    /// Loses all requests between servers on these links, and none of clients. The servers use the kit's
    /// messages.
    pub(crate) fn lose_requests(&mut self, links: Vec<Links>) -> Vec<LinkRuleId> {
        let mut rules = Vec::new();
        for links in links {
            for kind in REQUESTS {
                let (links, kinds, leg) = (links.clone(), Kinds::Only(kind), Some(Leg::Request));
                rules.push(self.add_rule(LinkRule { links, kinds, leg, effect: Effect::Lose(1.0) }));
            }
        }
        rules
    }

    /// Loses the requests of all other servers, so that only these can win elections.
    pub fn favour(&mut self, servers: &[ServerId]) -> Vec<LinkRuleId> {
        let others = (0..self.len()).filter(|server| !servers.contains(server));
        self.lose_requests(others.map(|server| Links::From(self.node(server))).collect())
    }

    /// Removes a rule. The messages that it holds stay held.
    pub fn remove_rule(&mut self, rule: LinkRuleId) {
        self.world().remove_rule(rule);
        self.lossy_rules.retain(|&lossy| lossy != rule);
        self.note_change();
    }

    /// Releases the held messages that `select` picks, and returns their number.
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

    /// Matches messages of this kind, or of any kind if the servers use their own messages.
    pub fn kinds(&self, kind: &'static str) -> Kinds {
        if self.is_readable() { Kinds::Only(kind) } else { Kinds::All }
    }

    /// Matches this leg, or both if the servers use their own messages: there an answer may be a request.
    pub fn leg(&self, leg: Leg) -> Option<Leg> {
        self.is_readable().then_some(leg)
    }

    /// The moment after a server has sent such a message. If the servers use their own messages, it is picked
    /// by what it does: the first after a save for a reply, any for a request.
    pub fn sent(&self, leg: Leg, kind: &'static str) -> Moment {
        if self.is_readable() { Moment::Sent { leg, kind } } else { sent_by_deed(leg) }
    }

    /// Connects a server with all others if neither side is cut off.
    fn update_links_of(&mut self, server: ServerId) {
        for peer in 0..self.len() {
            let are_connected = self.members[server].is_connected && self.members[peer].is_connected;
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

/// Faults of servers.
impl Cluster {
    /// True unless the server has crashed.
    pub fn is_up(&self, server: ServerId) -> bool {
        self.world().is_up(self.node(server))
    }

    /// Crashes a server. It loses everything that it has not saved, and its messages in transit are lost.
    pub fn crash1(&mut self, server: ServerId) {
        self.crash_with(server, InFlight::Lost);
    }

    /// Crashes a server. `in_flight` says whether its messages in transit still arrive.
    pub fn crash_with(&mut self, server: ServerId, in_flight: InFlight) {
        self.world().forget_crashes(self.node(server));
        self.world().crash_with(self.node(server), in_flight);
        self.members[server].server.forget();
        self.note_change();
    }

    /// Has a server crash when it reaches `moment` for the `nth` time from now, counted from 1.
    pub fn crash_at(&mut self, server: ServerId, moment: Moment, nth: u32, in_flight: InFlight) {
        self.world().crash_at(self.node(server), moment, nth, in_flight);
        self.note_change();
    }

    /// Starts a server from what it has saved, if it is down.
    pub fn start1(&mut self, server: ServerId) {
        self.world().forget_crashes(self.node(server));
        if !self.is_up(server) {
            if self.members[server].is_paused {
                // What was paused is the process that has crashed.
                self.resume(server);
            }
            self.members[server].server.forget();
            self.boot(server);
            self.note_change();
        }
    }

    /// Crashes a server and starts it again at once.
    pub fn restart(&mut self, server: ServerId) {
        self.crash1(server);
        self.start1(server);
    }

    /// Suspends the threads of a server until [`Cluster::resume`].
    pub fn pause(&mut self, server: ServerId) {
        self.world().pause(self.node(server));
        self.members[server].is_paused = true;
        self.note_change();
    }

    /// Resumes a paused server.
    pub fn resume(&mut self, server: ServerId) {
        self.world().resume(self.node(server));
        self.members[server].is_paused = false;
        self.note_change();
    }

    /// Has a server's threads wake up late, each time by a random span from `lateness`. An empty range turns
    /// this off.
    pub fn slow(&mut self, server: ServerId, lateness: Range<Duration>) {
        self.members[server].is_slow = !lateness.is_empty();
        self.world().slow(self.node(server), lateness);
        self.note_change();
    }

    /// Makes a server's clock run faster than the world's by this many parts per million, or slower if
    /// negative.
    pub fn drift(&mut self, server: ServerId, parts_per_million: i64) {
        const EXACT: u64 = 1_000_000;
        self.world().set_clock_rate(self.node(server), EXACT.saturating_add_signed(parts_per_million).max(1));
    }

    /// Has each save of a server take a random span from `delay`. An empty range turns this off.
    pub fn slow_disk(&mut self, server: ServerId, delay: Range<Duration>) {
        self.members[server].has_slow_disk = !delay.is_empty();
        self.world().set_disk_delay(self.node(server), delay);
        self.note_change();
    }
}

/// The moment after a server has sent a message of unknown kind. A reply between servers is a promise, so it
/// follows a save.
pub(crate) fn sent_by_deed(leg: Leg) -> Moment {
    match leg {
        Leg::Reply => Moment::SentAfterSave,
        Leg::Request => Moment::SentAny,
    }
}
