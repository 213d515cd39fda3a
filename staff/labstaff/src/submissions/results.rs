//! Writes each submission's result files, and the summary.
//!
//! Each file is written under another name and then renamed, so that it is never incomplete. The summary is written
//! last: once it exists, every file that it refers to is complete.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anstream::adapter::strip_str;
use lab::os::disk;
use lab::picture::{page, page_name};
use lab::terminal::put;
use lab::{Error, show};
use labgrading::{Catalog, Policy};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::feedback::{self, FEEDBACK};
use super::late_days::HandedIn;
use super::outcome::{NotBuilt, Status, SubmissionOutcome};
use super::plan::Plan;
use super::report::{Report, out_of};
use super::{hidden_seeds, summary, unstarted};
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
    #[derive(Default, Deserialize)]
    struct File {
        tests: Vec<Test>,
    }
    #[derive(Deserialize)]
    struct Test {
        id: String,
        #[serde(default)]
        seeds: Vec<Run>,
    }
    #[derive(Deserialize)]
    struct Run {
        seed: u64,
    }
    let first = |test: Test| {
        let hidden = test.seeds.iter().map(|run| run.seed).filter(|seed| *seed >= hidden_seeds::FIRST);
        Some((test.id, hidden.min()?))
    };
    read_as::<File>(out, name).unwrap_or_default().tests.into_iter().filter_map(first).collect()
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
        "{} of {} submissions have no result yet: {}.\nResults for other files or other tests do not count.\n{advice}",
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
    let (handed_in, _) = plan.late.of(&plan.authors())?;
    let mut all = plan.submissions.iter().zip(reports);
    all.try_for_each(|(name, report)| {
        deduct(out, report, policy, handed_in.get(name).copied().unwrap_or_default())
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
pub(crate) fn write(
    out: &Path,
    name: &str,
    report: &Report,
    outcome: &SubmissionOutcome,
    pages: usize,
    before: Option<&Report>,
) -> Result<(), Error> {
    let mut object = json!(report);
    let folder = out.join(name);
    let pictures = write_pages(&folder, outcome, pages)?;
    disk::write(&folder.join(FEEDBACK), feedback::page(report, outcome, &pictures, before))?;
    object["pages"] = pictures.into();
    object["schema"] = "raftlab/submission/1".into();
    object["kit_version"] = env!("CARGO_PKG_VERSION").into();
    match outcome {
        SubmissionOutcome::Graded { grades, not_built, .. } => {
            object["tests"] = Value::Array(show::tests_json(grades));
            if let Some(NotBuilt { errors, .. }) = not_built {
                object["errors"] = errors.as_str().into();
            }
        }
        SubmissionOutcome::Refused(refused) => object["errors"] = refused.errors.as_str().into(),
        SubmissionOutcome::KitTrouble(text) => object["errors"] = text.as_str().into(),
        SubmissionOutcome::NothingToGrade => {}
    }
    disk::write(&out.join(format!("{name}.txt")), text(report, outcome))?;
    // This file is written last because it marks the submission as graded.
    disk::write(&out.join(format!("{name}.json")), pretty(&object))
}

/// Applies deductions to a submission that was graded earlier, and updates each of its files.
pub(crate) fn deduct(
    out: &Path,
    report: &mut Report,
    policy: &Policy,
    handed_in: HandedIn,
) -> Result<(), Error> {
    let old = [report.out_of(), report.describe()];
    report.deduct(policy, handed_in);
    let new = [report.out_of(), report.describe()];
    if old == new {
        return Ok(());
    }
    let name = &report.name;
    let texts = [(out.join(format!("{name}.txt")), true), (out.join(name).join(FEEDBACK), false)];
    for (file, is_plain) in texts {
        let mut text = fs::read_to_string(&file).map_err(|error| Error::file("read", &file, &error))?;
        for (old, new) in old.iter().zip(&new) {
            let written = |text: &String| if is_plain { text.clone() } else { feedback::escape(text) };
            text = text.replacen(&written(old), &written(new), 1);
        }
        disk::write(&file, text)?;
    }
    let file = out.join(format!("{name}.json"));
    let text = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
    let mut object: Value = serde_json::from_slice(&text).expect("it was read a moment ago");
    let report = json!(report);
    for field in ["points", "percent_off", "taken_off"] {
        object[field] = report[field].clone();
    }
    disk::write(&file, pretty(&object))
}

/// Writes the pages to a folder of their own, replacing those of an earlier run. Returns their names.
fn write_pages(folder: &Path, outcome: &SubmissionOutcome, count: usize) -> Result<Vec<String>, Error> {
    for old in fs::read_dir(folder).into_iter().flatten().flatten() {
        let page = old.path();
        if page.extension().is_some_and(|kind| kind == "html") {
            fs::remove_file(&page).map_err(|error| Error::file("remove", &page, &error))?;
        }
    }
    let SubmissionOutcome::Graded { grades, .. } = outcome else { return Ok(Vec::new()) };
    let telling = show::telling(grades);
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

/// A submission's results as text, for students and teaching assistants.
fn text(report: &Report, outcome: &SubmissionOutcome) -> String {
    let mut text = format!("{}\n\nstatus   {}\n", report.name, report.describe());
    let mut put =
        |line: std::fmt::Arguments<'_>| text.write_fmt(line).expect("writing to a String cannot fail");
    put(format_args!("points   {}\n", report.out_of()));
    for stage in &report.stages {
        let points = out_of(stage.points, stage.max_points);
        put(format_args!("{:<7}  {points}\n", format!("  {}", stage.id.to_uppercase())));
    }
    for file in &report.files {
        put(format_args!("graded   {}  {} bytes, hash {}\n", file.path, file.bytes, file.hash));
    }
    for moved in &report.moved {
        put(format_args!("moved    {} to {}\n", moved.from, moved.path));
    }
    for look in &report.look_at {
        put(format_args!("look at  {}:{}: {}\n", look.path, look.line, look.what));
    }
    for left in &report.ignored {
        put(format_args!("ignored  {}: {}\n", left.path, left.why));
    }
    match outcome {
        SubmissionOutcome::Graded { grades, not_built, .. } => {
            put(format_args!("\n"));
            grades.0.iter().for_each(|grade| put(format_args!("{}", strip_str(&show::grade_line(grade)))));
            for failure in grades.0.iter().filter_map(|grade| grade.failure()) {
                put(format_args!("\n{}", failure.report));
            }
            if let Some(NotBuilt { lab, errors }) = not_built {
                put(format_args!("\nLab {lab} was not built.\n\n{errors}"));
            }
        }
        SubmissionOutcome::Refused(refused) => put(format_args!("\n{}", refused.errors)),
        SubmissionOutcome::KitTrouble(error) => put(format_args!("\n{error}\n")),
        SubmissionOutcome::NothingToGrade => {}
    }
    text
}
