//! The content of the screen of `cargo lab watch`, and its text in a file or a pipe.

use labgrading::{Stage, Test};
use labtrace::report::Report;

use super::changes;
use crate::run::next_step::{WayOn, failure, offer_stages};
use crate::run::status::{Changes, Statuses};
use crate::terminal::{BAD, DULL, GOOD, STRONG, clipped, fitted, painted, rendered};

/// The maximum number of changed tests to list.
const CHANGES_SHOWN: usize = 4;

/// The number of rows above a report that warnings may take.
const WARNING_ROWS: usize = 6;

const OUTDATED: &str = "Outdated: this is from before your last save. Your new code is being graded.";

/// Everything in it is about the current code, except for an outdated body and `expected`.
pub(crate) struct WatchScreen<'a> {
    /// The stage to work on, and a test of the task.
    pub(crate) stage: &'a Stage,
    pub(crate) task: Option<&'a Test>,
    /// The test that the body is about.
    pub(crate) focus: Option<&'a Test>,
    /// The tests that are being graded.
    pub(crate) scope: Vec<&'a Test>,
    /// One line about the failures in other stages.
    pub(crate) also_failing: Option<String>,
    /// One line about the unconfirmed fixes, unless the body names them.
    pub(crate) unconfirmed: Option<String>,
    pub(crate) long_run: Option<LongRun>,
    pub(crate) way_on: Option<WayOn<'a>>,
    pub(crate) grades: Statuses,
    /// The same, with outdated grades for the tests that are about to run.
    pub(crate) expected: Statuses,
    /// True if the stage is under way, and its long tests wait for its checkpoints.
    pub(crate) do_long_tests_wait: bool,
    /// Warnings about real clocks, threads and locks.
    pub(crate) warnings: Vec<String>,
    /// The compiler's first warning about a finished function.
    pub(crate) compiler_warning: Option<String>,
    pub(crate) changes: Changes,
    /// The optional stages that the student can start now, each with a digit.
    pub(crate) offers: Vec<&'a Stage>,
    /// One line above a report.
    pub(crate) banner: Option<String>,
    pub(crate) body: WatchBody,
    pub(crate) is_outdated: bool,
}

/// How far the long run has got.
pub(crate) struct LongRun {
    /// Its stages, or its test.
    pub(crate) subject: String,
    /// The seeds of the test that has passed the fewest, as `--seeds` counts them.
    pub(crate) passed: u64,
    /// The number of seeds that confirm a fix, if that is its purpose.
    pub(crate) needed: Option<u64>,
}

impl LongRun {
    pub(crate) fn line(&self, is_running: bool) -> String {
        let LongRun { subject, passed, needed } = self;
        let state = if is_running { "Trying more seeds of" } else { "Stopped trying seeds of" };
        match needed {
            Some(needed) => format!("{state} {subject}: {passed} of {needed} have passed."),
            None => format!("{state} {subject}: each test has passed at least {passed}."),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum WatchBody {
    /// Why the code cannot be run: usually the compiler's errors.
    Error(String),
    Report(Report),
    Guidance(String),
}

impl WatchBody {
    pub(crate) fn laid_out(&self, width: usize) -> String {
        match self {
            // A report leaves its commands for the terminal to wrap, but the interactive screen would cut them off.
            WatchBody::Report(report) => fitted(&rendered(report, width), width),
            WatchBody::Error(text) => super::compiler_errors::laid_out(text, width),
            WatchBody::Guidance(text) => fitted(text, width),
        }
    }
}

impl WatchScreen<'_> {
    /// The main pane of the interactive screen. `body` is the body's layout for this `width`.
    pub(crate) fn text(&self, body: &str, width: usize) -> String {
        let warnings =
            String::from_iter(self.warnings.iter().map(|warning| format!("warning: {warning}\n\n")));
        let has_task =
            matches!(self.body, WatchBody::Guidance(_)) && self.task.is_some() && self.focus.is_some();
        let book = if has_task { "\n\nPress b to read this part of the book." } else { "" };
        let offer =
            |(key, stage): (u8, &&Stage)| format!("\n  {key}  {} {}", stage.id.to_uppercase(), stage.title);
        let offers = match String::from_iter((1..=9).zip(&self.offers).map(offer)) {
            list if list.is_empty() => list,
            list => format!("\n\nTo start an optional stage, press its number:{list}"),
        };
        let main = self.with_banner(body, width).trim_end().to_owned() + book + &offers;
        let warnings = fitted(&warnings, width);
        // A failure must stay on the first screen.
        let room = match self.body {
            WatchBody::Report(_) => WARNING_ROWS,
            _ if self.focus.is_some_and(|test| failure(&self.grades, test).is_some()) => 0,
            _ => usize::MAX,
        };
        if warnings.lines().count() <= room {
            return warnings + &main;
        }
        format!("There are warnings below. Press End to read them.\n{main}\n\n{}", warnings.trim_end())
    }

    fn with_banner(&self, body: &str, width: usize) -> String {
        let banner = if self.is_outdated { Some(OUTDATED) } else { self.banner.as_deref() };
        let warning = self.compiler_warning.as_ref().map(|warning| format!("warning: {warning}"));
        let lines = [warning.as_deref(), self.unconfirmed.as_deref(), banner].into_iter().flatten();
        lines.map(|line| clipped(line, width) + "\n").collect::<String>() + body
    }

    pub(super) fn waiting(&self) -> Option<String> {
        self.do_long_tests_wait.then(|| "Long tests run once all tasks pass".into())
    }

    /// Such as `3 of 18 tests pass, 3 points, 12 still to run`.
    fn tally(&self) -> String {
        let grades = &self.grades;
        let run = Vec::from_iter(self.scope.iter().filter(|test| grades.tests.contains_key(&test.id)));
        let passed = Vec::from_iter(run.iter().filter(|test| grades.has_passed(&test.id)));
        let judged = run.iter().filter(|test| grades.is_judged(&test.id)).count();
        let (points, left) =
            (passed.iter().map(|test| test.points).sum::<u32>(), self.scope.len() - run.len());
        let left = if left > 0 { format!(", {left} still to run") } else { String::new() };
        let style = if passed.len() == judged { GOOD } else { STRONG };
        painted(style, format!("{} of {judged} tests pass, {points} points{left}", passed.len()))
    }
}

pub(crate) fn watch_warnings(warnings: &[String]) -> String {
    warnings.iter().map(|warning| format!("{} {warning}\n", painted(DULL, "warning:"))).collect()
}

pub(crate) fn watched(screen: &WatchScreen<'_>) -> String {
    let heading = if matches!(screen.body, WatchBody::Error(_)) {
        painted(BAD, "cannot be run")
    } else {
        screen.tally()
    };
    // Without keys, another command makes the choice, which `watch` then follows.
    let command = |id: &str| format!("cargo lab test {id}");
    let way_on = screen.way_on.map(|way| way.describe(&command(&way.to.id)));
    let facts = [screen.also_failing.clone(), way_on, screen.waiting()];
    let facts: String = facts.into_iter().flatten().map(|fact| fact + "\n").collect();
    let offers = offer_stages(&screen.offers, command);
    format!(
        "{heading}\n{facts}{}{}\n{}\n{offers}\nPress q to quit. Saving a file reruns the tests.\n",
        watch_warnings(&screen.warnings),
        changes(&screen.changes, CHANGES_SHOWN, usize::MAX),
        screen.with_banner(&screen.body.laid_out(usize::MAX), usize::MAX).trim_end(),
    )
}
