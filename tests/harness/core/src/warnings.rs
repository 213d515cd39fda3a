//! Violations that do not end a run: excessive costs, harmless departures from the contract, and missing precautions.
//!
//! The run continues so that such a violation cannot hide a real bug. Only the test that owns the rule fails because
//! of it; every other test reports a warning. A precaution ends the run, unless the catalogue says otherwise.

use std::sync::Arc;

use labgrading::Precautions;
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
    /// The rules whose violations the test ignores.
    excused: Arc<Mutex<Vec<Rule>>>,
    /// The first violation of each rule.
    first: Arc<Mutex<Vec<Violation>>>,
}

impl Warnings {
    pub(crate) fn new(precautions: Precautions, enforced: Option<Rule>) -> Warnings {
        Warnings { enforced, tolerates_precautions: precautions == Precautions::Warn, ..Warnings::default() }
    }

    /// True if a run continues after violating `rule`.
    pub(crate) fn tolerates(&self, rule: Rule) -> bool {
        (rule.is_tolerated(self.tolerates_precautions) && !self.is_enforced(rule)) || self.is_excused(rule)
    }

    pub(crate) fn is_enforced(&self, rule: Rule) -> bool {
        self.enforced == Some(rule)
    }

    pub(crate) fn excuse(&self, rule: Rule) {
        self.excused.lock().push(rule);
    }

    pub(crate) fn is_excused(&self, rule: Rule) -> bool {
        self.excused.lock().contains(&rule)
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
