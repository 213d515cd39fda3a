//! `cargo lab test`: grades stages or individual tests.

use std::collections::BTreeSet;
use std::num::NonZero;
use std::time::Instant;

use anstream::adapter::strip_str;
use clap::Args;
use labgrading::{Catalog, Class, SeedRange, Test};

use super::parse::{parse_count, parse_seed};
use crate::build::Binaries;
use crate::error::Error;
use crate::exit::{FAILED, PASSED};
use crate::kit::{Code, Kit, busy, ungraded};
use crate::run::grade::{Grade, Grades, is_reportable};
use crate::run::next_step::{Version, Work, choose, write_shown};
use crate::run::runner;
use crate::run::saved_grades::{self, SavedGrade, SavedGrades};
use crate::show::{Reports, libtest};
use crate::terminal::{self, fitted, put, say};
use crate::{build, show};

/// The maximum number of changed tests to list.
const CHANGES_SHOWN: usize = 8;

const NOTHING_CHECKED: &str = "\nNothing was checked, so this is not a pass.";

/// Leaves room in the help text for options that the staff binary inserts before this one.
const JSON_ORDER: usize = 100;

/// The tests to grade, and their seeds.
#[derive(Args, Debug)]
pub struct TestArguments {
    /// Stages (2a), tests (2a::initial_election), or your own tests (mine, for tests/mine.rs). Default: all required stages.
    #[arg(value_name = "STAGE or ID")]
    pub names: Vec<String>,
    /// Run seeds 1 to N of each test.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_count)]
    pub(crate) seeds: Option<u64>,
    /// Run only this seed.
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_seed, conflicts_with = "seeds")]
    pub(crate) seed: Option<u64>,
    /// Print a report for each cause of failure. By default, a terminal gets only the one to read first.
    #[arg(long, conflicts_with = "json", display_order = JSON_ORDER - 1)]
    all_reports: bool,
    /// Print one JSON object instead of text.
    #[arg(long, display_order = JSON_ORDER)]
    pub(crate) json: bool,
}

impl TestArguments {
    /// The seeds that `--seed` or `--seeds` selects.
    pub(super) fn named_seeds(&self) -> Option<SeedRange> {
        self.seed.map(SeedRange::only).or(self.seeds.map(|last| SeedRange { first: 1, last }))
    }
}

/// Grades `code` with `tests`, prints the grades, and saves them if the code is the student's.
///
/// # Errors
///
/// If the tests cannot be built or run, or if one of them fails because of a bug in the kit.
pub fn test(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &TestArguments,
    tests: &[&Test],
    code: Code,
) -> Result<u8, Error> {
    let seeds = arguments.named_seeds().map_or(Seeds::WithKept, Seeds::Named);
    let format = match (arguments.json, arguments.all_reports) {
        (true, _) => Format::Json,
        (_, true) => Format::Text(Reports::All),
        _ => Format::text(),
    };
    grade_and_save(catalog, kit, tests, seeds, code, format, None)
}

/// The seeds on which tests run.
#[derive(Clone, Copy)]
pub(super) enum Seeds {
    Named(SeedRange),
    /// The default ones alone, so that the score does not depend on what ran before.
    Default,
    WithKept,
}

/// How grades are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Text(Reports),
    /// One JSON object.
    Json,
    /// Libtest's JSON events. The score goes to standard error.
    Libtest,
}

impl Format {
    pub(super) fn text() -> Format {
        Format::Text(if terminal::size().is_some() { Reports::One } else { Reports::Few })
    }
}

