//! Reads and writes the decisions of a results folder.
//!
//! They have a file of their own, which no shard writes, so copying a shard's results into the folder cannot replace
//! them. The plan in `class.json` has the same fields, as defaults.
//!
//! Copying a whole results folder does replace that file. So each version of it is also kept under a unique name, and lists its
//! predecessors, like a Git commit. `conflicts.rs` finds the copies that the file does not list.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use lab::Error;
use labgrading::bytes_hash;
use laboutput::Folder;
use laboutput::quoted;
use serde::{Deserialize, Serialize};

use super::plan::Plan;
use super::result_file::{self, ResultFile};
use crate::class::decisions::{Decisions, override_note};
use crate::stderr::{folded, near};

/// The name of the file, without its extension, and of the folder with its copies.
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
    /// The names of the copies that it supersedes, and last its own. Older releases wrote none.
    #[serde(default)]
    pub(super) copies: Vec<String>,
}

impl Record {
    /// Reads the record in the results folder `out`; `None` if it has none.
    pub(crate) fn read(out: &Path) -> Result<Option<Record>, Error> {
        Record::read_file(&out.join(format!("{DECISIONS}.json")))
    }

    pub(super) fn read_file(file: &Path) -> Result<Option<Record>, Error> {
        let content = match fs::read(file) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| Error::file("read", file, &error))?,
        };
        let why = match serde_json::from_slice::<Record>(&content) {
            Ok(record) if record.schema == SCHEMA => return Ok(Some(record)),
            Ok(record) => format!("this kit does not know the format {:?}", record.schema),
            Err(error) => error.to_string(),
        };
        Err(Error::Usage(folded(&format!(
            "cannot read {}: {why}.\nIt has the assignment's late days and corrections. Restore it, or move it \
             away and pass them to `cargo lab collect` again.",
            near(file).display()
        ))))
    }

    /// Records the decisions of `plan`, and adds their copy to its list.
    pub(crate) fn write(out: &Folder, plan: &mut Plan) -> Result<(), Error> {
        let mut record = Record {
            schema: SCHEMA.into(),
            stages: plan.stages(),
            decisions: plan.decisions.clone(),
            copies: plan.copies.clone(),
        };
        let last = record.copies.last().map(|name| out.path().join(DECISIONS).join(name));
        let is_changed = last.and_then(|file| fs::read_to_string(file).ok()) != Some(record.text());
        // The hash covers the list, so a decision that is made again gets another name.
        let name = format!("{}-{}.json", record.copies.len() + 1, bytes_hash(record.text().as_bytes()));
        if is_changed {
            record.copies.push(name.clone());
        }
        // In the other order, an interruption would leave a copy that is not listed.
        out.write_durably(&format!("{DECISIONS}.json"), record.text())?;
        if is_changed {
            out.write_durably(&format!("{DECISIONS}/{name}"), record.text())?;
        }
        plan.copies = record.copies;
        Ok(())
    }

    fn text(&self) -> String {
        serde_json::to_string_pretty(self).expect("it is plain data") + "\n"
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
                "{DECISIONS}.json in the results folder has late days or corrections for other stages: \
                 {}.\nUse a new folder for each assignment.",
                stages.join(" ")
            ))));
        }
        let decisions = self.over(plan);
        let is_overridden = !plan.decisions.late.is_empty() && plan.decisions.late != decisions.late;
        plan.decisions = decisions;
        plan.copies.clone_from(&self.copies);
        Ok(is_overridden.then(|| override_note(&quoted(near(out)))))
    }
}

/// Like [`Record::apply`], with the record in `out`, if there is one.
pub(crate) fn apply(out: &Path, plan: &mut Plan) -> Result<Option<String>, Error> {
    let record = Record::read(out)?;
    let note = match &record {
        Some(record) => record.apply(out, plan)?,
        None => None,
    };
    read_released_credit(out, record.as_ref(), plan);
    read_released_penalties(out, plan);
    Ok(note)
}

/// Releases that wrote no copies graded with the catalogue's `credit`, whichever they had recorded.
pub(crate) fn read_released_credit(out: &Path, record: Option<&Record>, plan: &mut Plan) {
    if record.is_some_and(|record| !record.copies.is_empty()) {
        return;
    }
    let credit = plan.submissions.iter().find_map(|name| {
        let report = ResultFile::read(out, name)?.shown;
        let stages = report.stages.into_iter().map(|stage| stage.id).collect();
        if plan.lacks_all(Some(&stages)) { None } else { Some(report.deduction.policy?.credit) }
    });
    if let (Some(policy), Some(credit)) = (&mut plan.decisions.policy, credit) {
        policy.credit = credit;
    }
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
    read_released_penalties(out, plan);
    plan.remember_students();
    let authors = plan.authors();
    let Decisions { policy, adjustments, adjusted_work, released_penalties, .. } = &mut plan.decisions;
    *policy =
        policy.or_else(|| plan.submissions.iter().find_map(|name| released_penalties.get(name)?.policy));
    adjusted_work.complete(adjustments, &authors, |name| Some(ResultFile::read(out, name)?.shown));
}
