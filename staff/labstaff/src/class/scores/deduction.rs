//! The penalties for late days and extra attempts, as one result shows them.

use labgrading::Policy;
use serde::{Deserialize, Serialize};

/// How late a submission was, and which attempt it was.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct HandedIn {
    /// Days after the deadline; a partial day counts as one.
    pub(crate) days_late: u32,
    /// The number of times that the student has submitted, including this attempt.
    pub(crate) attempts: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
pub(crate) struct Deduction {
    /// The percentage of points deducted, and the reason.
    #[serde(default)]
    pub(crate) percent_off: u32,
    #[serde(default)]
    pub(super) taken_off: String,
    /// The parts of `percent_off`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    penalties: Vec<Penalty>,
    /// The policy from which the grade was computed.
    pub(crate) policy: Option<Policy>,
}

/// A part of a deduction, as a percentage of the points earned.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct Penalty {
    pub(crate) reason: String,
    pub(crate) percent: u32,
}

/// The whole points that a penalty takes from those `earned`.
pub(crate) fn penalty(earned: u32, percent: u32) -> u32 {
    earned * percent / 100
}

impl Deduction {
    pub(crate) fn of(policy: Policy, handed_in: HandedIn) -> Deduction {
        let HandedIn { days_late, attempts } = handed_in;
        let percent_off = policy.percent_off(days_late, attempts);
        let for_lateness = policy.percent_off(days_late, 0);
        let mut penalties = vec![
            Penalty {
                reason: format!("Late days ({days_late}, with {} free)", policy.free_late_days),
                percent: for_lateness,
            },
            Penalty {
                reason: format!("Attempts ({attempts}, with {} free)", policy.free_attempts),
                percent: percent_off - for_lateness,
            },
        ];
        penalties.retain(|penalty| penalty.percent > 0);
        let taken_off = match percent_off {
            0 => String::new(),
            percent if attempts == 0 => format!("{percent} % off (days late: {days_late})"),
            percent => format!("{percent} % off (days late: {days_late}, attempts: {attempts})"),
        };
        Deduction { percent_off, taken_off, penalties, policy: Some(policy) }
    }

    /// Its parts. Earlier releases recorded only their sum.
    pub(crate) fn penalties(&self) -> Vec<Penalty> {
        match self.penalties[..] {
            [] if self.percent_off > 0 => {
                vec![Penalty { reason: "Late days and attempts".into(), percent: self.percent_off }]
            }
            _ => self.penalties.clone(),
        }
    }
}
