//! The plan for a fault storm: a list of faults generated from the seed.
//!
//! Runs that mix all kinds of fault evenly tend to miss bugs that need many faults of one kind. The seed therefore
//! selects a subset of the categories, and all faults are drawn from it (swarm testing). Half of the faults belong
//! to one main category, which rotates with the seed so that a short range of seeds covers every category.

use std::ops::Range;
use std::time::Duration;

use labrpc::{InFlight, Kinds, Leg, Moment, Stream};

use super::fault::{Impairment, Kind, Target};
use crate::fault_control::Protocol;

/// The faults of a storm, in the order in which they begin.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Plan {
    pub(super) faults: Vec<Fault>,
    pub(super) span: Duration,
}

/// One fault of a storm.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Fault {
    pub(super) at: Duration,
    pub(super) span: Duration,
    pub(super) kind: Kind,
}

/// The kinds of fault that a storm may inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mix {
    /// Network faults, and slow or paused servers.
    Network,
    /// Also crashes and slow disks.
    Crashes,
    /// Also held replies to clients, and crashes just after sending such a reply.
    Service,
}

/// The parameters of a storm.
#[derive(Clone, Copy, Debug)]
pub struct Storm {
    /// All faults begin within this time.
    pub span: Duration,
    /// The maximum number of faults, excluding those that last for the whole storm.
    pub count: usize,
    /// The kinds of fault.
    pub mix: Mix,
    /// The number of clients. Their nodes must directly follow those of the servers.
    pub clients: usize,
    /// True if a restart can change the log size at which a server takes snapshots.
    pub has_limits: bool,
    /// The two kinds of client request that faults target; the first is targeted more often. Only [`Mix::Service`]
    /// uses them.
    pub requests: [&'static str; 2],
}

impl Storm {
    /// A storm without clients.
    pub fn new(span: Duration, count: usize, mix: Mix) -> Storm {
        Storm { span, count, mix, clients: 0, has_limits: false, requests: [""; 2] }
    }
}

/// A storm's parameters, and the cluster for which it is generated.
#[derive(Clone, Copy, Debug)]
pub(super) struct FaultConfig {
    pub(super) storm: Storm,
    pub(super) servers: usize,
    pub(super) protocol: Protocol,
}

/// A category of fault, which is enabled or disabled for a whole run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Category {
    Isolated,
    Partitioned,
    OneWayCut,
    LinkCut,
    /// A leader is replaced without noticing, because delayed replies still reach it.
    StaleLeader,
    /// Only one server can win elections.
    Favoured,
    Lossy,
    Reordered,
    Duplicated,
    Held,
    Paused,
    Late,
    Stalls,
    TargetedStall,
    SlowDisk,
    Crashed,
    CrashAt,
    RepliesHeld,
    CrashAtReply,
    ClientIsolated,
    RepliesLost,
    NewLimit,
}

/// The categories of fault, each with the first mix that includes it.
const CATEGORIES: [(Category, Mix); 22] = [
    (Category::Isolated, Mix::Network),
    (Category::Partitioned, Mix::Network),
    (Category::OneWayCut, Mix::Network),
    (Category::LinkCut, Mix::Network),
    (Category::StaleLeader, Mix::Network),
    (Category::Favoured, Mix::Network),
    (Category::Lossy, Mix::Network),
    (Category::Reordered, Mix::Network),
    (Category::Duplicated, Mix::Network),
    (Category::Held, Mix::Network),
    (Category::Paused, Mix::Network),
    (Category::Late, Mix::Network),
    (Category::Stalls, Mix::Network),
    (Category::TargetedStall, Mix::Network),
    (Category::SlowDisk, Mix::Crashes),
    (Category::Crashed, Mix::Crashes),
    (Category::CrashAt, Mix::Crashes),
    (Category::RepliesHeld, Mix::Service),
    (Category::CrashAtReply, Mix::Service),
    (Category::ClientIsolated, Mix::Service),
    (Category::RepliesLost, Mix::Service),
    (Category::NewLimit, Mix::Service),
];

/// The possible fractions of categories that a run enables. Some runs enable only a few; others enable most.
const SHARES: [f64; 4] = [0.1, 0.2, 0.4, 0.8];

/// How long most faults last.
const SPAN: Range<Duration> = Duration::from_millis(50)..Duration::from_millis(3_000);

/// For each category that a cluster can tolerate, the probability that such a fault lasts for the whole storm. The
/// other faults are then injected on top of it.
const STAYS: f64 = 0.4;

/// The probability that a server's clock drifts during a storm.
const DRIFT_CHANCE: f64 = 0.2;

/// Clocks gain or lose up to 2%, far more than real ones. A correct server tolerates that.
const DRIFT_PPM_MAX: i64 = 20_000;

