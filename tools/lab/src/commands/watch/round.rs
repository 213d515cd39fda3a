//! One round of grading: builds one version of the code, and runs one batch of tests on it, or a long run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use labgrading::{Catalog, Outcome, SeedRange, Test};

use super::files::Snapshot;
use super::guide::{TestResult, Update};
use super::long_run::{Goal, Turns};
use crate::build::Binaries;
use crate::error::Error;
use crate::kit::{Code, Kit, ungraded};
use crate::run::grade::{Grade, Grades, is_reportable};
use crate::run::next_step::Work;
use crate::run::runner;
use crate::run::saved_grades::{self, SavedGrade};
use crate::{build, lint};

pub(super) struct Round<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    tests: Vec<&'a Test>,
    /// The seeds of each test, by its ID.
    seeds: BTreeMap<&'a str, Vec<SeedRange>>,
    /// True if failures get their full reports, however long that takes.
    is_in_full: bool,
    /// The student's modules that the tests are built from.
    modules: BTreeSet<&'static str>,
    /// The files at the start of the round.
    files: Snapshot,
}

impl<'a> Round<'a> {
    pub(super) fn new(
        catalog: &'a Catalog,
        kit: &'a Kit,
        work: &Work<'a>,
        tests: Vec<&'a Test>,
        is_in_full: bool,
        files: Snapshot,
    ) -> Round<'a> {
        let modules = tests.iter().flat_map(|test| Code::STUDENT.students_modules(test.lab())).collect();
        let seeds = tests.iter().map(|test| (test.id.as_str(), work.saved.seeds(test))).collect();
        Round { catalog, kit, tests, seeds, is_in_full, modules, files }
    }

    /// Publishes the warnings, and then the compiler's errors or the grades. A cancelled round just stops.
    pub(super) fn run(&self, publish: &dyn Fn(Update)) {
        let mut errors = String::new();
        match self.grade(&mut errors, publish) {
            Ok(()) | Err(Error::Interrupted(_)) => {}
            // The build has compiled newer files than those of this round.
            Err(_) if !self.files.is_current(self.kit) => {}
            Err(error @ (Error::Machine(_) | Error::CompilerEnded { is_certain: false, .. })) => {
                publish(Update::Failed(format!(
                    "{error}\nTo try again, save a file, or restart this command.\n{errors}"
                )));
            }
            Err(error) => publish(Update::Failed(if errors.is_empty() { error.to_string() } else { errors })),
        }
    }

    /// Tries new seeds until one fails, or until the goals are reached.
    ///
    /// # Errors
    ///
    /// If it is cancelled, or if the machine keeps a test from its verdict.
    pub(super) fn run_long(&self, goals: &[Goal<'_>], publish: &dyn Fn(Update)) -> Result<(), Error> {
        let built =
            build::stages(self.catalog, self.kit, &self.tests, Code::STUDENT, Some(&mut String::new()))?;
        let binaries = built.with_quick_reports();
        let mut turns = Turns::new(goals);
        while let Some(turn) = turns.next() {
            let start = Instant::now();
            let mut grades = runner::all(&[turn.test], &binaries, |_| turn.seeds, |_| {})?;
            let grade = &mut grades.0[0];
            // The median of a turn says nothing about that of the default seeds.
            if grade.has_failed_median() {
                grade.run.outcome = Outcome::Passed;
            }
            let has_failed = grade.class().is_some();
            publish(self.store(&binaries, &grades)?);
            if has_failed {
                break;
            }
            turns.record(turn, start.elapsed());
        }
        Ok(())
    }

    fn warnings(&self) -> Result<Vec<String>, Error> {
        let files = self.kit.files_of(&self.modules)?;
        let mut warnings = lint::warnings(&files);
        warnings.extend(self.kit.misnamed_files(&self.modules, &files).warnings);
        warnings.extend(ungraded::warning(self.kit));
        Ok(warnings)
    }

    /// Builds and runs the tests. The compiler's errors go to `errors`.
    fn grade(&self, errors: &mut String, publish: &dyn Fn(Update)) -> Result<(), Error> {
        publish(Update::Warnings(self.warnings()?));
        let binaries = build::stages(self.catalog, self.kit, &self.tests, Code::STUDENT, Some(errors))?;
        let binaries = if self.is_in_full { binaries } else { binaries.with_quick_reports() };
        publish(Update::Built { warning: binaries.warning.clone() });
        let seeds = |test: &Test| self.seeds[test.id.as_str()].clone();
        // Checkpoints are ranked against each other, so they are published together. A long test is news on its own.
        let mut stored = Ok(());
        let tell = |grade: &Grade| {
            for warning in grade.warnings() {
                // No test ever fails for this, so a learner would first meet it in a real cluster.
                if warning.rule_name() == "WORKS_ON_REAL_THREADS" {
                    publish(Update::Warnings(vec![warning.seen.clone()]));
                }
            }
            if stored.is_ok() && !grade.test.is_checkpoint {
                stored = self.store(&binaries, &Grades(vec![grade.clone()])).map(publish);
            }
        };
        let mut grades = runner::all_with_early_failures(&self.tests, &binaries, seeds, None, tell, |_| {})?;
        grades.0.retain(|grade| grade.test.is_checkpoint);
        stored.and_then(|()| self.store(&binaries, &grades)).map(publish)
    }

    /// Saves grades and their traces for the other commands.
    fn store(&self, binaries: &Binaries, grades: &Grades) -> Result<Update, Error> {
        // The poller may not have seen the latest save yet.
        if !self.files.has_current_code(self.kit) {
            return Err(Error::Interrupted("the code has changed".into()));
        }
        grades.keep_traces(self.kit)?;
        saved_grades::store(self.kit, &saved_grades::of_run(binaries, grades))?;
        let result = |grade: &Grade| TestResult {
            id: grade.test.id.clone(),
            grade: SavedGrade::of(grade, binaries.source(&grade.test), &binaries.tests),
            report: grade.report().filter(|_| is_reportable(grade)),
        };
        Ok(Update::Graded(grades.0.iter().map(result).collect()))
    }
}
