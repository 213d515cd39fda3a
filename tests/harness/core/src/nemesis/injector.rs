//! Injects the faults of a storm, and undoes each when it ends. Faults may overlap.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::rc::Rc;
use std::time::Duration;

use labrpc::{
    Effect, HeldMessage, InFlight, Kinds, Leg, LinkRule, LinkRuleId, Links, Purpose, Stalls, Stream,
    long_reordering, thread, unreliable,
};

use super::fault::{Impairment, Kind, StallPoints, Target};
use super::plan::Fault;
use super::storm::Storm;
use super::targeted_stalls::{StallTarget, TargetedStalls};
use crate::fault_control::FaultControl;
use crate::nodes::{Nodes, ServerId};
use crate::profile::Profile;
use crate::system::SystemUnderTest;
use crate::workload::{Generator, Load};

/// The minimum duration of a thread stall.
const STALL_LEAST: Duration = Duration::from_micros(100);

/// Stalls aimed at timeouts hit a thread once per this many milliseconds of expired waits, on average. A wait of twice
/// this length is always hit.
const MILLISECONDS_PER_TIMEOUT_STALL: u32 = 250;

/// How to undo an active fault.
pub(super) enum Undo {
    Links(Vec<(ServerId, ServerId)>),
    Rules(Vec<LinkRuleId>),
    Held(Vec<LinkRuleId>, Vec<ServerId>, Kinds, Option<Leg>),
    Impairment(Vec<ServerId>, Impairment),
    TargetedStalls(Vec<StallTarget>),
    Start(Vec<ServerId>),
    Nothing,
}

/// A storm in progress. Clients are numbered after the servers.
pub(super) struct Injector<'a> {
    system: &'a mut dyn SystemUnderTest,
    nodes: Nodes,
    clients: usize,
    /// The workload that the storm itself submits; `None` if it has clients.
    workload: Option<Profile>,
    /// When the workload's next step is due.
    next_step: Duration,
    /// Generates the workload's steps and pauses.
    random: Stream,
    targeted_stalls: Rc<TargetedStalls>,
    /// The number of active faults that cut each link.
    cuts: BTreeMap<(usize, usize), u32>,
    /// The active impairments, oldest first.
    impairments: Vec<(ServerId, Impairment)>,
}

