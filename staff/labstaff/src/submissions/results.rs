//! Writes each submission's result files, and the summary.
//!
//! Each file is written under another name and then renamed, so that it is never incomplete. The summary is written
//! last: once it exists, every file that it refers to is complete.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use lab::os::disk;
use lab::picture::{page, page_name};
use lab::terminal::put;
use lab::{Error, show};
use labgrading::{Catalog, Policy};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::details::{self, Details, TestDetails};
use super::feedback::{self, FEEDBACK};
use super::outcome::{Status, SubmissionOutcome};
use super::plan::Plan;
use super::report::Report;
use super::{hidden_seeds, review, summary, unstarted};
use crate::stderr::{folded, say, shortened};

/// The name of the summary, without its extension.
pub(crate) const SUMMARY: &str = "grades";

/// Creates the results folder. Removes an earlier run's summary immediately, so that it cannot be mistaken for this
/// run's after an interruption. With `new_secret`, also removes the secret.
pub(crate) fn prepare(out: &Path, new_secret: bool) -> Result<(), Error> {
    fs::create_dir_all(out).map_err(|error| Error::file("create", out, &error))?;
    let mut old = vec![format!("{SUMMARY}.json")];
    if new_secret {
        old.push(hidden_seeds::KEPT.into());
    }
    for file in old.iter().map(|name| out.join(name)) {
        match fs::remove_file(&file) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(Error::file("remove", &file, &error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// The report that an earlier run wrote for a submission; `None` if it is missing or unreadable.
pub(crate) fn read(out: &Path, name: &str) -> Option<Report> {
    read_as(out, name)
}

/// The hidden seed that each test of a graded submission ran first, by test ID.
pub(crate) fn first_hidden_seeds(out: &Path, name: &str) -> BTreeMap<String, u64> {
    let first = |test: TestDetails| {
        let hidden = test.seeds.iter().map(|run| run.seed).filter(|seed| *seed >= hidden_seeds::FIRST);
        Some((test.id, hidden.min()?))
    };
    read_as::<Details>(out, name).unwrap_or_default().tests.into_iter().filter_map(first).collect()
}

fn read_as<T: DeserializeOwned>(out: &Path, name: &str) -> Option<T> {
    serde_json::from_slice(&fs::read(out.join(format!("{name}.json"))).ok()?).ok()
}

/// The reports on all submissions of a plan.
///
/// # Errors
///
/// If one is missing, or is for other files or other tests.
pub(crate) fn read_all(out: &Path, plan: &Plan) -> Result<Vec<Report>, Error> {
    let (mut reports, mut missing, mut shards) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (place, name) in plan.submissions.iter().enumerate() {
        match read(out, name).filter(|report| plan.accepts(name, &report.input)) {
            Some(report) => reports.push(report),
            None => {
                missing.push(name);
                shards.insert(plan.shard_of(place).number);
            }
        }
    }
    let Some(first) = shards.first() else { return Ok(reports) };
    let advice = match plan.shards {
        1 => "Run `cargo lab grade` for the whole class.".into(),
        of => format!(
            "Incomplete shards (of {of}): {}.\nRepeat `cargo lab grade` with `--shard {first}/{of}` and so on.",
            Vec::from_iter(shards.iter().map(usize::to_string)).join(",")
        ),
    };
    Err(Error::Kit(folded(&format!(
        "{} of {} submissions have no result yet: {}.\nResults for other files, options or versions of the kit do not count.\n{advice}",
        missing.len(),
        plan.submissions.len(),
        shortened(&missing)
    ))))
}

/// Applies the plan's late days to the reports on all its submissions.
pub(crate) fn deduct_all(
    out: &Path,
    plan: &Plan,
    policy: &Policy,
    reports: &mut [Report],
) -> Result<(), Error> {
    let handed_in = plan.late.of(&plan.authors())?.handed_in;
    let mut all = plan.submissions.iter().zip(reports);
    all.try_for_each(|(name, report)| {
        let handed_in = handed_in.get(name).copied().unwrap_or_default();
        amend(out, name, report, |report| report.deduct(policy, handed_in))
    })
}

/// Writes the summary, which marks the folder as complete.
pub(crate) fn write_summary(out: &Path, plan: &Plan, reports: &[Report]) -> Result<(), Error> {
    disk::write(&out.join(format!("{SUMMARY}.json")), pretty(&summary(reports, plan)))
}

/// Prints the table of class results.
///
/// # Errors
///
/// If submissions failed through no fault of their own.
pub(crate) fn print(
    catalog: &Catalog,
    out: &Path,
    reports: &[Report],
    plan: &Plan,
    as_json: bool,
) -> Result<(), Error> {
    if as_json {
        put(format_args!("{}\n", summary(reports, plan)));
    } else {
        summary::show(catalog, reports, out);
    }
    for (name, report) in plan.submissions.iter().zip(reports) {
        review::notes(plan, out, name, report).iter().for_each(|note| say(&format!("\n{note}")));
    }
    for (name, copies) in plan.assignment.iter().flat_map(|assignment| &assignment.copies) {
        let title =
            format!("copy: {name} has files that equal public answers, apart from comments and layout:");
        let files = copies.iter().map(|(file, answer)| format!("\n  {file} = {answer}"));
        say(&format!("\n{}{}", folded(&title), String::from_iter(files)));
    }
    plan.notice()
        .map(folded)
        .into_iter()
        .chain(unstarted::warning(plan, out, reports))
        .for_each(|text| say(&text));
    match reports.iter().filter(|report| report.status == Status::KitTrouble).count() {
        0 => Ok(()),
        failed => Err(Error::Kit(format!(
            "{failed} of {} submissions failed through no fault of their own; see their results",
            reports.len()
        ))),
    }
}

/// Writes a submission's result files, its feedback page, and up to `pages` diagrams of its failures.
/// `hidden` has the IDs of the hidden tests.
pub(crate) fn write(
    out: &Path,
    name: &str,
    report: &Report,
    outcome: &SubmissionOutcome,
    pages: usize,
    hidden: &BTreeSet<String>,
    before: Option<&Report>,
) -> Result<(), Error> {
    let pages = write_pages(&out.join(name), outcome, pages, hidden)?;
    save(out, name, report, &details::to_json(report, outcome, pages, hidden, before))
}

/// Changes the report of a submission that was graded earlier, and renders its files again if that made a difference.
pub(crate) fn amend(
    out: &Path,
    name: &str,
    report: &mut Report,
    change: impl FnOnce(&mut Report),
) -> Result<(), Error> {
    let old = json!(report);
    change(report);
    let new = json!(report);
    if old == new {
        return Ok(());
    }
    let mut object: Map<String, Value> = read_as(out, name).ok_or_else(|| damaged(name))?;
    // The other fields stay as they are, because the file says more about each test than the report does.
    let is_changed = |field: &String| old.get(field) != new.get(field);
    object.retain(|field, _| !is_changed(field));
    object.extend(new.as_object().cloned().into_iter().flatten().filter(|(field, _)| is_changed(field)));
    save(out, name, report, &object.into())
}

/// Writes a result file, and the feedback that is rendered from it. Every change to a stored grade passes
/// through here, and is listed.
fn save(out: &Path, name: &str, report: &Report, object: &Value) -> Result<(), Error> {
    let details = Details::deserialize(object).map_err(|_| damaged(name))?;
    disk::write(&out.join(name).join(FEEDBACK), feedback::page(report, &details))?;
    disk::write(&out.join(format!("{name}.txt")), feedback::text(report, &details))?;
    let stored = read(out, name).map(|stored| stored.out_of());
    // This file is written last because it marks the submission as graded.
    disk::write(&out.join(format!("{name}.json")), pretty(object))?;
    if let Some(old) = stored.filter(|old| *old != report.out_of()) {
        say(&format!("changed: {}: {old} -> {}", report.name, report.out_of()));
    }
    Ok(())
}

fn damaged(name: &str) -> Error {
    Error::Kit(format!("{name}.json in the results folder is damaged; delete it, and grade again"))
}

/// Writes the pages to a folder of their own, replacing those of an earlier run. Returns their names.
fn write_pages(
    folder: &Path,
    outcome: &SubmissionOutcome,
    count: usize,
    hidden: &BTreeSet<String>,
) -> Result<Vec<String>, Error> {
    for old in fs::read_dir(folder).into_iter().flatten().flatten() {
        let page = old.path();
        if page.extension().is_some_and(|kind| kind == "html") {
            fs::remove_file(&page).map_err(|error| Error::file("remove", &page, &error))?;
        }
    }
    let SubmissionOutcome::Graded { grades, .. } = outcome else { return Ok(Vec::new()) };
    let mut telling = show::telling(grades);
    // A diagram would show a hidden test's whole run, and a command that students cannot use.
    telling.retain(|grade| !hidden.contains(&grade.test.id));
    let traces = telling.iter().filter_map(|grade| Some((grade, grade.trace()?)));
    let mut names = Vec::new();
    for (grade, trace) in traces.take(count) {
        let name = page_name(&grade.test.id, grade.failed_seed());
        disk::write(&folder.join(&name), page(trace))?;
        names.push(name);
    }
    Ok(names)
}

/// Converts the reports of all submissions to JSON.
fn summary(reports: &[Report], plan: &Plan) -> Value {
    let count = |status| reports.iter().filter(|report| report.status == status).count();
    json!({
        "schema": "raftlab/class/1",
        "kit_version": env!("CARGO_PKG_VERSION"),
        "seeds": plan.seeds,
        "hidden_seeds": plan.hidden_seeds,
        "graded": count(Status::Graded),
        "does_not_compile": count(Status::DoesNotCompile),
        "not_allowed": count(Status::NotAllowed),
        "nothing_to_grade": count(Status::NothingToGrade),
        "skipped": count(Status::Skipped),
        "kit_trouble": count(Status::KitTrouble),
        "submissions": reports,
    })
}

fn pretty(value: &Value) -> String {
    format!("{value:#}\n")
}
