//! Reads `grades.json`, which has the grades that the instructor was last shown.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use lab::Error;
use serde::Deserialize;

use super::ownership::SUMMARY;
use crate::class::scores::corrections::Corrections;
use crate::class::scores::report::{Report, grade_text};
use crate::class::verdicts::outcome::Status;
use crate::stderr::folded;

/// The entries, by the submission's name.
pub(crate) type Summarized = BTreeMap<String, Entry>;

#[derive(Deserialize)]
pub(crate) struct Entry {
    name: String,
    status: Status,
    points: Option<u32>,
    max_points: u32,
    #[serde(default)]
    input: String,
    #[serde(default)]
    pub(crate) corrections: Corrections,
}

#[derive(Deserialize)]
struct Summary {
    submissions: Vec<Entry>,
}

impl Entry {
    pub(crate) fn grade(&self) -> String {
        grade_text(self.status, self.points, self.max_points)
    }

    /// True if the report has the same grade, for the same files and tests.
    pub(crate) fn matches(&self, report: &Report) -> bool {
        self.input == report.facts.input && self.grade() == report.grade()
    }
}

/// # Errors
///
/// If the folder is incomplete.
pub(crate) fn read(out: &Path) -> Result<Summarized, Error> {
    let file = out.join(format!("{SUMMARY}.json"));
    let text = fs::read_to_string(&file).map_err(|error| {
        Error::Usage(folded(&format!(
            "there are no complete results in {}: {error}. `cargo lab grade` writes them, or `cargo lab collect` for \
             shards. If one of them was interrupted, repeat it",
            file.display()
        )))
    })?;
    let summary: Summary = serde_json::from_str(&text).map_err(|error| {
        Error::Usage(format!("{} is not from `cargo lab grade`: {error}", file.display()))
    })?;
    Ok(summary.submissions.into_iter().map(|entry| (entry.name.clone(), entry)).collect())
}
