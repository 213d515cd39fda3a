//! Fault storms: random faults, drawn up front as data.
//!
//! Each fault has a start, a duration and a target, and none depends on another. So a plan can be run again
//! without some of them (`kept_faults.rs`), and the others stay the same.

mod aftermath;
mod kind;
mod plan;
mod recovered;
mod weather;

use std::time::Duration;

use labraft::ServerId;
use labrpc::{Purpose, Stream};

pub use self::plan::Mix;
pub(crate) use self::plan::Scene;
use self::plan::{Fault, Plan};
use self::weather::Weather;
use crate::cluster::Cluster;

/// The beginning or the end of a fault. Of events at the same time, ends come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Ends,
    Begins,
}

/// How commands arrive during a storm.
#[derive(Clone, Copy, Debug)]
struct Pace {
    /// The mean time between two bursts.
    interval: Duration,
    /// The number of commands in each.
    burst: usize,
}

impl Pace {
    /// Draws a pace: from one command a second to thirty, one by one or up to thirty at once.
    fn draw(random: &mut Stream) -> Pace {
        let mean = Duration::from_millis(32 << random.below(6));
        let burst = if random.chance(0.7) { 1 } else { 1 << random.range(1..6) };
        Pace { interval: mean * burst, burst: burst as usize }
    }
}

impl Cluster {
    /// Draws up to `count` faults that begin within `span`, and has them hit the cluster while commands arrive, if
    /// the stage has any. Then ends all faults, starts servers that are down, and releases held messages.
    /// What a cluster has to do then is in `aftermath.rs`.
    pub fn storm(&mut self, span: Duration, count: usize, mix: Mix) {
        let scene =
            Scene { servers: self.len(), clients: 0, has_limits: false, mix, requests: Scene::KV_REQUESTS };
        let recovered = self.storm_over(scene, span, count);
        self.check_aftermath(&recovered);
    }

    /// Does what [`Cluster::storm`] does, for a cluster with clients. Returns the servers that have recovered
    /// from something, the latest first.
    pub(crate) fn storm_over(&mut self, scene: Scene, span: Duration, count: usize) -> Vec<ServerId> {
        // Each stage has its own storms, and so has each cluster of a world.
        let offset = self.watch.nodes.offset as u64;
        let stage = offset << 16 | (self.watch.scope() as u64) << 8 | u64::from(scene.has_limits) << 7;
        let mut random = self.world().stream(Purpose::Faults, stage + 1);
        let mut plan = Plan::draw(&mut random, self.world().seed().wrapping_add(offset), scene, span, count);
        if !self.is_readable() {
            plan.for_any_messages();
        }
        let load = self.world().stream(Purpose::Workload, stage);
        self.weather(plan, scene.clients, load)
    }

    fn weather(&mut self, plan: Plan, clients: usize, mut load: Stream) -> Vec<ServerId> {
        let nodes = self.watch.nodes;
        // The faults of the second cluster are numbered from 101, and so on.
        let first = 100 * nodes.offset / nodes.servers + 1;
        let named = |text: String| nodes.renamed(&text) + &nodes.aside();
        let faults: Vec<(usize, Fault)> =
            (first..).zip(plan.faults).filter(|(number, _)| self.kept_faults.has(*number)).collect();
        self.kept_faults.list(faults.iter().map(|(number, fault)| (*number, named(fault.describe()))));
        let mut turns: Vec<(Duration, Turn, usize)> = Vec::new();
        for (place, (_, fault)) in faults.iter().enumerate() {
            turns.push((fault.at, Turn::Begins, place));
            turns.push((fault.at + fault.span, Turn::Ends, place));
        }
        turns.sort();
        let begun = self.now();
        let pace = Pace::draw(&mut load);
        let mut weather = Weather::new(self, clients);
        let mut undo: Vec<Option<weather::Undo>> = faults.iter().map(|_| None).collect();
        for (at, turn, place) in turns {
            weather.work_until(begun + at, pace, &mut load);
            let (number, fault) = &faults[place];
            if turn == Turn::Begins {
                weather.note(&format!("fault {number} begins: {}", named(fault.kind.describe())));
                undo[place] = Some(weather.begin(&fault.kind));
            } else if let Some(undo) = undo[place].take() {
                weather.note(&format!("fault {number} ends"));
                weather.end(undo);
            }
        }
        weather.work_until(begun + plan.span, pace, &mut load);
        let recovered = weather.recovered.latest_first();
        self.heal();
        (0..self.len()).for_each(|server| self.start1(server));
        self.release(|_| true);
        recovered
    }
}
