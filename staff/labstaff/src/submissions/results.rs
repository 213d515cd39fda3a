//! Writes each submission's result files, and the summary.
//!
//! Each file is written under another name and then renamed, so that it is never incomplete. The summary is written
//! last: once it exists, every file that it refers to is complete.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use lab::picture::{page, page_name};
use lab::terminal::progress::Progress;
use lab::terminal::put;
use lab::{Error, show};
use labgrading::Catalog;
use laboutput::Folder;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::control::Control;
use super::details::{self, Details, TestDetails};
use super::feedback::{Document, Scaling, feedback, transcript};
use super::outcome::{Status, SubmissionOutcome};
use super::overview::{self, Book, Overview};
use super::ownership::{self, SUMMARY, SUMMARY_SCHEMA};
use super::plan::Plan;
use super::report::Report;
use super::scoring::Scoring;
use super::{changes, hidden_seeds, review, summary, unstarted};
use crate::stderr::{folded, say, shortened};

/// Removes an earlier run's summary, so that it cannot be mistaken for this run's after an interruption. With
/// `new_secret`, also removes the secret.
pub(crate) fn prepare(out: &Folder, new_secret: bool) -> Result<(), Error> {
    out.remove(&format!("{SUMMARY}.json"))?;
    out.remove(overview::PAGE)?;
    out.remove(overview::PROJECTOR_PAGE)?;
    if new_secret {
        out.remove(hidden_seeds::KEPT)?;
    }
    Ok(())
}

/// The report that an earlier run wrote for a submission; `None` if it is missing or unreadable.
pub(crate) fn read(out: &Path, name: &str) -> Option<Report> {
    read_as(out, name)
}

/// The grades in an earlier run's summary, by submission.
pub(crate) fn summarized(out: &Path) -> BTreeMap<String, String> {
    let summary: Value = read_as(out, SUMMARY).unwrap_or_default();
    let reports = Vec::<Report>::deserialize(&summary["submissions"]).unwrap_or_default();
    reports.iter().map(|report| (report.name.clone(), report.grade())).collect()
}

/// The hidden seed that each test of a graded submission ran first, by test ID.
pub(crate) fn first_hidden_seeds(out: &Path, name: &str) -> BTreeMap<String, u64> {
    let first = |test: TestDetails| {
        let hidden = test.seeds.iter().map(|run| run.seed).filter(|seed| *seed >= hidden_seeds::FIRST);
        Some((test.id, hidden.min()?))
    };
    read_as::<Details>(out, name).unwrap_or_default().tests.into_iter().filter_map(first).collect()
}

