//! Computes the grades to export from a folder's verdicts and decisions. It changes no file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lab::Error;
use lab::students::catalog;
use laboutput::quoted;

use super::input::Graded;
use crate::class::decisions::policy_note;
use crate::class::results_folder::changes::SET_ASIDE;
use crate::class::results_folder::plan::Plan;
use crate::class::results_folder::result_file::ResultFile;
use crate::class::results_folder::{conflicts, decisions_file, results, shard_tables, summary_file};
use crate::class::scores::report::Report;
use crate::class::scores::scoring::Scoring;
use crate::folder::entries_if_any;
use crate::stderr::{folded, near, shortened};

#[derive(Default)]
pub(super) struct Class {
    pub(super) plan: Plan,
    /// The requested submissions.
    pub(super) exported: Vec<Graded>,
    /// The reports on those, and on the rest of the class.
    pub(super) reports: Vec<Report>,
    pub(super) notes: Vec<String>,
}

/// One submission's current grade.
struct Scored {
    graded: Graded,
    report: Report,
    /// True if its files show other decisions.
    is_stale: bool,
}

impl Class {
    /// Reads the results of the submission called `name`, or of all submissions.
    pub(super) fn read(out: &Path, name: Option<&str>) -> Result<Class, Error> {
        // The checks below would take a folder that cannot be listed for one without other files.
        entries_if_any(out)?;
        let mut plan = Plan::read(out)?.unwrap_or_default();
        let mut notes: Vec<String> = decisions_file::apply(out, &mut plan)?.into_iter().collect();
        conflicts::check(out, &plan, &[])?;
        shard_tables::check(out, &plan)?;
        // Result files can be exported without their plan, and then keep their grades.
        let scoring = if plan.submissions.is_empty() { None } else { Some(Scoring::of(&plan)?) };
        let read = |name: &str| score(scoring.as_ref(), name, read_one(out, &plan, name)?);
        let mut reports = Vec::new();
        let requested: Result<Vec<Scored>, Error> = match name {
            Some(name) => {
                let has_file = plan.assignment.is_none() && out.join(format!("{name}.json")).is_file();
                let name =
                    if has_file || scoring.is_none() { name.into() } else { plan.find_submission(name)? };
                let others = plan.submissions.iter().filter(|other| **other != name);
                reports.extend(others.filter_map(|other| Some(read(other).ok()?.report)));
                Ok(vec![read(&name)?])
            }
            None if scoring.is_none() => summary_file::read(out)?.keys().map(|name| read(name)).collect(),
            None => results::read_all(out, &plan, |name, file| score(scoring.as_ref(), name, file))
                .map_err(|missing| Error::Usage(missing.to_string()))?
                .into_iter()
                .collect(),
        };
        let requested = requested?;
        check_collected(out, &requested, name.is_none())?;
        if name.is_none() && scoring.is_some() {
            check_planned(out, &plan)?;
        }
        let stale: Vec<&String> =
            requested.iter().filter(|one| one.is_stale).map(|one| &one.report.facts.name).collect();
        if !stale.is_empty() {
            let text = format!(
                "note: the stored feedback of {} lacks decisions that this export has. To update it:",
                shortened(&stale)
            );
            notes.push(with_collect(&text, out));
        }
        let policy = requested.first().and_then(|one| one.report.deduction.policy);
        notes.extend(policy_note(policy, catalog()?.policy, &quoted(near(out))));
        let others = reports.len();
        let mut exported = Vec::new();
        for one in requested {
            exported.push(one.graded);
            reports.push(one.report);
        }
        if let Some(reason) = results::unsettled(out, &plan, &reports[others..]).into_iter().next() {
            return Err(Error::Usage(reason));
        }
        Ok(Class { plan, exported, reports, notes })
    }

    pub(super) fn reports_by_name(&self) -> BTreeMap<&str, &Report> {
        self.reports.iter().map(|report| (report.facts.name.as_str(), report)).collect()
    }
}

fn read_one(out: &Path, plan: &Plan, name: &str) -> Result<ResultFile, Error> {
    let why = match ResultFile::read(out, name) {
        Some(file) if plan.accepts(name, &file.shown.facts.input) => return Ok(file),
        Some(_) => format!("the result of {name} is for other files or other tests; grade it again"),
        None => format!(
            "there are no complete results in {}: it is missing or damaged. `cargo lab grade` writes it",
            out.join(format!("{name}.json")).display()
        ),
    };
    Err(Error::Usage(folded(&why)))
}

fn score(scoring: Option<&Scoring>, name: &str, mut file: ResultFile) -> Result<Scored, Error> {
    let is_stale = match scoring {
        Some(scoring) => file.show(&scoring.grade(name, &file.unscored())?),
        None => false,
    };
    let graded = Graded::of(&file).ok_or_else(|| results::damaged(name))?;
    Ok(Scored { graded, report: file.shown, is_stale })
}

/// Refuses grades whose change no command has listed, as after copying other results into the folder.
fn check_collected(out: &Path, requested: &[Scored], is_whole_class: bool) -> Result<(), Error> {
    let summarized =
        if is_whole_class { Some(summary_file::read(out)?) } else { summary_file::read_if_any(out)? };
    let Some(mut summarized) = summarized else { return Ok(()) };
    let mut changed = BTreeSet::new();
    for Scored { report, .. } in requested {
        if !summarized.remove(&report.facts.name).is_some_and(|entry| entry.matches(report)) {
            changed.insert(&report.facts.name);
        }
    }
    if is_whole_class {
        changed.extend(summarized.keys());
    }
    if changed.is_empty() {
        return Ok(());
    }
    let changed: Vec<&String> = changed.into_iter().collect();
    let text = format!(
        "the results of {} have changed since the class was last collected. Run this, read the changes that it lists, \
         and export again:",
        shortened(&changed)
    );
    Err(Error::Usage(with_collect(&text, out)))
}

/// Refuses to leave out a result, as after copying two sections' folders together.
fn check_planned(out: &Path, plan: &Plan) -> Result<(), Error> {
    let names = results::unplanned(out, plan)?;
    if names.is_empty() {
        return Ok(());
    }
    let files: String = names.iter().map(|name| format!("\n    {name}.json")).collect();
    let text = format!(
        "the results of {} would be left out, because the last run of `cargo lab grade` had no such submission. If they \
         count, put all submissions in one folder, and grade that. Otherwise, move these files to {}:",
        shortened(&names),
        near(&out.join(SET_ASIDE)).display()
    );
    Err(Error::Usage(folded(&text) + &files))
}

fn with_collect(text: &str, out: &Path) -> String {
    format!("{}\n    cargo lab collect {}", folded(text), quoted(near(out)))
}
