//! The progress screen: one line per stage, followed by the tests of the current stage.

use std::fmt::Write as _;

use labgrading::{Catalog, Class, Stage, Test};

use crate::run::next_step;
use crate::run::saved_grades::{SavedGrade, SavedGrades};
use crate::terminal::{BAD, DULL, GOOD, STRONG, painted, wrapped};

/// The number of causes and tests that are listed for the current stage.
const SHOWN: usize = 5;

/// The columns at which test ids and titles begin.
const NAMES: usize = 15;
const TITLES: usize = 46;

/// Formats the progress for a terminal of this width, with the tests of the `current` stage.
pub(crate) fn status(
    catalog: &Catalog,
    last: &SavedGrades,
    current: Option<&Stage>,
    is_given: impl Fn(&Stage) -> bool,
    width: usize,
) -> String {
    let (counting, optional): (Vec<&Stage>, Vec<&Stage>) =
        catalog.stages.iter().partition(|stage| last.counts(stage));
    let mut text: String =
        counting.into_iter().map(|stage| line(catalog, last, stage, is_given(stage))).collect();
    for Stage { id, title, .. } in optional {
        let begin = painted(DULL, format!("optional: cargo lab test {id}"));
        writeln!(text, "{}  {title:<30}  {begin}", id.to_uppercase())
            .expect("writing to a String cannot fail");
    }
    if let Some(stage) = current {
        text.push_str(&expanded(catalog, last, stage, width));
    }
    text
}

/// Formats the line for a stage.
fn line(catalog: &Catalog, last: &SavedGrades, stage: &Stage, is_given: bool) -> String {
    let judged: Vec<&Test> = catalog.tests_of(&stage.id).filter(|test| last.is_judged(&test.id)).collect();
    let passed: Vec<&&Test> = judged.iter().filter(|test| last.has_passed(&test.id)).collect();
    let possible: u32 = judged.iter().map(|test| test.points).sum();
    let scored: u32 = passed.iter().map(|test| test.points).sum();
    let heading = painted(STRONG, format!("{}  {:<30}", stage.id.to_uppercase(), stage.title));
    if passed.is_empty() && is_given {
        return format!("{heading}  {}\n", painted(DULL, "included in the kit"));
    }
    let points = format!("{scored}/{possible}");
    let tests = format!("{}/{} tests", passed.len(), judged.len());
    let tests = if passed.len() == judged.len() { painted(GOOD, tests) } else { tests };
    format!("{heading}  {points:>7} points  {tests}\n")
}

/// Tests that have not passed, probably for the same reason.
struct Open<'a> {
    tests: Vec<&'a Test>,
    last: Option<&'a SavedGrade>,
}

impl Open<'_> {
    /// Formats the lines for these tests, including the first test's title or failure.
    fn lines(&self, width: usize) -> String {
        let test = self.tests[0];
        let failure = self.last.filter(|last| last.class != Some(Class::NotStarted));
        let (word, words, column) = match (self.last, failure) {
            (None, _) => (painted(DULL, "not graded "), &test.title, TITLES),
            (_, None) => (painted(DULL, "not started"), &test.title, TITLES),
            (_, Some(failure)) => (painted(BAD, "FAIL       "), &failure.summary, NAMES),
        };
        let more = self.tests.len() - 1;
        let name = if more == 0 { test.id.clone() } else { format!("{} and {more} more", test.id) };
        let mut text = format!("  {word}  {name}");
        for (number, line) in wrapped(words, width.saturating_sub(column)).into_iter().enumerate() {
            let is_beside = number == 0 && column == TITLES && NAMES + name.len() < TITLES;
            let indent = if is_beside { TITLES - NAMES - name.len() } else { column };
            let end = if is_beside { "" } else { "\n" };
            write!(text, "{end}{:indent$}{line}", "").expect("writing to a String cannot fail");
        }
        text + "\n"
    }
}

/// The tests of a stage that have not passed, grouped by cause.
fn expanded(catalog: &Catalog, last: &SavedGrades, stage: &Stage, width: usize) -> String {
    let mut open: Vec<Open<'_>> = Vec::new();
    for test in next_step::open_tests(catalog, last, stage) {
        let last = last.tests.get(&test.id);
        let cause = |last: Option<&SavedGrade>| {
            last.filter(|last| last.class != Some(Class::NotStarted)).map(|last| last.cause.clone())
        };
        let alike = open.iter_mut().find(|open| cause(last).is_some() && cause(open.last) == cause(last));
        match alike {
            Some(open) => open.tests.push(test),
            None => open.push(Open { tests: vec![test], last }),
        }
    }
    let mut text = format!("\n{}\n", painted(STRONG, format!("{}, still to do", stage.id.to_uppercase())));
    text.extend(open.iter().take(SHOWN).map(|open| open.lines(width)));
    let more: usize = open.iter().skip(SHOWN).map(|open| open.tests.len()).sum();
    if more > 0 {
        writeln!(text, "  and {more} more; see tests/catalog.toml").expect("writing to a String cannot fail");
    }
    text
}
