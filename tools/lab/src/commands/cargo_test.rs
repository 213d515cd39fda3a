//! `cargo test` in a student kit: grades the course like `cargo lab test`, but accepts libtest's command line.
//!
//! `tests/labtest` is the only test program that cargo runs by default. Cargo's manifests cannot depend on the
//! catalogue, so that program builds and runs the selected stages itself. `cargo nextest` first lists its tests, and
//! then starts it once for each.

use std::env;
use std::num::NonZero;
use std::process::ExitCode;

use anstream::ColorChoice;
use clap::Parser;
use labgrading::{Catalog, SeedRange, Test};

use super::test::{Format, Seeds, grade_and_save, verdict};
use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::{Code, Kit, ungraded};
use crate::run::runner;
use crate::students::SourceFile;
use crate::terminal::{self, put};
use crate::{build, show, students};

/// The exit code of a failed libtest program. After any other, cargo prints the program's command line below the score.
const LIBTEST_FAILED: u8 = 101;

/// Grade the required stages, or the stages and tests that you name.
#[derive(Debug, Parser)]
#[command(name = "cargo test", override_usage = "cargo test [NAME] [-- [NAME]... [OPTIONS]]")]
#[command(after_help = "LAB_SEED=S runs only seed S, and LAB_SEEDS=N runs seeds 1 to N.")]
// Editors append their options to those of the user.
#[command(args_override_self = true)]
struct Arguments {
    /// A stage (2a), a test (2a::re_election), or part of a test's name.
    #[arg(value_name = "NAME")]
    filters: Vec<String>,
    /// Match only whole names.
    #[arg(long)]
    exact: bool,
    /// Skip the tests that match NAME.
    #[arg(long, value_name = "NAME")]
    skip: Vec<String>,
    /// List the tests without running them.
    #[arg(long)]
    list: bool,
    /// Run at most N tests at a time. Default: RUST_TEST_THREADS, or one per core, up to 8.
    #[arg(long, value_name = "N")]
    test_threads: Option<NonZero<usize>>,
    /// With json, print libtest's events instead of text.
    #[arg(long, default_value = "pretty", value_parser = ["pretty", "terse", "json"])]
    format: String,
    /// When to use colours.
    #[arg(long, value_name = "WHEN", default_value = "auto", value_parser = ["auto", "always", "never"])]
    color: String,
    /// Selects the ignored tests, of which there are none.
    #[arg(long, hide = true)]
    ignored: bool,

    // Libtest's other options select no tests and change no grade, so they have no effect here.
    #[arg(long, short, hide = true, aliases = FLAGS_WITHOUT_EFFECT)]
    quiet: bool,
    #[arg(short = 'Z', hide = true)]
    unstable: Option<String>,
    #[arg(long, hide = true)]
    shuffle_seed: Option<u64>,
}

const FLAGS_WITHOUT_EFFECT: [&str; 11] = [
    "ensure-time",
    "exclude-should-panic",
    "fail-fast",
    "force-run-in-process",
    "include-ignored",
    "no-capture",
    "nocapture",
    "report-time",
    "show-output",
    "shuffle",
    "test",
];

impl Arguments {
    /// The selected tests, in course order.
    fn select<'a>(&self, catalog: &'a Catalog) -> Result<Vec<&'a Test>, Error> {
        let mut ids = Vec::new();
        for filter in &self.filters {
            ids.extend(self.matching(catalog, filter)?.into_iter().map(|test| test.id.clone()));
        }
        let mut tests = catalog.select(&ids)?;
        tests.retain(|test| !self.ignored && !self.skip.iter().any(|name| self.matches(test, name)));
        Ok(tests)
    }

    /// The tests that one filter selects. Part of a name selects optional tests only if it matches no required one.
    fn matching<'a>(&self, catalog: &'a Catalog, filter: &str) -> Result<Vec<&'a Test>, Error> {
        catalog.select(&[filter.to_owned()]).or_else(|unknown| {
            for mut tests in [catalog.select(&[])?, catalog.tests.iter().collect()] {
                tests.retain(|test| self.matches(test, filter));
                if !tests.is_empty() {
                    return Ok(tests);
                }
            }
            // Libtest would succeed without running anything, which looks like full points.
            Err(unknown.into())
        })
    }

    fn matches(&self, test: &Test, name: &str) -> bool {
        let (path, name) = (test.path(), name.to_lowercase());
        if self.exact { path == name || test.id == name } else { path.contains(&name) }
    }
}

