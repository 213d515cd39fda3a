//! Describes the next step, for `cargo lab`, `cargo lab test` and `cargo lab watch`.

use std::fmt::Write as _;

use labgrading::{Class, Test};

use super::{Work, teaches};
use crate::kit::tasks::owning_task;
use crate::kit::todos::Todo;
use crate::run::saved_grades::SavedGrade;

impl Work<'_, '_> {
    /// Describes the next step. `suffix` is appended to commands, to select code that is not graded by default.
    pub(crate) fn describe(&self, suffix: &str) -> String {
        let mut text = self.completion(suffix);
        let Some(test) = self.position().test else {
            return text + &self.finished(suffix) + &self.optional_stages(suffix);
        };
        let stage = self.catalog.stage(test.stage()).expect("every test has a stage");
        let mut put = |line: &str| writeln!(text, "{line}").expect("writing to a String cannot fail");
        put(&self.heading(test));
        let remembered = self.last.tests.get(&test.id);
        match (remembered, self.todo_of(test, remembered)) {
            (Some(last @ SavedGrade { class: Some(class), seed: Some(seed), cause, .. }), _)
                if *class != Class::NotStarted =>
            {
                if !self.is_fresh(stage.lab(), last) {
                    put("      It failed before your last edit.");
                    put(&format!("      cargo lab test {}{suffix}", stage.id));
                    return text;
                }
                if last.is_line {
                    put(&format!("      {cause}"));
                }
                put(&format!("      cargo lab replay {} --seed {seed}{suffix}", test.id));
                // Naming a test selects its own hints, which may be about a rule that held.
                if teaches(test, last) {
                    put(&format!("      cargo lab hint {}", test.id));
                } else {
                    put("      cargo lab hint");
                }
            }
            (_, Some(todo)) => {
                put(&format!("      {todo}"));
                self.notes(test).iter().for_each(|note| put(&format!("      {note}")));
                put(&format!("      cargo lab test {}{suffix}", stage.id));
            }
            (remembered, None) => {
                // A `todo!` that the student added does not name a stage.
                let reached = remembered.filter(|last| last.is_line && self.is_fresh(stage.lab(), last));
                if let Some(todo) = reached.and_then(SavedGrade::unwritten) {
                    put(&format!("      {}: {}", todo.place, todo.task));
                }
                self.notes(test).iter().for_each(|note| put(&format!("      {note}")));
                put(&format!("      cargo lab test {}{suffix}", stage.id));
            }
        }
        text
    }

    /// What `watch` says about a test that has no report.
    pub(crate) fn guidance(&self, test: &Test) -> String {
        let state = match self.blocking_todo(test) {
            Some((location, task)) if self.version.todos.iter().any(|todo| todo.text == task) => {
                format!("Replace the `todo!` at {location}\n      {task}")
            }
            // The skeletons have no `todo!` for a method with a default body.
            Some((location, task)) => format!("Write this in {location}\n      {task}"),
            None => "It has not run on your current code yet.".into(),
        };
        let notes = self.notes(test).join("\n");
        let gap = if notes.is_empty() { "" } else { "\n\n" };
        format!("{}\n      {}\n\n{state}{gap}{notes}", self.heading(test), test.title)
    }

    /// Such as `Next: 2a::vote_table, task 1 of handouts/src/2a-election.md`.
    pub(crate) fn heading(&self, test: &Test) -> String {
        let chapter = self.catalog.stage(test.stage()).map_or("", |stage| &stage.chapter);
        let task = owning_task(test).map(|task| format!("task {task} of ")).unwrap_or_default();
        format!("Next: {}, {task}{chapter}", test.id)
    }

    /// The location and the text of the `todo!` that a test last reached, if it is still there. In a stage that has
    /// not been begun, that of its first one.
    pub(crate) fn blocking_todo(&self, test: &Test) -> Option<(String, &str)> {
        let last = self.last.tests.get(&test.id);
        let todo = match last.zip(last.and_then(SavedGrade::unwritten)) {
            Some((last, reached)) if self.is_fresh(test.lab(), last) => {
                return Some((reached.place.into(), reached.task));
            }
            Some((_, reached)) => self.version.todos.iter().find(|todo| todo.text == reached.task),
            None if self.last.is_begun(test.stage()) => None,
            None => self.todo_of(test, None),
        };
        todo.map(|todo| (format!("{}:{}", todo.path, todo.line), &*todo.text))
    }

    /// What else the run that reached a `todo!` has shown, unless the files have changed since. Before the test's task is
    /// started, that would read like a bug in the task just finished.
    fn notes(&self, test: &Test) -> &[String] {
        if !self.last.is_task_started(self.catalog, test) {
            return &[];
        }
        self.fresh_grade(test).map_or(&[], |last| &last.notes)
    }

    /// The `todo!` that blocks a test: the one it reached, or else the first of its stage, preferably in the stage's
    /// main file.
    pub(super) fn todo_of(&self, test: &Test, remembered: Option<&SavedGrade>) -> Option<&Todo> {
        let stage = self.catalog.stage(test.stage())?;
        // After an answer to some of the stage's tasks, only a run can tell which `todo!` belongs to the next.
        if remembered.is_none()
            && self.last.is_begun(&stage.id)
            && self.last.of_stage(&stage.id).next().is_none()
        {
            return None;
        }
        let todos = self.version.todos.iter().filter(|todo| todo.is_of(stage));
        let unwritten = remembered.and_then(SavedGrade::unwritten);
        let reached = |todo: &&Todo| unwritten.is_some_and(|unwritten| unwritten.task == todo.text);
        todos.clone().find(reached).or_else(|| todos.min_by_key(|todo| todo.path != stage.file))
    }
}