impl Plan {
    /// Selects the enabled categories, and generates up to `count` faults that begin within `span`. `turn` selects
    /// the main category.
    pub(super) fn draw(random: &mut Stream, turn: u64, config: FaultConfig) -> Plan {
        let Storm { span, count, .. } = config.storm;
        let (main, categories) = Category::draw_some(random, turn, config);
        let mut plan = Plan { faults: Vec::new(), span };
        for &category in categories.iter().filter(|category| category.can_stay()) {
            if random.chance(STAYS) {
                let at = random.duration(&SPAN);
                plan.add(random, config, category, at, span.saturating_sub(at));
            }
        }
        // With too many faults, the cluster makes so little progress that further faults have nothing to break.
        for _ in 0..random.range(count as u64 / 4..count as u64 + 1) {
            let at = random.duration(&(Duration::ZERO..span));
            let category =
                if random.chance(0.5) { main } else { *random.pick(&categories).expect("there is one") };
            let lasts = random.duration(&category.span());
            plan.add(random, config, category, at, lasts);
        }
        plan.add_drift(random, config.servers);
        plan.faults.sort_by_key(|fault| fault.at);
        plan
    }

    /// Adds a random fault of this category.
    fn add(
        &mut self,
        random: &mut Stream,
        config: FaultConfig,
        category: Category,
        at: Duration,
        lasts: Duration,
    ) {
        let later = |(after, kind)| Fault { at: at + after, span: lasts, kind };
        self.faults.extend(category.draw(random, config).into_iter().map(later));
    }

    /// Makes the clocks of some servers drift throughout the storm.
    fn add_drift(&mut self, random: &mut Stream, servers: usize) {
        for server in 0..servers {
            if random.chance(DRIFT_CHANCE) {
                let drift = random.range(0..2 * DRIFT_PPM_MAX as u64 + 1) as i64 - DRIFT_PPM_MAX;
                let kind = Kind::Impaired(Target::Server(server), Impairment::Drifts(drift));
                self.faults.push(Fault { at: Duration::ZERO, span: self.span, kind });
            }
        }
    }
}

impl Category {
    /// Selects the categories enabled for a run. Returns the main category and the full list, which includes it.
    fn draw_some(random: &mut Stream, turn: u64, config: FaultConfig) -> (Category, Vec<Category>) {
        let mut all: Vec<Category> = CATEGORIES
            .iter()
            .filter(|(_, from)| *from <= config.storm.mix)
            .map(|(category, _)| *category)
            .collect();
        all.retain(|category| match category {
            Category::NewLimit => config.storm.has_limits,
            Category::ClientIsolated | Category::RepliesLost => config.storm.clients > 0,
            _ => true,
        });
        let share = *random.pick(&SHARES).expect("there are some");
        let main = all[(turn % all.len() as u64) as usize];
        all.retain(|category| random.chance(share) || *category == main);
        (main, all)
    }

    /// True if a cluster can make progress under such a fault, which makes it worth injecting others on top of it.
    fn can_stay(self) -> bool {
        use Category::{Duplicated, Late, LinkCut, Lossy, OneWayCut, SlowDisk, Stalls, TargetedStall};
        matches!(self, Duplicated | TargetedStall | Late | Lossy | LinkCut | SlowDisk | Stalls | OneWayCut)
    }

    /// How long such a fault lasts.
    fn span(self) -> Range<Duration> {
        let ms = Duration::from_millis;
        match self {
            // Other clients may complete hundreds of operations in the meantime.
            Category::ClientIsolated | Category::RepliesLost => ms(2_000)..ms(10_000),
            // The other servers need time to elect a leader.
            Category::StaleLeader => ms(1_000)..ms(3_000),
            _ => SPAN,
        }
    }

