//! The work that each adjustment was entered for. If that changes, the adjustment still applies, but needs a review.

use std::collections::BTreeSet;

use labgrading::bytes_hash;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::adjustments::Adjustments;
use crate::roster::authors::Author;
use crate::stderr::folded;
use crate::submissions::report::Report;

/// A row from a release that did not record its basis has none.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Bases(Vec<Basis>);

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
struct Basis {
    /// The content of the adjustment's row. An edited row is a new one.
    row: Vec<String>,
    /// Hashes of the graded files, and of the failed tests.
    files: String,
    failures: String,
    /// The points from the tests, without weights.
    points: u32,
}

impl Basis {
    fn of(row: &[String], report: &Report) -> Basis {
        let files: Vec<_> = report.files.iter().map(|file| (&file.path, &file.hash)).collect();
        let mut failures = Vec::new();
        let mut points = 0;
        for test in &report.tests {
            let weight = report.corrections.weights.iter().find(|weight| weight.test == test.id);
            points += weight.map_or(test.points.unwrap_or(0), |weight| weight.earned);
            if !test.has_passed() {
                failures.push((&test.id, test.share));
            }
        }
        Basis {
            row: row.into(),
            files: bytes_hash(json!(files).to_string().as_bytes()),
            failures: bytes_hash(json!(failures).to_string().as_bytes()),
            points,
        }
    }
}

impl Bases {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records the current work for each row that `table` adds to the `earlier` one.
    pub(crate) fn update(
        &mut self,
        earlier: &Adjustments,
        table: &Adjustments,
        authors: &[Author],
        reports: &[Report],
    ) {
        let old: BTreeSet<Vec<String>> = earlier.contents().into_values().collect();
        let new: BTreeSet<Vec<String>> = table.contents().into_values().collect();
        self.0.retain(|basis| new.contains(&basis.row));
        for row in table.applied(authors, reports) {
            if !old.contains(&row.content) {
                self.0.push(Basis::of(&row.content, row.report));
            }
        }
    }

    /// A warning about each adjustment whose work has changed.
    pub(in crate::submissions) fn reviews(
        &self,
        table: &Adjustments,
        authors: &[Author],
        reports: &[Report],
    ) -> Vec<String> {
        let mut reviews = Vec::new();
        for row in table.applied(authors, reports) {
            let Some(then) = self.0.iter().find(|basis| basis.row == row.content) else { continue };
            let now = Basis::of(&row.content, row.report);
            // Other points for the same failures come from new weights in the catalogue.
            let change = if now.files != then.files {
                "has other files"
            } else if now.points != then.points && now.failures != then.failures {
                "fails other tests"
            } else {
                continue;
            };
            reviews.push(folded(&format!(
                "review: {} {change} than when it was adjusted. Its tests gave {} points then, and give {} now. The adjustment \
                 still applies:\n{}\nRemove that row, or edit its points or its reason, and pass the table again.",
                row.report.name, then.points, now.points, row.quote
            )));
        }
        reviews
    }
}
