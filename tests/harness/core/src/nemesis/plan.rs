//! The plan for a fault storm: a list of faults generated from the seed.
//!
//! Runs that mix all kinds of fault evenly tend to miss bugs that need many faults of one kind. The seed therefore
//! selects a subset of the categories, and all faults are drawn from it (swarm testing). Half of the faults belong
//! to two main categories, which rotate with the seed so that any twenty consecutive seeds cover every category.

use std::time::Duration;

use labrpc::Stream;

use super::category::{Category, SPAN};
use super::fault::{Impairment, Kind, Target};
use super::storm::{FaultConfig, Storm};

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
    /// The name of its category, for coverage probes.
    pub(super) category: &'static str,
    /// When the last of the faults that were drawn together with it ends. Probes count the gaps between them too.
    pub(super) all_end: Duration,
    /// True if an operation is submitted as soon as the fault begins.
    pub(super) triggers_operation: bool,
}

/// The possible fractions of categories that a run enables. Some runs enable only a few; others enable most.
const SHARES: [f64; 4] = [0.1, 0.2, 0.4, 0.8];

/// For each category that a cluster can tolerate, the probability that such a fault lasts for the whole storm. The
/// other faults are then injected on top of it.
const STAYS: f64 = 0.4;

/// The probability that a server's clock drifts during a storm.
const DRIFT_CHANCE: f64 = 0.2;

/// Clocks gain or lose up to 2%, far more than real ones. A correct server tolerates that.
const DRIFT_PPM_MAX: i64 = 20_000;

impl Plan {
    /// Selects the enabled categories, and generates up to `count` faults that begin within `span`. `turn` selects
    /// the main categories.
    pub(super) fn draw(random: &mut Stream, turn: u64, config: FaultConfig) -> Plan {
        let Storm { span, count, .. } = config.storm;
        let (main, categories) = draw_categories(random, turn, config);
        let mut plan = Plan { faults: Vec::new(), span };
        for &category in categories.iter().filter(|category| category.can_stay()) {
            if random.chance(STAYS) {
                let at = random.duration(&SPAN);
                plan.add(random, config, category, at, span.saturating_sub(at));
            }
        }
        // With too many faults, the cluster makes so little progress that further faults have nothing to break.
        for number in 0..random.range(count as u64 / 4..count as u64 + 1) {
            let at = random.duration(&(Duration::ZERO..span));
            let category = match number % 6 {
                0 | 2 => main[0],
                1 => main[1],
                _ => *random.pick(&categories).expect("there is one"),
            };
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
        let parts = category.draw(random, config, lasts);
        let all_end = parts.iter().map(|(after, span, _)| at + *after + *span).max().unwrap_or(at);
        // Quick restarts last only milliseconds, so the workload would rarely meet them by chance.
        let (triggers_operation, category) = (category == Category::Restarts, category.name());
        let place =
            |(after, span, kind)| Fault { at: at + after, span, kind, category, all_end, triggers_operation };
        self.faults.extend(parts.into_iter().map(place));
    }

    /// Makes the clocks of some servers drift throughout the storm.
    fn add_drift(&mut self, random: &mut Stream, servers: usize) {
        for server in 0..servers {
            if random.chance(DRIFT_CHANCE) {
                let drift = random.range(0..2 * DRIFT_PPM_MAX as u64 + 1) as i64 - DRIFT_PPM_MAX;
                let kind = Kind::Impaired(Target::Server(server), Impairment::Drifts(drift));
                self.faults.push(Fault {
                    at: Duration::ZERO,
                    span: self.span,
                    kind,
                    category: "clock drift",
                    all_end: self.span,
                    triggers_operation: false,
                });
            }
        }
    }
}

/// Selects the categories enabled for a run. Returns the main categories and the full list, which includes them.
fn draw_categories(random: &mut Stream, turn: u64, config: FaultConfig) -> ([Category; 2], Vec<Category>) {
    let mut all = Category::all_for(config.storm);
    let share = *random.pick(&SHARES).expect("there are some");
    let first = (turn % all.len() as u64) as usize;
    let main = [all[first], all[(first + all.len() / 2) % all.len()]];
    all.retain(|category| random.chance(share) || main.contains(category));
    (main, all)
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

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use labrpc::Purpose;

    use super::super::Mix;
    use super::*;
    use crate::fault_control::Protocol;

    #[test]
    fn any_twenty_consecutive_seeds_inject_every_category() {
        let storm =
            Storm { clients: 2, has_limits: true, ..Storm::new(Duration::from_secs(9), 8, Mix::Service) };
        let protocol = Protocol { election: "a", replication: "b", snapshot: "c" };
        let config = FaultConfig { storm, servers: 3, protocol };
        let plan = |seed| Plan::draw(&mut Stream::new(seed, Purpose::Faults, 0), seed, config);
        for first in 1..100 {
            let faults = (first..first + 20).flat_map(|seed| plan(seed).faults);
            let injected: BTreeSet<&str> = faults.map(|fault| fault.category).collect();
            for category in Category::all_for(storm) {
                assert!(injected.contains(category.name()), "{category:?} from seed {first}");
            }
        }
    }
}
