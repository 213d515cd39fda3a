//! The plan of a fault storm: its faults, as the seed draws them.
//!
//! A run with a bit of everything finds only what a bit of everything finds. So the seed first decides which
//! sorts of fault a run has at all, and then draws all of its faults from those (swarm testing). Half of them are of one
//! sort. Seeds take turns at it, so that a few seeds in a row have storms of every sort.

use std::ops::Range;
use std::time::Duration;

use labrpc::{InFlight, Kinds, Leg, Moment, Stream};

use super::kind::{Kind, Strain, Target};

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

/// The kinds of fault that a storm may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mix {
    /// Faults of the network, and slow and paused servers.
    Network,
    /// Also crashes and slow disks.
    Crashes,
    /// Also held answers to clients, and crashes when one is sent.
    Service,
}

/// What a storm hits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scene {
    pub(crate) servers: usize,
    pub(crate) clients: usize,
    /// True if services make snapshots at a limit that a restart can change.
    pub(crate) has_limits: bool,
    pub(crate) mix: Mix,
    /// Two kinds of request to the service at which faults aim, the first more often.
    pub(crate) requests: [&'static str; 2],
}

impl Scene {
    /// The requests to the service of lab 3.
    pub(crate) const KV_REQUESTS: [&str; 2] = ["PutAppend", "Get"];
}

/// A sort of fault, which a run has or lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sort {
    CutOff,
    Divided,
    Unheard,
    Parted,
    /// A leader is replaced, and does not notice: old answers still reach it.
    Outdated,
    /// One server is helped to lead.
    Favoured,
    Lossy,
    Reordered,
    Duplicated,
    Held,
    Paused,
    Late,
    Stalls,
    HeldUp,
    SlowDisk,
    Crashed,
    CrashAt,
    AnswersHeld,
    CrashAtAnswer,
    Stranded,
    Unanswered,
    NewLimit,
}

/// The sorts of fault, each with the first mix that has it.
const SORTS: [(Sort, Mix); 22] = [
    (Sort::CutOff, Mix::Network),
    (Sort::Divided, Mix::Network),
    (Sort::Unheard, Mix::Network),
    (Sort::Parted, Mix::Network),
    (Sort::Outdated, Mix::Network),
    (Sort::Favoured, Mix::Network),
    (Sort::Lossy, Mix::Network),
    (Sort::Reordered, Mix::Network),
    (Sort::Duplicated, Mix::Network),
    (Sort::Held, Mix::Network),
    (Sort::Paused, Mix::Network),
    (Sort::Late, Mix::Network),
    (Sort::Stalls, Mix::Network),
    (Sort::HeldUp, Mix::Network),
    (Sort::SlowDisk, Mix::Crashes),
    (Sort::Crashed, Mix::Crashes),
    (Sort::CrashAt, Mix::Crashes),
    (Sort::AnswersHeld, Mix::Service),
    (Sort::CrashAtAnswer, Mix::Service),
    (Sort::Stranded, Mix::Service),
    (Sort::Unanswered, Mix::Service),
    (Sort::NewLimit, Mix::Service),
];

/// The share of all sorts that a run has: few in some runs, most in others.
const SHARES: [f64; 4] = [0.1, 0.2, 0.4, 0.8];

/// How long most faults last.
const SPAN: Range<Duration> = Duration::from_millis(50)..Duration::from_millis(3_000);

/// The probability that a fault stays from the beginning to the end, for each sort with which a cluster can
/// live. The others then hit a cluster that has this trouble all the time.
const STAYS: f64 = 0.4;

/// The probability that a server's clock drifts through a storm.
const DRIFT_CHANCE: f64 = 0.2;

/// Clocks gain or lose up to 2 %, many times more than real ones. A correct server copes with that.
const DRIFT_PPM_MAX: i64 = 20_000;

