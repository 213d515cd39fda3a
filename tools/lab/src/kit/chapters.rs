//! Finds a task's section in the book.

use std::fs;
use std::path::Path;

use labgrading::Stage;

use crate::error::Error;
use crate::kit::{FIRST_PAGE, Kit};

/// The Markdown of a task's section, or of the whole chapter if there is none.
pub(crate) fn section(kit: &Kit, stage: &Stage, task: Option<u32>) -> Result<String, Error> {
    // The book's first page teaches the first task.
    let (page, task) =
        if (&*stage.id, task) == ("2a", Some(1)) { (FIRST_PAGE, None) } else { (&*stage.chapter, task) };
    let page = Path::new(page);
    let text =
        fs::read_to_string(kit.root().join(page)).map_err(|error| Error::file("read", page, &error))?;
    let part =
        task.and_then(|task| text.split("\n## ").find(|part| part.starts_with(&format!("Task {task}:"))));
    let section = part.map_or(text.clone(), |part| format!("## {part}"));
    Ok(format!(
        "{section}\n\nThis is from {}. `cargo lab book` opens the whole book, with its pictures.",
        page.display()
    ))
}
