//! An assignment's decisions: all that a grade depends on, besides the submission's verdicts.

pub(crate) mod adjustment_bases;
pub(crate) mod adjustments;
mod gradescope_metadata;
pub(crate) mod late_days;
pub(crate) mod weights;

use std::collections::BTreeMap;

use labgrading::Policy;
use serde::{Deserialize, Serialize};

use self::adjustment_bases::Bases;
use self::adjustments::Adjustments;
use self::late_days::LateDays;
use self::weights::Weights;
use super::scores::deduction::Deduction;
use crate::stderr::folded;

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Decisions {
    /// `None` in a folder from an older release.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) policy: Option<Policy>,
    /// Empty until a table is given.
    pub(crate) late: LateDays,
    #[serde(skip_serializing_if = "Weights::is_empty")]
    pub(crate) weights: Weights,
    #[serde(skip_serializing_if = "Adjustments::is_empty")]
    pub(crate) adjustments: Adjustments,
    #[serde(skip_serializing_if = "Bases::is_empty")]
    pub(crate) adjusted_work: Bases,
    /// Older releases recorded no policy, but only each result's penalties. They apply as long as `policy` is `None`.
    #[serde(skip)]
    pub(crate) released_penalties: BTreeMap<String, Deduction>,
}

impl Decisions {
    /// These decisions, with a shard's policy and late days where they have none.
    pub(crate) fn with_defaults(&self, defaults: &Decisions) -> Decisions {
        let late = if self.late.is_empty() { &defaults.late } else { &self.late };
        Decisions { policy: self.policy.or(defaults.policy), late: late.clone(), ..self.clone() }
    }

    pub(crate) fn has_corrections(&self) -> bool {
        !self.weights.is_empty() || !self.adjustments.is_empty()
    }
}

/// The note for a catalogue whose penalties differ from the `recorded` ones. `out` is the quoted results folder.
pub(crate) fn policy_note(recorded: Option<Policy>, catalog: Policy, out: &str) -> Option<String> {
    let recorded = recorded?;
    let mut differences = String::new();
    for (key, kept, new) in [
        ("free_late_days", recorded.free_late_days, catalog.free_late_days),
        ("percent_per_late_day", recorded.percent_per_late_day, catalog.percent_per_late_day),
        ("free_attempts", recorded.free_attempts, catalog.free_attempts),
        ("percent_per_attempt", recorded.percent_per_attempt, catalog.percent_per_attempt),
    ] {
        if kept != new {
            differences += &format!("    {key} = {kept} (the catalogue has {new})\n");
        }
    }
    if differences.is_empty() {
        return None;
    }
    Some(format!(
        "note: this assignment keeps its recorded late policy:\n{differences}  To adopt the catalogue's:\n    \
         cargo lab collect {out} --update-policy"
    ))
}

/// The note for a shard whose table of late days is overridden.
pub(crate) fn override_note(out: &str) -> String {
    let text = "note: this assignment's recorded late days override a shard's --metadata. To replace them:";
    format!("{}\n    cargo lab collect {out} --metadata FILE", folded(text))
}