/// The `main` function of the test program that `cargo test` runs. It succeeds only for full points.
pub fn cargo_test() -> ExitCode {
    match super::exit_code(run(&Arguments::parse())) {
        ExitCode::SUCCESS => ExitCode::SUCCESS,
        _ => LIBTEST_FAILED.into(),
    }
}

fn run(arguments: &Arguments) -> Result<u8, Error> {
    if let Some(code) = build::launch::relaunch(&["test", "--package", "labtest", "--test", "grade"])? {
        return Ok(code);
    }
    match arguments.color.as_str() {
        "always" => ColorChoice::Always.write_global(),
        "never" => ColorChoice::Never.write_global(),
        _ => {}
    }
    let format = if arguments.format == "json" { Format::Libtest } else { Format::text() };
    let catalog = super::catalog()?;
    let nextest_run = env::var("NEXTEST_RUN_ID").ok();
    let advice = nextest_run.is_none().then(|| unit_test_advice(&arguments.filters)).flatten();
    let tests = arguments.select(catalog).map_err(|unknown| advice.clone().map_or(unknown, Error::Usage))?;
    advice.iter().for_each(|advice| terminal::say(format_args!("note: {advice}")));
    if arguments.list {
        put(match format {
            Format::Libtest => show::libtest::list(&tests),
            _ => tests.iter().map(|test| format!("{}: test\n", test.path())).collect(),
        });
        return Ok(PASSED);
    }
    let chosen = SeedRange::from_environment().map_err(Error::Usage)?;
    let seeds = chosen.map_or(Seeds::Default, Seeds::Named);
    super::watch_for_interrupts()?;
    let kit = Kit::find()?;
    match (&tests[..], nextest_run) {
        ([], _) => Err(Error::Usage("no test is selected, so nothing was graded".into())),
        ([test], Some(run_id)) => {
            run_for_nextest(catalog, &kit, test, chosen.unwrap_or(test.default_seeds()), &run_id)
        }
        _ => grade_and_save(catalog, &kit, &tests, seeds, Code::STUDENT, format, arguments.test_threads),
    }
}

fn unit_test_advice(filters: &[String]) -> Option<String> {
    if filters.is_empty() {
        return None;
    }
    let files = Kit::find().ok()?.files_of(&students::modules().collect()).ok()?;
    Some(format!("your own unit tests run with: {}", unit_test_command(&files, filters)?))
}

/// The command for the student's own unit tests that one of `filters` matches. Cargo runs them only for a named
/// package.
fn unit_test_command(files: &[SourceFile], filters: &[String]) -> Option<String> {
    files.iter().find_map(|SourceFile { path, text }| {
        let names =
            || text.split("#[test]").skip(1).filter_map(|rest| rest.split_once("fn ")?.1.split('(').next());
        let is_match = |filter: &&String| {
            let last = filter.rsplit("::").next().unwrap_or_default();
            names().any(|name| name.contains(last) || text.contains(&format!("mod {last} ")))
        };
        Some(format!("cargo test -p {} {}", path.split('/').next()?, filters.iter().find(is_match)?))
    })
}

