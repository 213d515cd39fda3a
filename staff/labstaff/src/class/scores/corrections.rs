//! The corrections as one result shows them.

use labgrading::Class;
use serde::{Deserialize, Serialize};

use crate::class::verdicts::note::count_failures;

/// The limit of a weight or an adjustment, which keeps every sum far from overflowing.
pub(crate) const POINTS_MAX: u32 = 10_000;

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct Adjustment {
    pub(crate) points: i32,
    pub(crate) reason: String,
}

/// A weight in one result.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Reweighted {
    pub(crate) test: String,
    pub(crate) from: u32,
    pub(crate) to: u32,
    /// The points that the submission had earned out of `from`.
    pub(crate) earned: u32,
    /// True if everyone gets the points.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_full: bool,
}

impl Reweighted {
    pub(crate) fn is_waiver(&self) -> bool {
        self.to == 0 || self.is_full
    }
}

/// The corrections that have been applied to one result.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Corrections {
    pub(crate) weights: Vec<Reweighted>,
    pub(crate) adjustments: Vec<Adjustment>,
}

impl Corrections {
    pub(crate) fn is_empty(&self) -> bool {
        self.weights.is_empty() && self.adjustments.is_empty()
    }

    pub(crate) fn is_waived(&self, test: &str) -> bool {
        self.weights.iter().any(|change| change.test == test && change.is_waiver())
    }

    /// A result's `note` as it is shown. If it begins by counting the `failures`, the waived ones are left out.
    pub(crate) fn shown_note<'a>(
        &self,
        note: &str,
        failures: impl Iterator<Item = (&'a str, Class)>,
    ) -> String {
        let mut all = Vec::new();
        let mut counted = Vec::new();
        for (test, class) in failures {
            all.push(class);
            if !self.is_waived(test) {
                counted.push(class);
            }
        }
        match note.strip_prefix(&count_failures(all)) {
            Some(rest) => (count_failures(counted) + rest).trim_start_matches("; ").into(),
            None => note.into(),
        }
    }

    /// One line for tables and exports. It names no test, because some are hidden.
    pub(crate) fn describe(&self) -> String {
        let waived = self.weights.iter().filter(|change| change.is_waiver()).count();
        let counts = [(waived, "waived"), (self.weights.len() - waived, "reweighted")];
        let tests = counts.into_iter().filter(|(count, _)| *count > 0);
        let tests = tests
            .map(|(count, what)| format!("{count} {} {what}", if count == 1 { "test" } else { "tests" }));
        let adjustments =
            self.adjustments.iter().map(|one| format!("adjusted by {:+} ({})", one.points, one.reason));
        Vec::from_iter(tests.chain(adjustments)).join("; ")
    }
}
