//! The grades that are saved between commands.
//!
//! They record only what was seen: on each version of the code (`evidence.rs`, in cargo's target folder), and which
//! seeds have ever failed (`kept_seeds.rs`, in `.raftlab`).
//! [`SavedGrades::status`] derives what every screen says about a test.

mod evidence;
mod kept_seeds;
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
use self::kept_seeds::KeptSeeds;
use crate::error::Error;
use crate::kit::Kit;
use crate::os::disk;
use crate::run::binaries::Binaries;
use crate::run::grade::Grades;
use crate::run::notes::{self, read_note, write_note};
use crate::run::status::{Status, Unconfirmed};
use crate::run::traces;
use crate::students;
use crate::terminal::file_lock::wait_for_lock;
use crate::terminal::say;

const GRADES: &str = "status.json";

/// The number of versions of the code for which a test's rare failures are kept.
const VERSIONS_MAX: usize = 50;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SavedGrades {
    /// By test ID, with the version that ran last at the end. Earlier ones are kept only for their rare failures,
    /// which a checkout brings back.
    grades: BTreeMap<String, Vec<SavedGrade>>,
    /// By test ID. They have their own file, but c72fb099 stored them here.
    #[serde(skip_serializing)]
    kept: BTreeMap<String, KeptSeeds>,
    /// The grades of releases up to 4a79b50d, until [`read`] has converted them.
    #[serde(rename = "tests", skip_serializing)]
    released: BTreeMap<String, Value>,
}

impl SavedGrades {
    /// Adds new evidence to the old.
    pub(crate) fn insert(&mut self, test: &Test, grade: SavedGrade) {
        let mut latest =
            SavedGrade { source: grade.source.clone(), tests: grade.tests.clone(), ..SavedGrade::default() };
        let mut versions = Vec::new();
        for old in self.grades.remove(&test.id).unwrap_or_default() {
            if old.source == grade.source && old.tests == grade.tests {
                latest = old;
            } else if old.failures.iter().any(|failure| failure.is_rare(test)) {
                versions.push(old);
            }
        }
        latest.merge(grade);
        self.kept.entry(test.id.clone()).or_default().update(test, &latest);
        versions.push(latest);
        versions.drain(..versions.len().saturating_sub(VERSIONS_MAX));
        self.grades.insert(test.id.clone(), versions);
    }

    /// What is known about a test on the version that `is_current` accepts. `None` if it has never run.
    pub(crate) fn status(&self, test: &Test, is_current: impl Fn(&SavedGrade) -> bool) -> Option<Status> {
        let current = self.grade(test, is_current);
        let grade = current.or(self.grade(test, |_| true))?;
        let status = match grade.failures.last() {
            Some(failure) => Status::Failed(Box::new(failure.clone())),
            None if !self.seeds(test).into_iter().all(|seeds| grade.has_passed(seeds)) => Status::PartlyRun,
            None => Status::Passed { seeds: grade.seeds_passed(), unconfirmed: self.unconfirmed(test) },
        };
        Some(if current.is_some() { status } else { Status::Outdated(Box::new(status)) })
    }

    /// The newest grade that `is_current` accepts.
    pub(crate) fn grade(&self, test: &Test, is_current: impl Fn(&SavedGrade) -> bool) -> Option<&SavedGrade> {
        self.grades.get(&test.id)?.iter().rfind(|grade| is_current(grade))
    }

    /// The seeds that `test` and `watch` run if none are named: the default ones, and then the kept ones.
    pub(crate) fn seeds(&self, test: &Test) -> Vec<SeedRange> {
        let mut seeds = vec![test.default_seeds()];
        if let Some(kept) = self.kept.get(&test.id) {
            seeds.extend(kept.seeds.iter().rev().copied().map(SeedRange::only));
        }
        seeds
    }

    pub(crate) fn unconfirmed(&self, test: &Test) -> Option<Unconfirmed> {
        self.kept.get(&test.id)?.unconfirmed
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.grades.is_empty()
    }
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
    let released = std::mem::replace(&mut saved.kept, kept_seeds::read(kit)?);
    let stored = saved.kept.len();
    for (id, old) in released.into_iter().filter(|(_, old)| !old.seeds.is_empty()) {
        saved.kept.entry(id).or_insert(old.converted());
    }
    // Releases up to c09d42f7 stored only the versions. So does a read-only kit.
    for test in &students::valid().tests {
        if let Some(versions) = saved.grades.get(&test.id)
            && !saved.kept.contains_key(&test.id)
        {
            let mut kept = KeptSeeds::default();
            for grade in versions {
                kept.update(test, grade);
            }
            if !kept.seeds.is_empty() {
                saved.kept.insert(test.id.clone(), kept);
            }
        }
    }
    if saved.kept.len() > stored {
        // The next command may be `cargo clean`. A failure is reported when grades are stored.
        let _ = kept_seeds::write(kit, &saved.kept);
    }
    Ok(saved)
}

/// Grades in the form in which they are saved, under the hashes of what was built. Labs that were not built have none.
pub(crate) fn of_run<'a>(binaries: &Binaries, grades: &'a Grades) -> Vec<(&'a Test, SavedGrade)> {
    let built = grades.0.iter().filter(|grade| !binaries.unbuilt.contains_key(grade.test.lab()));
    built
        .map(|grade| (&grade.test, SavedGrade::of(grade, binaries.source(&grade.test), &binaries.tests)))
        .collect()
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
    // A kit may be read-only, and its grades still count.
    if let Err(error) = kept_seeds::write(kit, &saved.kept) {
        say(format_args!("warning: the failing seeds are kept only until `cargo clean`: {error}"));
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
