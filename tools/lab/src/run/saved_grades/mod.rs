//! The grades that are saved between commands, in cargo's target folder.
//!
//! They record only what was seen (`evidence.rs`). [`SavedGrades::status`] derives what every screen says about a test.
//!
//! A **regression** is a seed beyond the default ones that has failed, and has not passed since. As in proptest, it runs
//! with the default seeds.

mod evidence;
#[cfg(test)]
mod samples;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;

use labgrading::{SeedRange, Test};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub(crate) use self::evidence::{SavedFailure, SavedGrade};
use crate::error::Error;
use crate::kit::Kit;
use crate::os::disk;
use crate::run::binaries::Binaries;
use crate::run::grade::Grades;
use crate::run::notes::{self, read_note, write_note};
use crate::run::status::{Regression, Status};
use crate::run::traces;
use crate::terminal::file_lock::wait_for_lock;

const GRADES: &str = "status.json";

/// The number of versions of the code for which a test's rare failures are kept.
const VERSIONS_MAX: usize = 50;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SavedGrades {
    /// By test ID, with the version that ran last at the end. Earlier ones are kept only for their rare failures.
    grades: BTreeMap<String, Vec<SavedGrade>>,
    /// The grades of releases up to 4a79b50d, until [`read`] has converted them.
    #[serde(rename = "tests", skip_serializing)]
    released: BTreeMap<String, Value>,
}

impl SavedGrades {
    /// Adds new evidence to the old.
    pub(crate) fn insert(&mut self, test: &Test, grade: SavedGrade) {
        let mut latest =
            SavedGrade { source: grade.source.clone(), tests: grade.tests.clone(), ..SavedGrade::default() };
        let mut kept = Vec::new();
        for old in self.grades.remove(&test.id).unwrap_or_default() {
            if old.source == grade.source && old.tests == grade.tests {
                latest = old;
            } else if old.failures.iter().any(|failure| failure.is_rare(test))
                || regressions(test, &kept).iter().any(|open| old.has_passed(SeedRange::only(open.seed)))
            {
                kept.push(old);
            }
        }
        latest.merge(grade);
        kept.push(latest);
        kept.drain(..kept.len().saturating_sub(VERSIONS_MAX));
        self.grades.insert(test.id.clone(), kept);
    }

    /// What is known about a test on the version that `is_current` accepts. `None` if it has never run.
    pub(crate) fn status(&self, test: &Test, is_current: impl Fn(&SavedGrade) -> bool) -> Option<Status> {
        let (current, others) = self.split(test, is_current);
        let grade = current.or(others.last().copied())?;
        let regressions = if current.is_some() { regressions(test, others) } else { Vec::new() };
        let is_complete = grade.has_passed(test.default_seeds())
            && regressions.iter().all(|regression| grade.has_passed(SeedRange::only(regression.seed)));
        let status = match grade.failures.last() {
            Some(failure) => Status::Failed(Box::new(failure.clone())),
            None if !is_complete => Status::PartlyRun,
            None => {
                let seeds = grade.passed.iter().map(SeedRange::count).max().unwrap_or(0);
                let unconfirmed = regressions.into_iter().find(|regression| regression.long_run > seeds);
                Status::Passed { seeds, unconfirmed }
            }
        };
        Some(if current.is_some() { status } else { Status::Outdated(Box::new(status)) })
    }

    /// The seeds that `test` and `watch` run if none are named: the default ones, and then the regressions.
    pub(crate) fn seeds(&self, test: &Test, is_current: impl Fn(&SavedGrade) -> bool) -> Vec<SeedRange> {
        let (current, others) = self.split(test, is_current);
        let mut seeds = vec![test.default_seeds()];
        for Regression { seed, .. } in regressions(test, others.into_iter().chain(current)) {
            seeds.push(SeedRange::only(seed));
        }
        seeds
    }

    /// A test's current grade, and its other ones.
    fn split(
        &self,
        test: &Test,
        is_current: impl Fn(&SavedGrade) -> bool,
    ) -> (Option<&SavedGrade>, Vec<&SavedGrade>) {
        let mut grades: Vec<&SavedGrade> = self.grades.get(&test.id).into_iter().flatten().collect();
        let current = grades.iter().rposition(|grade| is_current(grade)).map(|index| grades.remove(index));
        (current, grades)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.grades.is_empty()
    }
}

/// The regressions that are left after these grades, which are in the order of time.
fn regressions<'a>(test: &Test, grades: impl IntoIterator<Item = &'a SavedGrade>) -> Vec<Regression> {
    let mut open: BTreeMap<u64, u64> = BTreeMap::new();
    for grade in grades {
        open.retain(|&seed, _| !grade.has_passed(SeedRange::only(seed)));
        for failure in grade.failures.iter().filter(|failure| failure.is_rare(test)) {
            if let (Some(seed), None) = (failure.seed, failure.sample) {
                let long_run = open.entry(seed).or_insert(Regression::LONG_RUN_MIN);
                *long_run = failure.seeds_asked.max(*long_run);
            }
        }
    }
    open.into_iter().map(|(seed, long_run)| Regression { seed, long_run }).collect()
}

/// Reads the saved grades; empty if nothing has been graded yet.
pub(crate) fn read(kit: &Kit) -> Result<SavedGrades, Error> {
    let mut saved: SavedGrades = read_note(kit, GRADES)?;
    for (id, old) in std::mem::take(&mut saved.released) {
        // It does not say which tests gave it, so it gets no hashes, and is outdated.
        let mut grade = SavedGrade::default();
        if old["class"].is_null() {
            let count = old["passed"].as_u64().filter(|&count| count > 0);
            grade.passed.push(SeedRange { first: 1, last: count.unwrap_or(20) });
        } else {
            grade.failures.extend(serde_json::from_value(old).ok());
        }
        saved.grades.insert(id, vec![grade]);
    }
    Ok(saved)
}

/// Grades in the form in which they are saved. `tests` is the hash of the kit's tests. Labs that were not built have none.
pub(crate) fn of_run<'a>(
    binaries: &Binaries,
    grades: &'a Grades,
    tests: &str,
) -> Vec<(&'a Test, SavedGrade)> {
    let built = grades.0.iter().filter(|grade| !binaries.unbuilt.contains_key(grade.test.lab()));
    built.map(|grade| (&grade.test, SavedGrade::of(grade, binaries.source(&grade.test), tests))).collect()
}

/// Adds to the saved grades. A test whose failures are gone loses its saved trace.
pub(crate) fn store(kit: &Kit, grades: &[(&Test, SavedGrade)]) -> Result<(), Error> {
    // `watch` and `test` may save at the same time.
    let path = notes::path(kit.target(), "status.lock");
    disk::write_first(&path, "")?;
    let lock = File::options().write(true).open(&path).map_err(|error| Error::file("open", &path, &error))?;
    wait_for_lock(|| lock.try_lock(), "waiting for another command to save its grades")?;

    let mut saved = read(kit)?;
    for (test, grade) in grades {
        saved.insert(test, grade.clone());
        if saved.grades[&test.id].last().is_some_and(|latest| latest.failures.is_empty()) {
            traces::forget(kit, test)?;
        }
    }
    write_note(kit, GRADES, &saved)
}

/// Copies the grades from the kit's previous target folder into one that it has not used yet.
pub(crate) fn carry(from: &Path, to: &Path) -> Result<(), Error> {
    match fs::read(notes::path(from, GRADES)) {
        Ok(grades) => disk::write_first(&notes::path(to, GRADES), grades),
        Err(_) => Ok(()),
    }
}
