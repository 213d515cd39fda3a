//! The grading policy: the catalogue's `policy` table.

use serde::{Deserialize, Serialize};

/// How points are converted to a grade. By default, there are no penalties.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Policy {
    /// How a test awards its points.
    pub credit: Credit,
    /// The number of late days allowed without a penalty.
    pub free_late_days: u32,
    /// The penalty for each additional day, as a percentage of the points earned.
    pub percent_per_late_day: u32,
    /// The number of submissions allowed without a penalty.
    pub free_attempts: u32,
    /// The penalty for each additional submission, as a percentage of the points earned.
    pub percent_per_attempt: u32,
    /// What becomes of a submission that some tests cannot check, because it has messages of its own.
    #[serde(default, skip_serializing_if = "OwnMessages::is_review")]
    pub own_messages: OwnMessages,
}

/// A course's rule for messages that scripted peers do not understand, such as PreVote.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum OwnMessages {
    /// The submission has no score until the staff decide what its unchecked tests earn.
    #[default]
    Review,
    /// The unchecked tests are left out of the maximum, and the score is scaled.
    Welcome,
}

impl OwnMessages {
    fn is_review(&self) -> bool {
        *self == OwnMessages::Review
    }
}

/// How a test awards its points.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Credit {
    /// Full points if the test passes on every seed, and none otherwise.
    #[default]
    AllOrNothing,
    /// Points in proportion to the share of passing seeds, unless a run violates safety.
    ShareOfSeeds,
}

/// What a test does about a missing save that has caused no harm yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Precautions {
    /// It fails.
    #[default]
    Enforce,
    /// It warns, and continues.
    Warn,
}

/// The faults in a test. The quiz chooses its runs by them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Faults {
    /// The cluster is healthy.
    None,
    /// The test crashes or stalls servers, or disturbs the network.
    Injected,
    /// The test plays one server's peers, so it shows no harm to a cluster.
    Scripted,
}

impl Policy {
    /// The percentage to deduct from a submission's score.
    pub fn percent_off(&self, late_days: u32, attempts: u32) -> u32 {
        let days = late_days.saturating_sub(self.free_late_days).saturating_mul(self.percent_per_late_day);
        let attempts = attempts.saturating_sub(self.free_attempts).saturating_mul(self.percent_per_attempt);
        days.saturating_add(attempts).min(100)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_not_free_costs_points_and_never_more_than_there_are() {
        let policy = Policy {
            credit: Credit::AllOrNothing,
            free_late_days: 2,
            percent_per_late_day: 10,
            free_attempts: 5,
            percent_per_attempt: 1,
            own_messages: OwnMessages::Review,
        };
        assert_eq!(policy.percent_off(2, 5), 0);
        assert_eq!(policy.percent_off(3, 7), 12);
        assert_eq!(policy.percent_off(u32::MAX, u32::MAX), 100);
    }
}
