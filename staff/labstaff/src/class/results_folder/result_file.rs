//! A submission's file `NAME.json`.
//!
//! Grades are computed from its field `verdicts`. The points in its other fields are output, for scripts.

use std::fs;
use std::path::Path;

use serde::Deserialize;
use serde_json::{Value, json};

use super::details::{self, Details};
use crate::class::scores::report::Report;
use crate::class::verdicts::unscored::Verdicts;

pub(crate) struct ResultFile {
    pub(crate) json: Value,
    /// The report that the file shows. Newer decisions may give another.
    pub(crate) shown: Report,
    verdicts: Verdicts,
}

impl ResultFile {
    /// The file for a submission that has just been graded. `json` shows the report `scored`.
    pub(crate) fn new(mut json: Value, unscored: &Report, scored: Report) -> ResultFile {
        let verdicts = Verdicts::of(unscored);
        json["verdicts"] = json!(verdicts);
        ResultFile { json, shown: scored, verdicts }
    }

    /// Reads the result of the submission `name`; `None` if it is missing or unreadable.
    pub(crate) fn read(out: &Path, name: &str) -> Option<ResultFile> {
        // Unlike `from_str`, this is compiled as part of `serde_json`, which is optimized.
        let json: Value = fs::read_to_string(out.join(format!("{name}.json"))).ok()?.parse().ok()?;
        let shown = Report::deserialize(&json).ok()?;
        let verdicts = match json.get("verdicts") {
            Some(stored) => Verdicts::deserialize(stored).ok()?,
            None => Verdicts::of(&shown),
        };
        Some(ResultFile { json, shown, verdicts })
    }

    /// The input of `Scoring::grade`.
    pub(crate) fn unscored(&self) -> Report {
        self.verdicts.in_report(&self.shown)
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