impl Injector<'_> {
    pub(super) fn new(system: &mut dyn SystemUnderTest, storm: Storm, mut random: Stream) -> Injector<'_> {
        let control = system.control();
        let (world, nodes) = (control.world(), control.context.nodes());
        let targeted_stalls = Rc::new(TargetedStalls::new(world.clone(), world.stream(Purpose::Faults, 2)));
        control.observers.add(targeted_stalls.clone());
        let workload = (storm.clients == 0).then(|| {
            // One to thirty commands per second.
            let rest = Duration::from_millis(32 << random.below(6));
            let load = Load { keys: 1, gets: 0.0, puts: 0.0, rest };
            Profile::draw(&control.context, &mut random, load, storm.span)
        });
        let (clients, next_step) = (storm.clients, world.now());
        let (cuts, impairments) = (BTreeMap::new(), Vec::new());
        Injector { system, nodes, clients, workload, next_step, random, targeted_stalls, cuts, impairments }
    }

    /// Submits the workload until the time `end`.
    pub(super) fn submit_until(&mut self, end: Duration) {
        let world = self.system.control().world().clone();
        let sleep_until = |time: Duration| {
            if time > world.now() {
                thread::sleep(time - world.now());
            }
        };
        while let Some(workload) = self.workload.as_mut().filter(|_| self.next_step < end) {
            sleep_until(self.next_step);
            self.system.submit_step(workload.next(&mut self.random));
            self.next_step = world.now() + workload.pause(&mut self.random);
        }
        sleep_until(end);
    }

    /// Submits an extra step of the workload immediately.
    pub(super) fn submit_now(&mut self) {
        if let Some(workload) = &mut self.workload {
            self.system.submit_step(workload.next(&mut self.random));
        }
    }

    /// Runs the system's liveness check with the active faults suspended. Those are the `faults` that have an `undo`.
    /// Returns how long it took.
    pub(super) fn check_liveness(
        &mut self,
        faults: &[(usize, Fault)],
        undo: &mut [Option<Undo>],
    ) -> Duration {
        let world = self.system.control().world().clone();
        let begun = world.now();
        let active = Vec::from_iter((0..undo.len()).filter(|&index| undo[index].is_some()));
        world.note("the storm is suspended for a liveness check");
        undo.iter_mut().filter_map(Option::take).for_each(|undo| self.end(undo));
        self.system.check_liveness();
        world.note("the storm resumes");
        for index in active {
            undo[index] = Some(self.begin(&faults[index].1.kind));
        }
        world.now() - begun
    }

    pub(super) fn begin(&mut self, kind: &Kind) -> Undo {
        let servers = self.nodes.servers;
        match kind {
            Kind::Isolated(target) => {
                let targets = self.resolve(*target);
                self.cut(between(&targets, &others(&[], servers)))
            }
            Kind::Partitioned(group, clients) => {
                let clients = clients.iter().map(|client| servers + client);
                let group: Vec<usize> = group.iter().copied().chain(clients).collect();
                self.cut(between(&group, &others(&group, servers + self.clients)))
            }
            Kind::OneWayCut(from, to) => {
                let from = self.resolve(*from);
                self.cut(from.iter().flat_map(|&from| to.iter().map(move |&to| (from, to))).collect())
            }
            Kind::LinkCut(one, other) => {
                let one = self.resolve(*one);
                self.cut(between(&one, &[*other]))
            }
            Kind::ClientIsolated(client, target) => {
                let reached = target.map_or_else(Vec::new, |target| self.resolve(target));
                self.cut(between(&[servers + client], &others(&reached, servers)))
            }
            Kind::RequestsLost(target) => {
                let targets = self.resolve(*target);
                let ways = |&server: &ServerId| {
                    [Links::From(self.nodes.of(server)), Links::To(self.nodes.of(server))]
                };
                Undo::Rules(self.system.control().lose_requests(targets.iter().flat_map(ways).collect()))
            }
            Kind::Favoured(target) => {
                let targets = self.resolve(*target);
                Undo::Rules(self.system.control().favour(&targets))
            }
            Kind::RepliesLost(client) => {
                let (links, leg) = (Links::To(self.nodes.of(servers + client)), Some(Leg::Reply));
                self.rules(vec![LinkRule { links, kinds: Kinds::All, leg, effect: Effect::Lose(1.0) }])
            }
            Kind::Lossy => self.rules(unreliable()),
            Kind::Reordered(leg) => self.rules(vec![long_reordering(*leg)]),
            Kind::RepliesDelayed(target) => {
                let targets = self.resolve(*target);
                let Effect::ExtraDelay { delay, .. } = long_reordering(Leg::Reply).effect else {
                    unreachable!("reordering delays messages")
                };
                let (kinds, leg) = match self.system.has_custom_messages() {
                    true => (Kinds::All, None),
                    false => (Kinds::Only(self.system.control().protocol.replication), Some(Leg::Reply)),
                };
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
                    self.system.control().add_rule(rule)
                };
                Undo::Held(from.iter().map(hold).collect(), from, kinds.clone(), *leg)
            }
            _ => self.hit(kind),
        }
    }

    /// Begins a server fault. Servers that are down are skipped.
    fn hit(&mut self, kind: &Kind) -> Undo {
        match kind {
            Kind::Impaired(target, impairment) => {
                let servers = self.up(*target);
                for &server in &servers {
                    self.impairments.push((server, impairment.clone()));
                    impairment.begin(self.system.control(), server);
                }
                Undo::Impairment(servers, impairment.clone())
            }
            Kind::TargetedStall(target, kind, leg, span) => {
                let targets = self.resolve(*target);
                let stall =
                    |server| StallTarget { node: self.nodes.of(server), kind, leg: *leg, span: *span };
                let stalls: Vec<StallTarget> = targets.into_iter().map(stall).collect();
                stalls.iter().for_each(|stall| self.targeted_stalls.begin(*stall));
                self.system.control().note_targeted_stalls(self.targeted_stalls.count());
                Undo::TargetedStalls(stalls)
            }
            Kind::Crashed(target, in_flight) => {
                let servers = self.up(*target);
                servers.iter().for_each(|&server| self.system.crash_server(server, *in_flight));
                Undo::Start(servers)
            }
            Kind::CrashAt(target, moment, nth) => {
                let servers = self.up(*target);
                for &server in &servers {
                    self.system.control().crash_at(server, moment.clone(), *nth, InFlight::Delivered);
                }
                Undo::Start(servers)
            }
            Kind::SnapshotLimit(target, limit) => {
                let servers = self.resolve(*target);
                servers.into_iter().for_each(|server| self.system.set_snapshot_limit(server, *limit));
                Undo::Nothing
            }
            _ => unreachable!("network faults are handled in `begin`"),
        }
    }

    pub(super) fn end(&mut self, undo: Undo) {
        match undo {
            Undo::Links(links) => {
                for (from, to) in links {
                    let cuts = self.cuts.entry((from, to)).or_default();
                    *cuts -= 1;
                    if *cuts == 0 {
                        self.system.control().mend(from, to);
                    }
                }
            }
            Undo::Rules(rules) => rules.into_iter().for_each(|rule| self.system.control().remove_rule(rule)),
            Undo::Held(rules, from, kinds, leg) => {
                rules.into_iter().for_each(|rule| self.system.control().remove_rule(rule));
                let is_ours = |held: &HeldMessage| {
                    from.iter().any(|&server| held.from.node == self.nodes.of(server))
                        && kinds.has(held.kind)
                        && leg.is_none_or(|leg| held.leg == leg)
                };
                self.system.control().release(is_ours);
            }
            Undo::Impairment(servers, impairment) => {
                servers.into_iter().for_each(|server| self.end_impairment(server, &impairment))
            }
            Undo::TargetedStalls(stalls) => {
                stalls.into_iter().for_each(|stall| self.targeted_stalls.end(stall));
                self.system.control().note_targeted_stalls(self.targeted_stalls.count());
            }
            Undo::Start(servers) => servers.into_iter().for_each(|server| self.system.start_server(server)),
            Undo::Nothing => {}
        }
    }

    /// Ends an impairment. If an earlier fault of the same kind is still active, it takes effect again.
    fn end_impairment(&mut self, server: ServerId, impairment: &Impairment) {
        let place = self.impairments.iter().position(|(of, other)| *of == server && other == impairment);
        self.impairments.remove(place.expect("it has begun"));
        let is_same = |(of, other): &&(ServerId, Impairment)| {
            *of == server && discriminant(other) == discriminant(impairment)
        };
        impairment.end(self.system.control(), server);
        if let Some((_, other)) = self.impairments.iter().rev().find(is_same) {
            other.begin(self.system.control(), server);
        }
    }

    fn rules(&mut self, rules: Vec<LinkRule>) -> Undo {
        Undo::Rules(rules.into_iter().map(|rule| self.system.control().add_rule(rule)).collect())
    }

    fn cut(&mut self, links: Vec<(usize, usize)>) -> Undo {
        for &(from, to) in &links {
            let cuts = self.cuts.entry((from, to)).or_default();
            *cuts += 1;
            if *cuts == 1 {
                self.system.control().cut(from, to);
            }
        }
        Undo::Links(links)
    }

    /// The targeted servers that are up.
    fn up(&mut self, target: Target) -> Vec<ServerId> {
        let mut servers = self.resolve(target);
        servers.retain(|&server| self.system.control().is_up(server));
        servers
    }

    /// The servers that a fault affects. Falls back to S0 if no server claims to be leader, or none has recovered.
    fn resolve(&mut self, target: Target) -> Vec<ServerId> {
        let one = match target {
            Target::Server(server) => Some(server),
            Target::Leader => self.system.leader(),
            Target::Recovered => self.system.recovered().first().copied(),
            Target::All => return (0..self.nodes.servers).collect(),
        };
        vec![one.unwrap_or(0)]
    }
}

