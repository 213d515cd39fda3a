//! Finds the remaining `todo!`s in the student's files.

use std::fmt::{self, Display};

use labgrading::{Lab, Stage, find_todos};

use crate::error::Error;
use crate::kit::{Code, Kit, pristine};
use crate::students::{self, SourceFile};

/// A `todo!` in a student's file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Todo {
    pub(crate) path: String,
    pub(crate) line: usize,
    /// The message of the `todo!`.
    pub(crate) text: String,
}

impl Display for Todo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.path, self.line, self.text)
    }
}

impl Todo {
    pub(crate) fn is_of(&self, stage: &Stage) -> bool {
        self.text.starts_with(&stage.id.to_uppercase())
    }
}

/// The `todo!`s in a file that have a message.
pub(crate) fn todos_in(file: &SourceFile) -> Vec<Todo> {
    let todos = find_todos(&file.text)
        .into_iter()
        .filter_map(|(line, message)| Some(Todo { path: file.path.clone(), line, text: message?.into() }));
    todos.collect()
}

/// True if one of the files still has a `todo!` of `stage`.
pub fn has_todo(files: &[SourceFile], stage: &Stage) -> bool {
    files.iter().flat_map(todos_in).any(|todo| todo.is_of(stage))
}

/// The `todo!`s in all of the student's files.
pub(crate) fn remaining(kit: &Kit) -> Result<Vec<Todo>, Error> {
    Ok(kit.files_of(&students::modules().collect())?.iter().flat_map(todos_in).collect())
}

/// Describes the first `todo!` left for the student to implement for `code`, in a lab or any lab it builds on.
///
/// # Errors
///
/// If the student's files cannot be read.
pub(crate) fn first_todo(kit: &Kit, code: Code, lab: &str) -> Result<Option<String>, Error> {
    let files = kit.files_of(&code.students_modules(lab).collect())?;
    let mut todos: Vec<Todo> = files.iter().flat_map(todos_in).collect();
    todos.retain(|todo| !students::is_optional(&todo.text));
    // Each message starts with the name of its stage.
    todos.sort_by(|one, other| one.text.split(':').next().cmp(&other.text.split(':').next()));
    Ok(todos.first().map(Todo::to_string))
}

/// True if the kit was released with finished code for a lab. `todos` are the remaining `todo!`s in the current
/// files.
pub(crate) fn was_shipped_complete(kit: &Kit, lab: &Lab, todos: &[Todo]) -> bool {
    let released = |module: &String| {
        [".rs", "/mod.rs"].iter().find_map(|end| pristine::released(kit, &format!("{module}{end}")))
    };
    !todos.iter().any(|todo| students::is_of_lab(&todo.path, lab))
        && lab.modules.iter().all(|module| released(module).is_some_and(|text| find_todos(&text).is_empty()))
}
