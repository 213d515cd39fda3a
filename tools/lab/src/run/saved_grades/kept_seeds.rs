//! The seeds beyond the default ones on which a test has failed. As in proptest, they run for good, after the default ones.

use labgrading::{Class, Test};
use serde::{Deserialize, Serialize};

use super::SavedGrade;
use crate::run::status::Unconfirmed;

/// The number of seeds that a test keeps.
const SEEDS_MAX: usize = 5;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct KeptSeeds {
    /// The one that failed last is at the end.
    pub(super) seeds: Vec<u64>,
    pub(super) unconfirmed: Option<Unconfirmed>,
}

impl KeptSeeds {
    /// Takes in all that is known about one version of the code.
    pub(super) fn update(&mut self, test: &Test, grade: &SavedGrade) {
        if grade.failures.is_empty() {
            self.unconfirmed.take_if(|unconfirmed| grade.seeds_passed() >= unconfirmed.long_run);
        }
        for failure in &grade.failures {
            let is_bug = !matches!(failure.class, Class::NotStarted | Class::NotJudged | Class::KitFault);
            let is_kept = is_bug && failure.sample.is_none() && failure.is_rare(test);
            let Some(seed) = failure.seed.filter(|_| is_kept) else { continue };
            self.seeds.retain(|&other| other != seed);
            self.seeds.push(seed);
            if failure.seeds_asked > test.seeds {
                let earlier = self.unconfirmed.map_or(0, |unconfirmed| unconfirmed.long_run);
                self.unconfirmed = Some(Unconfirmed { seed, long_run: failure.seeds_asked.max(earlier) });
            }
        }
        self.seeds.drain(..self.seeds.len().saturating_sub(SEEDS_MAX));
    }
}
