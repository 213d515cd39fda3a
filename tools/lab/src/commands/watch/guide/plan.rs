//! The order in which tests run: the one on the screen, its stage's checkpoints, those of the other stages up to the first
//! that fails, and then the long tests. Stages that the learner's place does not depend on come last, if they passed before.
//!
//! A failure in a slow test has only a brief report at first. If it is on the screen, it runs again for its full report once
//! its stage's checkpoints have run.
//!
//! With nothing else to run, a long run tries new seeds.

use labgrading::{SeedRange, Stage, Test};

use super::Guide;
use crate::commands::watch::long_run::Goal;
use crate::kit::prerequisites::builds_on;

impl<'a> Guide<'a> {
    /// The tests to run next, which are all of one stage. Empty if this version needs no more runs.
    pub(crate) fn next_batch(&self) -> Vec<&'a Test> {
        if self.news.has_failed {
            return Vec::new();
        }
        // A saved grade has no report.
        let needs_run = |test: &&Test| !self.reports.contains_key(&test.id) || !self.work.is_graded(test);
        if let Some(test) = self.work.shown.filter(needs_run).or_else(|| self.test_to_explain()) {
            return vec![test];
        }
        self.batches().into_iter().find(|batch| !batch.is_empty()).unwrap_or_default()
    }

    /// All runs that are due, in order. Their results may make others due.
    pub(super) fn batches(&self) -> Vec<Vec<&'a Test>> {
        let route = self.work.route();
        let end = route.iter().position(|stage| self.work.obstacle(stage, &route).is_some());
        let needed = &route[..end.map_or(route.len(), |end| end + 1)];
        let shown = self.stage.and_then(|shown| needed.iter().position(|stage| stage.id == shown.id));
        let mut batches = Vec::new();
        batches.extend(shown.map(|place| self.checkpoints(needed[place])));
        for (place, stage) in needed.iter().enumerate() {
            batches.push(self.checkpoints(stage));
            if shown == Some(place) {
                // These decide whether the learner goes on to the next stage.
                batches.push(self.long_tests(stage));
            }
        }
        batches.extend(needed.iter().rev().map(|stage| self.long_tests(stage)));
        for stage in &self.catalog.stages {
            let is_blocked = |test: &Test| self.work.is_blocking(test) && builds_on(&stage.id, test.stage());
            if self.work.latest.of_stage(&stage.id).any(|grade| !grade.is_open())
                && !self.catalog.tests.iter().any(is_blocked)
            {
                batches.extend([self.checkpoints(stage), self.long_tests(stage)]);
            }
        }
        batches
    }

    /// The seeds to try if no run is due: those that confirm a fix, or else more of the stage that has just been finished.
    pub(crate) fn long_run(&self) -> Vec<Goal<'a>> {
        if self.error.is_some() || !self.next_batch().is_empty() {
            return Vec::new();
        }
        let goal = |test: &'a Test, last| {
            let first = self.work.grade(test).filter(|_| self.work.current.has_passed(&test.id))?.next_seed();
            (first <= last).then_some(Goal { test, seeds: SeedRange { first, last } })
        };
        let mut goals = Vec::new();
        for (test, unconfirmed) in self.work.unconfirmed() {
            goals.extend(goal(test, unconfirmed.long_run));
        }
        if goals.is_empty() {
            for stage in self.just_finished() {
                goals.extend(self.catalog.tests_of(&stage.id).filter_map(|test| goal(test, u64::MAX)));
            }
        }
        goals
    }

    /// The stage that the learner has finished last, unless the next is under way. If this session has not seen that,
    /// all finished stages on which no other builds.
    fn just_finished(&self) -> Vec<&'a Stage> {
        if self.work.place().is_some_and(|place| self.is_under_way(place.stage)) {
            return Vec::new();
        }
        let mut done: Vec<&Stage> = self.catalog.stages.iter().collect();
        done.retain(|stage| self.work.is_done(&stage.id) && !self.work.is_given(stage));
        if let Some(stage) = self.finished.filter(|stage| self.work.is_done(&stage.id)) {
            return vec![stage];
        }
        let is_last = |stage: &&Stage| !done.iter().any(|later| builds_on(&later.id, &stage.id));
        done.iter().copied().filter(is_last).collect()
    }

    /// True if a stage is begun, and its first checkpoint passes. A learner with a design of their own has no `todo!` left to
    /// show that they have not begun.
    pub(super) fn is_under_way(&self, stage: &Stage) -> bool {
        let checkpoints = self.catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint);
        let first = checkpoints.min_by_key(|test| test.due_task().unwrap_or(u32::MAX));
        self.work.is_begun(stage) && first.is_none_or(|test| self.work.current.has_passed(&test.id))
    }

    fn checkpoints(&self, stage: &'a Stage) -> Vec<&'a Test> {
        self.catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint && self.is_due(test)).collect()
    }

    fn long_tests(&self, stage: &'a Stage) -> Vec<&'a Test> {
        if self.has_open_checkpoint(stage) {
            return Vec::new();
        }
        self.catalog.tests_of(&stage.id).filter(|test| !test.is_checkpoint && self.is_due(test)).collect()
    }

    /// True if a stage's long tests wait, because one of its checkpoints fails.
    pub(super) fn has_open_checkpoint(&self, stage: &Stage) -> bool {
        let is_open = |test: &Test| self.work.is_graded(test) && self.work.current.is_open(&test.id);
        self.catalog.tests_of(&stage.id).any(|test| test.is_checkpoint && is_open(test))
    }

    /// True if a test has not run on this version, or not on all of its seeds.
    fn is_due(&self, test: &Test) -> bool {
        !self.work.is_graded(test)
            || (self.work.current.needs_run(&test.id) && !self.reports.contains_key(&test.id))
    }

    /// The test on the screen, if it is time to replace its brief report.
    pub(crate) fn test_to_explain(&self) -> Option<&'a Test> {
        let place = self.work.place()?;
        let is_brief = self.reports.get(&place.test.id)?.as_ref()?.leads.is_brief;
        (is_brief && self.checkpoints(place.stage).is_empty()).then_some(place.test)
    }
}
