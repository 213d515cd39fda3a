//! An assignment's decisions: all that a grade depends on, besides the submission's verdicts.

pub(crate) mod adjustment_bases;
pub(crate) mod adjustments;
pub(crate) mod differences;
mod gradescope_metadata;
pub(crate) mod late_days;
mod matching;
pub(crate) mod setting;
pub(crate) mod settlements;
mod stored_rows;
pub(crate) mod weights;

use std::collections::BTreeMap;

use labgrading::Policy;
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::adjustment_bases::Bases;
use self::adjustments::Adjustments;
use self::late_days::LateDays;
use self::matching::{Row, Students};
use self::setting::Setting;
use self::settlements::Settlements;
use self::weights::Weights;
use super::roster::authors::Author;
use super::scores::deduction::Deduction;
use crate::stderr::folded;

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Decisions {
    /// `None` in a folder from an older release.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) policy: Option<Policy>,
    /// Empty until a table is given.
    pub(crate) late: LateDays,
    #[serde(skip_serializing_if = "Weights::is_empty")]
    pub(crate) weights: Weights,
    #[serde(skip_serializing_if = "Settlements::is_empty")]
    pub(crate) settlements: Settlements,
    #[serde(skip_serializing_if = "Adjustments::is_empty")]
    pub(crate) adjustments: Adjustments,
    #[serde(skip_serializing_if = "Bases::is_empty")]
    pub(crate) adjusted_work: Bases,
    #[serde(skip_serializing_if = "Students::is_empty")]
    pub(crate) students: Students,
    /// Older releases recorded no policy, but only each result's penalties. They apply as long as `policy` is `None`.
    #[serde(skip)]
    pub(crate) released_penalties: BTreeMap<String, Deduction>,
}

impl Decisions {
    /// These decisions, with a shard's policy and late days where they have none.
    pub(crate) fn with_defaults(&self, defaults: &Decisions) -> Decisions {
        let late = if self.late.is_empty() { &defaults.late } else { &self.late };
        let students = self.students.with_defaults(&defaults.students);
        Decisions { policy: self.policy.or(defaults.policy), late: late.clone(), students, ..self.clone() }
    }

    /// The rows of each table that change a grade.
    fn rows<'a>(&self, authors: &'a [Author]) -> [(Setting, Vec<Row<'a>>); 2] {
        [(Setting::LateDays, self.late.rows(authors)), (Setting::Adjustments, self.adjustments.rows(authors))]
    }

    /// Records to which of the `authors` each row applies.
    pub(crate) fn remember_students(&mut self, authors: &[Author]) {
        let rows: Vec<Row<'_>> = self.rows(authors).into_iter().flat_map(|(_, rows)| rows).collect();
        self.students = self.students.of(&rows);
    }

    /// Describes the rows that once applied and no longer do, if there are any. `out` is the quoted results folder.
    pub(crate) fn lapsed_rows(&self, authors: &[Author], out: &str) -> Option<String> {
        let mut lines = String::new();
        let mut options = Vec::new();
        for (setting, rows) in self.rows(authors) {
            let lapsed = self.students.lapsed(rows);
            if !lapsed.is_empty() {
                options.push(setting.option());
            }
            for (row, submission) in lapsed {
                lines += &format!("\n{} (it applied to {submission})", row.quote);
            }
        }
        options.first()?;
        let text = format!(
            "some rows no longer apply to their students:{lines}\nIn each, write the name of the student's current \
             submission, or delete the row. Then run:"
        );
        Some(format!("{}\n    cargo lab collect {out} {}", folded(&text), options.join(" ")))
    }

    pub(crate) fn has_corrections(&self) -> bool {
        !self.weights.is_empty() || !self.settlements.is_empty() || !self.adjustments.is_empty()
    }
}

/// The keys and values of a policy, as in the catalogue.
fn policy_lines(policy: Policy) -> [(&'static str, String); 6] {
    [
        ("credit", json!(policy.credit).to_string()),
        ("free_late_days", policy.free_late_days.to_string()),
        ("percent_per_late_day", policy.percent_per_late_day.to_string()),
        ("free_attempts", policy.free_attempts.to_string()),
        ("percent_per_attempt", policy.percent_per_attempt.to_string()),
        ("own_messages", json!(policy.own_messages).to_string()),
    ]
}

/// The note for a catalogue whose policy differs from the `recorded` one. `out` is the quoted results folder.
pub(crate) fn policy_note(recorded: Option<Policy>, catalog: Policy, out: &str) -> Option<String> {
    let mut differences = String::new();
    for ((key, kept), (_, new)) in policy_lines(recorded?).into_iter().zip(policy_lines(catalog)) {
        if kept != new {
            differences += &format!("    {key} = {kept} (the catalogue has {new})\n");
        }
    }
    if differences.is_empty() {
        return None;
    }
    Some(format!(
        "note: this assignment keeps its recorded policy:\n{differences}  To adopt the catalogue's:\n    \
         cargo lab collect {out} --update-policy"
    ))
}

/// The note for a shard whose table of late days is overridden.
pub(crate) fn override_note(out: &str) -> String {
    let text = "note: this assignment's recorded late days override a shard's --metadata. To replace them:";
    format!("{}\n    cargo lab collect {out} --metadata FILE", folded(text))
}
