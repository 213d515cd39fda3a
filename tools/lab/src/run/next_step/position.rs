//! Where the learner is. `watch`, `cargo lab`, the `Next` line, `hint` and `answer` all ask [`Work::position`].
//!
//! It follows from facts: the files, their grades, which tests have ever passed, and which answer was applied.

use labgrading::{Stage, Test};

use super::{Work, choose, failure};
use crate::kit::prerequisites::builds_on;
use crate::run::saved_grades::SavedGrade;

pub(crate) struct Position<'a> {
    /// The stage being written. A regression in another stage does not change it.
    pub(crate) stage: Option<&'a Stage>,
    /// The test to look at.
    pub(crate) test: Option<&'a Test>,
}

/// Why a test needs attention, from most to least urgent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    /// The current code fails it, in a started task of the stage being written.
    Bug,
    /// The current code fails it, and earlier code passed.
    Regression,
    /// The current code fails it, perhaps only because its task is not written.
    Failure,
    /// It regressed before the last edit, which may have fixed it.
    OldRegression,
    NextTask,
    OtherStage,
}

impl<'a> Work<'a, '_> {
    pub(crate) fn position(&self) -> Position<'a> {
        let stage = self.stage_being_written();
        let own = self
            .own_stages()
            .filter(|other| self.last.counts(other) || stage.is_some_and(|stage| stage.id == other.id));
        let tests: Vec<&Test> = own.flat_map(|stage| self.catalog.tests_of(&stage.id)).collect();
        Position { stage, test: self.focus.or_else(|| self.most_urgent(stage, &tests)) }
    }

    /// Which of `tests` to look at while writing `current`. `watch` passes only those whose results have arrived.
    pub(crate) fn most_urgent(&self, current: Option<&Stage>, tests: &[&'a Test]) -> Option<&'a Test> {
        let mut best = Vec::new();
        for of_stage in tests.chunk_by(|one, other| one.stage() == other.stage()) {
            let mut candidates = of_stage.to_vec();
            if candidates.iter().any(|test| self.fails_now(test)) {
                candidates.retain(|test| self.fails_now(test) || failure(self.last, test).is_none());
            }
            best.extend(choose(self.catalog, self.last, candidates));
        }
        best.into_iter().min_by_key(|test| self.urgency(current, test))
    }

    fn urgency(&self, current: Option<&Stage>, test: &Test) -> Urgency {
        let is_current = current.is_some_and(|stage| stage.id == test.stage());
        let is_ahead = current.is_some_and(|stage| builds_on(test.stage(), &stage.id));
        if is_current && self.fails_now(test) && !self.last.is_of_new_task(self.catalog, test) {
            Urgency::Bug
        } else if self.last.is_regression(&test.id) {
            if self.fresh_grade(test).is_some() { Urgency::Regression } else { Urgency::OldRegression }
        } else if self.fails_now(test) && (is_current || (is_ahead && !self.is_blocked(test.stage()))) {
            Urgency::Failure
        } else if is_current {
            Urgency::NextTask
        } else {
            Urgency::OtherStage
        }
    }

    /// True if a stage builds on one that still has a `todo!`, or that the current code does not pass.
    pub(super) fn is_blocked(&self, stage: &str) -> bool {
        self.own_stages().filter(|earlier| builds_on(stage, &earlier.id)).any(|earlier| {
            let mut grades = self.catalog.tests_of(&earlier.id).filter_map(|test| self.fresh_grade(test));
            grades.any(SavedGrade::is_open)
                || (self.has_todo(earlier) && !self.last.is_written(self.catalog, earlier))
        })
    }

    fn stage_being_written(&self) -> Option<&'a Stage> {
        let left = self.unwritten_stages();
        let first = |is_meant: &dyn Fn(&Stage) -> bool| left.iter().copied().find(|stage| is_meant(stage));
        let is_begun = |stage: &Stage| self.last.is_begun(&stage.id);
        let builds_on_begun =
            |stage: &Stage| left.iter().any(|earlier| is_begun(earlier) && builds_on(&stage.id, &earlier.id));
        let can_pass = |stage: &Stage| !builds_on_begun(stage) && !self.is_blocked(&stage.id);
        let is_partly_applied = |stage: &Stage| {
            self.catalog.tests_of(&stage.id).any(|test| self.version.applied.contains(&test.id))
        };
        let in_order = first(&|stage| self.last.counts(stage));
        let stage = first(&|stage| self.has_bug(stage) && can_pass(stage))
            .or_else(|| first(&is_partly_applied))
            .or(in_order.filter(|stage| is_begun(stage)))
            // An optional stage that has been begun comes before a required one that has not.
            .or_else(|| first(&|stage| is_begun(stage) && stage.is_further && !builds_on_begun(stage)))
            .or_else(|| self.next_in_optional_lab().filter(|stage| !builds_on_begun(stage)))
            .or(in_order)
            .or_else(|| self.next_lab_after_answer())?;
        let is_reached = |other: &Stage| {
            let mut todos = self.last.of_stage(&stage.id).filter_map(SavedGrade::unwritten);
            other.id != stage.id && todos.any(|todo| todo.is_of(&other.id))
        };
        // If its tests have reached another stage's `todo!`, that one must be finished first.
        first(&is_reached).or(Some(stage))
    }

    /// The stage after the last written one, in a lab that is optional as a whole. Starting such a lab chooses all of it.
    fn next_in_optional_lab(&self) -> Option<&'a Stage> {
        for lab in &self.catalog.labs {
            let stages: Vec<&Stage> =
                self.catalog.stages.iter().filter(|stage| stage.lab() == lab.id).collect();
            if stages.iter().all(|stage| stage.is_further)
                && let Some(written) =
                    stages.iter().rposition(|stage| self.last.is_written(self.catalog, stage))
                && let Some(next) = stages.get(written + 1).filter(|next| !self.is_given(next))
            {
                return Some(next);
            }
        }
        None
    }

    /// Whoever applies the answer to the last required stage does so to begin the next lab.
    fn next_lab_after_answer(&self) -> Option<&'a Stage> {
        let last = self.catalog.stages.iter().rfind(|stage| !stage.is_further)?;
        if !self.is_applied(last) {
            return None;
        }
        self.open_stages().into_iter().find(|stage| stage.lab() > last.lab())
    }

    /// True if the test to look at in a stage has failed, in a task that has been started.
    fn has_bug(&self, stage: &Stage) -> bool {
        choose(self.catalog, self.last, self.catalog.tests_of(&stage.id)).is_some_and(|test| {
            failure(self.last, test).is_some() && !self.last.is_of_new_task(self.catalog, test)
        })
    }

    fn has_todo(&self, stage: &Stage) -> bool {
        self.version.todos.iter().any(|todo| todo.is_of(stage))
    }

    fn fails_now(&self, test: &Test) -> bool {
        failure(self.last, test).is_some() && self.fresh_grade(test).is_some()
    }

    pub(super) fn fresh_grade(&self, test: &Test) -> Option<&SavedGrade> {
        self.last.tests.get(&test.id).filter(|grade| self.is_fresh(test.lab(), grade))
    }
}
