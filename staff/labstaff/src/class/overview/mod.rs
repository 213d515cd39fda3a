//! The staff's overview of a class: which tests fail, which rules are violated, and how far students have got.

mod book;
mod excerpt;
mod page;
pub(crate) mod table;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use labgrading::{Class, Test};

pub(crate) use self::book::Book;
pub(super) use self::page::is_page;
use super::feedback::{Reason, losses};
use super::results_folder::details::Details;
use super::scores::report::Report;
use super::verdicts::control::Control;
use super::verdicts::outcome::Status;
use super::verdicts::unscored::Score;

/// The page's file name in the results folder.
pub(super) const PAGE: &str = "class.html";

/// The file name of its view for a lecture, without names, adjustments or links to submissions.
pub(super) const PROJECTOR_PAGE: &str = "class-projector.html";

/// The verdicts of a class on one test.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Tally {
    pub(super) passed: usize,
    pub(super) failed: usize,
    pub(super) unfinished: usize,
}

impl Tally {
    fn add(&mut self, score: &Score) {
        match score.class {
            None => self.passed += usize::from(score.has_passed()),
            Some(Class::NotStarted) => self.unfinished += 1,
            Some(Class::NotJudged | Class::KitFault) => {}
            Some(_) => self.failed += 1,
        }
    }

    pub(super) fn total(self) -> usize {
        self.passed + self.failed + self.unfinished
    }
}

/// The tally of each test, in the order in which they ran.
pub(super) fn tallies(reports: &[Report]) -> Vec<(&Score, Tally)> {
    let (mut places, mut tallies) = (BTreeMap::new(), Vec::new());
    for score in reports.iter().flat_map(|report| &report.tests) {
        let place = *places.entry(&score.id).or_insert_with(|| {
            tallies.push((score, Tally::default()));
            tallies.len() - 1
        });
        tallies[place].1.add(score);
    }
    tallies
}

/// How many submissions have each status.
pub(super) fn count_statuses(reports: &[Report]) -> String {
    let counts: Vec<String> = [
        Status::Graded,
        Status::DoesNotCompile,
        Status::NotAllowed,
        Status::NothingToGrade,
        Status::Skipped,
        Status::KitTrouble,
        Status::Unchecked,
    ]
    .into_iter()
    .map(|status| (status, reports.iter().filter(|report| report.facts.status == status).count()))
    .filter(|(_, count)| *count > 0)
    .map(|(status, count)| match status {
        Status::Graded => format!("{count} graded"),
        other => format!("{}: {count}", other.describe()),
    })
    .collect();
    counts.join("; ")
}

const PASSES: &str = "passes every test that counts";

/// The submissions that violate one rule.
#[derive(Default)]
struct Violations {
    rule_id: Option<String>,
    points_lost: u32,
    tests: BTreeSet<String>,
    examples: Vec<Example>,
}

struct Example {
    submission: String,
    /// The number of the section in its feedback.
    section: usize,
    diagram: Option<String>,
    /// True if the rule is that of its first failed test. Later failures may be consequences of that one.
    is_first: bool,
}

/// What the page needs from the details of each result, which are too large to keep.
pub(super) struct Overview<'a> {
    book: &'a Book<'a>,
    /// The tests that the reference fails. They say nothing about the class.
    suspect: BTreeSet<&'a str>,
    titles: BTreeMap<String, String>,
    /// By the rule's text.
    rules: BTreeMap<String, Violations>,
    /// The first failure of each submission, by its [`Overview::position`], with the ID of one such test.
    first_failures: BTreeMap<(usize, u32), (String, Tally)>,
    /// The names of all other submissions, by their outcome.
    others: BTreeMap<&'static str, Vec<String>>,
}

impl<'a> Overview<'a> {
    pub(super) fn new(book: &'a Book<'a>, control: &'a Control) -> Overview<'a> {
        let (titles, rules, first_failures) = Default::default();
        Overview {
            book,
            suspect: control.failed_tests(),
            titles,
            rules,
            first_failures,
            others: BTreeMap::new(),
        }
    }

    pub(super) fn add(&mut self, name: &str, report: &Report, details: &Details) {
        if report.facts.status != Status::Graded {
            return self.others.entry(report.facts.status.describe()).or_default().push(name.into());
        }
        for test in details.tests.iter().filter(|test| !test.title.is_empty()) {
            self.titles.entry(test.id.clone()).or_insert_with(|| test.title.clone());
        }
        let mut losses = losses(report, details);
        let is_built = losses.iter().all(|loss| loss.reason != Reason::NotRun);
        for loss in &mut losses {
            let is_verdict = !matches!(loss.reason, Reason::NotRun | Reason::Waived | Reason::Settled);
            loss.tests.retain(|(score, _)| is_verdict && !self.suspect.contains(&*score.id));
        }
        let failures = losses.iter().flat_map(|loss| &loss.tests).map(|(score, _)| *score);
        let order = |score: &&Score| {
            let test = self.book.catalog.test(&score.id);
            (self.position(score).0, test.map_or((u32::MAX, false), Test::task_order))
        };
        let Some(first) = failures.min_by_key(order) else {
            let lacks_verdict = |test: &Score| {
                (test.settled.is_some() || !test.counts()) && !report.corrections.is_waived(&test.id)
            };
            let outcome = if !is_built {
                "a later lab does not compile"
            } else if report.tests.iter().any(lacks_verdict) {
                "fails no test, but some have no verdict"
            } else {
                PASSES
            };
            return self.others.entry(outcome).or_default().push(name.into());
        };
        let position = self.position(first);
        self.first_failures
            .entry(position)
            .or_insert_with(|| (first.id.clone(), Tally::default()))
            .1
            .add(first);
        for (section, loss) in (1..).zip(&losses).filter(|(_, loss)| !loss.tests.is_empty()) {
            let (Reason::Violation(rule) | Reason::Failure(rule)) = loss.reason else { continue };
            let (violations, tests) = (self.rules.entry(rule.into()).or_default(), || {
                loss.tests.iter().filter_map(|(_, test)| *test)
            });
            violations.rule_id =
                violations.rule_id.take().or_else(|| tests().find_map(|test| test.rule_id.clone()));
            violations.points_lost += loss.points();
            violations.tests.extend(tests().map(|test| test.id.clone()));
            violations.examples.push(Example {
                submission: name.into(),
                section,
                diagram: tests().find_map(|test| details.diagram(test)),
                is_first: tests().any(|test| test.id == first.id),
            });
        }
    }

    /// The place of a test in the course: its stage and its task. A stage's end-to-end tests come last.
    fn position(&self, score: &Score) -> (usize, u32) {
        let catalog = self.book.catalog;
        let stage = catalog.stages.iter().position(|stage| stage.id == score.stage());
        (
            stage.unwrap_or(usize::MAX),
            catalog.test(&score.id).and_then(|test| test.owning_task).unwrap_or(u32::MAX),
        )
    }
}
