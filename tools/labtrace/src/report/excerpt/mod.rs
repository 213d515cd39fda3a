//! The outline of one call in the student's code: the statements that ran, in order, with their values and effects.
//!
//! A trace has no source text, so `text` and `statement` add that for display. `dependencies` chooses the rows.

mod dependencies;
mod statement;
mod text;

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

pub(super) use self::text::OutlineText;
use super::listing::Annotation;
use crate::steps::SiteKind;
use crate::syntax::{Span, StatementKind, Syntax};

/// A call, from its entry to the statement that a report is about.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Excerpt {
    pub file: String,
    /// The lines that the called function had reached.
    pub(crate) statement: RangeInclusive<usize>,
    /// That function and its arguments, if the code is traced.
    pub call: Option<String>,
    /// Empty in the trace of an earlier release.
    #[serde(default)]
    pub outline: CallOutline,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CallOutline {
    /// The node that ran the call, if its steps were recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<usize>,
    pub(crate) files: Vec<OutlineFile>,
    /// In the order in which they began.
    pub rows: Vec<OutlineRow>,
    /// The row that the report is about, such as a write or a panic.
    pub(crate) key: Option<usize>,
    /// The row that returned or sent the value that the check has rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reply: Option<usize>,
    /// The row at which the outline ends. Only those of its helpers follow.
    pub(crate) end: usize,
    /// The last condition on the way to the key, or else to the end.
    pub(crate) decision: Option<usize>,
    /// True if some of the call's steps were not recorded.
    pub(crate) is_partial: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OutlineFile {
    pub path: String,
    /// The hash that it had in this run.
    pub hash: Option<u32>,
    /// Its lines, which are added only for display.
    #[serde(skip)]
    pub source: Vec<String>,
}

/// One execution of a statement.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct OutlineRow {
    /// The row that called its function.
    pub(crate) caller: Option<usize>,
    /// An index into [`CallOutline::files`].
    pub(crate) file: usize,
    /// Identifies its function or closure.
    pub(crate) function: usize,
    pub line: usize,
    /// Its last line before any statement that it contains.
    pub(crate) end_line: usize,
    /// `None` in code that is not traced, and in the trace of an earlier release.
    pub(crate) syntax: Option<Syntax>,
    /// The number of earlier executions that took the same path, and are left out.
    pub(crate) repeats: usize,
    pub values: Vec<Annotation>,
    /// True if it writes a field, even one that is not watched or that keeps its value.
    pub(crate) is_write: bool,
    /// True if its function returns a value.
    pub(crate) returns_value: bool,
    /// Its changes to watched variables.
    pub changes: Vec<String>,
    /// Its requests, saves and timeouts.
    pub effects: Vec<String>,
    /// The call's result, or what happened at the key.
    pub remarks: Vec<String>,
}

impl Excerpt {
    /// `outline` must have a row.
    pub(crate) fn new(call: Option<String>, outline: CallOutline) -> Excerpt {
        let outermost = outline.stack(outline.end).last().unwrap_or_default();
        let OutlineRow { file, line, .. } = outline.rows[outermost];
        Excerpt { file: outline.files[file].path.clone(), statement: line..=line, call, outline }
    }

    /// Such as `count_vote(voter = 1), up to labraft/src/raft.rs:73`.
    pub(super) fn heading(&self) -> String {
        let call = self.call.as_ref().map(|call| format!("{call}, ")).unwrap_or_default();
        format!("{call}up to {}:{}", self.file, self.statement.start())
    }

    /// The outline as text, for `width` columns.
    pub fn lines(&self, width: usize) -> Vec<String> {
        OutlineText::of(&self.outline).rows(width).into_iter().flat_map(|row| row.text).collect()
    }
}

impl OutlineRow {
    fn kind(&self) -> StatementKind {
        self.syntax.as_ref().map_or(StatementKind::Other, |syntax| syntax.kind)
    }

    /// The outcome of each of its conditions and arms.
    pub(crate) fn outcomes(&self) -> Vec<(Span, &str)> {
        let decided =
            self.values.iter().filter(|value| matches!(value.site.kind, SiteKind::Condition | SiteKind::Arm));
        decided.map(|value| (value.site.span, value.text.as_str())).collect()
    }

    /// True for a condition or a `match`.
    fn is_decision(&self) -> bool {
        !self.outcomes().is_empty()
    }

    pub(crate) fn is_condition(&self) -> bool {
        self.values.iter().any(|value| value.site.kind == SiteKind::Condition)
    }

    pub(crate) fn has_effect(&self) -> bool {
        self.is_write || !self.changes.is_empty() || !self.effects.is_empty()
    }
}
