//! Writes each submission's result files, and the summary.
//!
//! Each file is written under another name and then renamed, so that it is never incomplete. The summary is written
//! last: once it exists, every file that it refers to is complete.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lab::os::output::resolved;
use lab::picture::{page, page_name};
use lab::terminal::progress::Progress;
use lab::terminal::put;
use lab::{Error, show};
use labgrading::Catalog;
use laboutput::Folder;
use laboutput::quoted;
use serde_json::{Value, json};

use super::decisions_file::Record;
use super::details::{self, Details};
use super::ownership::{self, SUMMARY_SCHEMA};
use super::plan::Plan;
use super::result_file::{self, ResultFile};
use super::summary_file::{SUMMARY, Summarized};
use super::{changes, conflicts, shard_tables};
use crate::class::decisions::Decisions;
use crate::class::feedback::{Document, Scaling, feedback, transcript};
use crate::class::overview::{self, Book, Overview, table};
use crate::class::scores::report::Report;
use crate::class::scores::{doubts, unstarted};
use crate::class::verdicts::control::Control;
use crate::class::verdicts::hidden_seeds;
use crate::class::verdicts::outcome::{Status, SubmissionOutcome};
use crate::class::verdicts::unscored::Unscored;
use crate::stderr::{folded, near, say, shortened};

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
    Some(ResultFile::read(out, name)?.shown)
}

/// The feedback on the submission `name`, with its current `report`. `withheld` has the texts that replace the reports of
/// some tests, by their IDs.
pub(crate) fn feedback_on(
    out: &Path,
    name: &str,
    report: &Report,
    scaling: Scaling,
    withheld: &BTreeMap<&str, &str>,
) -> Result<Document, Error> {
    let mut file = ResultFile::read(out, name).ok_or_else(|| damaged(name))?;
    file.show(report);
    let mut details = file.details().ok_or_else(|| damaged(name))?;
    for test in &mut details.tests {
        if let Some(text) = withheld.get(&*test.id) {
            test.withhold(text);
        }
    }
    Ok(feedback(report, &details, scaling))
}

