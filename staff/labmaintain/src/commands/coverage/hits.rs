//! How often the runs of a stage hit each coverage probe.

use std::collections::BTreeMap;

use labgrading::PROBE_PREFIX;

/// For each situation, the number of hits on each seed that reached it, over all tests of a stage.
#[derive(Debug, Default)]
pub(super) struct Hits(BTreeMap<String, BTreeMap<u64, u64>>);

impl Hits {
    /// Collects the probes from each run's seed and metrics.
    pub(super) fn of<'a>(runs: impl Iterator<Item = (u64, &'a BTreeMap<String, f64>)>) -> Hits {
        let mut hits = Hits::default();
        for (seed, metrics) in runs {
            for (name, &count) in metrics {
                if let Some(situation) = name.strip_prefix(PROBE_PREFIX) {
                    *hits.0.entry(situation.into()).or_default().entry(seed).or_default() += count as u64;
                }
            }
        }
        hits
    }

    /// The number of seeds on which some test reached the situation.
    pub(super) fn seeds(&self, situation: &str) -> usize {
        self.0.get(situation).map_or(0, BTreeMap::len)
    }

    /// The number of hits in all runs.
    pub(super) fn total(&self, situation: &str) -> u64 {
        self.0.get(situation).into_iter().flat_map(BTreeMap::values).sum()
    }

    /// The number of distinct cases that were reached in a space. Their probes have the form `SPACE: CASE`.
    pub(super) fn distinct(&self, space: &str) -> usize {
        self.0.keys().filter(|probe| probe.split_once(": ").is_some_and(|(name, _)| name == space)).count()
    }
}
