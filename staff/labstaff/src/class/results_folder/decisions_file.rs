//! Reads and writes the decisions of a results folder.
//!
//! They have a file of their own, which no shard writes, so copying a shard's results into the folder cannot replace
//! them. The plan in `class.json` has the same fields, as defaults.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use lab::Error;
use laboutput::Folder;
use laboutput::internal::quoted;
use serde::{Deserialize, Serialize};

use super::plan::Plan;
use super::result_file::{self, ResultFile};
use crate::class::decisions::{Decisions, override_note};
use crate::stderr::{folded, near};

/// The name of the file, without its extension.
pub(crate) const DECISIONS: &str = "class-decisions";

/// The version marker of the file.
pub(crate) const SCHEMA: &str = "raftlab/decisions/1";

/// The content of the file.
#[derive(Deserialize, Serialize)]
pub(crate) struct Record {
    schema: String,
    /// The stages of the assignment; `None` if an older release did not record them.
    stages: Option<BTreeSet<String>>,
    #[serde(flatten)]
    pub(crate) decisions: Decisions,
}

impl Record {
    /// Reads the record in the results folder `out`; `None` if it has none.
    pub(crate) fn read(out: &Path) -> Result<Option<Record>, Error> {
        let file = out.join(format!("{DECISIONS}.json"));
        let content = match fs::read(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| Error::file("read", &file, &error))?,
        };
        let why = match serde_json::from_slice::<Record>(&content) {
            Ok(record) if record.schema == SCHEMA => return Ok(Some(record)),
            Ok(record) => format!("this kit does not know the format {:?}", record.schema),
            Err(error) => error.to_string(),
        };
        Err(Error::Usage(folded(&format!(
            "cannot read {}: {why}.\nIt has the assignment's late days, weights and adjustments. Restore it, or move it \
             away and pass them to `cargo lab collect` again.",
            near(&file).display()
        ))))
    }

    /// Records the decisions of `plan`.
    pub(crate) fn write(out: &Folder, plan: &Plan) -> Result<(), Error> {
        let record =
            Record { schema: SCHEMA.into(), stages: plan.stages(), decisions: plan.decisions.clone() };
        let text = serde_json::to_string_pretty(&record).expect("it is plain data");
        Ok(out.write(&format!("{DECISIONS}.json"), text + "\n")?)
    }

    /// The decisions that apply if `plan` has the defaults.
    pub(crate) fn over(&self, plan: &Plan) -> Decisions {
        let mut decisions = self.decisions.with_defaults(&plan.decisions);
        if plan.lacks_all(self.stages.as_ref()) {
            decisions.policy = plan.decisions.policy;
        }
        decisions
    }

    /// Replaces the defaults in `plan`. Returns a note if that overrides a table of late days.
    ///
    /// # Errors
    ///
    /// If the plan is for another assignment.
    pub(crate) fn apply(&self, out: &Path, plan: &mut Plan) -> Result<Option<String>, Error> {
        if let Some(stages) = &self.stages
            && plan.stages().is_some_and(|graded| graded != *stages)
            && (self.decisions.has_corrections() || !self.decisions.late.is_empty())
        {
            let stages: Vec<&str> = stages.iter().map(String::as_str).collect();
            return Err(Error::Usage(folded(&format!(
                "{DECISIONS}.json in the results folder has late days, weights or adjustments for other stages: \
                 {}.\nUse a new folder for each assignment.",
                stages.join(" ")
            ))));
        }
        let decisions = self.over(plan);
        let is_overridden = !plan.decisions.late.is_empty() && plan.decisions.late != decisions.late;
        plan.decisions = decisions;
        Ok(is_overridden.then(|| override_note(&quoted(near(out)))))
    }
}

/// Like [`Record::apply`], with the record in `out`, if there is one.
pub(crate) fn apply(out: &Path, plan: &mut Plan) -> Result<Option<String>, Error> {
    let note = match Record::read(out)? {
        Some(record) => record.apply(out, plan)?,
        None => None,
    };
    read_released_penalties(out, plan);
    Ok(note)
}

fn read_released_penalties(out: &Path, plan: &mut Plan) {
    let Decisions { policy, released_penalties, .. } = &mut plan.decisions;
    if policy.is_none() && released_penalties.is_empty() {
        for name in result_file::names(out) {
            released_penalties.extend(ResultFile::read(out, &name).map(|file| (name, file.shown.deduction)));
        }
    }
}

/// Adds the decisions that older releases recorded only in the results.
pub(crate) fn convert_released(out: &Path, plan: &mut Plan) {
    if plan.decisions.policy.is_some() {
        return;
    }
    read_released_penalties(out, plan);
    let authors = plan.authors();
    let Decisions { policy, adjustments, adjusted_work, released_penalties, .. } = &mut plan.decisions;
    *policy = plan.submissions.iter().find_map(|name| released_penalties.get(name)?.policy);
    adjusted_work.complete(adjustments, &authors, |name| Some(ResultFile::read(out, name)?.shown));
}
