//! Runs a bug on several seed ranges, so that a lucky seed is not mistaken for a strong test.

use std::fmt::{self, Display};

use lab::Error;
use lab::build::Binaries;
use lab::run::runner;
use labgrading::{SeedRange, Test};

use super::collection::Bug;
use super::detection::Failure;
use super::outcome::Outcome;

/// For each range, how many seeds it took to catch a bug; `None` if the range missed it.
struct Needed(Vec<Option<u64>>);

impl Needed {
    /// The median, or the worse of the two middle values. `None` unless most ranges caught the bug.
    fn median(&self) -> Option<u64> {
        let mut caught: Vec<u64> = self.0.iter().flatten().copied().collect();
        caught.sort_unstable();
        caught.get(self.0.len() / 2).copied()
    }
}

impl Display for Needed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each: Vec<String> =
            self.0.iter().map(|seeds| seeds.map_or("-".into(), |n| n.to_string())).collect();
        match self.median() {
            Some(median) => write!(f, "median {median} of {}", each.join(" ")),
            None => write!(f, "NOT CAUGHT often enough: {}", each.join(" ")),
        }
    }
}

/// Runs `tests` on `ranges` ranges of `seeds` seeds each. Most ranges must catch `bug` with its expected class.
pub(super) fn outcome(
    bug: &Bug,
    binaries: &Binaries,
    tests: &[&Test],
    seeds: u64,
    ranges: u64,
) -> Result<Outcome, Error> {
    let binaries = binaries.verdicts_only();
    let mut needed = Needed(Vec::new());
    let mut proven: Vec<&Test> = Vec::new();
    for first in (0..ranges).map(|range| range * seeds + 1) {
        let mut caught = Vec::new();
        // Most bugs are caught on the first seed by the tests that caught them before, so try those first.
        let mut attempts = vec![(&proven[..], first), (tests, first), (tests, first + seeds - 1)];
        attempts.dedup_by_key(|(tests, last)| (tests.len(), *last));
        for (tests, last) in attempts {
            if caught.is_empty() && !tests.is_empty() {
                let grades = runner::all(tests, &binaries, |_| SeedRange { first, last }, |_| {})?;
                caught.extend(grades.0.iter().filter_map(Failure::of).filter(|seen| seen.class == bug.class));
            }
        }
        let earliest = caught.iter().min_by_key(|seen| seen.seeds);
        proven =
            tests.iter().copied().filter(|test| earliest.is_some_and(|seen| seen.test == test.id)).collect();
        needed.0.push(earliest.map(|seen| seen.seeds - first + 1));
    }
    Ok(Outcome::new(needed.median().is_some(), needed.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_that_misses_counts_as_the_slowest() {
        let said = |needed: &[Option<u64>]| Needed(needed.to_vec()).to_string();
        assert_eq!(said(&[Some(9), Some(1), Some(2)]), "median 2 of 9 1 2");
        assert_eq!(said(&[None, Some(7), Some(1)]), "median 7 of - 7 1");
        assert_eq!(said(&[Some(1), None, None]), "NOT CAUGHT often enough: 1 - -");
        assert_eq!(said(&[Some(1), None]), "NOT CAUGHT often enough: 1 -");
    }
}
