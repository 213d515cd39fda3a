//! The student's next step: where they are (`position.rs`), the test to look at within a stage (`ranking.rs`), and what to
//! say about it (`wording.rs`), about a finished stage and what follows it (`milestones.rs`), or about results that prove less
//! than they seem to (`doubts.rs`).

mod doubts;
mod milestones;
mod position;
mod ranking;
#[cfg(test)]
mod tests;
mod version;
mod wording;

use std::collections::BTreeSet;

use labgrading::{Catalog, Stage, Test};

pub(crate) use self::milestones::offer_stages;
pub(crate) use self::position::{Place, Position};
pub use self::ranking::first_failure;
pub(crate) use self::ranking::{
    choose, failure, is_failure, is_general, is_task_started, responsible_task, starts_task, task_of, teaches,
};
pub(crate) use self::version::{Git, Version};
pub(crate) use self::wording::WayOn;
use crate::error::Error;
use crate::kit::choice::Choice;
use crate::kit::inputs::Inputs;
use crate::kit::prerequisites::builds_on;
use crate::kit::{Code, Kit};
use crate::run::notes::{read_note, write_note};
use crate::run::saved_grades::{self, SavedGrade, SavedGrades};
use crate::run::status::{Changes, Status, Statuses};

/// The file that names the last test that was shown: on the screen of `watch`, or as the next step after `test`.
const SHOWN: &str = "focus.json";

/// Saves the last test that was shown.
pub(crate) fn write_shown(kit: &Kit, test: Option<&Test>) -> Result<(), Error> {
    write_note(kit, SHOWN, &test.map(|test| &test.id))
}

/// What a stage's results are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Student,
    /// The student's code before an edit.
    Outdated,
    /// The student's code, on only some of the seeds.
    PartlyRun,
    Kit,
    Answer,
}

/// The student's files, their grades, and the student's choice.
#[derive(Clone)]
pub(crate) struct Work<'a> {
    catalog: &'a Catalog,
    pub(crate) version: Version,
    /// The labs in which nothing is written yet.
    skeletons: BTreeSet<String>,
    pub(crate) saved: SavedGrades,
    /// The statuses on exactly these files. Only they decide where the learner is.
    pub(crate) current: Statuses,
    /// The same, with the outdated ones.
    pub(crate) latest: Statuses,
    /// As it was made; see [`Work::choice`].
    pub(crate) chosen: Choice,
    pub(crate) shown: Option<&'a Test>,
    /// How the grades that have been added differ from the earlier ones.
    changes: Changes,
}

impl<'a> Work<'a> {
    pub(crate) fn new(catalog: &'a Catalog, version: Version, saved: SavedGrades) -> Self {
        let mut skeletons = version.skeletons.clone().unwrap_or_default();
        if version.skeletons.is_none() && saved.is_empty() {
            // Until something is graded, a lab then counts as a skeleton while its first stage has a `todo!`.
            for lab in &catalog.labs {
                let first = catalog.stages.iter().find(|stage| stage.lab() == lab.id);
                if first.is_some_and(|stage| version.todos.iter().any(|todo| todo.is_of(stage))) {
                    skeletons.insert(lab.id.clone());
                }
            }
        }
        let mut work = Work {
            catalog,
            version,
            skeletons,
            saved,
            current: Statuses::default(),
            latest: Statuses::default(),
            chosen: Choice::default(),
            shown: None,
            changes: Changes::default(),
        };
        for test in &catalog.tests {
            work.derive_status(test);
        }
        work
    }

    fn derive_status(&mut self, test: &Test) {
        let lab = test.lab();
        let mut status = self.saved.status(test, |grade| self.version.produced(lab, grade));
        // In a skeleton or an answer, the code that got an outdated grade is gone.
        status.take_if(|status| status.is_outdated() && self.is_untouched(lab));
        if status.is_none() && self.version.answered.contains(&test.id) && !self.is_skeleton(lab) {
            let is_current = self.version.applied.contains(lab);
            status =
                Some(if is_current { Status::Assumed } else { Status::Outdated(Box::new(Status::Assumed)) });
        }
        let Some(status) = status else { return };
        if !status.is_outdated() {
            self.current.tests.insert(test.id.clone(), status.clone());
        }
        self.latest.tests.insert(test.id.clone(), status);
    }

    /// What the runs of a test have shown about these files.
    pub(crate) fn grade(&self, test: &Test) -> Option<&SavedGrade> {
        self.saved.grade(test, |grade| self.version.produced(test.lab(), grade))
    }

    /// Reads the kit. A grade is current if it matches the files of one of `codes`.
    pub(crate) fn read(catalog: &'a Catalog, kit: &Kit, codes: &[Code]) -> Result<Self, Error> {
        Work::on(catalog, kit, Version::read(catalog, kit, codes, Inputs::read(kit).tests_hash())?)
    }

