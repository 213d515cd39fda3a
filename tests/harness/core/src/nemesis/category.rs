//! The categories of fault from which a storm's plan is drawn, and the random faults of each.

use std::iter;
use std::ops::Range;
use std::time::Duration;

use labrpc::{InFlight, Kinds, Leg, Moment, Stream};

use super::fault::{Impairment, Kind, StallPoints, Target};
use super::storm::{FaultConfig, Mix, Storm};
use crate::fault_control::Protocol;

/// A category of fault, which is enabled or disabled for a whole run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Category {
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
    /// Commits are held up until timeouts fire, and threads stall before they act on those timeouts.
    TimeoutStall,
    SlowDisk,
    Crashed,
    CrashAt,
    /// A server restarts several times in a row, with little time to recover in between.
    Restarts,
    RepliesHeld,
    CrashAtReply,
    ClientIsolated,
    RepliesLost,
    /// Clients retry their requests at a new leader that cannot apply its log yet.
    UnappliedLog,
    NewLimit,
}

/// The categories of fault, each with the first mix that includes it, and its name in coverage reports.
const CATEGORIES: [(Category, Mix, &str); 25] = [
    (Category::Isolated, Mix::Network, "isolated server"),
    (Category::Partitioned, Mix::Network, "partition"),
    (Category::OneWayCut, Mix::Network, "one-way cut"),
    (Category::LinkCut, Mix::Network, "cut link"),
    (Category::StaleLeader, Mix::Network, "stale leader"),
    (Category::Favoured, Mix::Network, "forced leader"),
    (Category::Lossy, Mix::Network, "message loss"),
    (Category::Reordered, Mix::Network, "reordering"),
    (Category::Duplicated, Mix::Network, "duplication"),
    (Category::Held, Mix::Network, "held messages"),
    (Category::Paused, Mix::Network, "pause"),
    (Category::Late, Mix::Network, "late wake-ups"),
    (Category::Stalls, Mix::Network, "random stalls"),
    (Category::TargetedStall, Mix::Network, "stalls in handlers"),
    (Category::TimeoutStall, Mix::Network, "stalls at timeouts"),
    (Category::SlowDisk, Mix::Crashes, "slow disk"),
    (Category::Crashed, Mix::Crashes, "crash"),
    (Category::CrashAt, Mix::Crashes, "crash point"),
    (Category::Restarts, Mix::Crashes, "quick restarts"),
    (Category::RepliesHeld, Mix::Service, "held replies to clients"),
    (Category::CrashAtReply, Mix::Service, "crash after a reply"),
    (Category::ClientIsolated, Mix::Service, "isolated client"),
    (Category::RepliesLost, Mix::Service, "lost replies to a client"),
    (Category::UnappliedLog, Mix::Service, "new leader with an unapplied log"),
    (Category::NewLimit, Mix::Service, "new snapshot limit"),
];

/// How long most faults last.
pub(super) const SPAN: Range<Duration> = Duration::from_millis(50)..Duration::from_millis(3_000);

/// One part of a fault: its offset from the fault's start, its duration and its effect.
type Part = (Duration, Duration, Kind);

impl Category {
    /// The categories that a storm may inject.
    pub(super) fn all_for(storm: Storm) -> Vec<Category> {
        let is_possible = |category: &Category| match category {
            Category::NewLimit => storm.has_limits,
            Category::ClientIsolated | Category::RepliesLost | Category::UnappliedLog => storm.clients > 0,
            _ => true,
        };
        let in_mix = CATEGORIES.iter().filter(|(_, from, _)| *from <= storm.mix);
        in_mix.map(|(category, ..)| *category).filter(is_possible).collect()
    }

