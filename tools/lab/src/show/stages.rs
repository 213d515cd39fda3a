//! The progress screen: the stages, the open tests of the current stage, and the next step.
//!
//! It fits the terminal's height. The next step gets its room first, then the stages, then the tests.

use std::fmt::Write as _;

use labgrading::{Catalog, Class, Stage, Test};
use labtrace::report::wrap;

use crate::kit::FIRST_PAGE;
use crate::run::next_step::{self, Origin};
use crate::run::saved_grades::SavedFailure;
use crate::run::status::{Status, Statuses};
use crate::terminal::{BAD, DULL, GOOD, STRONG, Size, cut, fitted, painted};

/// The maximum number of causes and tests that are listed for the current stage.
const SHOWN: usize = 5;

/// The columns at which test ids and titles begin.
const NAMES: usize = 15;
const TITLES: usize = 46;

/// The rows taken by cargo's two lines and the shell's prompt.
const ROWS_TAKEN: usize = 3;

/// The rows that the stages leave free for a failing test.
const FAILURE_ROWS: usize = 6;

/// Formats the progress for a terminal of this size, with the tests of the `chosen` one's stage and the `next` step.
pub(crate) fn status(
    catalog: &Catalog,
    last: &Statuses,
    chosen: Option<&Test>,
    origin_of: impl Fn(&Stage) -> Origin,
    next: &str,
    size: Size,
) -> String {
    let current = chosen.and_then(|test| catalog.stage(test.stage()));
    let (counting, optional): (Vec<&Stage>, Vec<&Stage>) = catalog
        .stages
        .iter()
        .partition(|stage| last.counts(stage) || chosen.is_some_and(|test| test.stage() == stage.id));
    let is_first_run = last.tests.values().all(|status| *status.last() == Status::Assumed);
    let welcome = match current {
        Some(stage) if last.tests.is_empty() => welcome(catalog, stage),
        _ => String::new(),
    };
    let below = cut(&fitted(&format!("\n{welcome}{next}"), size.columns), size.rows / 2);
    let optional = fitted(&optional_lines(&optional, size.columns.min(Size::USUAL.columns)), size.columns);
    let room = size.rows.saturating_sub(ROWS_TAKEN + optional.lines().count() + below.lines().count());

    let has_failed = |stage: &Stage| {
        last.of_stage(&stage.id)
            .filter_map(Status::failure)
            .any(|failure| next_step::is_failure(failure.class))
    };
    let reserved = if current.is_some_and(has_failed) { FAILURE_ROWS } else { 0 };
    let (shown, folded) = fold(counting, current, room.saturating_sub(reserved));
    let mut stages = String::new();
    for stage in shown {
        let heading = format!("{}  {}", stage.id.to_uppercase(), stage.title);
        stages += &line(catalog, last, &heading, &[stage], origin_of(stage));
    }
    if !folded.is_empty() {
        let heading = format!("    {} other stages", folded.len());
        let is_own = |stage: &&Stage| !matches!(origin_of(stage), Origin::Kit | Origin::Answer);
        let own: Vec<&Stage> = folded.iter().copied().filter(is_own).collect();
        let outdated = own.iter().find(|stage| origin_of(stage) != Origin::Student);
        stages +=
            &line(catalog, last, &heading, &own, origin_of(outdated.or(own.first()).unwrap_or(&folded[0])));
    }

    let rest = Size { rows: room.saturating_sub(stages.lines().count()), ..size };
    let tests = chosen.filter(|_| !is_first_run).and_then(|test| expanded(catalog, last, test, rest));
    format!("{stages}{optional}{}{below}", tests.unwrap_or_default())
}

/// Says where to start reading. A course that starts at a later stage skips the book's first page.
fn welcome(catalog: &Catalog, stage: &Stage) -> String {
    let is_first = catalog.stages.first().is_some_and(|first| first.id == stage.id);
    let page = if is_first { FIRST_PAGE } else { &stage.chapter };
    format!(
        "Welcome to raftlab. Start by reading {page}\n`cargo lab book` opens it in your browser, and `cargo lab watch` guides you.\n\n"
    )
}

/// Lists the optional stages that have not been started.
fn optional_lines(stages: &[&Stage], width: usize) -> String {
    let Some(first) = stages.first() else { return String::new() };
    let names: Vec<String> =
        stages.iter().map(|stage| format!("{} {}", stage.id.to_uppercase(), stage.title)).collect();
    // A line breaks only between two stages.
    let mut lines = vec![format!("Optional (to start one: cargo lab test {}):", first.id)];
    for (number, name) in names.iter().enumerate() {
        match lines.last_mut().filter(|line| number > 0 && line.len() + name.len() + 2 <= width) {
            Some(line) => *line += &format!("  {name}"),
            None => lines.push(format!("  {name}")),
        }
    }
    lines.join("\n") + "\n"
}

