//! Turns the guide's state into the content of the screen.

use labgrading::{Stage, Test};
use labtrace::report::Report;

use super::Guide;
use crate::commands::watch::long_run::Goal;
use crate::kit::prerequisites::builds_on;
use crate::run::next_step::{Git, Place, Position, failure, is_general, is_task_started};
use crate::run::saved_grades::SavedGrade;
use crate::show::{LongRun, WatchBody, WatchScreen};

impl<'a> Guide<'a> {
    pub(crate) fn screen(&self) -> WatchScreen<'a> {
        let work = &self.work;
        let place = work.place();
        let report = place.and_then(|place| Some((place, self.report(place)?)));
        let (body, is_outdated, banner) = match (&self.error, report) {
            (Some(error), _) => (WatchBody::Error(error.clone()), !self.news.has_failed, None),
            (None, Some((place, report))) => {
                let is_outdated = !self.reports.contains_key(&place.test.id);
                (WatchBody::Report(report.clone()), is_outdated, self.banner(place, report))
            }
            (None, None) => (WatchBody::Guidance(self.guidance()), false, None),
        };
        let completed = work.completed().pop();
        let stage = match work.position() {
            Position::At(place) => place.stage,
            Position::Ungraded(stage) => completed.or(self.stage).unwrap_or(stage),
            Position::Finished => completed.or(work.route().pop()).unwrap_or(&self.catalog.stages[0]),
        };
        let pending: Vec<&Test> = self.batches().concat();
        let mut expected = work.latest.clone();
        expected
            .tests
            .retain(|id, _| work.current.tests.contains_key(id) || pending.iter().any(|test| test.id == *id));
        let has_long_tests = self.catalog.tests_of(&stage.id).any(|test| !test.is_checkpoint);
        WatchScreen {
            offers: if matches!(body, WatchBody::Guidance(_)) { self.offers() } else { Vec::new() },
            stage,
            task: place.map(|place| place.task),
            focus: place.map(|place| place.test),
            scope: self
                .catalog
                .tests
                .iter()
                .filter(|test| work.is_graded(test) || pending.iter().any(|other| other.id == test.id))
                .collect(),
            also_failing: work.also_failing(place.map(|place| place.stage)),
            unconfirmed: work.unconfirmed_line().filter(|_| !matches!(body, WatchBody::Guidance(_))),
            long_run: self.long_run_progress(),
            way_on: place.and_then(|place| work.way_on(place)),
            grades: work.current.clone(),
            expected,
            do_long_tests_wait: has_long_tests
                && self.has_open_checkpoint(stage)
                && work.current.of_stage(&stage.id).any(|grade| !grade.is_open()),
            warnings: self.news.warnings.clone(),
            compiler_warning: self.news.compiler_warning.clone(),
            changes: work.changes(),
            is_outdated,
            banner,
            body,
        }
    }

    fn long_run_progress(&self) -> Option<LongRun> {
        let goals = self.long_run();
        let first = goals.first()?;
        let passed = |goal: &Goal<'_>| self.work.grade(goal.test).map_or(0, SavedGrade::seeds_passed);
        if first.seeds.last == u64::MAX {
            let mut stages: Vec<&str> = goals.iter().map(|goal| goal.test.stage()).collect();
            stages.dedup();
            let passed = goals.iter().map(passed).min()?;
            return Some(LongRun { subject: stages.join(", ").to_uppercase(), passed, needed: None });
        }
        // Each fix needs its own number of seeds, so the line follows one at a time.
        Some(LongRun {
            subject: first.test.id.clone(),
            passed: passed(first),
            needed: Some(first.seeds.last),
        })
    }

    /// The report to show, which may be outdated. The first failure of a new stage makes room for the news of the last one.
    fn report(&self, place: Place<'a>) -> Option<&Report> {
        if place.test.task == Some(1) && self.is_next_task(place) && !self.work.completed().is_empty() {
            return None;
        }
        match self.reports.get(&place.test.id) {
            Some(report) => report.as_ref(),
            None => self
                .old_report
                .as_ref()
                .filter(|(test, _)| test.id == place.test.id)
                .map(|(_, report)| report),
        }
    }

    /// True if a failure may only mean that its task is not started. Written code causes a panic or a deadlock.
    fn is_next_task(&self, Place { test, .. }: Place<'a>) -> bool {
        test.is_checkpoint
            && !is_task_started(self.catalog, &self.work.latest, test)
            && failure(&self.work.current, test).is_some_and(|grade| !is_general(grade))
    }

    /// The optional stages to offer. While another stage is under way, only those that a completion has just opened.
    fn offers(&self) -> Vec<&'a Stage> {
        let mut open = self.work.open_stages();
        match (self.work.completed().last(), self.work.place()) {
            (Some(done), Some(place)) => {
                open.retain(|stage| builds_on(&stage.id, &done.id) && stage.id != place.stage.id)
            }
            (None, place) if place.is_some() || !self.next_batch().is_empty() => open.clear(),
            _ => {}
        }
        open
    }

    /// The line above a report, which says how that failure relates to the last edit.
    fn banner(&self, place: Place<'a>, report: &Report) -> Option<String> {
        if report.leads.is_brief {
            return Some("This run is long. Its code and events will appear here in a few seconds.".into());
        }
        if let Some(rarity) = self.work.rarity(place.test) {
            return Some(rarity);
        }
        if let Some(done) = self.work.completed().last() {
            let done = done.id.to_uppercase();
            let advice = if self.work.version.git == Git::Clean { "" } else { "; commit it" };
            return Some(format!(
                "{done} is complete{advice}. The failure below is in {}.",
                place.stage.id.to_uppercase()
            ));
        }
        let number = place.task.owning_task;
        match self.news.fixed {
            Some(fixed) if self.is_next_task(place) => {
                let stage = place.stage.id.to_uppercase();
                Some(format!("{} now passes. Next: task {} of {stage} (press b).", fixed.id, number?))
            }
            Some(fixed) => Some(format!("{} now passes. Another test fails:", fixed.id)),
            None => match self.work.blocking_todo(place.task) {
                Some((location, _)) => Some(format!("Task {} still has a `todo!`, at {location}.", number?)),
                None if self.work.changes().red.contains(&place.test.id) => {
                    Some("This test passed before your last save.".into())
                }
                None if self.is_next_task(place) => {
                    Some(format!("You are at task {}. Press b to read about it.", number?))
                }
                None => None,
            },
        }
    }

    /// What to say if there is no report.
    fn guidance(&self) -> String {
        let is_running = !self.next_batch().is_empty();
        let place = self.work.place();
        let news = match self.news.fixed {
            _ if !self.work.completed().is_empty() => self.work.completion("") + "\n",
            Some(fixed) if is_running => format!("{} now passes. The other tests are running.\n\n", fixed.id),
            Some(fixed) => format!("{} now passes.\n\n", fixed.id),
            None => String::new(),
        };
        let step = match place {
            Some(place) => self.work.guidance(place),
            None if !is_running => self.work.finished(""),
            None if news.trim().is_empty() => "The tests are running.".into(),
            None => String::new(),
        };
        (news + &self.work.reservations("") + &step).trim_start().into()
    }
}
