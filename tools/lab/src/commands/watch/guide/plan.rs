//! The order in which tests run: the one on the screen, the current stage's checkpoints, those of the other stages, and
//! then the long tests. Later labs come after the current stage's long tests, because they need another build.
//!
//! A failure in a long run has only a brief report at first. If it is on the screen, it runs again for its full report once
//! its stage's checkpoints have run.

use labgrading::{Class, Stage, Test};

use super::Guide;
use crate::kit::tasks::due_task;

impl<'a> Guide<'a> {
    /// The tests to run next, which are all of one stage. Empty if this version needs no more runs.
    pub(crate) fn next_batch(&self) -> Vec<&'a Test> {
        if self.news.has_failed {
            return Vec::new();
        }
        let is_due = |test: &&Test| self.result(test).is_none();
        if let Some(test) = self.chosen.or(self.shown.as_ref().map(|shown| shown.test)).filter(is_due) {
            return vec![test];
        }
        if let Some(test) = self.test_to_explain() {
            return vec![test];
        }
        // An edit most likely affects the latest stages, and those that it may have fixed.
        let mut stages = Vec::from_iter(self.catalog.stages.iter().rev());
        stages.sort_by_cached_key(|Stage { id, .. }| {
            (*id != self.stage.id, !self.catalog.tests_of(id).any(|test| self.saved.is_regression(&test.id)))
        });
        let due = |stage: &str, is_checkpoint: bool| {
            Vec::from_iter(
                self.scope(stage).filter(|test| test.is_checkpoint == is_checkpoint).filter(is_due),
            )
        };
        let long =
            |stage: &str| if self.unwritten_task(stage).is_none() { due(stage, false) } else { Vec::new() };
        let (later, near): (Vec<&Stage>, Vec<&Stage>) =
            stages.iter().partition(|stage| stage.lab() > self.stage.lab());
        (near.iter().map(|stage| due(&stage.id, true)))
            .chain([long(&self.stage.id)])
            .chain(later.iter().map(|stage| due(&stage.id, true)))
            .chain(stages.iter().map(|stage| long(&stage.id)))
            .find(|batch| !batch.is_empty())
            .unwrap_or_default()
    }

    /// The test on the screen, if it is time to replace its brief report.
    pub(crate) fn test_to_explain(&self) -> Option<&'a Test> {
        let test = self.shown.as_ref()?.test;
        let is_brief = self.result(test).is_some_and(|grade| grade.leads.is_brief);
        (is_brief && self.have_checkpoints_run(test.stage())).then_some(test)
    }

    /// The last task for which a stage's long tests wait: it has a `todo!`, or none of its checkpoints has ever passed.
    pub(super) fn unwritten_task(&self, stage: &str) -> Option<u32> {
        let is_unwritten = |test: &&Test| {
            self.result(test).is_some_and(|grade| grade.class == Some(Class::NotStarted))
                || !self.saved.is_task_started(self.catalog, test)
        };
        self.scope(stage).filter(|test| test.is_checkpoint).filter(is_unwritten).filter_map(due_task).max()
    }
}
