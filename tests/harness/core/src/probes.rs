//! Coverage probes, after those of FoundationDB: counters of the situations that a run reaches.
//!
//! They show that the tests generate the inputs that they are meant to. They are disabled unless the staff measure
//! coverage, and never affect a run.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::mem;
use std::sync::Arc;

use labgrading::{PROBE_PREFIX, PROBES_VARIABLE};
use parking_lot::Mutex;

/// The probes of one run. Clones share their counters.
#[derive(Clone)]
pub(crate) struct Probes(Option<Arc<Mutex<Counters>>>);

#[derive(Default)]
struct Counters {
    /// The number of times that each situation was reached.
    hits: BTreeMap<String, u32>,
    /// The number of active faults in each category that has any.
    faults: BTreeMap<&'static str, u32>,
}

impl Probes {
    pub(crate) fn from_environment() -> Probes {
        Probes(std::env::var_os(PROBES_VARIABLE).map(|_| Arc::default()))
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn hit(&self, situation: impl Display) {
        self.update(|counters| *counters.hits.entry(situation.to_string()).or_default() += 1);
    }

    /// Counts an operation, alone and with each active fault.
    pub(crate) fn hit_operation(&self, operation: &str) {
        self.hit(operation);
        self.update(|Counters { hits, faults }| {
            faults
                .keys()
                .for_each(|fault| *hits.entry(format!("{operation} during {fault}")).or_default() += 1);
        });
    }

    pub(crate) fn begin_fault(&self, category: &'static str) {
        self.hit(category);
        self.update(|counters| *counters.faults.entry(category).or_default() += 1);
    }

    pub(crate) fn end_fault(&self, category: &'static str) {
        self.update(|counters| {
            counters.faults.entry(category).and_modify(|active| *active -= 1);
            counters.faults.retain(|_, active| *active > 0);
        });
    }

    /// Takes the counters, as metrics of the run.
    pub(crate) fn take(&self) -> impl Iterator<Item = (String, f64)> {
        let hits = self.0.iter().flat_map(|counters| mem::take(&mut counters.lock().hits));
        hits.map(|(situation, hits)| (format!("{PROBE_PREFIX}{situation}"), f64::from(hits)))
    }

    fn update(&self, change: impl FnOnce(&mut Counters)) {
        if let Some(counters) = &self.0 {
            change(&mut counters.lock());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_counts_once_for_each_category_that_is_still_active() {
        let probes = Probes(Some(Arc::default()));
        ["pause", "pause", "crash"].into_iter().for_each(|fault| probes.begin_fault(fault));
        probes.hit_operation("get");
        ["pause", "crash"].into_iter().for_each(|fault| probes.end_fault(fault));
        probes.hit_operation("get");
        let hits: BTreeMap<String, f64> = probes.take().collect();
        let of = |situation| hits[&format!("{PROBE_PREFIX}{situation}")];
        assert_eq!([of("get"), of("get during pause"), of("get during crash")], [2.0, 2.0, 1.0]);
    }
}
