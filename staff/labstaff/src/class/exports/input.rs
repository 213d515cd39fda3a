//! A submission's results, as the formats need them.

use std::collections::BTreeSet;

use lab::run::grade::NotJudged;
use labgrading::Class;
use serde::Deserialize;

use crate::class::results_folder::details::Run;
use crate::class::results_folder::result_file::ResultFile;
use crate::class::scores::corrections::Corrections;
use crate::class::scores::deduction::penalty;
use crate::class::scores::report::scale;
use crate::class::verdicts::facts::Left;
use crate::class::verdicts::hidden_seeds;
use crate::class::verdicts::unscored::Earns;

/// The results of a submission, as written by `cargo lab grade`.
#[derive(Debug, Deserialize)]
pub(super) struct Graded {
    pub(super) name: String,
    /// For example, `graded` or `does-not-compile`.
    pub(super) status: String,
    pub(super) note: String,
    /// The reason for a deduction; empty if there was none.
    #[serde(default)]
    taken_off: String,
    #[serde(default)]
    percent_off: u32,
    #[serde(default)]
    pub(super) corrections: Corrections,
    /// Whose earlier labs the tests ran on.
    ran_on: Option<String>,
    #[serde(default)]
    pub(super) ignored: Vec<Left>,
    /// The grade, after any deduction. `None` if it was skipped, or awaits a decision.
    pub(super) points: Option<u32>,
    /// The points of the tests that apply to the submission.
    pub(super) max_points: u32,
    #[serde(default)]
    not_judged: NotJudged,
    /// What the report says about the tests that a settlement has given points, and about those outside the maximum.
    #[serde(skip)]
    settled: Option<String>,
    #[serde(skip)]
    excluded: Option<String>,
    /// True if the staff have yet to decide what its tests without a verdict earn.
    #[serde(skip)]
    pub(super) awaits_decision: bool,
    pub(super) stages: Vec<StageResult>,
    pub(super) tests: Vec<TestResult>,
    /// The compiler errors, or the reason the submission was rejected.
    #[serde(default)]
    pub(super) errors: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct StageResult {
    pub(super) id: String,
    pub(super) points: Option<u32>,
}

/// A test result. If the submission was not run, only the points are known.
#[derive(Debug, Deserialize)]
pub(super) struct TestResult {
    pub(super) id: String,
    #[serde(default)]
    pub(super) title: String,
    pub(super) points: Option<u32>,
    /// 0 if the test does not apply to the submission, or only gives feedback.
    pub(super) max_points: u32,
    class: Option<Class>,
    settled: Option<Earns>,
    #[serde(default)]
    pub(super) passed: bool,
    #[serde(default)]
    report: Option<String>,
    #[serde(default)]
    hidden: bool,
    /// True if the grader saw it fail on a hidden seed. Older results lack this.
    on_hidden_seed: Option<bool>,
    failed_seed: Option<u64>,
    #[serde(default)]
    seeds: Vec<Run>,
    /// True if `report` only says that the real one is withheld.
    #[serde(skip)]
    pub(super) is_withheld: bool,
}

impl Graded {
    /// What a result shows. A waived test then counts as passed, because most formats have no third verdict.
    pub(super) fn of(file: &ResultFile) -> Option<Graded> {
        let mut graded = Graded::deserialize(&file.json).ok()?;
        let failures = graded.tests.iter().filter_map(|test| Some((&*test.id, test.class?)));
        graded.note = graded.corrections.shown_note(&graded.note, failures);
        graded.settled = file.shown.describe_settled();
        graded.excluded = file.shown.describe_excluded();
        graded.awaits_decision = file.shown.facts.status.awaits_decision();
        for test in &mut graded.tests {
            if graded.corrections.is_waived(&test.id) {
                test.passed = true;
                test.report = Some("Waived by the course staff.".into());
            } else if let Some(earns) = test.settled {
                test.passed = earns == Earns::Full;
                test.report = Some("This test has no verdict. The course staff decided its points.".into());
            }
        }
        Some(graded)
    }

    /// Replaces the reports that would give away a hidden test or a hidden seed. Returns their number. The catalogue now
    /// hides the tests in `hidden`, whatever it said when they were graded.
    pub(super) fn withhold_hidden(&mut self, hidden: &BTreeSet<String>) -> usize {
        let mut withheld = 0;
        for test in self.tests.iter_mut().filter(|test| !test.passed && test.report.is_some()) {
            let (Some(class), None) = (test.class, &test.settled) else { continue };
            let id = &test.id;
            let why = match test.on_hidden_seed {
                _ if test.hidden || hidden.contains(id) => {
                    "This test is hidden, so its report is withheld.".into()
                }
                Some(true) => format!(
                    "It failed on a hidden seed, so its report is withheld. To find such a run:\n  \
                     cargo lab test {id} --seeds 1000"
                ),
                None if test.may_name_hidden_seed() => {
                    "Its report may name a hidden seed, so it is withheld.".into()
                }
                _ => continue,
            };
            test.report = Some(format!("FAIL {id}  ({class})\n{why}\n"));
            test.is_withheld = true;
            withheld += 1;
        }
        withheld
    }

    /// The points that penalties have taken, and those that adjustments have added, before any scaling.
    pub(super) fn penalty_and_adjustment(&self) -> Option<(u32, i64)> {
        self.score()?;
        let earned = self.tests.iter().filter_map(|test| test.points).sum();
        let penalty = penalty(earned, self.percent_off);
        Some((penalty, i64::from(self.points?) - i64::from(earned - penalty)))
    }

