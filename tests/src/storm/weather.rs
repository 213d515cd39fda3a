//! A storm in progress: what it takes to begin each fault, and to end it.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::rc::Rc;
use std::time::Duration;

use labraft::ServerId;
use labrpc::{
    Effect, HeldMessage, InFlight, Kinds, Leg, LinkRule, LinkRuleId, Links, Purpose, Stalls, Stream,
    long_reordering, unreliable,
};

use super::Pace;
use super::kind::{Kind, Strain, Target};
use super::recovered::Recovered;
use crate::cluster::Cluster;
use crate::hold_ups::{Aim, HoldUps};
use crate::ids::Nodes;

/// The shortest stall of a thread.
const STALL_LEAST: Duration = Duration::from_micros(100);

/// How to end a fault that has begun.
pub(super) enum Undo {
    Links(Vec<(ServerId, ServerId)>),
    Rules(Vec<LinkRuleId>),
    Held(Vec<LinkRuleId>, Vec<ServerId>, Kinds, Option<Leg>),
    Relieve(Vec<ServerId>, Strain),
    Aims(Vec<Aim>),
    Start(Vec<ServerId>),
    Nothing,
}

/// A storm in progress. Clients are numbered after the servers.
pub(super) struct Weather<'a> {
    cluster: &'a mut Cluster,
    nodes: Nodes,
    clients: usize,
    pub(super) recovered: Rc<Recovered>,
    hold_ups: Rc<HoldUps>,
    /// The number of faults that cut each link now.
    cuts: BTreeMap<(usize, usize), u32>,
    /// What servers suffer from now, in the order in which it began.
    strains: Vec<(ServerId, Strain)>,
}

