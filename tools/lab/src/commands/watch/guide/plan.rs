//! The order in which tests run: the one on the screen, its stage's checkpoints, those of the other stages up to the first
//! that fails, and then the long tests. Stages that the learner's place does not depend on come last, if they passed before.
//!
//! A failure in a long run has only a brief report at first. If it is on the screen, it runs again for its full report once
//! its stage's checkpoints have run.

use labgrading::{Stage, Test};

use super::Guide;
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
