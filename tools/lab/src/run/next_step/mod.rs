//! The student's next step: the stage to work on, the test to look at (`choice.rs`), and what to say about it
//! (`wording.rs`).

mod choice;
#[cfg(test)]
mod tests;
mod wording;

use std::collections::{BTreeMap, BTreeSet};

use labgrading::{Catalog, Class, Lab, Stage, Test};

pub(crate) use self::choice::{choose, failure, is_failure, responsible_task, starts_task, teaches};
use crate::error::Error;
use crate::kit::todos::{self, Todo, was_shipped_complete};
use crate::kit::{Code, Kit, answers};
use crate::run::saved_grades::{SavedGrade, SavedGrades};

/// The state of the student's work: the latest grades and the remaining `todo!`s.
pub(crate) struct Work<'a> {
    catalog: &'a Catalog,
    last: &'a SavedGrades,
    /// The `todo!`s of all stages.
    todos: Vec<Todo>,
    /// For each lab, the hashes of the current files.
    sources: BTreeMap<String, Vec<String>>,
    /// The labs whose code came with the kit.
    given: BTreeSet<&'a str>,
    /// The labs whose code is entirely replaced, as with `--raft reference`.
    replaced: BTreeSet<&'a str>,
    /// The stage that the student has completed since the last edit, if any.
    completed: Option<&'a Stage>,
    /// True if the kit has answers for that stage.
    has_answers: bool,
}

