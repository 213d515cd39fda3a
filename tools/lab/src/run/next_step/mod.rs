//! The student's next step: the stage to work on, the test to look at (`choice.rs`), and what to say about it
//! (`wording.rs`), or about a finished stage and what follows it (`milestones.rs`).

mod choice;
mod milestones;
#[cfg(test)]
mod tests;
mod version;
mod wording;

use labgrading::{Catalog, Stage, Test};

pub(crate) use self::choice::{
    choose, failure, is_failure, is_general, responsible_task, starts_task, task_in_progress, teaches,
};
pub(crate) use self::milestones::offer_stages;
pub(crate) use self::version::Version;
use crate::error::Error;
use crate::kit::prerequisites::builds_on;
use crate::kit::{Code, Kit, answers};
use crate::run::saved_grades::{SavedGrade, SavedGrades, read_note, write_note};

/// The file that names the test that `watch` shows.
const FOCUS: &str = "focus.json";

/// Makes `test` the next step of every command, for as long as it is open. With `None`, the grades alone decide.
pub(crate) fn set_focus(kit: &Kit, test: Option<&Test>) -> Result<(), Error> {
    write_note(kit, FOCUS, &test.map(|test| &test.id))
}

/// The state of the student's work: the latest grades and the current code.
pub(crate) struct Work<'a> {
    catalog: &'a Catalog,
    last: &'a SavedGrades,
    version: Version,
    /// See [`set_focus`].
    focus: Option<&'a Test>,
    /// The stages that the student has completed since the last edit, in order.
    completed: Vec<&'a Stage>,
    /// True if the kit has answers for the last of them.
    has_answers: bool,
}

impl<'a> Work<'a> {
    pub(crate) fn new(catalog: &'a Catalog, last: &'a SavedGrades, version: Version) -> Work<'a> {
        Work { catalog, last, version, focus: None, completed: Vec::new(), has_answers: false }
    }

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
        let focus = read_note::<Option<String>>(kit, FOCUS)?.filter(|id| last.is_open(id));
        let focus = focus.and_then(|id| catalog.test(&id));
        let completed: Vec<&Stage> =
            last.just_completed(kit)?.into_iter().filter_map(|id| catalog.stage(id)).collect();
        let has_answers = completed.last().is_some_and(|stage| answers::cover(kit, &stage.id));
        Ok(Work { focus, ..Work::new(catalog, last, Version::read(catalog, kit, codes)?) }
            .after(completed, has_answers))
    }

    /// The same work, just after the student has `completed` these stages.
    pub(crate) fn after(self, completed: impl IntoIterator<Item = &'a Stage>, has_answers: bool) -> Work<'a> {
        Work { completed: completed.into_iter().collect(), has_answers, ..self }
    }

    /// The stage to work on: the first incomplete stage that is required or has been graded. `None` if there is none.
    ///
    /// A failure from before the last edit may already be fixed, so a failure on the current files takes precedence.
    pub(crate) fn stage(&self) -> Option<&'a Stage> {
        if let Some(test) = self.focus {
            return self.catalog.stage(test.stage());
        }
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
        let stage = next
            .filter(|stage| is_begun(stage))
            .or_else(chosen)
            .or_else(|| self.next_in_optional_lab())
            .or(next)?;
        Some(self.needed_by(stage).unwrap_or(stage))
    }

    /// The stage after the last complete one, in a lab that is optional as a whole. Starting such a lab chooses all of it.
    fn next_in_optional_lab(&self) -> Option<&'a Stage> {
        let is_open = |stage: &Stage| open_tests(self.catalog, self.last, stage).next().is_some();
        for lab in &self.catalog.labs {
            let stages: Vec<&Stage> =
                self.catalog.stages.iter().filter(|stage| stage.lab() == lab.id).collect();
            if stages.iter().all(|stage| stage.is_further)
                && let Some(complete) = stages.iter().rposition(|stage| !is_open(stage))
                && let Some(next) = stages.get(complete + 1).filter(|next| !self.is_given(next))
            {
                return Some(next);
            }
        }
        None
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

    /// The optional stages that are not written yet, although all that they build on is.
    pub(crate) fn open_stages(&self) -> Vec<&'a Stage> {
        let is_left = |stage: &&Stage| {
            !self.is_given(stage)
                && self.catalog.tests_of(&stage.id).any(|test| !self.last.has_ever_passed(&test.id))
        };
        let left = Vec::from_iter(self.catalog.stages.iter().filter(is_left));
        let is_open = |stage: &&Stage| !left.iter().any(|other| builds_on(&stage.id, &other.id));
        left.iter().copied().filter(|stage| stage.is_further).filter(is_open).collect()
    }

    /// True for a stage that the student need not implement. A stage shipped with the kit qualifies only while none
    /// of its tests fails.
    pub(crate) fn is_given(&self, stage: &Stage) -> bool {
        let has_failed = || self.last.of_stage(&stage.id).any(|last| last.class.is_some());
        self.version.replaced.contains(stage.lab())
            || (self.version.given.contains(stage.lab()) && !has_failed())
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
        self.version.produced(lab, last)
    }

    /// The test to work on in the current stage.
    pub(crate) fn test(&self) -> Option<&'a Test> {
        self.focus.or_else(|| choose(self.catalog, self.last, self.catalog.tests_of(&self.stage()?.id)))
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
