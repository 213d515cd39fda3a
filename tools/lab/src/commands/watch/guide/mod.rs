//! The state of `watch`, which takes saves and results. It does no I/O.
//!
//! [`Work::position`] says where the learner is. This adds the reports, and the news since the last save. Every result
//! belongs to one version of the code. After a save, only the report or the error that was on the screen survives, marked
//! as outdated, until a result of the new code replaces it.
//!
//! `plan.rs` decides what to run next, and `view.rs` how to word it.

mod plan;
#[cfg(test)]
mod tests;
mod view;

use std::collections::BTreeMap;

use labgrading::{Catalog, Stage, Test};
use labtrace::report::Report;

use crate::kit::choice::Choice;
use crate::run::next_step::{Version, Work};
use crate::run::saved_grades::{SavedGrade, SavedGrades};
use crate::run::status::Status;
use crate::show::WatchBody;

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

/// What has happened since the last save.
#[derive(Default)]
struct News<'a> {
    warnings: Vec<String>,
    compiler_warning: Option<String>,
    /// The test that was on the screen, and now passes.
    fixed: Option<&'a Test>,
    /// True if the error comes from this version.
    has_failed: bool,
}

pub(super) struct Guide<'a> {
    catalog: &'a Catalog,
    work: Work<'a>,
    /// The tests that this session has run on this version, with their reports.
    reports: BTreeMap<String, Option<Report>>,
    /// The report that was on the screen at the last save, with its test.
    old_report: Option<(&'a Test, Report)>,
    /// The stage that was last on the screen. It only orders the runs.
    stage: Option<&'a Stage>,
    /// The last stage that this session has seen completed.
    finished: Option<&'a Stage>,
    error: Option<String>,
    news: News<'a>,
}

impl<'a> Guide<'a> {
    pub(super) fn new(catalog: &'a Catalog) -> Guide<'a> {
        Guide {
            catalog,
            work: Work::new(catalog, Version::default(), SavedGrades::default()),
            reports: BTreeMap::new(),
            old_report: None,
            stage: None,
            finished: None,
            error: None,
            news: News::default(),
        }
    }

    /// The files have changed, or another command has made a choice.
    pub(super) fn save(&mut self, work: Work<'a>) {
        let screen = self.screen();
        self.old_report = match screen.body {
            WatchBody::Report(report) => screen.focus.zip(Some(report)),
            _ => None,
        };
        // An edit to one lab leaves the results of earlier labs valid.
        let is_same_code = |test: &Test| {
            let [new, old] = [&work.version, &self.work.version]
                .map(|version| (&version.tests, version.sources.get(test.lab())));
            new == old && work.current.tests.get(&test.id) == self.work.current.tests.get(&test.id)
        };
        self.reports.retain(|id, _| self.catalog.test(id).is_some_and(is_same_code));
        if work.choice() != self.work.choice() {
            self.stage = None;
        }
        self.work = work;
        self.news = News::default();
        self.follow();
    }

    /// Takes an update from a round that began on `version`. One about older code is dropped.
    pub(super) fn update(&mut self, version: &Version, update: Update) {
        if *version != self.work.version {
            return;
        }
        match update {
            Update::Warnings(mut warnings) => {
                warnings.retain(|warning| !self.news.warnings.contains(warning));
                self.news.warnings.extend(warnings);
            }
            Update::Built { warning } => {
                self.error = None;
                self.news.has_failed = false;
                // Later rounds may build fewer labs.
                self.news.compiler_warning = self.news.compiler_warning.take().or(warning);
            }
            Update::Failed(error) => {
                self.error = Some(error);
                self.news.has_failed = true;
            }
            Update::Graded(results) => {
                for TestResult { id, grade, report } in results {
                    let Some(test) = self.catalog.test(&id) else { continue };
                    let had_passed = self.work.current.has_passed(&id);
                    if !self.work.add(test, grade) {
                        continue;
                    }
                    // Only a long run fails the same files later. Its report goes before a stage that is not under way.
                    let is_idle = self.work.place().is_some_and(|place| !self.is_under_way(place.stage));
                    if had_passed && report.is_some() && is_idle {
                        self.work.chosen = self.work.chosen.with_test(test);
                    }
                    self.reports.insert(id, report);
                }
            }
        }
        let is_fixed = |test: &&Test| {
            matches!(self.work.current.tests.get(&test.id), Some(Status::Passed { unconfirmed: None, .. }))
        };
        let fixed = self.work.shown.filter(is_fixed);
        self.news.fixed = fixed.or(self.news.fixed);
        self.follow();
    }

    pub(super) fn choose_stage(&mut self, stage: &str) {
        self.choose(self.work.chosen.with_stage(Some(stage)));
    }

    /// Drops the choice, and sets the present stage aside if it is optional.
    pub(super) fn follow_course(&mut self) {
        let mut choice = self.work.chosen.with_stage(None);
        choice.set_aside.extend(self.work.stage_to_set_aside().map(|stage| stage.id.clone()));
        self.choose(choice);
    }

    pub(super) fn choose(&mut self, choice: Choice) {
        self.work.chosen = choice;
        self.work.shown = None;
        self.work.forget_changes();
        self.stage = None;
        // The error may be in a lab that is no longer needed.
        self.error = None;
        self.news.has_failed = false;
        self.news.fixed = None;
        self.follow();
    }

    /// Notes what is on the screen now.
    fn follow(&mut self) {
        let place = self.work.place();
        self.work.chosen = self.work.choice();
        self.work.shown = place.map(|place| place.test);
        self.stage = place.map(|place| place.stage).or(self.stage);
        self.finished = self.work.completed().pop().or(self.finished);
        // With nothing left to build, no round would clear the error of an earlier version.
        if !self.news.has_failed && self.next_batch().is_empty() {
            self.error = None;
        }
    }

    pub(super) fn work(&self) -> &Work<'a> {
        &self.work
    }
}
