//! The student's next step: where they are (`position.rs`), the test to look at within a stage (`choice.rs`), and what to
//! say about it (`wording.rs`), or about a finished stage and what follows it (`milestones.rs`).

mod choice;
mod milestones;
mod position;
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

/// The file that names the test that the student has in view: on the screen of `watch`, or in the last report.
const FOCUS: &str = "focus.json";

/// Makes `test` the next step of every command, until it passes or the epoch of `saved` ends. With `None`, the grades
/// alone decide.
pub(crate) fn set_focus(kit: &Kit, saved: &SavedGrades, test: Option<&Test>) -> Result<(), Error> {
    write_note(kit, FOCUS, &test.map(|test| (&saved.epoch, &test.id)))
}

/// Where a stage's code comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Author {
    Student,
    Kit,
    Answer,
}

/// The state of the student's work: the latest grades and the current code.
pub(crate) struct Work<'a, 'g> {
    catalog: &'a Catalog,
    last: &'g SavedGrades,
    version: Version,
    /// See [`set_focus`].
    focus: Option<&'a Test>,
    /// The stages that the student has completed since the last edit, in order.
    completed: Vec<&'a Stage>,
    /// True if the kit has answers for the last of them.
    has_answers: bool,
}

impl<'a, 'g> Work<'a, 'g> {
    pub(crate) fn new(catalog: &'a Catalog, last: &'g SavedGrades, version: Version) -> Self {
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
        last: &'g SavedGrades,
        codes: &[Code],
    ) -> Result<Self, Error> {
        let focus = match read_note::<Option<(String, String)>>(kit, FOCUS)? {
            Some((epoch, id)) if epoch == last.epoch && last.needs_work(&id) => catalog.test(&id),
            _ => None,
        };
        let completed: Vec<&Stage> =
            last.just_completed(kit)?.into_iter().filter_map(|id| catalog.stage(id)).collect();
        let has_answers = completed.last().is_some_and(|stage| answers::cover(kit, &stage.id));
        Ok(Work { focus, ..Work::new(catalog, last, Version::read(catalog, kit, codes)?) }
            .after(completed, has_answers))
    }

    /// The same work, just after the student has `completed` these stages.
    pub(crate) fn after(self, completed: impl IntoIterator<Item = &'a Stage>, has_answers: bool) -> Self {
        Work { completed: completed.into_iter().collect(), has_answers, ..self }
    }

    /// Makes the test whose report was just `shown` the focus, unless an earlier stage must be put right first.
    pub(crate) fn follow_report(&mut self, kit: &Kit, shown: Option<&'a Test>) -> Result<(), Error> {
        self.focus = shown.filter(|test| {
            self.own_stages().any(|stage| stage.id == test.stage()) && !self.is_blocked(test.stage())
        });
        set_focus(kit, self.last, self.focus)
    }

    /// The stages that are the student's to write.
    fn own_stages(&self) -> impl Iterator<Item = &'a Stage> {
        self.catalog.stages.iter().filter(|stage| !self.is_given(stage))
    }

    /// Those of them with a test that has never passed.
    pub(crate) fn unwritten_stages(&self) -> Vec<&'a Stage> {
        self.own_stages().filter(|stage| !self.last.is_written(self.catalog, stage)).collect()
    }

    /// The optional stages that are not written yet, although all that they build on is.
    pub(crate) fn open_stages(&self) -> Vec<&'a Stage> {
        let left = self.unwritten_stages();
        let is_open = |stage: &&Stage| !left.iter().any(|other| builds_on(&stage.id, &other.id));
        left.iter().copied().filter(|stage| stage.is_further).filter(is_open).collect()
    }

    pub(crate) fn author(&self, stage: &Stage) -> Author {
        if self.is_applied(stage) {
            Author::Answer
        } else if self.is_given(stage) {
            Author::Kit
        } else {
            Author::Student
        }
    }

    /// True for a stage that the student need not implement. Code from the kit or from an answer qualifies only while
    /// none of its tests fails.
    fn is_given(&self, stage: &Stage) -> bool {
        let is_supplied = self.version.given.contains(stage.lab()) || self.is_applied(stage);
        self.version.replaced.contains(stage.lab())
            || (is_supplied && !self.last.of_stage(&stage.id).any(SavedGrade::is_open))
    }

    fn is_applied(&self, stage: &Stage) -> bool {
        let mut tests = self.catalog.tests_of(&stage.id).peekable();
        tests.peek().is_some() && tests.all(|test| self.version.applied.contains(&test.id))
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
}

/// The tests of a stage for which the student has work to do.
pub(crate) fn open_tests<'a>(
    catalog: &'a Catalog,
    last: &SavedGrades,
    stage: &'a Stage,
) -> impl Iterator<Item = &'a Test> {
    catalog.tests_of(&stage.id).filter(|test| last.needs_work(&test.id))
}