    /// Generates the faults for this category: usually one, sometimes two that work together. Each comes with its
    /// offset from the planned start time.
    fn draw(self, random: &mut Stream, config: FaultConfig) -> Vec<(Duration, Kind)> {
        let target = Target::draw(random, config.servers);
        let other = random.below(config.servers as u64) as usize;
        let [write, read] = config.storm.requests;
        let Protocol { election, replication, snapshot } = config.protocol;
        let kind = match self {
            Category::Isolated => Kind::Isolated(target),
            Category::Partitioned => {
                let servers = half(random, config.servers);
                Kind::Partitioned(servers, half(random, config.storm.clients))
            }
            Category::OneWayCut => {
                let mut others = vec![other, random.below(config.servers as u64) as usize];
                others.sort_unstable();
                others.dedup();
                Kind::OneWayCut(target, others)
            }
            Category::LinkCut => Kind::LinkCut(target, other),
            Category::StaleLeader => {
                // Long enough for some replies to be in flight.
                let after = random.duration(&(Duration::from_millis(50)..Duration::from_millis(400)));
                let leader = Target::Leader;
                return vec![
                    (Duration::ZERO, Kind::RepliesDelayed(leader)),
                    (after, Kind::RequestsLost(leader)),
                ];
            }
            Category::Favoured => Kind::Favoured(if random.chance(0.7) { Target::Recovered } else { target }),
            Category::Lossy => Kind::Lossy,
            Category::Reordered => Kind::Reordered(leg(random)),
            Category::Duplicated => Kind::Duplicated,
            Category::Held => {
                let kind = if random.chance(0.7) { replication } else { election };
                Kind::Held(target, Kinds::Only(kind), Some(leg(random)))
            }
            Category::Paused => {
                // If all servers are paused together, the leader is still leader afterwards.
                Kind::Impaired(if random.chance(0.4) { Target::All } else { target }, Impairment::Paused)
            }
            Category::Late => Kind::Impaired(target, Impairment::Late(doubled(random, 5, 4))),
            Category::Stalls => {
                Kind::Impaired(target, Impairment::Stalls(1 << random.range(3..9), doubled(random, 5, 10)))
            }
            Category::TargetedStall => {
                let kinds: &[&str] = match config.storm.mix {
                    Mix::Service => &[election, replication, snapshot, write, read],
                    _ => &[election, replication, snapshot],
                };
                let kind = random.pick(kinds).expect("there are some");
                let leg = if random.chance(0.7) { Leg::Request } else { Leg::Reply };
                let target = if random.chance(0.5) { Target::All } else { target };
                Kind::TargetedStall(target, kind, leg, doubled(random, 4, 8))
            }
            Category::SlowDisk => Kind::Impaired(target, Impairment::SlowDisk(doubled(random, 1, 6))),
            Category::Crashed => Kind::Crashed(target, in_flight(random)),
            Category::CrashAt => {
                Kind::CrashAt(target, moment(random, config.protocol), 1 + random.below(3) as u32)
            }
            Category::RepliesHeld => {
                let kind = if random.chance(0.6) { write } else { read };
                Kind::Held(target, Kinds::Only(kind), Some(Leg::Reply))
            }
            Category::CrashAtReply => {
                let answered = Moment::Sent { leg: Leg::Reply, kind: write };
                Kind::CrashAt(target, answered, 1 + random.below(5) as u32)
            }
            Category::ClientIsolated => {
                let client = random.below(config.storm.clients as u64) as usize;
                Kind::ClientIsolated(client, random.chance(0.7).then_some(target))
            }
            Category::RepliesLost => Kind::RepliesLost(random.below(config.storm.clients as u64) as usize),
            Category::NewLimit => {
                let target = if random.chance(0.5) { Target::All } else { Target::Server(other) };
                let limit = Kind::SnapshotLimit(target, draw_limit(random));
                return vec![
                    (Duration::ZERO, limit),
                    (Duration::ZERO, Kind::Crashed(target, InFlight::Lost)),
                ];
            }
        };
        vec![(Duration::ZERO, kind)]
    }
}

impl Target {
    fn draw(random: &mut Stream, servers: usize) -> Target {
        match random.below(20) {
            0..7 => Target::Leader,
            7 => Target::All,
            8..10 => Target::Recovered,
            _ => Target::Server(random.below(servers as u64) as usize),
        }
    }
}

impl Fault {
    pub(super) fn describe(&self) -> String {
        format!(
            "{:>6.3} s for {:.3} s: {}",
            self.at.as_secs_f64(),
            self.span.as_secs_f64(),
            self.kind.describe()
        )
    }
}

/// Picks a random log size, in bytes, at which a service takes a snapshot; `None` disables snapshots.
fn draw_limit(random: &mut Stream) -> Option<usize> {
    random.chance(0.6).then(|| 250 << random.below(4))
}

/// Returns a random half of the numbers below `count`, sorted.
fn half(random: &mut Stream, count: usize) -> Vec<usize> {
    let mut all: Vec<usize> = (0..count).collect();
    random.shuffle(&mut all);
    all.truncate(count / 2);
    all.sort_unstable();
    all
}

/// Returns `least * 2^n` milliseconds, for a random `n` below `most`.
fn doubled(random: &mut Stream, least: u64, most: u64) -> Duration {
    Duration::from_millis(least << random.below(most))
}

fn leg(random: &mut Stream) -> Leg {
    if random.chance(0.5) { Leg::Request } else { Leg::Reply }
}

fn in_flight(random: &mut Stream) -> InFlight {
    if random.chance(0.5) { InFlight::Lost } else { InFlight::Delivered }
}

fn moment(random: &mut Stream, Protocol { election, replication, .. }: Protocol) -> Moment {
    let sent = |leg, kind| Moment::Sent { leg, kind };
    match random.below(6) {
        0 | 1 => Moment::BeforeSave,
        2 | 3 => Moment::AfterSave,
        4 => sent(Leg::Reply, if random.chance(0.5) { replication } else { election }),
        _ => sent(Leg::Request, replication),
    }
}
