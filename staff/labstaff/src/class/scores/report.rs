//! The output of scoring: one submission's grade, with the facts that explain it.

use lab::run::grade::NotJudged;
use serde::{Deserialize, Serialize};

use super::corrections::{Adjustment, Corrections};
use super::deduction::{Deduction, penalty};
use crate::class::intake::files::Moved;
use crate::class::verdicts::facts::{Facts, Left};
use crate::class::verdicts::outcome::Status;
use crate::class::verdicts::unscored::{Earns, Score, Unscored, Verdicts};
use crate::stderr::shortened;

/// The summary's entry for one submission.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Report {
    #[serde(flatten)]
    pub(crate) facts: Facts,
    /// The grade, from which every screen and export derives. `None` if it was skipped, or if a test has neither a verdict nor a decision.
    pub(crate) points: Option<u32>,
    #[serde(flatten)]
    pub(crate) deduction: Deduction,
    #[serde(default, skip_serializing_if = "Corrections::is_empty")]
    pub(crate) corrections: Corrections,
    /// These four are the [`Verdicts`], with the weights applied.
    pub(crate) max_points: u32,
    pub(crate) not_judged: NotJudged,
    pub(crate) stages: Vec<Score>,
    pub(crate) tests: Vec<Score>,
}

impl Report {
    /// The grade with a `deduction`, but without corrections.
    pub(crate) fn of(unscored: &Unscored, deduction: Deduction) -> Report {
        let Verdicts { tests, stages, max_points, not_judged } = unscored.verdicts.clone();
        let facts = unscored.facts.clone();
        let corrections = Corrections::default();
        let mut report =
            Report { facts, points: None, deduction, corrections, max_points, not_judged, stages, tests };
        report.update_grade();
        report
    }

    /// Replaces the adjustments.
    pub(crate) fn adjust(&mut self, adjustments: Vec<Adjustment>) {
        self.corrections.adjustments = if self.has_score() { adjustments } else { Vec::new() };
        self.update_grade();
    }

    fn update_grade(&mut self) {
        self.points = self.adjusted().map(|points| points.clamp(0, self.max_points.into()) as u32);
    }

    /// The points after penalties and adjustments.
    fn adjusted(&self) -> Option<i64> {
        let adjustments = self.corrections.adjustments.iter().map(|adjustment| i64::from(adjustment.points));
        self.earned().map(|points| {
            i64::from(points - penalty(points, self.deduction.percent_off)) + adjustments.sum::<i64>()
        })
    }

    /// How far the adjustments lead above the maximum or, if negative, below zero.
    pub(crate) fn excess(&self) -> i64 {
        self.adjusted().map_or(0, |points| points - points.clamp(0, self.max_points.into()))
    }

    /// False if exports give it no score.
    pub(crate) fn has_score(&self) -> bool {
        self.points.is_some() && self.facts.status != Status::NothingToGrade
    }

    pub(crate) fn test(&self, id: &str) -> Option<&Score> {
        self.tests.iter().find(|test| test.id == id)
    }

    /// The points before penalties.
    pub(crate) fn earned(&self) -> Option<u32> {
        self.tests.iter().map(|test| test.points).sum()
    }

    /// The points of all tests, including those that do not apply to the submission.
    pub(crate) fn full_points(&self) -> u32 {
        self.max_points + self.not_judged.points
    }

    /// True if the grade is out of fewer points than the rest of the class has.
    pub(crate) fn is_scaled(&self) -> bool {
        self.has_score() && self.not_judged.points > 0
    }

    /// The tests that keep the submission from having a score.
    pub(crate) fn undecided(&self) -> Vec<&Score> {
        self.tests
            .iter()
            .filter(|test| self.facts.status.awaits_decision() && test.points.is_none())
            .collect()
    }

    /// Says how many tests have no place in the maximum, and why. It names no test, because some are hidden.
    pub(crate) fn describe_excluded(&self) -> Option<String> {
        if self.tests.iter().all(|test| test.counts() || test.is_unchecked()) {
            return self.not_judged.describe();
        }
        let NotJudged { tests, points } = self.not_judged;
        Some(format!("the maximum excludes {} without a verdict, worth {points}", count_tests(tests)))
    }

