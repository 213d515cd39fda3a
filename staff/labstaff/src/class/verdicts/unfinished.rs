//! Finds the first task that a submission has not finished.

use lab::run::grade::Grades;
use lab::students::is_graded;
use labgrading::{Class, Unwritten};
use serde::{Deserialize, Serialize};

use crate::class::scores::report::Report;
use crate::stderr::shortened;

#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct Unfinished {
    next: Option<Task>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Task {
    stage: String,
    number: u32,
    /// The ID and the title of its first failed test.
    test: String,
    title: String,
    /// The location of the `todo!` that this test reached. Earlier releases listed all of the stage's.
    todos: Vec<String>,
    /// The message of that `todo!`, if it is in a file of the kit, such as a trait's default body.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    instruction: Option<String>,
}

impl Unfinished {
    pub(crate) fn of(grades: &Grades) -> Unfinished {
        let mut stages = grades.0.chunk_by(|one, next| one.test.stage() == next.test.stage());
        let next = stages.find_map(|grades| {
            let judged = grades.iter().filter(|grade| grade.is_judged());
            let failed =
                judged.filter_map(|grade| Some((grade.test.owning_task?, &grade.test, grade.failure()?)));
            let (number, test, failure) = failed.min_by_key(|(_, test, _)| test.task_order())?;
            let mut todos = Vec::new();
            let mut instruction = None;
            if let Some(todo) = Unwritten::parse(&failure.summary) {
                if todo.place.split(':').next().is_some_and(is_graded) {
                    todos.push(todo.place.into());
                } else {
                    instruction = Some(todo.task.into());
                }
            }
            Some(Task {
                stage: test.stage().into(),
                number,
                test: test.id.clone(),
                title: test.title.clone(),
                todos,
                instruction,
            })
        });
        Unfinished { next }
    }

    /// Tells the student where to continue.
    pub(crate) fn next_task(&self, report: &Report) -> Option<String> {
        let Task { stage, number, test, title, todos, instruction } =
            self.next.as_ref().filter(|task| !report.corrections.is_waived(&task.test))?;
        let task = format!("task {number} of {}", stage.to_uppercase());
        if report.test(test)?.class != Some(Class::NotStarted) {
            return Some(format!(
                "The first task with a failed test is {task}. That test is {test}: {title}."
            ));
        }
        let left = if let Some(instruction) = instruction {
            format!(" Code is missing: {instruction}.")
        } else if todos.is_empty() {
            String::new()
        } else {
            format!(" Code is missing at {}.", shortened(todos))
        };
        Some(format!("Your next task is {task}. Its test is {test}: {title}.{left}"))
    }
}