impl<'a> Work<'a> {
    /// Finds the remaining `todo!`s. `last` contains the latest grades, which are up to date if they match the
    /// current files of one of `codes`.
    ///
    /// # Errors
    ///
    /// If the student's files cannot be read.
    pub(crate) fn read(
        catalog: &'a Catalog,
        kit: &Kit,
        last: &'a SavedGrades,
        codes: &[Code],
    ) -> Result<Work<'a>, Error> {
        let labs: BTreeSet<&str> = catalog.stages.iter().map(Stage::lab).collect();
        let todos = todos::remaining(kit)?;
        let sources = |lab: &str| {
            let sources = codes.iter().map(|&code| kit.source(code, lab)).collect::<Result<_, Error>>()?;
            Ok((lab.to_owned(), sources))
        };
        let labs_that = |are_meant: &dyn Fn(&Lab) -> bool| {
            catalog.labs.iter().filter(|lab| are_meant(lab)).map(|lab| &*lab.id).collect()
        };
        let completed = last.just_completed(kit)?.and_then(|id| catalog.stage(id));
        Ok(Work {
            catalog,
            last,
            sources: labs.into_iter().map(sources).collect::<Result<_, Error>>()?,
            given: labs_that(&|lab| was_shipped_complete(kit, lab, &todos)),
            replaced: labs_that(&|lab| codes.iter().all(|code| code.given_for(lab).is_some())),
            completed,
            has_answers: completed.is_some_and(|stage| answers::cover(kit, &stage.id)),
            todos,
        })
    }

    /// The stage to work on: the first incomplete stage that is required or has been graded. `None` if there is none.
    ///
    /// A failure from before the last edit may already be fixed, so a failure on the current files takes precedence.
    pub(crate) fn stage(&self) -> Option<&'a Stage> {
        let has_failed = |last: &SavedGrade| last.class.is_some_and(is_failure);
        let is_old = |test: &Test, last: &SavedGrade| has_failed(last) && !self.is_fresh(test.lab(), last);
        let has_fresh_failure = self.catalog.tests.iter().any(|test| {
            let last = self.last.tests.get(&test.id);
            last.is_some_and(|last| has_failed(last) && self.is_fresh(test.lab(), last))
        });
        let is_open = |test: &Test| {
            let last = self.last.tests.get(&test.id);
            !(has_fresh_failure && last.is_some_and(|last| is_old(test, last)))
        };
        let first = |is_meant: &dyn Fn(&Stage) -> bool| {
            self.catalog.stages.iter().find(|stage| {
                let mut open = open_tests(self.catalog, self.last, stage);
                is_meant(stage) && self.last.counts(stage) && !self.is_given(stage) && open.any(is_open)
            })
        };
        // A student may start with an optional stage.
        let is_begun = |stage: &Stage| self.last.of_stage(&stage.id).next().is_some();
        let has_begun = self.catalog.stages.iter().any(|stage| !stage.is_further && is_begun(stage));
        let next = first(&|stage| has_begun || is_begun(stage)).or_else(|| first(&|_| true));
        // An optional stage that has been started takes precedence over required stages that have not.
        let chosen = || first(&|stage| stage.is_further && is_begun(stage));
        let stage = next.filter(|stage| is_begun(stage)).or_else(chosen).or(next)?;
        Some(self.needed_by(stage).unwrap_or(stage))
    }

    /// The stage that must be finished first, because tests of `stage` have reached one of its `todo!`s.
    fn needed_by(&self, stage: &Stage) -> Option<&'a Stage> {
        self.catalog.stages.iter().find(|other| {
            let stops = |last: &SavedGrade| last.unwritten().is_some_and(|todo| todo.is_of(&other.id));
            other.id != stage.id
                && !self.is_given(other)
                && self.last.of_stage(&stage.id).any(stops)
                && open_tests(self.catalog, self.last, other).next().is_some()
        })
    }

    /// True for a stage that the student need not implement. A stage shipped with the kit qualifies only while none
    /// of its tests fails.
    pub(crate) fn is_given(&self, stage: &Stage) -> bool {
        let has_failed = || self.last.of_stage(&stage.id).any(|last| last.class.is_some());
        self.replaced.contains(stage.lab()) || (self.given.contains(stage.lab()) && !has_failed())
    }

    /// The tests that an edit may have affected: those of the current stage, and those of each stage with out-of-date
    /// grades. Skips stages that have not been started.
    pub(crate) fn affected(&self) -> Vec<&'a Test> {
        let current =
            self.stage().or_else(|| self.catalog.stages.iter().rfind(|stage| self.last.counts(stage)));
        let is_affected = |stage: &&Stage| {
            let is_old = |last: &SavedGrade| {
                last.class != Some(Class::NotStarted) && !self.is_fresh(stage.lab(), last)
            };
            current.is_some_and(|current| current.id == stage.id) || self.last.of_stage(&stage.id).any(is_old)
        };
        let stages = self.catalog.stages.iter().filter(is_affected);
        stages.flat_map(|stage| self.catalog.tests_of(&stage.id)).collect()
    }

    /// True if any grade is stale because the files have since changed.
    pub(crate) fn has_old_grades(&self) -> bool {
        self.catalog.stages.iter().any(|stage| self.is_old(stage))
    }

    /// True if one of the stage's tests was last graded on files that have since changed.
    fn is_old(&self, stage: &Stage) -> bool {
        let mut grades = self.catalog.tests_of(&stage.id).filter_map(|test| self.last.tests.get(&test.id));
        grades.any(|last| !self.is_fresh(stage.lab(), last))
    }

    /// True if a grade matches the current files.
    fn is_fresh(&self, lab: &str, last: &SavedGrade) -> bool {
        self.sources.get(lab).is_some_and(|sources| sources.contains(&last.source))
    }

    /// The test to work on in the current stage.
    pub(crate) fn test(&self) -> Option<&'a Test> {
        self.test_among(self.catalog.tests_of(&self.stage()?.id))
    }

    /// Like [`Work::test`], in the first stage of `tests` that is incomplete.
    pub(crate) fn test_among(&self, tests: impl IntoIterator<Item = &'a Test>) -> Option<&'a Test> {
        choose(self.catalog, self.last, tests)
    }
}

/// The tests of a stage that apply to the servers and have not passed.
pub(crate) fn open_tests<'a>(
    catalog: &'a Catalog,
    last: &SavedGrades,
    stage: &'a Stage,
) -> impl Iterator<Item = &'a Test> {
    catalog.tests_of(&stage.id).filter(|test| last.is_open(&test.id))
}
