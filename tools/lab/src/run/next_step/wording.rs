//! Describes the next step, for `cargo lab`, `cargo lab test` and `cargo lab watch`.

use labgrading::{Stage, Test, Unwritten};

use super::{Place, Position, Work, failure, is_task_started, teaches};
use crate::kit::prerequisites::builds_on;

/// A stage to which the learner may prefer to go.
#[derive(Clone, Copy)]
pub(crate) struct WayOn<'a> {
    pub(crate) to: &'a Stage,
    /// The chosen stage, if it has led past a failure in that one.
    chosen: Option<&'a Stage>,
}

impl WayOn<'_> {
    /// One line, which ends with `how` to go there.
    pub(crate) fn describe(&self, how: &str) -> String {
        let to = self.to.id.to_uppercase();
        match self.chosen {
            Some(chosen) => {
                format!(
                    "You chose {}, which needs this stage. To go back to {to}: {how}",
                    chosen.id.to_uppercase()
                )
            }
            None => format!("To leave this for later, and go on to {to}: {how}"),
        }
    }
}

impl<'a> Work<'a> {
    /// Describes the next step. `suffix` is appended to commands, to select code that is not graded by default.
    pub(crate) fn describe(&self, suffix: &str) -> String {
        let step = match self.position() {
            Position::At(place) => self.step(place, suffix),
            Position::Ungraded(stage) => self.first_run(stage, suffix),
            Position::Finished => self.failing() + &self.finished(suffix) + &self.optional_stages(suffix),
        };
        self.completion(suffix) + &self.long_run_advice(suffix) + &self.reservations(suffix) + &step
    }

    /// What to run if only that can tell whether the learner is in `stage`.
    fn first_run(&self, stage: &Stage, suffix: &str) -> String {
        let Stage { id, title, chapter, .. } = stage;
        let failing = self.failing();
        if self.current.tests.is_empty() || self.outdated_stages().iter().any(|other| other.id == *id) {
            return failing + &self.ungraded(suffix);
        }
        let known = failing + &self.outdated(suffix);
        if self.is_partly_run(stage) {
            return known;
        }
        format!(
            "{known}Next: {} {title}, in {chapter}\n      cargo lab test {id}{suffix}\n",
            id.to_uppercase()
        )
    }

    fn step(&self, place: Place<'a>, suffix: &str) -> String {
        let Place { stage, test, .. } = place;
        let way_on = self.way_on(place).map(|way| way.describe(&format!("cargo lab watch {}", way.to.id)));
        let asides = [self.also_failing(Some(stage)), way_on];
        let asides: String = asides.into_iter().flatten().map(|line| line + "\n").collect();
        if place.is_outdated {
            return format!("{asides}{}\n{}", heading(place), self.ungraded(suffix));
        }
        let mut lines = Vec::new();
        if let Some(grade) = failure(&self.current, test)
            && let Some(seed) = grade.seed
        {
            lines.extend(self.rarity(test));
            lines.extend(grade.is_line().then(|| grade.cause.clone()));
            lines.push(format!("cargo lab replay {} --seed {seed}{suffix}", test.id));
            // Naming a test selects its own hints, which may be about a rule that held.
            lines.push(if teaches(test, grade) {
                format!("cargo lab hint {}", test.id)
            } else {
                "cargo lab hint".into()
            });
        } else {
            if let Some((location, text)) = self.blocking_todo(test) {
                lines.push(format!("{location}: {text}"));
                lines.extend(self.notes(test));
            }
            lines.push(format!("cargo lab test {}{suffix}", stage.id));
        }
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
            Some((location, Unwritten::NO_MESSAGE)) => format!("Replace the `todo!()` at {location}"),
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

    /// For a learner without a place: names the failures, and the command that explains the first. Empty if there are none.
    pub(crate) fn failing(&self) -> String {
        match (self.also_failing(None), self.other_failures(None).first()) {
            (Some(line), Some(first)) => format!("{line}\n      cargo lab hint {}\n", first.stage()),
            _ => String::new(),
        }
    }

    /// One line about the failures outside `stage`, if there are any.
    pub(crate) fn also_failing(&self, stage: Option<&Stage>) -> Option<String> {
        let failures = self.other_failures(stage);
        let more =
            if failures.len() > 1 { format!(" and {} more", failures.len() - 1) } else { String::new() };
        let label = if stage.is_some() { "Also failing" } else { "Failing" };
        let first = failures.first()?;
        let remark = if self.chosen.is_set_aside(first.stage()) { " (set aside)" } else { "" };
        Some(format!("{label}: {}{remark}{more}", first.id))
    }

    /// The next stage, if that can do without all that fails in this one. If a choice has led past an earlier failure to a
    /// stage that was not chosen, the stage of that failure.
    pub(crate) fn way_on(&self, Place { stage, test, .. }: Place<'a>) -> Option<WayOn<'a>> {
        let is_earlier = |left: &&Test| {
            builds_on(&stage.id, left.stage())
                || self.catalog.stage(left.stage()).is_some_and(|other| !other.is_optional)
        };
        if let Some(chosen) = self.chosen_stage().filter(|chosen| chosen.id != stage.id)
            && let Some(left) = self.other_failures(Some(stage)).into_iter().find(is_earlier)
        {
            return Some(WayOn { to: self.catalog.stage(left.stage())?, chosen: Some(chosen) });
        }
        failure(&self.current, test)?;
        let mut checkpoints = self.catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint);
        if checkpoints.any(|test| !self.is_graded(test) || self.is_blocking(test)) {
            return None;
        }
        let mut later = self.catalog.stages.iter().skip_while(|other| other.id != stage.id).skip(1);
        let next = later.find(|next| !next.is_optional && !self.latest.is_done(self.catalog, &next.id))?;
        Some(WayOn { to: next, chosen: None })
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