    /// Its name in coverage reports.
    pub(super) fn name(self) -> &'static str {
        CATEGORIES.iter().find(|(category, ..)| *category == self).expect("all are listed").2
    }

    /// True if a cluster can make progress under such a fault, which makes it worth injecting others on top of it.
    pub(super) fn can_stay(self) -> bool {
        use Category::{Duplicated, Late, LinkCut, Lossy, OneWayCut, SlowDisk, Stalls, TargetedStall};
        matches!(self, Duplicated | TargetedStall | Late | Lossy | LinkCut | SlowDisk | Stalls | OneWayCut)
    }

    /// How long such a fault lasts.
    pub(super) fn span(self) -> Range<Duration> {
        let ms = Duration::from_millis;
        match self {
            // Other clients may complete hundreds of operations in the meantime.
            Category::ClientIsolated | Category::RepliesLost => ms(2_000)..ms(10_000),
            // The other servers need time to elect a leader.
            Category::StaleLeader | Category::UnappliedLog => ms(1_000)..ms(3_000),
            // Longer than the usual timeouts of handlers.
            Category::TimeoutStall => ms(500)..ms(5_500),
            _ => SPAN,
        }
    }

    /// Generates a fault of this category that lasts for `lasts`: usually one, sometimes several that work together.
    /// Each comes with its offset from the planned start time, and its duration.
    pub(super) fn draw(self, random: &mut Stream, config: FaultConfig, lasts: Duration) -> Vec<Part> {
        let (now, ms) = (Duration::ZERO, Duration::from_millis);
        let target = Target::draw(random, config.servers);
        let [write, _] = config.storm.requests;
        let acknowledgements =
            Kind::Held(Target::All, Kinds::Only(config.protocol.replication), Some(Leg::Reply));
        match self {
            Category::StaleLeader => {
                // Long enough for some replies to be in flight.
                let after = random.duration(&(ms(50)..ms(400)));
                let leader = Target::Leader;
                vec![(now, lasts, Kind::RepliesDelayed(leader)), (after, lasts, Kind::RequestsLost(leader))]
            }
            Category::TimeoutStall => {
                let stalls = Impairment::Stalls(StallPoints::Timeouts, doubled(random, 64, 5));
                let mut parts = vec![(now, lasts, Kind::Impaired(Target::All, stalls))];
                parts.extend(random.chance(0.7).then_some((now, lasts, acknowledgements)));
                parts
            }
            Category::Restarts => {
                // A target is resolved again for each crash, so after the first one, "the leader" would be another.
                let again = if target == Target::Leader { Target::Recovered } else { target };
                let (mut parts, mut after) = (Vec::new(), now);
                for target in iter::once(target).chain(iter::repeat_n(again, random.range(1..4) as usize)) {
                    let down = doubled(random, 1, 5);
                    parts.push((after, down, Kind::Crashed(target, in_flight(random))));
                    after += down + doubled(random, 1, 9);
                }
                parts
            }
            Category::UnappliedLog => {
                // The clients miss the replies to writes that are in the log. After the restart, no server has applied
                // these writes, and the new leader cannot commit them without acknowledgements.
                let (crash, down) = (random.duration(&(ms(20)..ms(200))), doubled(random, 1, 5));
                vec![
                    (now, crash + down, Kind::Held(Target::All, Kinds::Only(write), Some(Leg::Reply))),
                    (crash, down, Kind::Crashed(Target::All, InFlight::Lost)),
                    (crash, lasts, acknowledgements),
                ]
            }
            Category::NewLimit => {
                let other = random.below(config.servers as u64) as usize;
                let target = if random.chance(0.5) { Target::All } else { Target::Server(other) };
                let limit = Kind::SnapshotLimit(target, draw_limit(random));
                vec![(now, lasts, limit), (now, lasts, Kind::Crashed(target, InFlight::Lost))]
            }
            _ => vec![(now, lasts, self.draw_single(random, config, target))],
        }
    }

    /// Generates the fault of a category that has only one part.
    fn draw_single(self, random: &mut Stream, config: FaultConfig, target: Target) -> Kind {
        let other = random.below(config.servers as u64) as usize;
        let [write, read] = config.storm.requests;
        let Protocol { election, replication, snapshot } = config.protocol;
        match self {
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
                let points = StallPoints::OneIn(1 << random.range(3..9));
                Kind::Impaired(target, Impairment::Stalls(points, doubled(random, 5, 10)))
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
            _ => unreachable!("`draw` handles the categories with several parts"),
        }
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
