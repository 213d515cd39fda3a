//! Computes a grade from a submission's verdicts and the assignment's decisions. It depends on nothing else.

use std::collections::BTreeMap;

use lab::Error;
use labgrading::{OwnMessages, Policy};

use super::corrections::Adjustment;
use super::deduction::{Deduction, HandedIn};
use super::report::Report;
use super::settling::{Decision, settle};
use crate::class::decisions::settlements::Settlements;
use crate::class::decisions::weights::Weights;
use crate::class::results_folder::plan::Plan;
use crate::class::verdicts::unscored::{Earns, Score, Unscored};

/// The decisions of a plan, matched to its submissions.
pub(crate) struct Scoring {
    /// The tests' points in the catalogue. Older releases did not record them.
    points: BTreeMap<String, u32>,
    settlements: Settlements,
    weights: Weights,
    penalties: Penalties,
    adjustments: BTreeMap<String, Vec<Adjustment>>,
}

enum Penalties {
    Policy(Policy, BTreeMap<String, HandedIn>),
    /// See [`Decisions::released_penalties`](crate::class::decisions::Decisions::released_penalties).
    Released(BTreeMap<String, Deduction>),
}

impl Scoring {
    /// # Errors
    ///
    /// If it is unclear to whom a row of a table applies.
    pub(crate) fn of(plan: &Plan) -> Result<Scoring, Error> {
        let authors = plan.authors();
        let penalties = match plan.decisions.policy {
            Some(policy) => Penalties::Policy(policy, plan.decisions.late.of(&authors)?.handed_in),
            None => Penalties::Released(plan.decisions.released_penalties.clone()),
        };
        Ok(Scoring {
            points: plan.assignment.as_ref().map(|all| all.points.clone()).unwrap_or_default(),
            settlements: plan.decisions.settlements.clone(),
            weights: plan.weights(),
            penalties,
            adjustments: plan.decisions.adjustments.of(&authors)?,
        })
    }

    /// The report on the submission called `name`.
    ///
    /// # Errors
    ///
    /// If a result from an older release lacks what a weight needs.
    pub(crate) fn grade(&self, name: &str, unscored: &Unscored) -> Result<Report, Error> {
        let deduction = match &self.penalties {
            Penalties::Policy(policy, handed_in) => {
                let credit = unscored.credit.unwrap_or(policy.credit);
                Deduction::of(Policy { credit, ..*policy }, handed_in.get(name).copied().unwrap_or_default())
            }
            Penalties::Released(deductions) => deductions.get(name).cloned().unwrap_or_default(),
        };
        let settlement = self.settlements.of(name, &unscored.facts);
        let welcomes = matches!(&self.penalties, Penalties::Policy(policy, _) if policy.own_messages == OwnMessages::Welcome);
        let decide = |test: &Score| {
            if let Some(points) = self.weights.given_to_everyone(&test.id) {
                return Some(Decision::Settled(points, Earns::Full));
            }
            if self.weights.waives(&test.id) {
                return Some(Decision::Void);
            }
            if let Some(settlement) = settlement
                && let Some(recorded) = settlement.tests.get(&test.id)
            {
                let points = self.points.get(&test.id).unwrap_or(recorded);
                return Some(Decision::Settled(*points, settlement.earns));
            }
            // Without any verdict, there is no score to scale.
            (welcomes && test.is_unchecked() && unscored.verdicts.max_points > 0).then_some(Decision::Void)
        };
        let mut report = Report::of(&settle(unscored, decide), deduction);
        self.weights.apply(&mut report, unscored.credit)?;
        report.adjust(self.adjustments.get(name).cloned().unwrap_or_default());
        Ok(report)
    }
}

/// Like [`Scoring::grade`], for all submissions of a plan.
pub(crate) fn grade_all(plan: &Plan, class: &[Unscored]) -> Result<Vec<Report>, Error> {
    let scoring = Scoring::of(plan)?;
    plan.submissions.iter().zip(class).map(|(name, unscored)| scoring.grade(name, unscored)).collect()
}