/// The feedback on a graded submission, with the name of its `student` from a gradebook.
pub(crate) fn feedback_on(
    out: &Path,
    name: &str,
    student: Option<String>,
    scaling: Scaling,
) -> Result<Document, Error> {
    let (mut report, details) = read(out, name).zip(read_as(out, name)).ok_or_else(|| damaged(name))?;
    report.name = student.unwrap_or(report.name);
    Ok(feedback(&report, &details, scaling))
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
    let _progress = Progress::new("reading the results");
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

/// Recomputes the grades of a complete class, sets aside the results that have no submission, and writes the class's
/// page. Then writes the summary, which marks the folder as complete.
pub(crate) fn conclude(
    out: &Folder,
    plan: &Plan,
    scoring: &Scoring,
    book: &Book<'_>,
    reports: &mut [Report],
) -> Result<(), Error> {
    let (control, progress) = (Control::of_class(out.path(), plan), Progress::new("updating the results"));
    let mut overview = Overview::new(book, &control);
    for (number, (name, report)) in plan.submissions.iter().zip(&mut *reports).enumerate() {
        progress.say(format!("updating result {} of {}", number + 1, plan.submissions.len()));
        let details = amend(out, plan, name, report, |report| scoring.apply(name, report), &|line| {
            progress.make_room(|| say(line))
        })?;
        overview.add(
            name,
            report,
            &details.or_else(|| read_as(out.path(), name)).ok_or_else(|| damaged(name))?,
        );
    }
    drop(progress);
    changes::conclude(out, plan, reports)?;
    let findings = [warnings(out.path(), plan, reports), copies(plan)].concat();
    out.write(overview::PAGE, overview.html(reports, &findings))?;
    out.write(overview::PROJECTOR_PAGE, overview.projector_html(reports))?;
    Ok(out.write(&format!("{SUMMARY}.json"), pretty(&summary(reports, plan)))?)
}

/// The warnings about the class as a whole.
pub(crate) fn warnings(out: &Path, plan: &Plan, reports: &[Report]) -> Vec<String> {
    let mut warnings = plan.adjustments.warnings(&plan.authors(), reports);
    warnings.extend(plan.adjusted_work.reviews(&plan.adjustments, &plan.authors(), reports));
    if !plan.weights.is_empty() {
        warnings.push(folded(&format!(
            "note: these weights replace the catalogue's points: {}",
            plan.weights.describe()
        )));
    }
    warnings.extend(unstarted::warning(plan, out, reports));
    warnings.extend(Control::of_class(out, plan).warnings(out, reports));
    warnings
}

/// A finding on each submission that has a public answer.
fn copies(plan: &Plan) -> Vec<String> {
    let mut findings = Vec::new();
    for (name, copies) in plan.assignment.iter().flat_map(|assignment| &assignment.copies) {
        let title = format!(
            "copy: {name} has files that equal public answers, apart from comments, attributes, layout and order:"
        );
        let files = copies.iter().map(|(file, answer)| format!("\n  {file} = {answer}"));
        findings.push(folded(&title) + &files.collect::<String>());
    }
    findings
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
    for finding in copies(plan) {
        say(&format!("\n{finding}"));
    }
    plan.notice().map(folded).into_iter().chain(warnings(out, plan, reports)).for_each(|text| say(&text));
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
    out: &Folder,
    plan: &Plan,
    name: &str,
    report: &Report,
    outcome: &SubmissionOutcome,
    pages: usize,
    hidden: &BTreeSet<String>,
) -> Result<(), Error> {
    let (pages, before) = (write_pages(out, name, outcome, pages, hidden)?, read(out.path(), name));
    let object = details::to_json(report, outcome, pages, hidden, before.as_ref());
    let stored = before.map(|before| before.grade()).or_else(|| former_grade(out.path(), plan, name));
    save(out, plan, name, (stored, report), &object, &say).map(drop)
}

/// Changes the report of a submission that was graded earlier, and renders its files again if that made a difference.
/// In that case, returns its details.
pub(crate) fn amend(
    out: &Folder,
    plan: &Plan,
    name: &str,
    report: &mut Report,
    change: impl FnOnce(&mut Report) -> Result<(), Error>,
    tell: &dyn Fn(&str),
) -> Result<Option<Details>, Error> {
    let (old, stored) = (json!(report), report.grade());
    change(report)?;
    let new = json!(report);
    if old == new {
        return Ok(None);
    }
    let mut object: Map<String, Value> = read_as(out.path(), name).ok_or_else(|| damaged(name))?;
    object.get_mut("tests").into_iter().for_each(|tests| details::copy_scores(report, tests));
    let is_changed = |field: &String| field != "tests" && old.get(field) != new.get(field);
    object.retain(|field, _| !is_changed(field));
    object.extend(new.as_object().cloned().into_iter().flatten().filter(|(field, _)| is_changed(field)));
    save(out, plan, name, (Some(stored), report), &object.into(), tell).map(Some)
}

/// Writes a result file, and the feedback that is rendered from it. Every change to a `stored` grade passes
/// through here, and is described to `tell`.
fn save(
    out: &Folder,
    plan: &Plan,
    name: &str,
    (stored, report): (Option<String>, &Report),
    object: &Value,
    tell: &dyn Fn(&str),
) -> Result<Details, Error> {
    let details = Details::deserialize(object).map_err(|_| damaged(name))?;
    let [data, text, page] = ownership::result_files(name);
    out.write(&page, feedback(report, &details, Scaling::default()).html())?;
    out.write(&text, transcript(report, &details))?;
    // This file is written last because it marks the submission as graded.
    out.write(&data, pretty(object))?;
    if let Some(old) = stored.filter(|old| *old != report.grade()) {
        tell(&changes::line(&plan.submitters, name, &old, &report.grade()));
    }
    Ok(details)
}

/// The last grade of a submission whose result was lost, or set aside while the submission was missing.
fn former_grade(out: &Path, plan: &Plan, name: &str) -> Option<String> {
    let former =
        plan.former.iter().find(|former| former.submission == name).map(|former| former.grade.clone());
    former.or_else(|| read(&out.join(changes::SET_ASIDE), name).map(|report| report.grade()))
}

fn damaged(name: &str) -> Error {
    Error::Kit(format!("{name}.json in the results folder is damaged; delete it, and grade again"))
}

/// Writes the pages to a folder of their own, replacing those of an earlier run. Returns their names.
fn write_pages(
    out: &Folder,
    submission: &str,
    outcome: &SubmissionOutcome,
    count: usize,
    hidden: &BTreeSet<String>,
) -> Result<Vec<String>, Error> {
    ownership::diagrams(out, submission).iter().try_for_each(|old| out.remove(old))?;
    let SubmissionOutcome::Graded { grades, .. } = outcome else { return Ok(Vec::new()) };
    let mut telling = show::telling(grades);
    // A diagram would show a hidden test's whole run, and a command that students cannot use.
    telling.retain(|grade| !hidden.contains(&grade.test.id));
    let traces = telling.iter().filter_map(|grade| Some((grade, grade.trace()?)));
    let mut names = Vec::new();
    for (grade, trace) in traces.take(count) {
        let name = page_name(&grade.test.id, grade.failed_seed());
        out.write(&format!("{submission}/{name}"), page(trace))?;
        names.push(name);
    }
    Ok(names)
}

/// Converts the reports of all submissions to JSON.
fn summary(reports: &[Report], plan: &Plan) -> Value {
    let count = |status| reports.iter().filter(|report| report.status == status).count();
    json!({
        "schema": SUMMARY_SCHEMA,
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