    /// Says what a settlement has given to tests that count. It names no test either.
    pub(crate) fn describe_settled(&self) -> Option<String> {
        let is_settled =
            |test: &&Score| test.settled.is_some() && test.counts() && !self.corrections.is_waived(&test.id);
        let settled: Vec<&Score> = self.tests.iter().filter(is_settled).collect();
        let points = if settled.first()?.settled == Some(Earns::Full) { "full" } else { "no" };
        Some(format!("the staff gave {points} points for {} without a verdict", count_tests(settled.len())))
    }

    /// The status and the note.
    pub(crate) fn describe(&self) -> String {
        format!("{}{}", self.facts.status.describe(), self.remarks())
    }

    /// The score, as points out of the maximum.
    pub(crate) fn out_of(&self) -> String {
        out_of(self.points, self.max_points)
    }

    pub(crate) fn grade(&self) -> String {
        grade_text(self.facts.status, self.points, self.max_points)
    }

    /// Describes the submission in one line.
    pub(crate) fn line(&self) -> String {
        let points = out_of(self.points, self.max_points);
        format!(
            "{}: {points} points, {}{}",
            self.facts.name,
            self.facts.status.describe(),
            self.short_remarks()
        )
    }

    /// The remarks for a row of the table. The reasons for skipping are too long, and follow below it.
    pub(crate) fn short_remarks(&self) -> String {
        if self.facts.status == Status::Skipped { String::new() } else { self.remarks() }
    }

    /// The note and the ignored files, for display after the status.
    fn remarks(&self) -> String {
        let corrections = self.corrections.describe();
        let failures = self.tests.iter().filter_map(|test| Some((&*test.id, test.class?)));
        let note = self.corrections.shown_note(&self.facts.note, failures);
        let settled = self.describe_settled().unwrap_or_default();
        let excluded = self.describe_excluded().unwrap_or_default();
        let notes: Vec<&str> = [&*note, &*self.deduction.taken_off, &corrections, &settled, &excluded]
            .into_iter()
            .filter(|note| !note.is_empty())
            .collect();
        let mut remarks = if notes.is_empty() { String::new() } else { format!(": {}", notes.join("; ")) };
        if !self.facts.look_at.is_empty() {
            let lines: Vec<String> = self
                .facts
                .look_at
                .iter()
                .map(|look| format!("{}:{} ({})", look.path, look.line, look.what))
                .collect();
            remarks.push_str(&format!("; look at {}", shortened(&lines)));
        }
        let moved: Vec<String> = self.facts.moved.iter().filter_map(Moved::remark).collect();
        if !moved.is_empty() {
            remarks.push_str(&format!("; used {}", shortened(&moved)));
        }
        if !self.facts.ignored.is_empty() {
            let names: Vec<String> = self.facts.ignored.iter().map(Left::describe).collect();
            remarks.push_str(&format!("; ignored {}", shortened(&names)));
        }
        remarks
    }
}

pub(crate) fn count_tests(count: usize) -> String {
    format!("{count} {}", if count == 1 { "test" } else { "tests" })
}

/// Converts a grade to a scale that ends at `maximum`, rounded to two decimals.
pub(crate) fn scale(points: u32, max_points: u32, maximum: f64) -> f64 {
    (f64::from(points) / f64::from(max_points) * maximum * 100.0).round() / 100.0
}

/// A grade, for comparisons. Exports give no score to a submission with nothing to grade, which differs from 0.
pub(crate) fn grade_text(status: Status, points: Option<u32>, max_points: u32) -> String {
    match status {
        Status::NothingToGrade => status.describe().into(),
        _ => out_of(points, max_points),
    }
}

pub(crate) fn out_of(points: Option<u32>, max_points: u32) -> String {
    match points {
        Some(points) => format!("{points}/{max_points}"),
        None => format!("?/{max_points}"),
    }
}
