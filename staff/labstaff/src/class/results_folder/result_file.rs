//! A submission's file `NAME.json`.
//!
//! Grades are computed from its field `verdicts`. The points in its other fields are output, for scripts.

use std::fs;
use std::path::Path;

use serde::Deserialize;
use serde_json::{Value, json};

use super::details::{self, Details};
use crate::class::decisions::weights::rescore;
use crate::class::scores::report::Report;
use crate::class::verdicts::outcome::Status;
use crate::class::verdicts::unscored::{Unscored, Verdicts};
use crate::folder::{entries, file_name};

pub(crate) struct ResultFile {
    pub(crate) json: Value,
    /// The report that the file shows. Newer decisions may give another.
    pub(crate) shown: Report,
    verdicts: Verdicts,
}

impl ResultFile {
    /// The file for a submission that has just been graded. `json` shows the report `scored`.
    pub(crate) fn new(mut json: Value, unscored: &Unscored, scored: Report) -> ResultFile {
        let verdicts = unscored.verdicts.clone();
        json["verdicts"] = json!(verdicts);
        ResultFile { json, shown: scored, verdicts }
    }

    /// Reads the result of the submission `name`; `None` if it is missing or unreadable.
    pub(crate) fn read(out: &Path, name: &str) -> Option<ResultFile> {
        // Unlike `from_str`, this is compiled as part of `serde_json`, which is optimized.
        ResultFile::of(fs::read_to_string(out.join(format!("{name}.json"))).ok()?.parse().ok()?)
    }

    pub(crate) fn of(json: Value) -> Option<ResultFile> {
        let shown = Report::deserialize(&json).ok()?;
        let verdicts = match json.get("verdicts") {
            Some(stored) => Verdicts::deserialize(stored).ok()?,
            None => released_verdicts(shown.clone()),
        };
        Some(ResultFile { json, shown, verdicts })
    }

    /// The input of `Scoring::grade`.
    pub(crate) fn unscored(&self) -> Unscored {
        let credit = self.shown.deduction.policy.map(|policy| policy.credit);
        let mut facts = self.shown.facts.clone();
        // The status that the file shows depends on decisions. Verdicts lack their points only after a kit error.
        if facts.status != Status::Skipped && self.verdicts.tests.iter().any(|test| test.points.is_none()) {
            facts.status = Status::KitTrouble;
        } else if facts.status == Status::Unchecked {
            facts.status = Status::Graded;
        }
        Unscored { facts, verdicts: self.verdicts.clone(), credit }
    }

    pub(crate) fn details(&self) -> Option<Details> {
        Details::deserialize(&self.json).ok()
    }

    /// Makes the file show `report`, in memory. Returns false if it already does.
    pub(crate) fn show(&mut self, report: &Report) -> bool {
        let old = json!(self.shown);
        let new = json!(report);
        if old == new {
            return false;
        }
        details::copy_scores(report, &mut self.json["tests"]);
        let object = self.json.as_object_mut().expect("it has a report's fields");
        object.entry("verdicts").or_insert_with(|| json!(self.verdicts));
        let is_changed = |field: &String| field != "tests" && old.get(field) != new.get(field);
        object.retain(|field, _| !is_changed(field));
        object.extend(new.as_object().cloned().into_iter().flatten().filter(|(field, _)| is_changed(field)));
        self.shown = report.clone();
        true
    }

    pub(crate) fn text(&self) -> String {
        format!("{:#}\n", self.json)
    }
}

/// The names of the files in the folder `out` that may be results, without their extension.
pub(crate) fn names(out: &Path) -> Vec<String> {
    let files = entries(out).unwrap_or_default();
    files.iter().filter_map(|file| Some(file_name(file).strip_suffix(".json")?.to_owned())).collect()
}

/// Older releases stored only a report with its weights applied.
fn released_verdicts(mut report: Report) -> Verdicts {
    for weight in std::mem::take(&mut report.corrections.weights) {
        rescore(&mut report, &weight.test, (weight.to, weight.from), weight.earned);
    }
    // They also omitted the tests of a lab that was not built, and a full waiver could credit its stage.
    for stage in &mut report.stages {
        if report.tests.iter().all(|test| test.stage() != stage.id) {
            stage.points = stage.points.and(Some(0));
        }
    }
    let Report { tests, stages, max_points, not_judged, .. } = report;
    Verdicts { tests, stages, max_points, not_judged }
}
