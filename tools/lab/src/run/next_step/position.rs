//! Where the learner is. `watch`, `cargo lab`, the `Next` line, `hint` and `answer` all ask [`Work::position`].
//!
//! It follows from the catalogue, the current files, the grades of exactly those files, and the learner's choice. The
//! book states the rule, in `0-setup.md`.

use labgrading::{Class, Stage, Test};

use super::{Work, choose, failure, task_of};
use crate::kit::prerequisites::{builds_on, includes};
use crate::run::saved_grades::SavedFailure;
use crate::run::status::Status;

#[derive(Clone, Copy)]
pub(crate) enum Position<'a> {
    At(Place<'a>),
    /// Only a run can tell, of this stage to begin with.
    Ungraded(&'a Stage),
    Finished,
}

#[derive(Clone, Copy)]
pub(crate) struct Place<'a> {
    pub(crate) stage: &'a Stage,
    /// The test to look at.
    pub(crate) test: &'a Test,
    /// A test of the task to work on.
    pub(crate) task: &'a Test,
    /// True if this is only where the learner was before an edit.
    pub(crate) is_outdated: bool,
}

impl<'a> Work<'a> {
    pub(crate) fn position(&self) -> Position<'a> {
        let choice = self.choice();
        if let Some(test) = choice.test.and_then(|id| self.catalog.test(&id)) {
            return self.at(test, !self.is_graded(test) && self.latest.tests.contains_key(&test.id));
        }
        let route = self.route();
        let mut ungraded = None;
        for stage in &route {
            let open = self.catalog.tests_of(&stage.id).filter(|test| self.current.is_open(&test.id));
            if let Some(first) = open.min_by_key(|test| (!test.is_checkpoint, test.task_order()))
                && !self.is_graded(first)
                && self.is_untouched(stage.lab())
                && ungraded.is_none()
            {
                return self.at(first, false);
            }
            if let Some(test) = self.obstacle(stage, &route) {
                return match self.ungraded_prerequisite(test, &route) {
                    Some(earlier) => Position::Ungraded(earlier),
                    None => self.at(test, false),
                };
            }
            // A test that passes suggests that the stages below it are written.
            let is_behind = route.iter().any(|later| {
                builds_on(&later.id, &stage.id)
                    && self.current.of_stage(&later.id).any(|grade| !grade.is_open())
            });
            if !is_behind && self.catalog.tests_of(&stage.id).any(|test| self.current.needs_run(&test.id)) {
                ungraded.get_or_insert(*stage);
            }
        }
        let is_on_route = |test: &Test| route.iter().any(|stage| stage.id == test.stage());
        match (self.shown, ungraded) {
            (Some(test), _) if !self.is_graded(test) && is_on_route(test) => self.at(test, true),
            (_, Some(stage)) => Position::Ungraded(self.chosen_stage().unwrap_or(stage)),
            (_, None) => Position::Finished,
        }
    }

    pub(crate) fn place(&self) -> Option<Place<'a>> {
        if let Position::At(place) = self.position() { Some(place) } else { None }
    }

    fn at(&self, test: &'a Test, is_outdated: bool) -> Position<'a> {
        let stage = self.catalog.stage(test.stage()).expect("every test has a stage");
        Position::At(Place { stage, test, task: task_of(self.catalog, &self.latest, test), is_outdated })
    }

    /// The earlier stage at whose `todo!` a test has stopped, if only a run can tell the learner's task in that stage.
    fn ungraded_prerequisite(&self, test: &Test, route: &[&'a Stage]) -> Option<&'a Stage> {
        let todo = self.current.failure(&test.id)?.unwritten()?;
        let stage = route.iter().find(|stage| todo.is_of(&stage.id) && builds_on(test.stage(), &stage.id))?;
        self.current.of_stage(&stage.id).next().is_none().then_some(stage)
    }

    pub(super) fn chosen_stage(&self) -> Option<&'a Stage> {
        self.catalog.stage(&self.choice().stage?)
    }

    /// The stages to pass, in order: the chosen one after its prerequisites. Or else the required ones, and then the
    /// optional ones that are begun and not set aside, with theirs.
    pub(crate) fn route(&self) -> Vec<&'a Stage> {
        if let Some(chosen) = self.chosen_stage() {
            return self
                .own_stages()
                .filter(|stage| builds_on(&chosen.id, &stage.id))
                .chain([chosen])
                .collect();
        }
        let (optional, mut route): (Vec<&Stage>, Vec<&Stage>) =
            self.own_stages().partition(|stage| stage.is_optional);
        let mut begun = optional.clone();
        begun.retain(|stage| self.is_begun(stage) && !self.chosen.is_set_aside(&stage.id));
        route.extend(
            optional.into_iter().filter(|stage| begun.iter().any(|last| includes(&last.id, &stage.id))),
        );
        route
    }

    /// True if one of the stage's `todo!`s is gone, or if the files define a function or a flag that it requires. A stage
    /// without any, like 4F, follows its prerequisites, unless all checkpoints of its last task fail.
    pub(crate) fn is_begun(&self, stage: &Stage) -> bool {
        if let Some(&is_begun) = self.version.begun.get(&stage.id) {
            return is_begun;
        }
        let mut earlier = self.catalog.stages.iter().filter(|other| builds_on(&stage.id, &other.id));
        let is_reached =
            earlier.all(|other| self.version.begun.get(&other.id) != Some(&false) && !self.has_todo(other));
        // A stage that a course has added to a required lab runs only once it has been named.
        let may_run = self.catalog.is_optional_lab(stage.lab()) || self.latest.counts(stage);
        let last_task = self.catalog.tests_of(&stage.id).filter_map(Test::due_task).max();
        let mut checkpoints = self
            .catalog
            .tests_of(&stage.id)
            .filter(|test| test.is_checkpoint && test.due_task() == last_task);
        is_reached
            && may_run
            && checkpoints.any(|test| !self.current.tests.get(&test.id).is_some_and(Status::is_open))
    }

    /// The stage that the learner can set aside: the chosen one or else the present one, if it is optional and begun.
    pub(crate) fn stage_to_set_aside(&self) -> Option<&'a Stage> {
        let stage = self.chosen_stage().or(self.place().map(|place| place.stage))?;
        (stage.is_optional && self.is_begun(stage)).then_some(stage)
    }

    pub(super) fn has_todo(&self, stage: &Stage) -> bool {
        self.version.todos.iter().any(|todo| todo.is_of(stage))
    }

    /// The test that keeps the learner in a stage of the `route`, if one does.
    pub(crate) fn obstacle(&self, stage: &'a Stage, route: &[&Stage]) -> Option<&'a Test> {
        let mut open: Vec<&Test> = self.catalog.tests_of(&stage.id).collect();
        open.retain(|test| self.is_graded(test) && self.current.is_open(&test.id));
        if self.chosen_stage().is_some_and(|chosen| chosen.id != stage.id) {
            open.retain(|test| self.is_blocking(test));
        }
        let stops_later = |test: &&Test| {
            let Some(todo) = self.current.failure(&test.id).and_then(SavedFailure::unwritten) else {
                return false;
            };
            route.iter().any(|later| {
                todo.is_of(&later.id) && builds_on(&later.id, &stage.id) && !self.is_done(&later.id)
            })
        };
        // A learner whose stage still has a `todo!` has only called the later code too early.
        if open.iter().all(stops_later) && !self.has_todo(stage) {
            return None;
        }
        choose(self.catalog, &self.current, open)
    }

    /// True if `test` fails in a way that later stages cannot do without.
    pub(crate) fn is_blocking(&self, test: &Test) -> bool {
        test.is_checkpoint
            && self.current.failure(&test.id).is_some_and(|failure| {
                !matches!(failure.class, Class::NotJudged | Class::Performance | Class::Contract)
            })
    }

    /// The failures that a screen about `stage` does not show: those on the way to it, and those of the other optional stages
    /// that are begun. A stage that builds on this one probably fails because of it.
    pub(crate) fn other_failures(&self, stage: Option<&Stage>) -> Vec<&'a Test> {
        let mut failures = Vec::new();
        let mut is_earlier = true;
        for other in &self.catalog.stages {
            is_earlier &= stage.is_none_or(|stage| stage.id != other.id);
            let is_needed = stage.is_some_and(|stage| builds_on(&stage.id, &other.id));
            let is_later = stage.is_some_and(|stage| includes(&other.id, &stage.id));
            if is_needed || if other.is_optional { !is_later && self.is_begun(other) } else { is_earlier } {
                let tests = self.catalog.tests_of(&other.id);
                failures.extend(tests.filter(|test| failure(&self.current, test).is_some()));
            }
        }
        failures
    }

    pub(crate) fn is_graded(&self, test: &Test) -> bool {
        self.current.tests.contains_key(&test.id)
    }
}
