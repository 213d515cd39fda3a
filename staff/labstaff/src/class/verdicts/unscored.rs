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
    /// The tests that have no place in the maximum.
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
    /// For a test without a verdict: what a decision gives it. The stored verdicts never have this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) settled: Option<Earns>,
}

/// What a test without a verdict earns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Earns {
    Zero,
    Full,
    /// It has no place in the maximum, and the score is scaled.
    Excluded,
}

impl Earns {
    pub(crate) const ALL: [Earns; 3] = [Earns::Zero, Earns::Full, Earns::Excluded];

    /// Its name on the command line.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Earns::Zero => "zero",
            Earns::Full => "full",
            Earns::Excluded => "excluded",
        }
    }

    /// False if a test of this `class`, which is `settled` in this way, has no place in the maximum.
    pub(crate) fn counts(settled: Option<Earns>, class: Option<Class>) -> bool {
        settled.map_or(class != Some(Class::NotJudged), |earns| earns != Earns::Excluded)
    }
}

/// The stage in a test's ID: `2a` for `2a::vote_table`.
pub(crate) fn stage_of(test: &str) -> &str {
    test.split("::").next().unwrap_or_default()
}

impl Score {
    pub(crate) fn stage(&self) -> &str {
        stage_of(&self.id)
    }

    /// False if the test has no place in the maximum.
    pub(crate) fn counts(&self) -> bool {
        Earns::counts(self.settled, self.class)
    }

    pub(crate) fn is_unchecked(&self) -> bool {
        self.class == Some(Class::NotJudged)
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
                settled: None,
            }
        };
        let tests: Vec<Score> = tests.iter().map(score).collect();
        let stages = catalog.stages.iter().filter_map(|stage| sum(&stage.id, &tests)).collect();
        let max_points = tests.iter().map(|test| test.max_points).sum();
        let not_judged = grades.map(Grades::not_judged).unwrap_or_default();
        let verdicts = Verdicts { tests, stages, max_points, not_judged };
        Unscored { facts, verdicts, credit: Some(credit) }
    }

    /// The tests that have neither passed nor failed, through no proven fault of the submission.
    pub(crate) fn without_verdict(&self) -> Vec<&Score> {
        let tests = &self.verdicts.tests;
        let has_not_run = self.facts.status == Status::KitTrouble && !tests.iter().any(Score::is_kit_fault);
        tests.iter().filter(|test| has_not_run || test.is_kit_fault() || test.is_unchecked()).collect()
    }
}

impl Verdicts {
    pub(crate) fn test(&self, id: &str) -> Option<&Score> {
        self.tests.iter().find(|test| test.id == id)
    }
}

/// Sums the points for a stage; `None` if none of its tests were requested.
pub(crate) fn sum(stage: &str, tests: &[Score]) -> Option<Score> {
    let of_stage = || tests.iter().filter(|test| test.stage() == stage);
    of_stage().next()?;
    Some(Score {
        id: stage.into(),
        points: of_stage().map(|test| test.points).sum(),
        max_points: of_stage().map(|test| test.max_points).sum(),
        ..Score::default()
    })
}