/// Reads the results of all submissions of a plan. They are large, so only what `keep` returns stays in memory.
///
/// # Errors
///
/// If one is missing, or is for other files or other tests.
pub(crate) fn read_all<T>(
    out: &Path,
    plan: &Plan,
    keep: impl Fn(&str, ResultFile) -> T,
) -> Result<Vec<T>, Error> {
    let (mut reports, mut missing, mut shards) = (Vec::new(), Vec::new(), BTreeSet::new());
    let _progress = Progress::new("reading the results");
    for (place, name) in plan.submissions.iter().enumerate() {
        match ResultFile::read(out, name).filter(|file| plan.accepts(name, &file.shown.facts.input)) {
            Some(file) => reports.push(keep(name, file)),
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

/// Records the decisions of a complete class, renders its `reports`, and sets aside the results that have no submission.
/// Then writes the summary, which marks the folder as complete. `summarized` is the last one.
pub(crate) fn conclude(
    out: &Folder,
    plan: &mut Plan,
    summarized: &Summarized,
    book: &Book<'_>,
    reports: &[Report],
) -> Result<(), Error> {
    plan.earlier_scores.add(summarized, &plan.submitters, reports);
    changes::compare(summarized, plan, reports);
    prepare(out, false)?;
    plan.remember_students();
    Record::write(out, plan)?;
    plan.write(out)?;
    shard_tables::remove(out)?;
    let control = Control::of_class(out.path(), plan);
    let progress = Progress::new("updating the results");
    let mut overview = Overview::new(book, &control);
    let mut seeds = BTreeMap::new();
    let mut seed_warning = None;
    for (number, (name, report)) in plan.submissions.iter().zip(reports).enumerate() {
        progress.say(format!("updating result {} of {}", number + 1, plan.submissions.len()));
        let file = ResultFile::read(out.path(), name).ok_or_else(|| damaged(name))?;
        let stored = file.shown.grade();
        let details = update(out, name, file, report)?;
        if summarized.is_empty() && stored != report.grade() {
            progress.make_room(|| tell_change(plan, name, &stored, report));
        }
        seed_warning = seed_warning.or_else(|| compare_seeds(&mut seeds, plan, name, &details));
        overview.add(name, report, &details);
    }
    drop(progress);
    if let Some(warning) = seed_warning {
        say(&warning);
    }
    changes::conclude(out, plan, reports)?;
    let findings =
        [reviews(out.path(), plan, reports), warnings(out.path(), plan, reports), copies(plan)].concat();
    out.write(overview::PAGE, overview.html(reports, &findings))?;
    out.write(overview::PROJECTOR_PAGE, overview.projector_html(reports))?;
    out.write(&format!("{SUMMARY}.json"), format!("{:#}\n", summary(reports, plan)))?;
    ownership::share(out, 1)
}

/// A warning if shards used different secrets or derivations. `seen` has a submission's first hidden seed for each test.
fn compare_seeds<'a>(
    seen: &mut BTreeMap<String, (&'a str, u64)>,
    plan: &Plan,
    name: &'a str,
    details: &Details,
) -> Option<String> {
    for test in &details.tests {
        let hidden = test.seeds.iter().map(|run| run.seed).filter(|seed| *seed >= hidden_seeds::FIRST);
        let Some(seed) = hidden.min() else { continue };
        let (other, other_seed) = *seen.entry(test.id.clone()).or_insert((name, seed));
        // A test whose process died may not list all of its seeds.
        if seed.abs_diff(other_seed) >= plan.hidden_seeds.max(1) {
            return Some(format!(
                "warning: {other} and {name} ran on different hidden seeds.\n\
                 For equal seeds, rerun all shards in this folder, with one --secret."
            ));
        }
    }
    None
}

/// The results that the staff should look at, each with its remedy.
fn reviews(out: &Path, plan: &Plan, reports: &[Report]) -> Vec<String> {
    let named = plan.submissions.iter().zip(reports);
    named.flat_map(|(name, report)| doubts::notes(plan, out, name, report)).collect()
}

/// The warnings about the class as a whole.
pub(crate) fn warnings(out: &Path, plan: &Plan, reports: &[Report]) -> Vec<String> {
    let Decisions { adjustments, adjusted_work, .. } = &plan.decisions;
    let authors = plan.authors();
    let mut warnings = adjustments.warnings(&authors, reports);
    warnings.extend(adjusted_work.reviews(adjustments, &authors, reports));
    if !plan.weights().is_empty() {
        warnings.push(folded(&format!(
            "note: these weights replace the catalogue's points: {}",
            plan.weights().describe()
        )));
    }
    warnings.extend(doubts::scaled(reports));
    warnings.extend(unstarted::warning(plan, reports));
    warnings.extend(unstarted::provided(plan));
    warnings.extend(Control::of_class(out, plan).warnings(out, reports));
    warnings
}

/// Why the `reports` of a complete class may have the wrong grades, each with its remedy.
pub(crate) fn unsettled(out: &Path, plan: &Plan, reports: &[Report]) -> Vec<String> {
    let mut reasons = Vec::new();
    reasons.extend(plan.decisions.lapsed_rows(&plan.authors(), &quoted(near(out))));
    reasons.extend(other_credit(plan, reports));
    reasons
}

fn other_credit(plan: &Plan, reports: &[Report]) -> Option<String> {
    let credit = plan.decisions.policy?.credit;
    let differs = |report: &&Report| report.deduction.policy.is_some_and(|own| own.credit != credit);
    let names: Vec<&String> = reports.iter().filter(differs).map(|report| &report.facts.name).collect();
    names.first()?;
    Some(folded(&format!(
        "this assignment has credit = {}, but {} had another when graded. Repeat `cargo lab grade`.",
        json!(credit),
        shortened(&names)
    )))
}

/// The names of the results in `out` that `plan` lacks.
pub(crate) fn unplanned(out: &Path, plan: &Plan) -> Result<Vec<String>, Error> {
    // On some file systems, the results of `ann` and of `Ann` are the same files.
    let real = |name: &String| resolved(&out.join(format!("{name}.json")));
    let planned: BTreeSet<_> = plan.submissions.iter().map(real).collect::<Result<_, _>>()?;
    let mut names = Vec::new();
    for name in result_file::names(out) {
        let has_transcript = || out.join(format!("{name}.txt")).is_file();
        // A result under another name is a copy that someone has made. One that is damaged must not be overlooked.
        if !planned.contains(&real(&name)?)
            && read(out, &name).map_or_else(has_transcript, |report| report.facts.name == name)
        {
            names.push(name);
        }
    }
    Ok(names)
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
        table::show(catalog, reports, out);
    }
    for finding in [reviews(out, plan, reports), copies(plan)].concat() {
        say(&format!("\n{finding}"));
    }
    plan.notice().map(folded).into_iter().chain(warnings(out, plan, reports)).for_each(|text| say(&text));
    let conflict = conflicts::check(out, plan, &[]).err().map(|conflict| conflict.to_string());
    for obstacle in conflict.into_iter().chain(unsettled(out, plan, reports)) {
        say(&format!("warning: you cannot export yet, because\n  {obstacle}"));
    }
    check_kit_errors(reports)
}

/// Fails if the kit or the machine has left one of these submissions without a score.
pub(crate) fn check_kit_errors(reports: &[Report]) -> Result<(), Error> {
    match reports.iter().filter(|report| report.facts.status == Status::KitTrouble).count() {
        0 => Ok(()),
        failed => Err(Error::Kit(format!(
            "{failed} of {} submissions have no score, because the kit or the machine failed.\n`export` leaves them out.",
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
    (unscored, report): (&Unscored, &Report),
    outcome: &SubmissionOutcome,
    pages: usize,
    hidden: &BTreeSet<String>,
) -> Result<(), Error> {
    let before = ResultFile::read(out.path(), name);
    // Another command may have graded a newer submission meanwhile, or have written a summary.
    if !plan.accepts(name, &report.facts.input)
        && before.as_ref().is_some_and(|file| plan.accepts(name, &file.shown.facts.input))
    {
        return Ok(());
    }
    prepare(out, false)?;
    let pages = write_pages(out, name, outcome, pages, hidden)?;
    let regressions =
        before.as_ref().map(|file| details::regressions(&file.unscored().verdicts, &unscored.verdicts));
    let json = details::to_json(report, outcome, pages, hidden, regressions.unwrap_or_default());
    save(out, name, &ResultFile::new(json, unscored, report.clone()))?;
    if let Some(stored) =
        before.map(|file| file.shown.grade()).or_else(|| former_grade(out.path(), plan, name))
    {
        tell_change(plan, name, &stored, report);
    }
    Ok(())
}

/// Renders a submission's files again, unless they already show `report`.
pub(crate) fn update(
    out: &Folder,
    name: &str,
    mut file: ResultFile,
    report: &Report,
) -> Result<Details, Error> {
    let is_changed = file.show(report);
    let [_, _, page] = ownership::result_files(name);
    if is_changed || !out.path().join(page).exists() {
        save(out, name, &file)
    } else {
        file.details().ok_or_else(|| damaged(name))
    }
}

/// Says so if a grade differs from the `stored` one.
pub(crate) fn tell_change(plan: &Plan, name: &str, stored: &str, report: &Report) {
    if stored != report.grade() {
        say(&changes::line(&plan.submitters, name, stored, &report.grade()));
    }
}

/// Writes a result file, and the feedback that is rendered from it.
fn save(out: &Folder, name: &str, file: &ResultFile) -> Result<Details, Error> {
    let details = file.details().ok_or_else(|| damaged(name))?;
    let [data, text, page] = ownership::result_files(name);
    // An interruption can leave the files with different grades. The page is missing until all agree, so that `update`
    // renders them again, even if the grade has since returned to the stored one.
    out.remove(&page)?;
    out.write(&text, transcript(&file.shown, &details))?;
    out.write(&data, file.text())?;
    out.write(&page, feedback(&file.shown, &details, Scaling::default()).html())?;
    Ok(details)
}

/// The last grade of a submission whose result was lost, or set aside while the submission was missing.
fn former_grade(out: &Path, plan: &Plan, name: &str) -> Option<String> {
    let former =
        plan.former.iter().find(|former| former.submission == name).map(|former| former.grade.clone());
    former.or_else(|| read(&out.join(changes::SET_ASIDE), name).map(|report| report.grade()))
}

pub(crate) fn damaged(name: &str) -> Error {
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
    let count = |status| reports.iter().filter(|report| report.facts.status == status).count();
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
        "unchecked": count(Status::Unchecked),
        "submissions": reports,
    })
}