    /// Like [`Work::read`], for a caller that has just hashed the tests.
    pub(crate) fn with_tests_hash(
        catalog: &'a Catalog,
        kit: &Kit,
        code: Code,
        tests: &str,
    ) -> Result<Self, Error> {
        Work::on(catalog, kit, Version::read(catalog, kit, &[code], tests.into())?)
    }

    /// Reads the kit's records again, and its files if they have been saved since.
    pub(crate) fn reread(&self, kit: &Kit, code: Code) -> Result<Self, Error> {
        for (lab, sources) in &self.version.sources {
            if !sources.contains(&kit.source(code, lab)?) {
                return Work::read(self.catalog, kit, &[code]);
            }
        }
        Work::on(self.catalog, kit, self.version.clone())
    }

    fn on(catalog: &'a Catalog, kit: &Kit, version: Version) -> Result<Self, Error> {
        let work = Work::new(catalog, version, saved_grades::read(kit)?);
        let shown: serde_json::Value = read_note(kit, SHOWN)?;
        // An older kit wrote a pair, which ends with the ID.
        let shown = shown.get(1).unwrap_or(&shown).as_str().and_then(|id| catalog.test(id));
        Ok(Work { chosen: Choice::read(kit)?, shown, ..work })
    }

    /// Adds a new grade. Returns false if it is of other files, which may have been saved during the build.
    pub(crate) fn add(&mut self, test: &Test, grade: SavedGrade) -> bool {
        let is_current = self.version.produced(test.lab(), &grade);
        if is_current {
            let old = self.latest.tests.remove(&test.id);
            self.saved.insert(test, grade);
            self.derive_status(test);
            self.changes.add(test, old.as_ref(), &self.current.tests[&test.id], &self.version.todos);
        }
        is_current
    }

    /// What the added grades have changed. A test whose task is not written can only have passed by accident.
    pub(crate) fn changes(&self) -> Changes {
        let mut changes = self.changes.clone();
        let is_written = |test: &Test| ranking::is_written(self.catalog, &self.current, test);
        changes.red.retain(|id| self.catalog.test(id).is_some_and(is_written));
        changes
    }

    pub(crate) fn forget_changes(&mut self) {
        self.changes = Changes::default();
    }

    /// What is left of the choice: the parts that the catalogue has, and that do not pass yet.
    pub(crate) fn choice(&self) -> Choice {
        let Choice { stage, test, set_aside } = self.chosen.clone();
        Choice {
            stage: stage.filter(|id| !self.is_done(id)),
            test: test.filter(|id| self.catalog.test(id).is_some() && self.current.is_open(id)),
            set_aside,
        }
    }

    /// True if the current files pass a stage.
    pub(crate) fn is_done(&self, stage: &str) -> bool {
        self.current.is_done(self.catalog, stage)
    }

    pub(crate) fn is_given(&self, stage: &Stage) -> bool {
        self.version.given.contains(stage.lab())
    }

    /// The stages that are the student's to write.
    fn own_stages(&self) -> impl Iterator<Item = &'a Stage> {
        self.catalog.stages.iter().filter(|stage| !self.is_given(stage))
    }

    fn is_skeleton(&self, lab: &str) -> bool {
        self.skeletons.contains(lab)
    }

    /// True if the kit wrote a lab's files, and so knows which tasks they lack.
    fn is_untouched(&self, lab: &str) -> bool {
        self.is_skeleton(lab) || self.version.applied.contains(lab)
    }

    /// The grades to show. A stage's outdated ones would only mislead once it has a current one that is open, or once its
    /// code is gone.
    pub(crate) fn scores(&self) -> Statuses {
        let mut scores = self.latest.clone();
        for stage in &self.catalog.stages {
            let mut earlier = self.catalog.stages.iter().filter(|other| builds_on(&stage.id, &other.id));
            let is_far = stage.is_optional || earlier.any(|other| self.has_todo(other));
            let is_gone = is_far && self.version.begun.get(&stage.id) == Some(&false);
            if is_gone || self.current.of_stage(&stage.id).any(Status::is_open) {
                for test in self.catalog.tests_of(&stage.id).filter(|test| !self.is_graded(test)) {
                    scores.tests.remove(&test.id);
                }
            }
        }
        scores
    }

    pub(crate) fn origin(&self, stage: &Stage) -> Origin {
        let is_answered =
            self.catalog.tests_of(&stage.id).all(|test| self.version.answered.contains(&test.id));
        let scores = self.scores();
        if is_answered && self.version.applied.contains(stage.lab()) {
            Origin::Answer
        } else if self.is_given(stage) {
            Origin::Kit
        } else if scores.of_stage(&stage.id).any(Status::is_outdated) {
            Origin::Outdated
        } else if scores.of_stage(&stage.id).any(|status| *status == Status::PartlyRun) {
            Origin::PartlyRun
        } else {
            Origin::Student
        }
    }
}
