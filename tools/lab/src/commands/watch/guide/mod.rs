//! The decisions of `watch`, as a state machine that takes saves and results. It does no I/O.
//!
//! Every result belongs to one version of the code. After a save, only the report or the error that was on the screen
//! survives, marked as outdated, until a result of the new code replaces it.
//!
//! [`Work::position`] says where the learner is. This file adds their choices, and keeps the screen still while they read.
//! `plan.rs` decides what to run next, and `view.rs` how to word it.

#[cfg(test)]
mod learner;
mod plan;
#[cfg(test)]
mod tests;
mod view;

use std::collections::{BTreeMap, BTreeSet};

use labgrading::{Catalog, Evidence, Stage, Test};
use labtrace::report::Report;

use crate::kit::tasks::task_order;
use crate::run::next_step::{Version, Work, choose, task_in_progress, teaches};
use crate::run::saved_grades::{Changes, SavedGrade, SavedGrades};

/// What a round of grading has found out about its version of the code.
pub(super) enum Update {
    /// The lint's warnings, which may explain a test that never ends.
    Warnings(Vec<String>),
    /// The code compiles, possibly with a warning about a finished function.
    Built {
        warning: Option<String>,
    },
    /// Why the code cannot be run: usually the compiler's errors.
    Failed(String),
    Graded(Vec<TestResult>),
}

pub(super) struct TestResult {
    pub(super) id: String,
    pub(super) grade: SavedGrade,
    pub(super) report: Option<Report>,
}

/// The test on the screen, with the result that is shown for it.
struct Shown<'a> {
    test: &'a Test,
    grade: SavedGrade,
    report: Option<Report>,
    is_outdated: bool,
}

/// What has happened since the last save.
#[derive(Default)]
struct News<'a> {
    warnings: Vec<String>,
    compiler_warning: Option<String>,
    changes: Changes,
    /// The test that was on the screen, and now passes.
    fixed: Option<&'a Test>,
    completed: Option<&'a Stage>,
    /// True if the error comes from this version.
    has_failed: bool,
}

pub(super) struct Guide<'a> {
    catalog: &'a Catalog,
    /// The stages for which the kit has answers.
    answers: BTreeSet<String>,
    /// The tests to grade; empty to follow the course.
    selected: Vec<&'a Test>,
    /// The test that was chosen from the list, until it passes.
    chosen: Option<&'a Test>,
    /// The stage that the student has asked for with a key, until it is written.
    started: Option<&'a Stage>,
    version: Version,
    /// The latest grade of each test, on any version.
    saved: SavedGrades,
    /// The tests that this session has run on this version, with their reports.
    reports: BTreeMap<String, Option<Report>>,
    /// The stage that the student is writing. A regression in another one does not change it.
    stage: &'a Stage,
    /// True until that stage is complete for the first time.
    is_stage_new: bool,
    shown: Option<Shown<'a>>,
    error: Option<String>,
    news: News<'a>,
}

