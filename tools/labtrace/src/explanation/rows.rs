//! Lays out the rows of a report that end with a source line, and remembers which lines it has named.

use crate::execution::{Execution, split};
use crate::variables::Update;

/// The width of a row. A report indents it by 4, for a total of 80 columns.
const WIDTH: usize = 76;

/// The indentation of a row below its event.
const INDENT: usize = 6;

/// The width to which a value is abridged.
pub(super) const VALUE_WIDTH: usize = 24;

pub(super) struct Rows<'a> {
    execution: &'a Execution,
    /// The distinct lines so far.
    pub(super) named: Vec<String>,
}

impl<'a> Rows<'a> {
    pub(super) fn new(execution: &'a Execution) -> Rows<'a> {
        Rows { execution, named: Vec::new() }
    }

    /// `text`, with `line` and its function right-aligned: in the same row, if they fit.
    pub(super) fn located(&mut self, text: &str, line: &str) -> Vec<String> {
        self.qualified(text, "", line, "")
    }

    pub(super) fn detail(&mut self, text: &str, line: &str) -> Vec<String> {
        self.located(&format!("{:INDENT$}{text}", ""), line)
    }

    /// The descriptions of an update's changes, with the statements that may have made them.
    pub(super) fn change(&mut self, texts: Vec<String>, update: &Update) -> Vec<String> {
        let mut rows = Vec::from_iter(texts.iter().map(|text| format!("{:INDENT$}{text}", "")));
        let Some((line, last)) = update.line.as_ref().and_then(|line| Some((line, rows.pop()?))) else {
            return rows;
        };
        let others = update.statements.iter().filter(|&other| other != line).map(|other| {
            match (split(other), split(line)) {
                (Some((file, number)), Some((own, _))) if file == own => format!(" or {number}"),
                _ => format!(" or {}", other.rsplit('/').next().unwrap_or_default()),
            }
        });
        let before = if update.statements.is_empty() && !update.is_initial { "via " } else { "" };
        rows.extend(self.qualified(&last, before, line, &String::from_iter(others)));
        rows
    }

    fn qualified(&mut self, text: &str, before: &str, line: &str, after: &str) -> Vec<String> {
        if !self.named.iter().any(|named| named == line) {
            self.named.push(line.into());
        }
        let location = format!("{before}{}{after}", self.execution.named(line));
        let room = WIDTH.saturating_sub(location.chars().count() + 2);
        match text.chars().count() <= room {
            true => vec![format!("{text:<room$}  {location}")],
            false => vec![text.into(), format!("{location:>WIDTH$}")],
        }
    }
}