impl Impairment {
    fn begin(&self, control: &mut FaultControl, server: ServerId) {
        match self {
            Impairment::Paused => control.pause(server),
            Impairment::Late(most) => control.slow(server, Duration::ZERO..*most),
            Impairment::SlowDisk(most) => control.slow_disk(server, Duration::ZERO..*most),
            Impairment::Stalls(StallPoints::Timeouts, most) => {
                let stalls = Stalls { one_in: MILLISECONDS_PER_TIMEOUT_STALL, span: *most / 4..*most };
                control.stall_at_timeouts(server, stalls);
            }
            Impairment::Stalls(StallPoints::OneIn(one_in), most) => {
                control.stall(server, Stalls { one_in: *one_in, span: STALL_LEAST..*most });
            }
            Impairment::Drifts(drift) => control.drift(server, *drift),
        }
    }

    fn end(&self, control: &mut FaultControl, server: ServerId) {
        match self {
            Impairment::Paused => control.resume(server),
            Impairment::Late(_) => control.slow(server, Duration::ZERO..Duration::ZERO),
            Impairment::SlowDisk(_) => control.slow_disk(server, Duration::ZERO..Duration::ZERO),
            Impairment::Stalls(..) => control.end_stalls(server),
            Impairment::Drifts(_) => control.drift(server, 0),
        }
    }
}

/// The numbers below `count` that are not in `some`.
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
