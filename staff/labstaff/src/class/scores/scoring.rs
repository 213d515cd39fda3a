//! Computes a grade from a submission's verdicts and the assignment's decisions. It depends on nothing else.

use std::collections::BTreeMap;

use lab::Error;
use labgrading::Policy;

use super::corrections::Adjustment;
use super::report::Report;
use crate::class::decisions::late_days::HandedIn;
use crate::class::decisions::weights::Weights;
use crate::class::results_folder::plan::Plan;

/// The decisions of a plan, matched to its submissions.
pub(crate) struct Scoring {
    weights: Weights,
    /// `None` if each result keeps its penalties.
    penalties: Option<(Policy, BTreeMap<String, HandedIn>)>,
    adjustments: BTreeMap<String, Vec<Adjustment>>,
}

impl Scoring {
    /// # Errors
    ///
    /// If it is unclear to whom a row of a table applies.
    pub(crate) fn of(plan: &Plan) -> Result<Scoring, Error> {
        let authors = plan.authors();
        let penalties = match plan.decisions.policy {
            Some(policy) => Some((policy, plan.decisions.late.of(&authors)?.handed_in)),
            None => None,
        };
        Ok(Scoring {
            weights: plan.weights(),
            penalties,
            adjustments: plan.decisions.adjustments.of(&authors)?,
        })
    }

    /// The report on the submission called `name`, from one that has only its verdicts.
    ///
    /// # Errors
    ///
    /// If a result from an older release lacks what a weight needs.
    pub(crate) fn grade(&self, name: &str, unscored: &Report) -> Result<Report, Error> {
        let mut report = unscored.clone();
        self.weights.apply(&mut report)?;
        if let Some((policy, handed_in)) = &self.penalties {
            report.deduct(policy, handed_in.get(name).copied().unwrap_or_default());
        }
        report.adjust(self.adjustments.get(name).cloned().unwrap_or_default());
        Ok(report)
    }
}

/// Like [`Scoring::grade`], for all submissions of a plan.
pub(crate) fn grade_all(plan: &Plan, unscored: &[Report]) -> Result<Vec<Report>, Error> {
    let scoring = Scoring::of(plan)?;
    plan.submissions.iter().zip(unscored).map(|(name, report)| scoring.grade(name, report)).collect()
}
