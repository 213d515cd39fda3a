//! Reads `grades.json`, which has the grades that the instructor was last shown.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use lab::Error;
use serde::Deserialize;

use crate::class::scores::corrections::Corrections;
use crate::class::scores::report::{Report, grade_text};
use crate::class::verdicts::outcome::Status;
use crate::stderr::folded;

/// The name of the summary, without its extension.
pub(crate) const SUMMARY: &str = "grades";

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

    /// The points and their maximum; `None` if exports gave it no score.
    pub(crate) fn score(&self) -> Option<(u32, u32)> {
        if !self.status.has_score() || self.max_points == 0 {
            return None;
        }
        Some((self.points?, self.max_points))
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
    read_if_any(out)?.ok_or_else(|| {
        Error::Usage(folded(&format!(
            "there are no complete results in {}: it has no {SUMMARY}.json. `cargo lab grade` writes them, or `cargo lab \
             collect` for shards. If one of them was interrupted, repeat it",
            out.display()
        )))
    })
}

/// `None` if the folder is incomplete.
///
/// # Errors
///
/// If the summary is there, but cannot be read. Changed grades would then go unnoticed.
pub(crate) fn read_if_any(out: &Path) -> Result<Option<Summarized>, Error> {
    let file = out.join(format!("{SUMMARY}.json"));
    let content = match fs::read(&file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        read => read.map_err(|error| Error::file("read", &file, &error))?,
    };
    let summary: Summary = serde_json::from_slice(&content).map_err(|error| {
        Error::Usage(folded(&format!(
            "cannot read {}: {error}.\nIt has the grades that you saw last. Restore it, or move it away and run `cargo lab \
             collect`, which then cannot list every changed grade.",
            file.display()
        )))
    })?;
    Ok(Some(summary.submissions.into_iter().map(|entry| (entry.name.clone(), entry)).collect()))
}