impl Weather<'_> {
    pub(super) fn new(cluster: &mut Cluster, clients: usize) -> Weather<'_> {
        let nodes = cluster.watch.nodes;
        let recovered = Rc::new(Recovered::new(nodes));
        let hold_ups =
            Rc::new(HoldUps::new(cluster.world().clone(), cluster.world().stream(Purpose::Faults, 2)));
        cluster.watch.show_first(recovered.clone());
        cluster.watch.show_first(hold_ups.clone());
        Weather { cluster, nodes, clients, recovered, hold_ups, cuts: BTreeMap::new(), strains: Vec::new() }
    }

    pub(super) fn note(&self, text: &str) {
        self.cluster.world().note(text);
    }

    /// Lets time pass until `end`, and has commands arrive.
    pub(super) fn work_until(&mut self, end: Duration, pace: Pace, load: &mut Stream) {
        loop {
            let left = end.saturating_sub(self.cluster.now());
            if left.is_zero() {
                return;
            }
            let pause = load.duration(&(Duration::ZERO..pace.interval * 2));
            self.cluster.sleep(pause.min(left));
            if pause <= left && self.cluster.has_commands() {
                (0..pace.burst).for_each(|_| self.offer_everywhere());
            }
        }
    }

    /// Offers a fresh command to every server that is not paused, and waits for none: one may be stalled.
    fn offer_everywhere(&mut self) {
        for server in 0..self.cluster.len() {
            if self.cluster.is_up(server) && !self.cluster.members[server].is_paused {
                let command = self.cluster.fresh_command();
                self.cluster.begin_start(server, &command);
            }
        }
    }

    pub(super) fn begin(&mut self, kind: &Kind) -> Undo {
        let servers = self.cluster.len();
        match kind {
            Kind::CutOff(target) => {
                let targets = self.resolve(*target);
                self.cut(between(&targets, &others(&[], servers)))
            }
            Kind::Divided(group, clients) => {
                let clients = clients.iter().map(|client| servers + client);
                let group: Vec<usize> = group.iter().copied().chain(clients).collect();
                self.cut(between(&group, &others(&group, servers + self.clients)))
            }
            Kind::Unheard(from, to) => {
                let from = self.resolve(*from);
                self.cut(from.iter().flat_map(|&from| to.iter().map(move |&to| (from, to))).collect())
            }
            Kind::Parted(one, other) => {
                let one = self.resolve(*one);
                self.cut(between(&one, &[*other]))
            }
            Kind::Stranded(client, target) => {
                let reached = target.map_or_else(Vec::new, |target| self.resolve(target));
                self.cut(between(&[servers + client], &others(&reached, servers)))
            }
            Kind::Mute(target) => {
                let targets = self.resolve(*target);
                let ways = |&server: &ServerId| {
                    [Links::From(self.nodes.of(server)), Links::To(self.nodes.of(server))]
                };
                Undo::Rules(self.cluster.lose_requests(targets.iter().flat_map(ways).collect()))
            }
            Kind::Favoured(target) => {
                let targets = self.resolve(*target);
                Undo::Rules(self.cluster.favour(&targets))
            }
            Kind::Unanswered(client) => {
                let (links, leg) = (Links::To(self.nodes.of(servers + client)), Some(Leg::Reply));
                self.rules(vec![LinkRule { links, kinds: Kinds::All, leg, effect: Effect::Lose(1.0) }])
            }
            Kind::Lossy => self.rules(unreliable()),
            Kind::Reordered(leg) => self.rules(vec![long_reordering(*leg)]),
            Kind::AnsweredLate(target) => {
                let targets = self.resolve(*target);
                let Effect::ExtraDelay { delay, .. } = long_reordering(Leg::Reply).effect else {
                    unreachable!("reordering delays messages")
                };
                let (kinds, leg) = (self.cluster.kinds("AppendEntries"), self.cluster.leg(Leg::Reply));
                let late = |server| LinkRule {
                    links: Links::To(self.nodes.of(server)),
                    kinds: kinds.clone(),
                    leg,
                    effect: Effect::ExtraDelay { chance: 1.0, delay: delay.clone() },
                };
                self.rules(targets.into_iter().map(late).collect())
            }
            Kind::Duplicated => {
                let effect =
                    Effect::Duplicate { chance: 0.5, delay: Duration::ZERO..Duration::from_millis(800) };
                self.rules(vec![LinkRule { links: Links::All, kinds: Kinds::All, leg: None, effect }])
            }
            Kind::Held(from, kinds, leg) => {
                let from = self.resolve(*from);
                let hold = |&server: &ServerId| {
                    let links = Links::From(self.nodes.of(server));
                    let rule = LinkRule { links, kinds: kinds.clone(), leg: *leg, effect: Effect::Hold };
                    self.cluster.add_rule(rule)
                };
                Undo::Held(from.iter().map(hold).collect(), from, kinds.clone(), *leg)
            }
            _ => self.hit(kind),
        }
    }

    /// Begins a fault of servers. It spares those that are down.
    fn hit(&mut self, kind: &Kind) -> Undo {
        match kind {
            Kind::Strained(target, strain) => {
                let servers = self.up(*target);
                for &server in &servers {
                    self.strains.push((server, strain.clone()));
                    strain.begin(self.cluster, server);
                }
                Undo::Relieve(servers, strain.clone())
            }
            Kind::HeldUp(target, kind, leg, span) => {
                let targets = self.resolve(*target);
                let aim = |server| Aim { node: self.nodes.of(server), kind, leg: *leg, span: *span };
                let aims: Vec<Aim> = targets.into_iter().map(aim).collect();
                aims.iter().for_each(|aim| self.hold_ups.begin(*aim));
                self.cluster.note_aims(self.hold_ups.count());
                Undo::Aims(aims)
            }
            Kind::Crashed(target, in_flight) => {
                let servers = self.up(*target);
                servers.iter().for_each(|&server| self.cluster.crash_with(server, *in_flight));
                Undo::Start(servers)
            }
            Kind::CrashAt(target, moment, nth) => {
                let servers = self.up(*target);
                for &server in &servers {
                    self.cluster.crash_at(server, moment.clone(), *nth, InFlight::Delivered);
                }
                Undo::Start(servers)
            }
            Kind::Limited(target, limit) => {
                let servers = self.resolve(*target);
                servers.into_iter().for_each(|server| self.cluster.members[server].limit = *limit);
                Undo::Nothing
            }
            _ => unreachable!("the network has this fault"),
        }
    }

    pub(super) fn end(&mut self, undo: Undo) {
        match undo {
            Undo::Links(links) => {
                for (from, to) in links {
                    let cuts = self.cuts.entry((from, to)).or_default();
                    *cuts -= 1;
                    if *cuts == 0 {
                        self.cluster.mend(from, to);
                    }
                }
            }
            Undo::Rules(rules) => rules.into_iter().for_each(|rule| self.cluster.remove_rule(rule)),
            Undo::Held(rules, from, kinds, leg) => {
                rules.into_iter().for_each(|rule| self.cluster.remove_rule(rule));
                let is_ours = |held: &HeldMessage| {
                    from.iter().any(|&server| held.from.node == self.nodes.of(server))
                        && kinds.has(held.kind)
                        && leg.is_none_or(|leg| held.leg == leg)
                };
                self.cluster.release(is_ours);
            }
            Undo::Relieve(servers, strain) => {
                servers.into_iter().for_each(|server| self.relieve(server, &strain))
            }
            Undo::Aims(aims) => {
                aims.into_iter().for_each(|aim| self.hold_ups.end(aim));
                self.cluster.note_aims(self.hold_ups.count());
            }
            Undo::Start(servers) => servers.into_iter().for_each(|server| self.cluster.start1(server)),
            Undo::Nothing => {}
        }
    }

    /// Ends what a server suffers from. If an earlier fault changed the same property and still goes on, that
    /// one counts again.
    fn relieve(&mut self, server: ServerId, strain: &Strain) {
        let place = self.strains.iter().position(|(of, other)| *of == server && other == strain);
        self.strains.remove(place.expect("it has begun"));
        let is_same =
            |(of, other): &&(ServerId, Strain)| *of == server && discriminant(other) == discriminant(strain);
        strain.end(self.cluster, server);
        if let Some((_, other)) = self.strains.iter().rev().find(is_same) {
            other.begin(self.cluster, server);
        }
    }

    fn rules(&mut self, rules: Vec<LinkRule>) -> Undo {
        Undo::Rules(rules.into_iter().map(|rule| self.cluster.add_rule(rule)).collect())
    }

    fn cut(&mut self, links: Vec<(usize, usize)>) -> Undo {
        for &(from, to) in &links {
            let cuts = self.cuts.entry((from, to)).or_default();
            *cuts += 1;
            if *cuts == 1 {
                self.cluster.cut(from, to);
            }
        }
        Undo::Links(links)
    }

    /// The targets that are up.
    fn up(&mut self, target: Target) -> Vec<ServerId> {
        let mut servers = self.resolve(target);
        servers.retain(|&server| self.cluster.is_up(server));
        servers
    }

    /// The servers that a fault hits. If no server claims to lead, or none has recovered, that is S0.
    fn resolve(&mut self, target: Target) -> Vec<ServerId> {
        let one = match target {
            Target::Server(server) => Some(server),
            Target::Leader => self.cluster.latest_leader_at_a_glance(),
            Target::Recovered => self.recovered.latest_first().first().copied(),
            Target::All => return (0..self.cluster.len()).collect(),
        };
        vec![one.unwrap_or(0)]
    }
}

