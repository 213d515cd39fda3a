//! Decides which tasks of the model solution `cargo lab answer --apply` writes, and what the student loses by that.

use std::collections::BTreeSet;

use labgrading::{Catalog, Lab, Stage, Test};

use crate::error::Error;
use crate::kit::answers::{Answers, Task};
use crate::kit::prerequisites::builds_on;
use crate::run::next_step::Work;

/// The tasks that the model solution has in any lab that is replaced.
pub(super) struct Scope<'a> {
    catalog: &'a Catalog,
    /// The stage and the task that the student has named.
    pub(super) stage: &'a Stage,
    pub(super) last: &'a Task,
    all: BTreeSet<&'a Task>,
    done: BTreeSet<&'a Task>,
}

impl<'a> Scope<'a> {
    /// `last` and the tasks that it needs. Earlier labs also get their required stages, so that the course goes on from
    /// `last`. An independent task is included if the student's own code has it, according to `is_written`.
    pub(super) fn new(
        catalog: &'a Catalog,
        answers: &'a Answers,
        last: &'a Task,
        is_written: impl Fn(&Task) -> bool,
    ) -> Result<Scope<'a>, Error> {
        let stage = catalog.stage(&last.stage).ok_or_else(|| catalog.unknown(&last.stage))?;
        let all = answers.tasks();
        let mut done = BTreeSet::new();
        for &task in &all {
            let is_required_earlier = catalog
                .stage(&task.stage)
                .is_some_and(|other| other.lab() < stage.lab() && !other.is_optional);
            let is_wanted = is_required_earlier || (!task.needs(last) && is_written(task));
            let is_possible = all.iter().all(|other| !task.needs(other) || done.contains(other));
            if task == last || last.needs(task) || (is_wanted && is_possible) {
                done.insert(task);
            }
        }
        Ok(Scope { catalog, stage, last, all, done })
    }

    pub(super) fn has(&self, task: &Task) -> bool {
        self.done.contains(task)
    }

    /// True if it has all tasks of a stage.
    pub(super) fn has_stage(&self, stage: &str) -> bool {
        let mut tasks = self.all.iter().filter(|task| task.stage == stage).peekable();
        tasks.peek().is_some() && tasks.all(|task| self.has(task))
    }

    /// The stage with which the course goes on. Within an optional lab, that is its next one.
    pub(super) fn next_stage(&self, is_given: impl Fn(&Lab) -> bool) -> Option<&'a Stage> {
        if !self.has_stage(&self.stage.id) {
            return Some(self.stage);
        }
        let is_left = |stage: &&Stage| {
            !self.has_stage(&stage.id) && !self.catalog.lab(stage.lab()).is_some_and(&is_given)
        };
        let mut left = self.catalog.stages.iter().filter(is_left);
        let follows = |stage: &&Stage| {
            stage.lab() == self.stage.lab()
                && self.catalog.is_optional_lab(stage.lab())
                && builds_on(&stage.id, &self.stage.id)
        };
        left.clone().find(|stage| !stage.is_optional).or_else(|| left.find(follows))
    }

    /// The tests that are known to pass once `labs` have been replaced. The other labs that they need must pass already.
    pub(super) fn passing_tests(&self, labs: &[&Lab], work: &Work<'_>) -> Vec<&'a Test> {
        let is_replaced = |id: &str| labs.iter().any(|lab| lab.id == id);
        let mut unproven: Vec<&Stage> = self.catalog.stages.iter().collect();
        unproven
            .retain(|stage| !is_replaced(stage.lab()) && !work.is_given(stage) && !work.is_done(&stage.id));
        let passes = |test: &&Test| {
            is_replaced(test.lab())
                && !self.undoes(test, labs)
                && !unproven.iter().any(|stage| builds_on(test.stage(), &stage.id))
        };
        self.catalog.tests.iter().filter(passes).collect()
    }

    /// True if a test cannot be expected to pass once `labs` have been replaced: its code is gone, or code that it needs.
    pub(super) fn undoes(&self, test: &Test, labs: &[&Lab]) -> bool {
        let is_missing =
            |stage: &Stage| labs.iter().any(|lab| lab.id == stage.lab()) && !self.has_stage(&stage.id);
        let has_task =
            test.due_task().is_some_and(|number| self.has(&Task { stage: test.stage().into(), number }));
        let mut missing = self.catalog.stages.iter().filter(|stage| is_missing(stage));
        missing.any(|stage| builds_on(test.stage(), &stage.id) || (stage.id == test.stage() && !has_task))
    }
}