/// Splits the stages into those nearest to `current`, which get a line each, and the rest, which share one.
fn fold<'a>(
    mut stages: Vec<&'a Stage>,
    current: Option<&Stage>,
    rows: usize,
) -> (Vec<&'a Stage>, Vec<&'a Stage>) {
    let rows = rows.max(2);
    let kept = if stages.len() <= rows { stages.len() } else { rows - 1 };
    let centre = current.and_then(|current| stages.iter().position(|stage| stage.id == current.id));
    let first = centre.unwrap_or(stages.len()).saturating_sub(kept / 2).min(stages.len() - kept);
    (stages.drain(first..first + kept).collect(), stages)
}

/// Formats the total score of `stages` as one line.
fn line(catalog: &Catalog, last: &Statuses, heading: &str, stages: &[&Stage], origin: Origin) -> String {
    let tests = stages.iter().flat_map(|stage| catalog.tests_of(&stage.id));
    let judged: Vec<&Test> = tests.filter(|test| last.is_judged(&test.id)).collect();
    let passed: Vec<&&Test> = judged.iter().filter(|test| last.has_passed(&test.id)).collect();
    let possible: u32 = judged.iter().map(|test| test.points).sum();
    let scored: u32 = passed.iter().map(|test| test.points).sum();
    let heading = painted(STRONG, format!("{heading:<34}"));
    let remark = match origin {
        Origin::Kit if passed.is_empty() => painted(DULL, "  included in the kit"),
        Origin::Answer => painted(DULL, "  from the answer"),
        Origin::Outdated => painted(DULL, "  outdated"),
        Origin::PartlyRun => painted(DULL, "  partly run"),
        _ => String::new(),
    };
    if passed.is_empty() && matches!(origin, Origin::Kit | Origin::Answer) {
        return format!("{heading}{remark}\n");
    }
    let points = format!("{scored}/{possible}");
    let tests = format!("{}/{} tests", passed.len(), judged.len());
    let tests = if passed.len() == judged.len() { painted(GOOD, tests) } else { tests };
    format!("{heading}  {points:>7} points  {tests}{remark}\n")
}

/// Tests that have not passed, probably for the same reason.
struct Open<'a> {
    tests: Vec<&'a Test>,
    last: Option<&'a SavedFailure>,
}

impl Open<'_> {
    /// Formats the lines for these tests, including the first test's title or failure.
    fn lines(&self, width: usize) -> String {
        let test = self.tests[0];
        let failure = self.last.filter(|last| last.class != Class::NotStarted);
        let (word, words, column) = match (self.last, failure) {
            (None, _) => (painted(DULL, "not graded "), &test.title, TITLES),
            (_, None) => (painted(DULL, "not started"), &test.title, TITLES),
            (_, Some(failure)) => (painted(BAD, "FAIL       "), &failure.summary, NAMES),
        };
        let more = self.tests.len() - 1;
        let name = if more == 0 { test.id.clone() } else { format!("{} and {more} more", test.id) };
        let mut text = format!("  {word}  {name}");
        for (number, line) in wrap(words, width.saturating_sub(column)).into_iter().enumerate() {
            let is_beside = number == 0 && column == TITLES && NAMES + name.len() < TITLES;
            let indent = if is_beside { TITLES - NAMES - name.len() } else { column };
            let end = if is_beside { "" } else { "\n" };
            write!(text, "{end}{:indent$}{line}", "").expect("writing to a String cannot fail");
        }
        text + "\n"
    }
}

/// The open tests of the `chosen` one's stage, starting with it and grouped by cause; `None` if not even one fits in `room`.
fn expanded(catalog: &Catalog, last: &Statuses, chosen: &Test, room: Size) -> Option<String> {
    let stage = catalog.stage(chosen.stage())?;
    let mut tests: Vec<&Test> = catalog.tests_of(&stage.id).filter(|test| last.is_open(&test.id)).collect();
    tests.sort_by_key(|test| test.id != chosen.id);
    let mut open: Vec<Open<'_>> = Vec::new();
    for test in tests {
        let last = last.failure(&test.id);
        let cause = |last: Option<&SavedFailure>| {
            last.filter(|last| last.class != Class::NotStarted).map(|last| last.cause.clone())
        };
        let alike = open.iter_mut().find(|open| cause(last).is_some() && cause(open.last) == cause(last));
        match alike {
            Some(open) => open.tests.push(test),
            None => open.push(Open { tests: vec![test], last }),
        }
    }
    let heading = painted(STRONG, format!("{}, still to do", stage.id.to_uppercase()));
    let list = |shown: usize| {
        let mut text = format!("\n{heading}\n");
        text.extend(open.iter().take(shown).map(|open| open.lines(room.columns)));
        let more: usize = open.iter().skip(shown).map(|open| open.tests.len()).sum();
        if more > 0 {
            writeln!(text, "  and {more} more; see tests/catalog.toml")
                .expect("writing to a String cannot fail");
        }
        text
    };
    (1..=SHOWN).rev().map(list).find(|text| text.lines().count() <= room.rows)
}
