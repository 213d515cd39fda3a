//! Grades for the tests of other modules.

use labgrading::{Class, Evidence, SeedRange};
use labtrace::report::Leads;

use super::{SavedFailure, SavedGrade};
use crate::run::status::{Status, Statuses};

impl SavedFailure {
    pub(crate) fn violating(rule: &str, evidence: Evidence) -> SavedFailure {
        let class = if evidence == Evidence::Silence { Class::Liveness } else { Class::Safety };
        SavedFailure { evidence: Some(evidence), rule: Some(rule.into()), ..SavedFailure::saying(class, "") }
    }

    pub(crate) fn saying(class: Class, summary: &str) -> SavedFailure {
        SavedFailure {
            class,
            summary: summary.into(),
            cause: String::new(),
            evidence: None,
            seed: Some(3),
            sample: None,
            rule: None,
            leads: Leads::default(),
            is_skipped: false,
            notes: Vec::new(),
            context: Vec::new(),
        }
    }
}

impl SavedGrade {
    pub(crate) fn passing(source: &str, first: u64, last: u64) -> SavedGrade {
        SavedGrade { source: source.into(), passed: vec![SeedRange { first, last }], ..SavedGrade::default() }
    }

    pub(crate) fn failing(source: &str, failure: SavedFailure) -> SavedGrade {
        SavedGrade { source: source.into(), failures: vec![failure], ..SavedGrade::default() }
    }
}

impl Statuses {
    /// `None` is a pass.
    pub(crate) fn set(&mut self, id: &str, failure: Option<SavedFailure>) {
        let passed = Status::Passed { seeds: 20, unconfirmed: None };
        self.tests.insert(id.into(), failure.map_or(passed, |failure| Status::Failed(Box::new(failure))));
    }
}