impl<'a> Guide<'a> {
    pub(super) fn new(catalog: &'a Catalog, selected: Vec<&'a Test>, answers: BTreeSet<String>) -> Guide<'a> {
        let (chosen, started, version, saved, reports, shown, error, news) = Default::default();
        let (stage, is_stage_new) = (&catalog.stages[0], false);
        Guide {
            catalog,
            answers,
            selected,
            chosen,
            started,
            version,
            saved,
            reports,
            stage,
            is_stage_new,
            shown,
            error,
            news,
        }
    }

    /// The code has changed. `stored` has the grades on disk, to which other commands may have added.
    pub(super) fn save(&mut self, version: Version, mut stored: SavedGrades) {
        if stored.epoch != self.saved.epoch {
            // An answer has been applied or undone, so nothing of this session holds any longer.
            *self = Guide::new(self.catalog, self.selected.clone(), self.answers.clone());
        }
        // Only a report that was on the screen stays there after a save.
        let is_summarized = self.shown.as_ref().is_some_and(|shown| self.follows_completion(shown.test));
        self.version = version;
        let mut reports = std::mem::take(&mut self.reports);
        // An edit to one lab leaves the results of earlier labs valid.
        reports.retain(|id, _| self.catalog.test(id).is_some_and(|test| self.current_grade(test).is_some()));
        for test in reports.keys().filter_map(|id| self.catalog.test(id)) {
            stored.insert(self.catalog, test, self.saved.tests[&test.id].clone());
        }
        (self.saved, self.reports, self.news) = (stored, reports, News::default());
        if let Some(shown) = &mut self.shown {
            shown.is_outdated |= !self.reports.contains_key(&shown.test.id);
            if is_summarized || self.error.is_some() {
                shown.report = None;
            }
        }
        self.decide();
    }

    /// Takes an update from a round that began on `version`. One about older code is dropped.
    pub(super) fn update(&mut self, version: &Version, update: Update) {
        if *version != self.version {
            return;
        }
        match update {
            Update::Warnings(warnings) => {
                let new = warnings.into_iter().filter(|warning| !self.news.warnings.contains(warning));
                self.news.warnings.extend(Vec::from_iter(new));
            }
            Update::Built { warning } => {
                self.error = None;
                self.news.has_failed = false;
                // Later rounds may build fewer labs.
                self.news.compiler_warning = self.news.compiler_warning.take().or(warning);
            }
            Update::Failed(error) => (self.error, self.news.has_failed) = (Some(error), true),
            Update::Graded(results) => results.into_iter().for_each(|result| self.record(result)),
        }
        self.decide();
    }

    /// Works on this test, or else follows the course again.
    pub(super) fn choose(&mut self, test: Option<&'a Test>) {
        if test.is_none() {
            self.started = if self.stage.is_further { self.required_stage() } else { None };
        }
        self.turn_to(test);
    }

    /// Follows the course from this optional stage on.
    pub(super) fn start(&mut self, stage: &'a Stage) {
        self.started = Some(stage);
        self.turn_to(None);
    }

    fn turn_to(&mut self, test: Option<&'a Test>) {
        if test.is_none_or(|test| !self.is_in_scope(test)) {
            self.selected = test.iter().flat_map(|test| self.catalog.tests_of(test.stage())).collect();
            // The error may be in a lab that these tests do not need.
            (self.is_stage_new, self.error, self.news.has_failed) = (false, None, false);
        }
        (self.chosen, self.shown, self.news.fixed, self.news.completed) = (test, None, None, None);
        self.decide();
    }

    fn record(&mut self, TestResult { id, grade, report }: TestResult) {
        // The build may have picked up a save that has not been announced yet.
        if let Some(test) = self.catalog.test(&id).filter(|test| self.version.produced(test.lab(), &grade)) {
            self.news.changes.add(&self.saved, &id, &grade, &self.version.todos);
            self.saved.insert(self.catalog, test, grade);
            self.reports.insert(id, report);
        }
    }

    fn decide(&mut self) {
        self.follow_stage();
        self.chosen = self.chosen.filter(|test| !self.passes(test));
        if let Some(fixed) = self.shown.as_ref().map(|shown| shown.test).filter(|test| self.passes(test)) {
            (self.shown, self.news.fixed) =
                (None, Some(fixed).filter(|test| self.saved.has_passed(&test.id)));
        }
        if let Some(test) = self.test_to_show() {
            let (grade, report) = (self.saved.tests[&test.id].clone(), self.reports[&test.id].clone());
            self.shown = Some(Shown { test, grade, report, is_outdated: false });
        }
        // With nothing left to build, no round would clear the error of an earlier version.
        if !self.news.has_failed && self.next_batch().is_empty() {
            self.error = None;
        }
    }

    /// Moves on to the stage being written, unless the current one awaits its completion.
    fn follow_stage(&mut self) {
        let tests = || self.catalog.tests_of(&self.stage.id);
        if self.is_stage_new && tests().all(|test| self.passes(test)) {
            self.news.completed = Some(self.stage);
        } else if self.is_stage_new && self.has_been_written(self.stage) {
            return;
        }
        let unwritten = self.selected.iter().find(|test| !self.saved.has_ever_passed(&test.id));
        let selected = unwritten.or(self.selected.last());
        self.started = self.started.filter(|stage| !self.has_been_written(stage));
        let id = selected.map(|test| test.stage()).or(self.started.map(|stage| &*stage.id));
        let id = id.or_else(|| Some(&self.work().position().stage?.id));
        let last = || {
            self.news.completed.or_else(|| self.catalog.stages.iter().rfind(|stage| self.saved.counts(stage)))
        };
        self.stage = id.and_then(|id| self.catalog.stage(id)).or_else(last).unwrap_or(self.stage);
        self.is_stage_new = !self.has_been_written(self.stage);
    }

    fn work(&self) -> Work<'a, '_> {
        let has_answers = self.news.completed.is_some_and(|stage| self.answers.contains(&stage.id));
        Work::new(self.catalog, &self.saved, self.version.clone()).after(self.news.completed, has_answers)
    }

    /// The first required stage that is left to write.
    fn required_stage(&self) -> Option<&'a Stage> {
        self.work().unwritten_stages().into_iter().find(|stage| !stage.is_further)
    }

    fn has_been_written(&self, stage: &Stage) -> bool {
        self.saved.is_written(self.catalog, stage)
    }

    /// The test whose current result belongs on the screen. `None` leaves the screen as it is.
    fn test_to_show(&self) -> Option<&'a Test> {
        if let Some(chosen) = self.chosen {
            return self.result(chosen).map(|_| chosen);
        }
        let Some(Shown { test, grade: before, report, is_outdated }) = &self.shown else {
            return self.best_test();
        };
        let grade = self.result(test)?;
        let is_being_read = report.is_some() && (!is_outdated || grade.rule == before.rule);
        // Any other new failure may be a side effect, which another checkpoint explains better.
        let is_conclusive = teaches(test, grade) && grade.evidence != Some(Evidence::Silence);
        if !self.has_report(test) || !(is_being_read || is_conclusive) {
            return self.best_test();
        }
        if self.saved.is_of_new_task(self.catalog, test)
            && let Some(bug) = self.best_test().filter(|best| !self.saved.is_of_new_task(self.catalog, best))
        {
            return Some(bug);
        }
        let checkpoint =
            self.best_in(test.stage()).filter(|best| best.is_checkpoint && self.has_report(best));
        Some(checkpoint.filter(|_| !test.is_checkpoint).unwrap_or(test))
    }

    /// The most urgent test, of the stages whose checkpoints have run.
    fn best_test(&self) -> Option<&'a Test> {
        if !self.have_checkpoints_run(&self.stage.id) {
            return None;
        }
        let best: Vec<&Test> =
            self.catalog.stages.iter().filter_map(|stage| self.best_in(&stage.id)).collect();
        self.work().most_urgent(Some(self.stage), &best)
    }

    /// The open test of a stage that says most, once all of its checkpoints have run.
    fn best_in(&self, stage: &str) -> Option<&'a Test> {
        let open = self.scope(stage).filter(|test| self.result(test).is_some_and(SavedGrade::is_open));
        self.have_checkpoints_run(stage).then(|| choose(self.catalog, &self.saved, open))?
    }

    fn have_checkpoints_run(&self, stage: &str) -> bool {
        self.scope(stage).all(|test| !test.is_checkpoint || self.result(test).is_some())
    }

    /// The tests of a stage that are graded.
    fn scope(&self, stage: &str) -> impl Iterator<Item = &'a Test> {
        self.catalog.tests.iter().filter(move |test| test.stage() == stage && self.is_in_scope(test))
    }

    fn is_in_scope(&self, test: &Test) -> bool {
        if !self.selected.is_empty() {
            return self.selected.iter().any(|selected| selected.id == test.id);
        }
        let is_of_stage = test.stage() == self.stage.id;
        if self.version.unaffected.contains(&test.id) && !self.saved.needs_work(&test.id) {
            // Grading an applied answer tells the student nothing, except as part of a stage that they must finish.
            return is_of_stage && self.is_stage_new;
        }
        is_of_stage || self.saved.has_ever_passed(&test.id)
    }

    /// A test's grade on this version, from any command.
    fn current_grade(&self, test: &Test) -> Option<&SavedGrade> {
        self.saved.tests.get(&test.id).filter(|grade| self.version.produced(test.lab(), grade))
    }

    /// Like [`Guide::current_grade`], unless the test must run again: for its report, or on all of its seeds.
    fn result(&self, test: &Test) -> Option<&SavedGrade> {
        let is_final = |grade: &SavedGrade| grade.class.is_none() && grade.passed >= test.seeds;
        self.current_grade(test).filter(|grade| is_final(grade) || self.reports.contains_key(&test.id))
    }

    pub(super) fn passes(&self, test: &Test) -> bool {
        self.result(test).is_some_and(|grade| !grade.is_open())
    }

    fn has_report(&self, test: &Test) -> bool {
        self.reports.get(&test.id).is_some_and(Option::is_some)
    }

    /// A checkpoint of the task that the student is writing: the one on the screen, if its task is started but unfinished.
    fn task(&self) -> Option<&'a Test> {
        let is_unfinished = |test: &&Test| {
            test.stage() == self.stage.id
                && !self.saved.has_ever_passed(&test.id)
                && self.saved.is_task_started(self.catalog, test)
        };
        let shown = self.shown.as_ref().map(|shown| shown.test).filter(is_unfinished);
        shown.or_else(|| task_in_progress(self.catalog, &self.saved, &self.stage.id))
    }

    /// The test that the screen is about, unless nothing is open.
    fn focus(&self) -> Option<&'a Test> {
        let open = self.scope(&self.stage.id).filter(|test| self.saved.needs_work(&test.id));
        let first = || open.min_by_key(|test| (!test.is_checkpoint, task_order(test)));
        self.chosen.or(self.shown.as_ref().map(|shown| shown.test)).or_else(first)
    }

    pub(super) fn saved(&self) -> &SavedGrades {
        &self.saved
    }

    pub(super) fn version(&self) -> &Version {
        &self.version
    }

    pub(super) fn follows_course(&self) -> bool {
        self.selected.is_empty() && self.chosen.is_none()
    }

    /// True if following the course again would lead to another test.
    pub(super) fn has_left_course(&self) -> bool {
        !self.follows_course() || (self.stage.is_further && self.required_stage().is_some())
    }
}
