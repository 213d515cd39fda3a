//! The result of grading one bug, variant or step.

use labgrading::Usage;
use serde::{Deserialize, Serialize};

use labgrading::Warning;

#[derive(Debug, Deserialize, Serialize)]
pub(super) struct Outcome {
    /// True if a bug was caught, or if a variant or step passed the expected tests.
    pub(super) is_expected: bool,
    pub(super) summary: String,
    /// Failure reports to print below the summary.
    pub(super) reports: String,
    /// Present if a bug was graded by all requested tests.
    pub(super) entry: Option<TableEntry>,
    /// Present if a bug's report was measured.
    pub(super) measurement: Option<Measurement>,
}

/// A bug's entry in `TABLE.md` and `REPORTS.md`.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct TableEntry {
    /// The test that catches the bug, if any does.
    pub(super) test: Option<String>,
    /// Empty unless the bug's header asks for a report.
    pub(super) example: String,
}

/// The report of the test that caught a bug.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct Measurement {
    pub(super) id: String,
    pub(super) lab: String,
    pub(super) report: String,
    pub(super) has_excerpt: bool,
    /// True if an excerpt shows a line that the bug has changed.
    pub(super) is_patched: bool,
    /// The cost of the test, from its first seed to its report.
    pub(super) usage: Option<Usage>,
    pub(super) warnings: Vec<Warning>,
}

impl Outcome {
    pub(super) fn new(is_expected: bool, summary: String) -> Outcome {
        Outcome { is_expected, summary, reports: String::new(), entry: None, measurement: None }
    }

    /// Adds the lines of `warnings.rs`, each of which makes the outcome unexpected.
    pub(super) fn with_warnings(self, faults: &str) -> Outcome {
        if faults.is_empty() { self } else { self.with_fault("WRONG WARNINGS", faults) }
    }

    /// Makes the outcome unexpected. `label` goes into the summary, and `details` below it.
    pub(super) fn with_fault(self, label: &str, details: &str) -> Outcome {
        let (summary, reports) = (format!("{}; {label}", self.summary), self.reports + details);
        Outcome { is_expected: false, summary, reports, ..self }
    }
}

/// Formats a count with its noun, such as `1 seed` or `20 seeds`.
pub(super) fn counted(count: u64, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
