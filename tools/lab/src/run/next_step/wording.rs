//! Describes the next step, for `cargo lab`, `cargo lab test` and `cargo lab watch`.

use labgrading::{Stage, Test};

use super::{Place, Position, Work, failure, is_task_started, teaches};
use crate::run::status::{Regression, Status};

/// What to say if the learner's place is unknown.
pub(crate) const RUN_THE_TESTS: &str =
    "Your current code has not been graded. Run `cargo lab watch` or `cargo lab test`.";

impl Work<'_> {
    /// Describes the next step. `suffix` is appended to commands, to select code that is not graded by default.
    pub(crate) fn describe(&self, suffix: &str) -> String {
        let step = match self.position() {
            Position::At(place) => self.step(place, suffix),
            Position::Ungraded(_) if self.current.tests.is_empty() => format!("{RUN_THE_TESTS}\n"),
            Position::Ungraded(stage) if self.is_partly_run(stage) => String::new(),
            Position::Ungraded(Stage { id, title, chapter, .. }) => format!(
                "Next: {} {title}, in {chapter}\n      cargo lab test {id}{suffix}\n",
                id.to_uppercase()
            ),
            Position::Finished => self.finished(suffix) + &self.optional_stages(suffix),
        };
        self.completion(suffix) + &self.reservations(suffix) + &step
    }

    /// Says which passes prove less than they seem to, and what to run.
    pub(crate) fn reservations(&self, suffix: &str) -> String {
        let mut text = String::new();
        let partly_run: Vec<&str> = self
            .own_stages()
            .filter(|stage| self.is_partly_run(stage))
            .map(|stage| stage.id.as_str())
            .collect();
        if !partly_run.is_empty() {
            text += &format!(
                "{} passed, but only some seeds have run. Run all of them:\n      cargo lab test {}{suffix}\n",
                partly_run.join(", ").to_uppercase(),
                partly_run.join(" ")
            );
        }
        for (id, status) in &self.current.tests {
            if let Status::Passed { unconfirmed: Some(Regression { seed, long_run }), .. } = status {
                text += &format!(
                    "{id} failed on seed {seed} before an edit, and now passes it. An edit can move a failure \
                     to another seed, so look for it again:\n      cargo lab test {id} --seeds {long_run}{suffix}\n"
                );
            }
        }
        text
    }

    /// True if only more seeds keep a stage from being done.
    pub(super) fn is_partly_run(&self, stage: &Stage) -> bool {
        !self.is_done(&stage.id)
            && self.catalog.tests_of(&stage.id).all(|test| !self.current.is_open(&test.id))
    }

    /// If the learner has no place, names the failures in the optional stages that are not chosen.
    pub(crate) fn failures_off_route(&self, command: &str) -> Option<String> {
        let failures = self.all_failures();
        let stage = failures.first()?.stage();
        let more =
            if failures.len() > 1 { format!(" and {} more", failures.len() - 1) } else { String::new() };
        Some(format!(
            "Failing in an optional stage: {}{more}\n      cargo lab {command} {stage}\n",
            failures[0].id
        ))
    }

    fn step(&self, place: Place<'_>, suffix: &str) -> String {
        let Place { stage, test, .. } = place;
        let mut lines = Vec::new();
        if let Some(grade) = failure(&self.current, test)
            && let Some(seed) = grade.seed
        {
            lines.extend(grade.is_line().then(|| grade.cause.clone()));
            lines.push(format!("cargo lab replay {} --seed {seed}{suffix}", test.id));
            // Naming a test selects its own hints, which may be about a rule that held.
            lines.push(if teaches(test, grade) {
                format!("cargo lab hint {}", test.id)
            } else {
                "cargo lab hint".into()
            });
        } else {
            if place.is_outdated {
                lines.push("Outdated: your code has changed since this test ran.".into());
            } else if let Some((location, text)) = self.blocking_todo(test) {
                lines.push(format!("{location}: {text}"));
                lines.extend(self.notes(test));
            }
            lines.push(format!("cargo lab test {}{suffix}", stage.id));
        }
        let asides = [self.also_failing(stage), self.way_on(place)];
        let asides: String = asides.into_iter().flatten().map(|line| line + "\n").collect();
        format!("{asides}{}\n      {}\n", heading(place), lines.join("\n      "))
    }

    /// What `watch` says about a test that it shows without a report.
    pub(crate) fn guidance(&self, place: Place<'_>) -> String {
        let Test { id, title, .. } = place.test;
        if let Some(grade) = failure(&self.current, place.test) {
            let seeds = grade.sample.filter(|_| grade.is_rare(place.test));
            let seeds = seeds.map(|sample| format!(" --seeds {}", sample.count())).unwrap_or_default();
            return format!(
                "{}\nFAIL {id}: {}\nFor its report: cargo lab test {id}{seeds}",
                heading(place),
                grade.summary
            );
        }
        let state = match self.blocking_todo(place.test) {
            Some((location, text)) if self.version.todos.iter().any(|todo| todo.text == text) => {
                format!("Replace the `todo!` at {location}\n      {text}")
            }
            // The skeletons have no `todo!` for a method with a default body.
            Some((location, text)) => format!("Write this in {location}\n      {text}"),
            None => match self.current.failure(id) {
                Some(grade) => grade.summary.clone(),
                None => "It has not run on your current code yet.".into(),
            },
        };
        let text =
            format!("{}\n      {title}\n\n{state}\n\n{}", heading(place), self.notes(place.test).join("\n"));
        text.trim_end().into()
    }

    /// One line about the failures before `stage`, if there are any.
    pub(crate) fn also_failing(&self, stage: &Stage) -> Option<String> {
        let failures = self.earlier_failures(stage);
        let more =
            if failures.len() > 1 { format!(" and {} more", failures.len() - 1) } else { String::new() };
        Some(format!("Also failing: {}{more}", failures.first()?.id))
    }

    /// Says how to go on, if the next stage can do without all that fails in this one. If a choice has led past an earlier
    /// failure to a stage that was not chosen, says how to go back.
    pub(crate) fn way_on(&self, Place { stage, test, .. }: Place<'_>) -> Option<String> {
        if let Some(chosen) = self.choice().stage.filter(|chosen| *chosen != stage.id)
            && let Some(left) = self.earlier_failures(stage).first()
        {
            let chosen = chosen.to_uppercase();
            return Some(format!(
                "You chose {chosen}, which needs this stage. To go back: cargo lab watch {}",
                left.stage()
            ));
        }
        failure(&self.current, test)?;
        let mut checkpoints = self.catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint);
        if checkpoints.any(|test| !self.is_graded(test) || self.is_blocking(test)) {
            return None;
        }
        let mut later = self.catalog.stages.iter().skip_while(|other| other.id != stage.id).skip(1);
        let next = later.find(|next| !next.is_optional && !self.latest.is_done(self.catalog, &next.id))?;
        Some(format!("To leave this for later: cargo lab watch {}", next.id))
    }

    /// The location and the text of the `todo!` that a test has reached, if it is still there. In a skeleton, that of the
    /// stage's first one.
    pub(crate) fn blocking_todo(&self, test: &Test) -> Option<(String, &str)> {
        let stage = self.catalog.stage(test.stage())?;
        let mut todos = self.version.todos.iter();
        let todo = match self.latest.tests.get(&test.id).map(|status| status.failure()?.unwritten()) {
            Some(reached) if self.is_graded(test) => {
                return reached.map(|todo| (todo.place.into(), todo.task));
            }
            Some(reached) => todos.find(|todo| reached.is_some_and(|reached| reached.task == todo.text)),
            None if !self.is_skeleton(stage.lab()) => None,
            None => todos.filter(|todo| todo.is_of(stage)).min_by_key(|todo| todo.path != stage.file),
        };
        todo.map(|todo| (format!("{}:{}", todo.path, todo.line), &*todo.text))
    }

    /// What else the run that reached a `todo!` has shown. Before the test's task is started, a timeout would read like a
    /// bug in the task just finished.
    fn notes(&self, test: &Test) -> Vec<String> {
        let Some(grade) = self.current.failure(&test.id) else { return Vec::new() };
        let mut notes = grade.context.clone();
        if is_task_started(self.catalog, &self.current, test) {
            notes.extend_from_slice(&grade.notes);
        }
        notes
    }
}

/// Such as `Next: 2a::vote_table, task 1 of handouts/src/2a-election.md`.
fn heading(Place { stage, test, task, .. }: Place<'_>) -> String {
    let task = task.owning_task.map(|task| format!("task {task} of ")).unwrap_or_default();
    format!("Next: {}, {task}{}", test.id, stage.chapter)
}
