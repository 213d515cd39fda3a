//! Partial credit: a test earns points in proportion to the seeds that passed.

use std::collections::BTreeMap;

use lab::Error;
use lab::build::Binaries;
use lab::run::grade::{Death, Grades};
use lab::run::runner;
use labgrading::{Class, SeedRange, Test};
use serde::{Deserialize, Serialize};

/// The fraction of seeds that each test passed, keyed by test ID.
pub(crate) type Shares = BTreeMap<String, Share>;

/// A test's results on all its seeds.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Share {
    passed: u64,
    asked: u64,
    /// True if a run violated safety.
    broke_safety: bool,
}

impl Share {
    pub(crate) fn of_points(self, points: u32) -> u32 {
        if self.broke_safety { 0 } else { (u64::from(points) * self.passed / self.asked.max(1)) as u32 }
    }
}

/// Records in `shares` how many seeds each test passed. A test stops at its first failure, so it is rerun on the
/// remaining seeds until none are left. Returns the tests whose process died in a rerun.
pub(super) fn count_seeds(
    grades: &Grades,
    binaries: &Binaries,
    shares: &mut Shares,
) -> Result<Vec<Death>, Error> {
    let mut round = grades.clone();
    let mut died = Vec::new();
    loop {
        for grade in &round.0 {
            let share = shares.entry(grade.test.id.clone()).or_default();
            // Each seed of a test passes even if their median exceeds a limit.
            let is_median = grade.class() == Some(Class::Performance) && grade.failed_seed().is_none();
            share.passed += if is_median { 0 } else { grade.seeds_passed() };
            share.broke_safety |= grade.class() == Some(Class::Safety);
        }
        let left: Vec<(&Test, SeedRange)> =
            round.0.iter().filter_map(|grade| Some((&grade.test, grade.seeds_left()?))).collect();
        if left.is_empty() {
            break;
        }
        let seeds =
            |test: &Test| left.iter().find(|(one, _)| one.id == test.id).expect("it is one of them").1;
        let tests: Vec<&Test> = left.iter().map(|(test, _)| *test).collect();
        round = runner::all(&tests, binaries, seeds, |_| {})?;
        died.extend(round.died());
    }
    for grade in &grades.0 {
        shares.entry(grade.test.id.clone()).or_default().asked += grade.seeds_asked();
    }
    Ok(died)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_of_seeds_gives_its_points_unless_safety_was_broken() {
        let share = |passed, broke_safety| Share { passed, asked: 30, broke_safety }.of_points(3);
        assert_eq!([0, 9, 10, 29, 30].map(|passed| share(passed, false)), [0, 0, 1, 2, 3]);
        assert_eq!(share(29, true), 0);
    }
}