/// The part of [`test()`] that `cargo test` shares.
pub(super) fn grade_and_save(
    catalog: &Catalog,
    kit: &Kit,
    tests: &[&Test],
    seeds: Seeds,
    code: Code,
    format: Format,
    max_parallel: Option<NonZero<usize>>,
) -> Result<u8, Error> {
    let _busy = busy::announce(kit);
    let binaries = build::working_stages(catalog, kit, tests, code).inspect_err(|error| {
        if format == Format::Json && !matches!(error, Error::Interrupted(_)) {
            let reason = reason(error);
            put(format_args!(
                "{}\n",
                show::json_of_unbuilt(tests, code, error, &reason, ungraded::files(kit).as_deref())
            ));
        }
        ungraded::warn(kit);
    })?;
    let at_start = match code.is_students() {
        true => Work::with_tests_hash(catalog, kit, code, &binaries.tests)?,
        false => Work::new(catalog, Version::default(), SavedGrades::default()),
    };
    let seeds = |test: &Test| match seeds {
        Seeds::Named(range) => vec![range],
        Seeds::Default => vec![test.default_seeds()],
        Seeds::WithKept => at_start.saved.seeds(test),
    };
    let start = Instant::now();
    if format == Format::Libtest {
        put(libtest::suite_started(tests.len()));
    }
    // A terminal shows one failure early, and the other results from the first failure on at the end. A file or a pipe
    // has no progress line, so it gets each verdict in turn.
    let is_piped = terminal::size().is_none();
    let (mut has_failed, mut verdicts) = (false, show::Verdicts::default());
    let tell = |grade: &Grade| {
        has_failed |= is_reportable(grade);
        match format {
            Format::Text(_) if is_piped => put(verdicts.line(grade, terminal::width())),
            Format::Text(_) if !has_failed && grade.class().is_none() => put(show::grade_line(grade)),
            Format::Libtest => put(libtest::test(grade)),
            _ => {}
        }
    };
    let on_early_failure = |grade: &Grade| {
        if matches!(format, Format::Text(_)) && !is_piped && terminal::can_rewrite() {
            put(show::early_failure(grade, terminal::width()));
        }
    };
    // Text shows only a few reports, so the others need not be worked out.
    let first_pass =
        if matches!(format, Format::Text(_)) { binaries.with_quick_reports() } else { binaries.clone() };
    let mut grades =
        runner::all_with_early_failures(tests, &first_pass, seeds, max_parallel, tell, on_early_failure)?;
    let before = if code.is_students() { at_start.reread(kit, code)? } else { at_start.clone() };
    let save = |grades: &Grades| {
        grades.keep_traces(kit)?;
        if code.is_students() {
            saved_grades::store(kit, &saved_grades::of_run(&binaries, grades))?;
        }
        Ok::<(), Error>(())
    };
    // A full report can take long, and be interrupted.
    save(&grades)?;
    let chosen = test_to_report(catalog, tests, &before, saved_grades::of_run(&binaries, &grades));
    if let Format::Text(reports) = format
        && complete_reports(&mut grades, &binaries, chosen, reports, max_parallel)?
    {
        save(&grades)?;
    }
    let work = after_run(catalog, tests, before, saved_grades::of_run(&binaries, &grades));
    if code.is_students() {
        remember(kit, &work)?;
    }
    let rest =
        if is_piped && format != Format::Libtest { show::results_after_verdicts } else { show::results };
    let results = |reports| rest(catalog, &grades, chosen, code, terminal::width(), reports);
    match format {
        Format::Text(reports) => put(results(reports)),
        Format::Json => put(format_args!("{}\n", show::json(&grades, code, ungraded::files(kit).as_deref()))),
        Format::Libtest => {
            put(libtest::suite_finished(&grades, catalog.tests.len() - tests.len(), start.elapsed()));
            say(results(Reports::Few));
        }
    }
    if code.is_students() && matches!(format, Format::Text(_)) {
        let width = terminal::width();
        let next = fitted(&work.describe(code.suffix), width);
        put(format_args!("\n{}{next}", show::changes(&work.changes(), CHANGES_SHOWN, width)));
    }
    // This comes last, so that it does not scroll out of view.
    ungraded::warn(kit);
    verdict(&grades)
}

/// Why nothing was built, with the compiler's errors.
fn reason(error: &Error) -> String {
    let Error::DoesNotCompile { package, errors, .. } = error else { return error.to_string() };
    format!("{package} does not compile\n{}", strip_str(errors)).trim_end().into()
}

/// The work after `tests` have got these results. If they were named, the stage of the first that is open is chosen.
pub(super) fn after_run<'a>(
    catalog: &Catalog,
    tests: &[&Test],
    mut work: Work<'a>,
    results: Vec<(&Test, SavedGrade)>,
) -> Work<'a> {
    for (test, grade) in results {
        work.add(test, grade);
    }
    let required = catalog.select(&[]).unwrap_or_default();
    let is_named = !required.iter().map(|test| &test.id).eq(tests.iter().map(|test| &test.id));
    // The command that renews outdated results also names the stages that are set aside.
    let is_one_stage = tests.iter().all(|test| test.stage() == tests[0].stage());
    let is_meant = |test: &Test| is_one_stage || !work.chosen.is_set_aside(test.stage());
    if is_named && let Some(open) = tests.iter().find(|test| work.current.is_open(&test.id) && is_meant(test))
    {
        work.chosen = work.chosen.with_stage(Some(open.stage()));
    }
    work
}

