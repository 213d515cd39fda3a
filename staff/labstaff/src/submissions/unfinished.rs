//! Finds the stages that a submission has not finished, and the task with which to continue.

use lab::run::grade::{Grade, Grades};
use labgrading::{Class, Unwritten, find_todos};
use serde::{Deserialize, Serialize};

use super::submission::Submission;

#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct Unfinished {
    /// The stages that have both a `todo!` and a failed checkpoint. A `todo!` alone may be in unused code.
    stages: Vec<String>,
    next: Option<Task>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Task {
    stage: String,
    number: u32,
    /// The ID and the title of its first failed test.
    test: String,
    title: String,
    /// The locations of the stage's `todo!`s.
    todos: Vec<String>,
}

impl Unfinished {
    pub(crate) fn of(submission: &Submission, grades: &Grades) -> Unfinished {
        let mut todos = Vec::new();
        for file in &submission.files {
            for (line, message) in find_todos(&String::from_utf8_lossy(&file.content)) {
                todos.extend(message.map(|message| (format!("{}:{line}", file.path), message.to_owned())));
            }
        }
        let mut unfinished = Unfinished::default();
        for grades in grades.0.chunk_by(|one, next| one.test.stage() == next.test.stage()) {
            let stage = grades[0].test.stage().to_owned();
            let failed = grades.iter().filter(|grade| grade.is_judged() && grade.class().is_some());
            let tasks = failed.filter_map(|grade| Some((grade.test.task?, grade)));
            let Some((number, first @ Grade { test, .. })) = tasks.min_by_key(|(number, _)| *number) else {
                continue;
            };
            let own =
                todos.iter().filter(|(location, message)| Unwritten::new(location, message).is_of(&stage));
            let todos = Vec::from_iter(own.map(|(location, _)| location.clone()));
            // A file that was not handed in is graded as its skeleton.
            if !todos.is_empty() || first.class() == Some(Class::NotStarted) {
                unfinished.stages.push(stage.clone());
                let task = Task { stage, number, test: test.id.clone(), title: test.title.clone(), todos };
                unfinished.next.get_or_insert(task);
            }
        }
        unfinished
    }

    pub(super) fn includes(&self, stage: &str) -> bool {
        self.stages.iter().any(|unfinished| unfinished == stage)
    }

    pub(super) fn is_next(&self, test: &str) -> bool {
        self.next.as_ref().is_some_and(|task| task.test == test)
    }

    /// Tells the student where to continue.
    pub(super) fn next_task(&self) -> Option<String> {
        let Task { stage, number, test, title, todos } = self.next.as_ref()?;
        let stage = stage.to_uppercase();
        let left = match &todos[..] {
            [] => String::new(),
            todos => format!(" {stage} still has a todo! at {}.", crate::stderr::shortened(todos)),
        };
        Some(format!("Your next task is task {number} of {stage}. Its test is {test}: {title}.{left}"))
    }
}