impl Strain {
    fn begin(&self, cluster: &mut Cluster, server: ServerId) {
        match self {
            Strain::Paused => cluster.pause(server),
            Strain::Late(most) => cluster.slow(server, Duration::ZERO..*most),
            Strain::SlowDisk(most) => cluster.slow_disk(server, Duration::ZERO..*most),
            Strain::Stalls(one_in, most) => {
                cluster.stall(server, Stalls { one_in: *one_in, span: STALL_LEAST..*most });
            }
            Strain::Drifts(drift) => cluster.drift(server, *drift),
        }
    }

    fn end(&self, cluster: &mut Cluster, server: ServerId) {
        match self {
            Strain::Paused => cluster.resume(server),
            Strain::Late(_) => cluster.slow(server, Duration::ZERO..Duration::ZERO),
            Strain::SlowDisk(_) => cluster.slow_disk(server, Duration::ZERO..Duration::ZERO),
            Strain::Stalls(..) => cluster.end_stalls_of(server),
            Strain::Drifts(_) => cluster.drift(server, 0),
        }
    }
}

/// The numbers below `count` that are not among `some`.
fn others(some: &[usize], count: usize) -> Vec<usize> {
    (0..count).filter(|number| !some.contains(number)).collect()
}

/// All links between one of `these` and one of `those`, in both directions.
fn between(these: &[usize], those: &[usize]) -> Vec<(usize, usize)> {
    let mut links: Vec<(usize, usize)> = Vec::new();
    for &one in these {
        links.extend(
            those.iter().filter(|&&other| other != one).flat_map(|&other| [(one, other), (other, one)]),
        );
    }
    links
}