/// Saves the choice and the next step for the other commands.
pub(super) fn remember(kit: &Kit, work: &Work<'_>) -> Result<(), Error> {
    // A kit may be read-only, and its grades still count.
    if let Err(error) = work.choice().write(kit) {
        say(format_args!("warning: your choice of stage is not saved: {error}"));
    }
    write_shown(kit, work.place().map(|place| place.test))
}

/// The test whose report comes first: that of the next step, or else the one that says most among `tests`.
fn test_to_report<'a>(
    catalog: &'a Catalog,
    tests: &[&'a Test],
    before: &Work<'a>,
    results: Vec<(&Test, SavedGrade)>,
) -> Option<&'a Test> {
    let mut this_run = SavedGrades::default();
    let mut grades = before.current.clone();
    for (test, grade) in &results {
        this_run.insert(test, grade.clone());
        grades.tests.extend(this_run.status(test, |_| true).map(|status| (test.id.clone(), status)));
    }
    let next = after_run(catalog, tests, before.clone(), results).place().map(|place| place.test);
    let next = next.filter(|next| tests.iter().any(|test| test.id == next.id) && grades.is_open(&next.id));
    next.or_else(|| choose(catalog, &grades, tests.iter().copied()))
}

/// Works out the full reports of the tests that will be shown. That can change their causes, and so which are shown.
/// Returns false if none was missing.
fn complete_reports(
    grades: &mut Grades,
    binaries: &Binaries,
    chosen: Option<&Test>,
    reports: Reports,
    max_parallel: Option<NonZero<usize>>,
) -> Result<bool, Error> {
    let mut tried = BTreeSet::new();
    loop {
        let shown = show::reported(grades, chosen, reports).into_iter().filter(|grade| grade.is_brief());
        let untried = shown.map(|grade| grade.test.id.clone()).filter(|id| tried.insert(id.clone()));
        let due = Vec::from_iter(untried.take(runner::workers(binaries, max_parallel)?));
        if due.is_empty() {
            return Ok(!tried.is_empty());
        }
        runner::explain(
            grades.0.iter_mut().filter(|grade| due.contains(&grade.test.id)).collect(),
            binaries,
        )?;
    }
}

/// The exit code, which is 0 for full points. Tests that cannot check the code do not count, but one test must have.
pub(super) fn verdict(grades: &Grades) -> Result<u8, Error> {
    if let Some(grade) = grades.0.iter().find(|grade| grade.class() == Some(Class::KitFault)) {
        return Err(Error::kit_fault(&grade.test.id));
    }
    if grades.is_unchecked() {
        say(NOTHING_CHECKED);
        return Ok(FAILED);
    }
    // A test can be worth no points.
    let has_failed = grades.0.iter().any(|grade| grade.is_judged() && grade.failure().is_some());
    Ok(if has_failed { FAILED } else { PASSED })
}

#[cfg(test)]
mod tests {
    use labgrading::Outcome;

    use super::*;
    use crate::run::process::TestRun;
    use crate::students::sample_catalog;

    #[test]
    fn only_full_points_succeed() {
        let test = &sample_catalog().tests[0];
        let grade = |class: Option<Class>| {
            let mut run = TestRun::skipped(test);
            match (&mut run.outcome, class) {
                (Outcome::Failed(failure), Some(class)) => failure.class = class,
                _ => run.outcome = Outcome::Passed,
            }
            Grade { test: test.clone(), seeds: Vec::new(), run, partial: None }
        };
        let with = |class| verdict(&Grades(vec![grade(None), grade(class)])).ok();
        assert_eq!([None, Some(Class::NotJudged)].map(with), [Some(PASSED); 2]);
        assert_eq!([Some(Class::NotStarted), Some(Class::Safety)].map(with), [Some(FAILED); 2]);
        assert_eq!(with(Some(Class::KitFault)), None);
        assert_eq!(verdict(&Grades(vec![grade(Some(Class::NotJudged)); 2])).ok(), Some(FAILED));
    }
}