/// Runs one test and prints its report. The grade is not saved, because nextest runs many such processes at once.
fn run_for_nextest(
    catalog: &Catalog,
    kit: &Kit,
    test: &Test,
    seeds: SeedRange,
    run_id: &str,
) -> Result<u8, Error> {
    ungraded::warn(kit);
    let binaries = build::once_per_run(catalog, kit, test, run_id)?;
    let grades = runner::all(&[test], &binaries, |_| seeds, |_| {})?;
    for grade in &grades.0 {
        match grade.failure() {
            Some(failure) => put(format_args!(
                "{}\nFor your points and the next step, run `cargo test {}`.\n",
                failure.report,
                test.stage()
            )),
            None => put(show::grade_line(grade)),
        }
    }
    verdict(&grades)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::students::sample_catalog;

    fn parse(line: &str) -> Result<Arguments, clap::Error> {
        Arguments::try_parse_from(["grade"].into_iter().chain(line.split_whitespace()))
    }

    fn selected(catalog: &Catalog, line: &str) -> Result<Vec<String>, String> {
        let tests = parse(line).unwrap().select(catalog).map_err(|error| error.to_string())?;
        Ok(tests.iter().map(|test| test.id.clone()).collect())
    }

    fn stages(catalog: &Catalog, line: &str) -> String {
        let ids = selected(catalog, line).unwrap();
        let mut stages: Vec<&str> = ids.iter().map(|id| &id[..2]).collect();
        stages.dedup();
        stages.join(" ")
    }

    #[test]
    fn the_catalogue_decides_which_stages_run() {
        let mut catalog = sample_catalog();
        assert_eq!(stages(&catalog, ""), "2a 2b 2c 2d 3a 3b");
        for stage in &mut catalog.stages {
            stage.is_optional = stage.id == "2d" || (stage.is_optional && stage.lab() != "4");
        }
        assert_eq!(stages(&catalog, "--quiet"), "2a 2b 2c 3a 3b 4a 4b 4c");
        assert_eq!(stages(&catalog, "--list --format terse"), "2a 2b 2c 3a 3b 4a 4b 4c");
        assert_eq!(stages(&catalog, "--list --format terse --ignored"), "");
    }

    #[test]
    fn names_select_stages_and_tests_in_course_order() {
        let catalog = sample_catalog();
        assert_eq!(stages(&catalog, "2A"), "2a");
        assert_eq!(stages(&catalog, "4a 2b"), "2b 4a");
        assert_eq!(stages(&catalog, "stage_2 --skip 2b --nocapture --test-threads=1"), "2a 2c 2d");
        for line in ["2a::vote_table", "vote_table", "--exact stage_2a::vote_table --show-output"] {
            assert_eq!(selected(&catalog, line).unwrap(), ["2a::vote_table"]);
        }
    }

    #[test]
    fn the_options_of_editors_do_not_change_the_selection() {
        for line in [
            "-Z unstable-options --format=json --show-output 2a",
            "--show-output --nocapture 2a --format json -Zunstable-options --report-time --show-output",
            "--color always --include-ignored --test -q --shuffle-seed 3 --fail-fast 2a",
        ] {
            assert_eq!(stages(&sample_catalog(), line), "2a", "{line}");
        }
        assert!(parse("--seeds 5").is_err());
    }

    #[test]
    fn the_thread_option_takes_a_positive_number() {
        assert_eq!(parse("--test-threads 1").unwrap().test_threads, NonZero::new(1));
        assert!(parse("--test-threads 0").is_err());
    }

    #[test]
    fn part_of_a_name_prefers_required_stages() {
        let catalog = sample_catalog();
        assert_eq!(stages(&catalog, "stage_3"), "3a 3b");
        assert_eq!(stages(&catalog, "stage_4"), "4a 4b 4c");
    }

    #[test]
    fn a_name_that_matches_nothing_is_refused() {
        let catalog = sample_catalog();
        for line in ["2x", "2a 2x", "--exact vote_table"] {
            let error = selected(&catalog, line).unwrap_err();
            assert!(error.starts_with("there is no stage or test called"), "{line}: {error}");
        }
    }

    #[test]
    fn a_filter_for_a_students_unit_test_gets_its_command() {
        let text = "fn vote() {}\nmod tests {\n#[test]\n#[should_panic]\nfn my_log_is_cut() {}\n}".into();
        let files = [SourceFile { path: "labkv/src/server.rs".into(), text }];
        for (filter, is_own) in
            [("my_log", true), ("server::tests::my_log_is_cut", true), ("tests", true), ("vote", false)]
        {
            assert_eq!(
                unit_test_command(&files, &[filter.into()]),
                is_own.then(|| format!("cargo test -p labkv {filter}"))
            );
        }
    }
}
