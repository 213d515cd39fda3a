//! An outline as text. A helper that is not shown passes its effects to the row that called it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::statement::Statement;
use super::{CallOutline, OutlineRow};

/// The columns for a line number.
const GUTTER: usize = 6;

/// One statement of an outline, laid out.
pub(in crate::report) struct RowText<'a> {
    pub(in crate::report) text: Vec<String>,
    pub(in crate::report) file: &'a str,
    /// The lines of that file that it shows.
    pub(in crate::report) source_lines: Vec<RangeInclusive<usize>>,
}

/// The rows of an outline that are shown, and whose source is available.
pub(in crate::report) struct OutlineText<'a> {
    outline: &'a CallOutline,
    shown: BTreeMap<usize, Statement<'a>>,
}

impl<'a> OutlineText<'a> {
    pub(in crate::report) fn of(outline: &'a CallOutline) -> OutlineText<'a> {
        let mut shown = BTreeMap::new();
        // The trace of an early release has no rows.
        if !outline.rows.is_empty() {
            for index in outline.shown() {
                let row = &outline.rows[index];
                if let Some(statement) =
                    outline.files.get(row.file).and_then(|file| Statement::of(row, &file.source))
                {
                    shown.insert(index, statement);
                }
            }
        }
        OutlineText { outline, shown }
    }

    pub(in crate::report) fn rows(&self, width: usize) -> Vec<RowText<'a>> {
        let mut rows = Vec::new();
        for (&index, statement) in &self.shown {
            let depth =
                self.outline.stack(index).skip(1).filter(|caller| self.shown.contains_key(caller)).count();
            let indent = (2 * depth).min(width / 8);
            let mut number = format!("{:>4}", self.outline.rows[index].line);
            let mut lines = Vec::new();
            for text in statement.lines(width.saturating_sub(GUTTER + indent), self.notes(index)) {
                lines.push(format!("{number:GUTTER$}{:indent$}{text}", ""));
                number.clear();
            }
            let file = &self.outline.files[self.outline.rows[index].file].path;
            rows.push(RowText { text: lines, file, source_lines: statement.source_lines() });
        }
        rows
    }

    /// What a row and its hidden helpers did, and how it relates to the row above.
    fn notes(&self, index: usize) -> Vec<String> {
        let outline = self.outline;
        let row = &outline.rows[index];
        let mut notes = Vec::new();
        let mut last_effect = None;
        for other in outline.within(index) {
            let owner = outline.stack(other).find(|caller| self.shown.contains_key(caller));
            if owner == Some(index) {
                notes.extend_from_slice(&outline.rows[other].changes);
            }
            if !outline.rows[other].effects.is_empty() && (owner == Some(index) || row.effects.is_empty()) {
                last_effect = if owner == Some(index) { outline.rows[other].effects.last() } else { None };
            }
        }
        notes.extend(last_effect.cloned());
        notes.extend_from_slice(&row.remarks);

        let previous = self.previous(index);
        if row.repeats > 0 && previous.is_none_or(|previous| previous.repeats != row.repeats) {
            notes.push(format!(
                "last of {}{} times",
                row.repeats + 1,
                if outline.is_partial { "+" } else { "" }
            ));
        }
        let above = previous.or(row.caller.map(|caller| &outline.rows[caller]));
        if above.is_some_and(|above| above.file != row.file) {
            notes.push(format!("in {}", outline.files[row.file].path.rsplit('/').next().unwrap_or_default()));
        }
        if previous.is_some_and(|previous| previous.function == row.function && previous.line >= row.line) {
            notes.push("later iteration".into());
        }
        notes
    }

    /// The last row that is shown before this one, and has the same caller.
    fn previous(&self, index: usize) -> Option<&OutlineRow> {
        let rows = &self.outline.rows;
        self.shown
            .range(..index)
            .map(|(&other, _)| &rows[other])
            .rfind(|other| other.caller == rows[index].caller)
    }
}
