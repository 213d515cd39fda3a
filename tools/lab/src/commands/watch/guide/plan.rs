//! The order in which tests run: the one on the screen, the current stage's checkpoints, those of the other stages, and
//! then the long tests.

use labgrading::{Class, Test};

use super::Guide;
use crate::run::next_step::is_task_started;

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
        // An edit most likely affects the latest stages, and those that it may have fixed.
        let mut stages = Vec::from_iter(self.catalog.stages.iter().rev().map(|stage| stage.id.as_str()));
        stages.sort_by_cached_key(|&id| {
            (id != self.stage.id, !self.saved.of_stage(id).any(|grade| grade.is_regression))
        });
        let due = |stage: &str, is_checkpoint: bool| {
            Vec::from_iter(
                self.scope(stage).filter(|test| test.is_checkpoint == is_checkpoint).filter(is_due),
            )
        };
        let checkpoints = stages.iter().map(|stage| due(stage, true));
        let written = stages.iter().filter(|stage| self.unwritten_task(stage).is_none());
        checkpoints
            .chain(written.map(|stage| due(stage, false)))
            .find(|batch| !batch.is_empty())
            .unwrap_or_default()
    }

    /// The last task for which a stage's long tests wait: it has a `todo!`, or none of its checkpoints has ever passed.
    pub(super) fn unwritten_task(&self, stage: &str) -> Option<u32> {
        let is_unwritten = |test: &&Test| {
            self.result(test).is_some_and(|grade| grade.class == Some(Class::NotStarted))
                || !is_task_started(self.catalog, &self.saved, test)
        };
        self.scope(stage)
            .filter(|test| test.is_checkpoint)
            .filter(is_unwritten)
            .filter_map(|test| test.task)
            .max()
    }
}
