//! The input of scoring: what a submission's tests gave, before any decision of the staff. Nothing in it is derived from a decision.

use lab::run::grade::{Grade, Grades, NotJudged};
use labgrading::{Catalog, Class, Credit, Test};
use serde::{Deserialize, Serialize};

use super::facts::Facts;
use super::outcome::{Status, SubmissionOutcome};
use super::partial_credit::Share;
use crate::class::intake::submission::Submission;

#[derive(Clone, Debug)]
pub(crate) struct Unscored {
    pub(crate) facts: Facts,
    pub(crate) verdicts: Verdicts,
    /// How its tests gave credit. Only a regrade changes that. The oldest releases did not record it.
    pub(crate) credit: Option<Credit>,
}

/// They are stored when the submission is graded, and never edited.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Verdicts {
    pub(crate) tests: Vec<Score>,
    pub(crate) stages: Vec<Score>,
    /// The maximum points across all applicable tests.
    pub(crate) max_points: u32,
    /// The tests that do not apply, because the servers use their own message types.
    pub(crate) not_judged: NotJudged,
}

/// The points for a stage or test.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Score {
    pub(crate) id: String,
    pub(crate) points: Option<u32>,
    pub(crate) max_points: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) class: Option<Class>,
    /// `None` if the test was not built.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) passed: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failed_seed: Option<u64>,
    /// For a failed test with partial credit: how many seeds passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) share: Option<Share>,
}

/// The stage in a test's ID: `2a` for `2a::vote_table`.
pub(crate) fn stage_of(test: &str) -> &str {
    test.split("::").next().unwrap_or_default()
}

impl Score {
    pub(crate) fn stage(&self) -> &str {
        stage_of(&self.id)
    }

    pub(crate) fn is_judged(&self) -> bool {
        self.class != Some(Class::NotJudged)
    }

    pub(crate) fn is_kit_fault(&self) -> bool {
        self.class == Some(Class::KitFault)
    }

    pub(crate) fn has_passed(&self) -> bool {
        self.passed == Some(true)
    }

    pub(crate) fn lost(&self) -> u32 {
        self.points.map_or(0, |points| self.max_points.saturating_sub(points))
    }
}

impl Unscored {
    /// Summarizes the outcome of the submission called `name`.
    pub(crate) fn of(
        catalog: &Catalog,
        tests: &[&Test],
        name: &str,
        submission: &Submission,
        outcome: &SubmissionOutcome,
        credit: Credit,
    ) -> Unscored {
        let facts = Facts::of(name, submission, outcome);
        let (grades, shares) = match outcome {
            SubmissionOutcome::Graded { grades, shares, .. } => (Some(grades), Some(shares)),
            _ => (None, None),
        };
        let score = |test: &&Test| {
            let grade = grades.and_then(|grades| grades.0.iter().find(|grade| grade.test.id == test.id));
            let class = grade.and_then(Grade::class);
            let points = match facts.status {
                Status::Skipped | Status::KitTrouble => None,
                _ => Some(grade.map_or(0, Grade::points)),
            };
            Score {
                id: test.id.clone(),
                points,
                max_points: grade.map_or(test.points, Grade::max_points),
                class,
                passed: grade.map(|_| class.is_none()),
                failed_seed: grade.and_then(Grade::failed_seed),
                share: class.and(shares).and_then(|shares| shares.get(&test.id)).copied(),
            }
        };
        let tests: Vec<Score> = tests.iter().map(score).collect();
        let stages = catalog.stages.iter().filter_map(|stage| sum(&stage.id, &tests)).collect();
        let max_points = tests.iter().map(|test| test.max_points).sum();
        let not_judged = grades.map(Grades::not_judged).unwrap_or_default();
        let verdicts = Verdicts { tests, stages, max_points, not_judged };
        Unscored { facts, verdicts, credit: Some(credit) }
    }

    /// This result as a graded one: a test with a fault of the kit earns nothing, and the others count.
    pub(crate) fn despite_kit_faults(&self) -> Unscored {
        let mut settled = self.clone();
        settled.facts.status = Status::Graded;
        let Verdicts { tests, stages, .. } = &mut settled.verdicts;
        for test in tests.iter_mut() {
            if test.is_kit_fault() {
                test.share = None;
            }
            test.points = Some(match test.share {
                Some(share) => share.of_points(test.max_points),
                None if test.has_passed() => test.max_points,
                None => 0,
            });
        }
        for stage in stages {
            stage.points = sum(&stage.id, tests).map_or(Some(0), |sum| sum.points);
        }
        settled
    }
}

impl Verdicts {
    /// The IDs of the tests in which a fault of the kit has recurred.
    pub(crate) fn kit_faults(&self) -> Vec<&str> {
        self.tests.iter().filter(|test| test.is_kit_fault()).map(|test| test.id.as_str()).collect()
    }

    pub(crate) fn test(&self, id: &str) -> Option<&Score> {
        self.tests.iter().find(|test| test.id == id)
    }
}

/// Sums the points for a stage; `None` if none of its tests were requested.
fn sum(stage: &str, tests: &[Score]) -> Option<Score> {
    let of_stage = || tests.iter().filter(|test| test.stage() == stage);
    of_stage().next()?;
    Some(Score {
        id: stage.into(),
        points: of_stage().map(|test| test.points).sum(),
        max_points: of_stage().map(|test| test.max_points).sum(),
        ..Score::default()
    })
}