    /// True if late days or attempts have cost it points.
    pub(super) fn has_penalty(&self) -> bool {
        self.penalty_and_adjustment().is_some_and(|(penalty, _)| penalty > 0)
    }

    /// The tests that apply to the submission; none if it has no score.
    pub(super) fn judged(&self) -> impl Iterator<Item = &TestResult> {
        self.tests.iter().filter(|test| Earns::counts(test.settled, test.class) && self.score().is_some())
    }

    /// The grade as a fraction of the maximum. `None` if nothing was graded, which is different from zero.
    pub(super) fn share(&self) -> Option<f64> {
        let points = self.points.filter(|_| self.status != "nothing-to-grade" && self.max_points > 0)?;
        Some(f64::from(points) / f64::from(self.max_points))
    }

    /// The points of all tests, including those that do not apply to the submission.
    pub(super) fn full_points(&self) -> u32 {
        self.max_points + self.not_judged.points
    }

    /// True if the submission was scored out of fewer points than the rest of the class.
    pub(super) fn is_scaled(&self) -> bool {
        self.not_judged.points > 0 && self.points.is_some()
    }

    /// The grade on a scale that ends at `maximum`, rounded to two decimals.
    pub(super) fn scaled(&self, maximum: f64) -> Option<f64> {
        self.share().and(self.points).map(|points| scale(points, self.max_points, maximum))
    }

    /// The grade out of [`Graded::full_points`].
    pub(super) fn score(&self) -> Option<f64> {
        self.scaled(self.full_points().into())
    }

    /// The note, and the reasons for any deduction or scaling.
    pub(super) fn remark(&self) -> String {
        let scaling = self.excluded.clone().filter(|_| self.not_judged.points > 0).map(|why| {
            let Some((points, score)) = self.points.zip(self.score()) else { return why };
            format!("{points}/{} is scaled to {score}/{}: {why}", self.max_points, self.full_points())
        });
        self.joined(&self.note, scaling)
    }

    fn joined(&self, note: &str, scaling: Option<String>) -> String {
        let notes = [
            note,
            &*self.taken_off,
            &self.corrections.describe(),
            self.settled.as_deref().unwrap_or_default(),
            scaling.as_deref().unwrap_or_default(),
        ];
        notes.into_iter().filter(|note| !note.is_empty()).collect::<Vec<_>>().join("; ")
    }

    /// The reason for the score or for its absence, in one line.
    pub(super) fn outcome(&self) -> String {
        match (self.status.replace('-', " "), self.remark()) {
            (status, remark) if remark.is_empty() => status,
            (status, remark) if ["graded", "skipped"].contains(&&*status) => remark,
            (status, remark) => format!("{status}: {remark}"),
        }
    }

    /// The note on the submission as a whole, including any compiler errors.
    pub(super) fn output(&self) -> String {
        self.output_with(&self.remark())
    }

    /// Like [`Graded::output`], but reveals neither the score nor the number of failed tests.
    pub(super) fn output_without_verdicts(&self) -> String {
        // The note of a kit error may name a hidden test, and the errors may name the grader's files.
        if self.awaits_decision {
            let cause = match &*self.status {
                "unchecked" => "your servers use their own messages, which some tests do not understand",
                _ => "the grader or its machine failed in some tests",
            };
            return format!(
                "This submission has no score yet, because {cause}. The course staff will review it, and set the score."
            );
        }
        let note = if self.status == "graded" && self.errors.is_empty() { "" } else { &self.note };
        let scaling = self.excluded.as_ref().filter(|_| self.is_scaled()).map(|why| {
            format!("the score is scaled from {} to {} points: {why}", self.max_points, self.full_points())
        });
        self.output_with(&self.joined(note, scaling))
    }

    fn output_with(&self, remark: &str) -> String {
        let status = self.status.replace('-', " ");
        let note = if remark.is_empty() { String::new() } else { format!(": {remark}") };
        let errors = if self.errors.is_empty() { String::new() } else { format!("\n\n{}", self.errors) };
        let ran_on = self.ran_on.as_ref().map(|sentence| format!("\n{sentence}")).unwrap_or_default();
        format!("{status}{note}{ran_on}{errors}")
    }
}

impl TestResult {
    /// For an older result. A process that died has recorded no run for its last seed.
    fn may_name_hidden_seed(&self) -> bool {
        let has_died = self.class == Some(Class::Safety) && self.failed_seed.is_none();
        has_died || self.seeds.iter().any(|run| run.seed >= hidden_seeds::FIRST)
    }

    /// The test's ID and title.
    pub(super) fn name(&self) -> String {
        if self.title.is_empty() { self.id.clone() } else { format!("{}: {}", self.id, self.title) }
    }

    /// The failure report; empty if there is none.
    pub(super) fn report(&self) -> &str {
        self.report.as_deref().unwrap_or_default()
    }
}

/// The results of a submission with one test that applies to it, and one worth `not_judged` points that does not.
#[cfg(test)]
pub(super) fn graded(name: &str, points: u32, max_points: u32, not_judged: u32) -> Graded {
    let results = serde_json::json!({
        "name": name, "status": "graded", "note": "", "points": points, "max_points": max_points,
        "not_judged": { "tests": 1, "points": not_judged },
        "stages": [], "tests": [{ "id": "2a::test", "points": points, "max_points": max_points }],
    });
    let graded: Graded = serde_json::from_value(results).expect("they are results");
    Graded { excluded: graded.not_judged.describe(), ..graded }
}
