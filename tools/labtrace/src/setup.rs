//! What was unusual about a run, apart from its faults: clock rates, and any facts recorded by the lab.

use std::collections::BTreeMap;
use std::time::Duration;

/// The rate of a clock without drift, in nanoseconds per millisecond.
const EXACT: u64 = 1_000_000;

/// The unusual parts of a run's setup. They are stored separately from the events because a long run drops its oldest
/// events.
#[derive(Clone, Debug, Default)]
pub(crate) struct Setup {
    /// Each clock rate change: the time, the node and the new rate.
    rates: Vec<(Duration, usize, u64)>,
    /// Each fact, with the time at which it was first recorded.
    facts: Vec<(Duration, String)>,
}

impl Setup {
    pub(crate) fn set_clock_rate(&mut self, at: Duration, node: usize, rate: u64) {
        self.rates.push((at, node, rate));
    }

    pub(crate) fn note(&mut self, at: Duration, fact: String) {
        if self.facts.iter().all(|(_, known)| *known != fact) {
            self.facts.push((at, fact));
        }
    }

    /// One clause for each fact recorded up to time `at`, and one for each clock that is drifting at that time.
    pub(crate) fn describe(&self, at: Duration, names: &[String]) -> Vec<String> {
        let changes = self.rates.iter().filter(|(since, ..)| *since <= at);
        let rates: BTreeMap<usize, u64> = changes.map(|&(_, node, rate)| (node, rate)).collect();
        let mut by_rate: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
        for (node, rate) in rates.into_iter().filter(|&(_, rate)| rate != EXACT) {
            by_rate.entry(rate).or_default().extend(names.get(node).map(String::as_str));
        }
        let facts = self.facts.iter().filter(|(since, _)| *since <= at).map(|(_, fact)| fact.clone());
        facts.chain(by_rate.iter().map(|(&rate, nodes)| clocks(nodes, rate))).collect()
    }
}

fn clocks(nodes: &[&str], rate: u64) -> String {
    let percent = rate.abs_diff(EXACT) as f64 / (EXACT / 100) as f64;
    let way = if rate > EXACT { "fast" } else { "slow" };
    match nodes {
        [node] => format!("{node}'s clock runs {percent}% {way}"),
        _ => format!("the clocks of {} run {percent}% {way}", nodes.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_holds_at_the_failure_is_described() {
        let (s, mut setup) = (Duration::from_secs, Setup::default());
        for (at, node, rate) in [(1, 1, 800_000), (1, 2, 1_015_000), (1, 3, 1_015_000), (3, 1, EXACT)] {
            setup.set_clock_rate(s(at), node, rate);
        }
        setup.note(s(3), "S1 was restarted".into());
        setup.note(s(4), "S1 was restarted".into());
        let names = ["tester", "S0", "S1", "S2"].map(String::from);
        let fast = "the clocks of S1, S2 run 1.5% fast";
        assert_eq!(setup.describe(s(2), &names), ["S0's clock runs 20% slow", fast]);
        assert_eq!(setup.describe(s(4), &names), ["S1 was restarted", fast]);
    }
}
