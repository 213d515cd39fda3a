//! The seeds beyond the default ones on which a test has failed. As in proptest, they run for good, after the default ones.

use std::collections::BTreeMap;

use labgrading::{Class, Test};
use serde::{Deserialize, Serialize};

use super::SavedGrade;
use crate::error::Error;
use crate::kit::{Kit, backups};
use crate::os::disk;
use crate::run::status::Unconfirmed;

/// Where the seeds are stored. Only a long run could find them again, so they are outside the target folder.
const FILE: &str = ".raftlab/seeds.json";

/// A failure that took N seeds to find shows again within 3N, 19 times out of 20.
const CONFIRMING_FACTOR: u64 = 3;

/// The number of seeds that a test keeps.
const SEEDS_MAX: usize = 5;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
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
            // A seed that was run alone says nothing about how rare its failure is.
            if seed == grade.next_seed() {
                let earlier = self.unconfirmed.map_or(0, |unconfirmed| unconfirmed.long_run);
                let long_run = seed.saturating_mul(CONFIRMING_FACTOR).max(earlier);
                self.unconfirmed = Some(Unconfirmed { seed, long_run });
            }
        }
        self.seeds.drain(..self.seeds.len().saturating_sub(SEEDS_MAX));
    }

    /// Converts a record of c72fb099, in which a fix needed as many seeds as its run was asked for.
    pub(super) fn converted(mut self) -> KeptSeeds {
        if let Some(unconfirmed) = &mut self.unconfirmed {
            unconfirmed.long_run = unconfirmed.seed.saturating_mul(CONFIRMING_FACTOR);
        }
        self
    }
}

/// Reads the seeds of each test, by its ID.
pub(super) fn read(kit: &Kit) -> Result<BTreeMap<String, KeptSeeds>, Error> {
    disk::read_state(&kit.root().join(FILE))
}

/// Stores the seeds of the tests that have any.
pub(super) fn write(kit: &Kit, kept: &BTreeMap<String, KeptSeeds>) -> Result<(), Error> {
    let mut kept = kept.clone();
    kept.retain(|_, of_test| !of_test.seeds.is_empty());
    if kept == read(kit)? {
        return Ok(());
    }
    backups::write_record(kit.root(), FILE, &serde_json::to_vec(&kept).expect("it consists of plain data"))
}