impl Plan {
    /// Draws the sorts of fault that occur, and up to `count` faults that begin within `span`. The main sort is that
    /// whose `turn` it is.
    pub(super) fn draw(random: &mut Stream, turn: u64, scene: Scene, span: Duration, count: usize) -> Plan {
        let (main, sorts) = Sort::draw_some(random, turn, scene);
        let mut plan = Plan { faults: Vec::new(), span };
        for &sort in sorts.iter().filter(|sort| sort.can_stay()) {
            if random.chance(STAYS) {
                let at = random.duration(&SPAN);
                plan.add(random, scene, sort, at, span.saturating_sub(at));
            }
        }
        // Between many faults, a cluster gets little done that the next one could harm.
        for _ in 0..random.range(count as u64 / 4..count as u64 + 1) {
            let at = random.duration(&(Duration::ZERO..span));
            let sort = if random.chance(0.5) { main } else { *random.pick(&sorts).expect("there is one") };
            let lasts = random.duration(&sort.span());
            plan.add(random, scene, sort, at, lasts);
        }
        plan.add_drift(random, scene.servers);
        plan.faults.sort_by_key(|fault| fault.at);
        plan
    }

    /// Draws a fault of this sort.
    fn add(&mut self, random: &mut Stream, scene: Scene, sort: Sort, at: Duration, lasts: Duration) {
        let later = |(after, kind)| Fault { at: at + after, span: lasts, kind };
        self.faults.extend(sort.draw(random, scene).into_iter().map(later));
    }

    /// Lets the clocks of some servers drift throughout the storm.
    fn add_drift(&mut self, random: &mut Stream, servers: usize) {
        for server in 0..servers {
            if random.chance(DRIFT_CHANCE) {
                let drift = random.range(0..2 * DRIFT_PPM_MAX as u64 + 1) as i64 - DRIFT_PPM_MAX;
                let kind = Kind::Strained(Target::Server(server), Strain::Drifts(drift));
                self.faults.push(Fault { at: Duration::ZERO, span: self.span, kind });
            }
        }
    }

    /// Adapts the plan to servers with their own messages: faults pick messages between servers by what they
    /// do, not by kind.
    pub(super) fn for_any_messages(&mut self) {
        self.faults.iter_mut().for_each(|fault| fault.kind.pick_by_deed());
    }
}

impl Sort {
    /// Draws the sorts of fault that a run has. The first is its main one, and is among the others too.
    fn draw_some(random: &mut Stream, turn: u64, scene: Scene) -> (Sort, Vec<Sort>) {
        let mut all: Vec<Sort> =
            SORTS.iter().filter(|(_, from)| *from <= scene.mix).map(|(sort, _)| *sort).collect();
        all.retain(|sort| match sort {
            Sort::NewLimit => scene.has_limits,
            Sort::Stranded | Sort::Unanswered => scene.clients > 0,
            _ => true,
        });
        let share = *random.pick(&SHARES).expect("there are some");
        let main = all[(turn % all.len() as u64) as usize];
        all.retain(|sort| random.chance(share) || *sort == main);
        (main, all)
    }

    /// True if a cluster makes some progress while such a fault lasts, so that others can hit it meanwhile.
    fn can_stay(self) -> bool {
        use Sort::{Duplicated, HeldUp, Late, Lossy, Parted, SlowDisk, Stalls, Unheard};
        matches!(self, Duplicated | HeldUp | Late | Lossy | Parted | SlowDisk | Stalls | Unheard)
    }

    /// How long such a fault lasts.
    fn span(self) -> Range<Duration> {
        let ms = Duration::from_millis;
        match self {
            // Others may do hundreds of operations meanwhile.
            Sort::Stranded | Sort::Unanswered => ms(2_000)..ms(10_000),
            // The others need time to elect a leader.
            Sort::Outdated => ms(1_000)..ms(3_000),
            _ => SPAN,
        }
    }

