//! Turns the guide's state into the content of the screen.

use labgrading::{Stage, Test};

use super::Guide;
use crate::kit::prerequisites::builds_on;
use crate::kit::tasks::{owning_task, task_order};
use crate::run::next_step::{is_failure, is_general};
use crate::show::{WatchBody, WatchScreen, and_more};

impl<'a> Guide<'a> {
    pub(crate) fn screen(&self) -> WatchScreen<'a> {
        let report = self.shown.as_ref().and_then(|shown| Some((shown, shown.report.as_ref()?)));
        let (body, is_outdated, banner) = match (&self.error, report) {
            (Some(error), _) => (WatchBody::Error(error.clone()), !self.news.has_failed, None),
            (_, Some((shown, report))) if !self.follows_completion(shown.test) => {
                (WatchBody::Report(report.clone()), shown.is_outdated, self.banner(shown.test))
            }
            (None, _) => (WatchBody::Guidance(self.guidance()), false, None),
        };
        let scope = Vec::from_iter(self.catalog.tests.iter().filter(|test| self.is_in_scope(test)));
        let is_regression = |test: &&Test| self.result(test).is_some() && self.saved.is_regression(&test.id);
        let mut regressions = Vec::from_iter(scope.iter().copied().filter(is_regression));
        let best = regressions.first().and_then(|first| self.best_in(first.stage()));
        let focus = self.focus();
        regressions
            .sort_by_key(|test| [focus, best].map(|first| first.is_none_or(|first| first.id != test.id)));
        let has_long_tests = self.scope(&self.stage.id).any(|test| !test.is_checkpoint);
        let mut grades = self.saved.clone();
        grades
            .tests
            .retain(|id, _| self.catalog.test(id).is_some_and(|test| self.current_grade(test).is_some()));
        WatchScreen {
            offers: if matches!(body, WatchBody::Guidance(_)) { self.offers() } else { Vec::new() },
            stage: self.stage,
            task: self.task(),
            focus,
            scope,
            regressions,
            grades,
            awaited_task: self.unwritten_task(&self.stage.id).filter(|_| has_long_tests),
            warnings: self.news.warnings.clone(),
            compiler_warning: self.news.compiler_warning.clone(),
            changes: self.news.changes.clone(),
            is_outdated,
            banner,
            body,
        }
    }

    /// True if the failure of `test` shares the screen with the news of a completed stage, and so is only summarized.
    pub(super) fn follows_completion(&self, test: &Test) -> bool {
        self.news.completed.is_some()
            && test.task == Some(1)
            && self.saved.is_of_new_task(self.catalog, test)
            && self.result(test).is_some_and(|grade| !is_general(grade))
    }

    /// The optional stages to offer. While another stage is under way, only those that a completion has just opened.
    fn offers(&self) -> Vec<&'a Stage> {
        let work = self.work();
        let next = work.position().stage.filter(|next| next.lab() == self.stage.lab()).unwrap_or(self.stage);
        let open =
            work.open_stages().into_iter().filter(|stage| stage.id != self.stage.id && stage.id != next.id);
        let is_due = |stage: &&Stage| match self.news.completed {
            Some(done) => self.focus().is_none() || builds_on(&stage.id, &done.id),
            None => self.focus().is_none() && self.next_batch().is_empty(),
        };
        open.filter(is_due).filter_map(|stage| self.catalog.stage(&stage.id)).collect()
    }

    /// The line above the report of `test`, which says how that failure relates to the last edit.
    fn banner(&self, test: &Test) -> Option<String> {
        let grade = self.result(test)?;
        if grade.leads.is_brief {
            return Some("This run is long. Its code and events will appear here in a few seconds.".into());
        }
        if let Some(stage) = self.news.completed {
            let (done, next) = (stage.id.to_uppercase(), test.stage().to_uppercase());
            return Some(format!("{done} is complete; commit it. The failure below is in {next}."));
        }
        let task = self.task().filter(|task| task.stage() == test.stage());
        // Code that is already written causes a panic or a deadlock, whichever task's test finds it.
        let is_next_task = task.is_some_and(|task| owning_task(task) == owning_task(test))
            && !self.saved.is_task_started(self.catalog, test)
            && !is_general(grade);
        match self.news.fixed {
            Some(fixed) if is_next_task => {
                Some(format!("{} now passes. Next: task {} (press b).", fixed.id, owning_task(test)?))
            }
            Some(fixed) => Some(format!("{} now passes. Another test fails:", fixed.id)),
            None => {
                let number = owning_task(task?)?;
                match self.work().blocking_todo(task?) {
                    Some((location, _)) => Some(format!("Task {number} still has a `todo!`, at {location}.")),
                    None if is_next_task => {
                        Some(format!("You are at task {number}. Press b to read what to write."))
                    }
                    None => None,
                }
            }
        }
    }

    /// What to say if there is no report.
    fn guidance(&self) -> String {
        let (work, is_running) = (self.work(), !self.next_batch().is_empty());
        let news = match (self.news.completed, self.news.fixed) {
            (Some(_), _) => work.completion("") + "\n",
            (_, Some(fixed)) if is_running => {
                format!("{} now passes. The other tests are running.\n\n", fixed.id)
            }
            (_, Some(fixed)) => format!("{} now passes.\n\n", fixed.id),
            (None, None) => String::new(),
        };
        let is_first_run = self.saved.of_stage(&self.stage.id).next().is_none() && news.is_empty();
        let step = match self
            .focus()
            .filter(|_| self.shown.is_some() || self.chosen.is_some() || is_first_run)
        {
            Some(test) if self.result(test).is_none() => work.guidance(test),
            Some(test) if work.blocking_todo(test).is_some() => work.guidance(test) + &self.other_failures(),
            Some(test) if self.saved.tests[&test.id].class.is_some_and(is_failure) => format!(
                "{}\nFAIL {id}: {}\nFor its report: cargo lab test {id}",
                work.heading(test),
                self.saved.tests[&test.id].summary,
                id = test.id
            ),
            Some(test) if !self.has_report(test) => {
                format!("{}: {}", test.id, self.saved.tests[&test.id].summary)
            }
            _ if is_running && !news.is_empty() => String::new(),
            _ if is_running => "The tests are running.".into(),
            _ if self.selected.is_empty() && work.position().test.is_none() => work.finished(""),
            _ if self.selected.is_empty() => work.after(None, false).describe(""),
            _ => match work
                .position()
                .stage
                .filter(|next| next.lab() == self.stage.lab() && next.id != self.stage.id)
            {
                Some(next) => format!(
                    "Next: {} {}. Press n to continue with the course.",
                    next.id.to_uppercase(),
                    next.title
                ),
                None => "The selected tests pass. Press n to continue with the course.".into(),
            },
        };
        (news + &step).trim_start().into()
    }

    /// Names the stage's failures that no `todo!` explains, but whose tasks have not been started.
    fn other_failures(&self) -> String {
        let failing = Vec::from_iter(self.scope(&self.stage.id).filter(|test| self.has_report(test)));
        let Some(first) = failing.iter().min_by_key(|test| (!test.is_checkpoint, task_order(test))) else {
            return String::new();
        };
        format!("\n\nFailing in later tasks: {}{}.", first.id, and_more(failing.len()))
    }
}
