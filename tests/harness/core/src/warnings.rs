//! Violations that do not end a run: excessive costs, harmless departures from the contract, and missing precautions.
//!
//! The run continues so that such a violation cannot hide a real bug. Only the test that owns the rule fails because
//! of it; every other test reports a warning. A precaution ends the run, except in the tests in `tolerant_tests.txt`.

use std::sync::Arc;

use labgrading::Test;
use parking_lot::Mutex;

use crate::rule::Rule;
use crate::violation::Violation;

/// The warnings of one run. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Warnings {
    /// A rule that ends the run after all. The owning test repeats its run this way, so that the trace and the report
    /// end at the violation.
    enforced: Option<Rule>,
    tolerates_precautions: bool,
    /// The first violation of each rule.
    first: Arc<Mutex<Vec<Violation>>>,
}

impl Warnings {
    pub(crate) fn new(test: &Test, enforced: Option<Rule>) -> Warnings {
        Warnings { enforced, tolerates_precautions: is_tolerant(&test.id), first: Arc::default() }
    }

    /// True if a run continues after violating `rule`.
    pub(crate) fn tolerates(&self, rule: Rule) -> bool {
        if rule.is_precaution() {
            return self.tolerates_precautions;
        }
        !rule.owners().is_empty() && self.enforced != Some(rule)
    }

    pub(crate) fn contains(&self, rule: Rule) -> bool {
        self.first.lock().iter().any(|violation| violation.rule == rule)
    }

    pub(crate) fn add(&self, violation: Violation) {
        self.first.lock().push(violation);
    }

    pub(crate) fn take(&self) -> Vec<Violation> {
        std::mem::take(&mut self.first.lock())
    }
}

fn is_tolerant(id: &str) -> bool {
    let Some((stage, name)) = id.split_once("::") else { return false };
    let lines = include_str!("tolerant_tests.txt").lines();
    lines
        .filter_map(|line| line.strip_prefix(stage)?.strip_prefix(' '))
        .any(|names| names.split(' ').any(|listed| listed == name))
}

#[cfg(test)]
mod tests {
    use super::is_tolerant;

    #[test]
    fn checkpoints_crash_tests_scenarios_and_a_courses_tests_enforce_precautions() {
        for id in
            ["2c::vote_is_saved", "2c::persist1", "2d::fault_storm", "scenario", "3a::our_own", "3x::basic"]
        {
            assert!(!is_tolerant(id), "{id}");
        }
        assert!(["2c::unreliable_agree", "3a::basic", "3b::fault_storm"].into_iter().all(is_tolerant));
    }
}