    /// Draws a fault of this sort: mostly one, sometimes two that work together. Each begins some time after
    /// the moment for which it is drawn.
    fn draw(self, random: &mut Stream, scene: Scene) -> Vec<(Duration, Kind)> {
        let target = Target::draw(random, scene.servers);
        let other = random.below(scene.servers as u64) as usize;
        let [write, read] = scene.requests;
        let kind = match self {
            Sort::CutOff => Kind::CutOff(target),
            Sort::Divided => {
                let servers = half(random, scene.servers);
                Kind::Divided(servers, half(random, scene.clients))
            }
            Sort::Unheard => {
                let mut others = vec![other, random.below(scene.servers as u64) as usize];
                others.sort_unstable();
                others.dedup();
                Kind::Unheard(target, others)
            }
            Sort::Parted => Kind::Parted(target, other),
            Sort::Outdated => {
                // Long enough for some answers to be on their way.
                let after = random.duration(&(Duration::from_millis(50)..Duration::from_millis(400)));
                let leader = Target::Leader;
                return vec![(Duration::ZERO, Kind::AnsweredLate(leader)), (after, Kind::Mute(leader))];
            }
            Sort::Favoured => Kind::Favoured(if random.chance(0.7) { Target::Recovered } else { target }),
            Sort::Lossy => Kind::Lossy,
            Sort::Reordered => Kind::Reordered(leg(random)),
            Sort::Duplicated => Kind::Duplicated,
            Sort::Held => {
                let kind = if random.chance(0.7) { "AppendEntries" } else { "RequestVote" };
                Kind::Held(target, Kinds::Only(kind), Some(leg(random)))
            }
            Sort::Paused => {
                // If all are paused at once, the leader still leads afterwards.
                Kind::Strained(if random.chance(0.4) { Target::All } else { target }, Strain::Paused)
            }
            Sort::Late => Kind::Strained(target, Strain::Late(doubled(random, 5, 4))),
            Sort::Stalls => {
                Kind::Strained(target, Strain::Stalls(1 << random.range(3..9), doubled(random, 5, 10)))
            }
            Sort::HeldUp => {
                let kinds: &[&str] = match scene.mix {
                    Mix::Service => &["RequestVote", "AppendEntries", "InstallSnapshot", write, read],
                    _ => &["RequestVote", "AppendEntries", "InstallSnapshot"],
                };
                let kind = random.pick(kinds).expect("there are some");
                let leg = if random.chance(0.7) { Leg::Request } else { Leg::Reply };
                let target = if random.chance(0.5) { Target::All } else { target };
                Kind::HeldUp(target, kind, leg, doubled(random, 4, 8))
            }
            Sort::SlowDisk => Kind::Strained(target, Strain::SlowDisk(doubled(random, 1, 6))),
            Sort::Crashed => Kind::Crashed(target, in_flight(random)),
            Sort::CrashAt => Kind::CrashAt(target, moment(random), 1 + random.below(3) as u32),
            Sort::AnswersHeld => {
                let kind = if random.chance(0.6) { write } else { read };
                Kind::Held(target, Kinds::Only(kind), Some(Leg::Reply))
            }
            Sort::CrashAtAnswer => {
                let answered = Moment::Sent { leg: Leg::Reply, kind: write };
                Kind::CrashAt(target, answered, 1 + random.below(5) as u32)
            }
            Sort::Stranded => {
                let client = random.below(scene.clients as u64) as usize;
                Kind::Stranded(client, random.chance(0.7).then_some(target))
            }
            Sort::Unanswered => Kind::Unanswered(random.below(scene.clients as u64) as usize),
            Sort::NewLimit => {
                let target = if random.chance(0.5) { Target::All } else { Target::Server(other) };
                let limit = Kind::Limited(target, draw_limit(random));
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

/// Draws the size of log at which a service makes a snapshot, in bytes; `None` for never.
fn draw_limit(random: &mut Stream) -> Option<usize> {
    random.chance(0.6).then(|| 250 << random.below(4))
}

/// Half of the numbers below `count`, drawn at random, in order.
fn half(random: &mut Stream, count: usize) -> Vec<usize> {
    let mut all: Vec<usize> = (0..count).collect();
    random.shuffle(&mut all);
    all.truncate(count / 2);
    all.sort_unstable();
    all
}

/// `least` milliseconds, doubled less than `most` times.
fn doubled(random: &mut Stream, least: u64, most: u64) -> Duration {
    Duration::from_millis(least << random.below(most))
}

fn leg(random: &mut Stream) -> Leg {
    if random.chance(0.5) { Leg::Request } else { Leg::Reply }
}

fn in_flight(random: &mut Stream) -> InFlight {
    if random.chance(0.5) { InFlight::Lost } else { InFlight::Delivered }
}

fn moment(random: &mut Stream) -> Moment {
    let sent = |leg, kind| Moment::Sent { leg, kind };
    match random.below(6) {
        0 | 1 => Moment::BeforeSave,
        2 | 3 => Moment::AfterSave,
        4 => sent(Leg::Reply, if random.chance(0.5) { "AppendEntries" } else { "RequestVote" }),
        _ => sent(Leg::Request, "AppendEntries"),
    }
}
