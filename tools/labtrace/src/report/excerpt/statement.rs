//! One row of an outline as text: its code on the left, and its values and effects on the right.

use std::ops::RangeInclusive;

use super::OutlineRow;
use crate::report::listing::{Annotation, Point, between, comparison, end, start};
use crate::report::wrap::{LongWords, display_width, prefix_within, wrap_line};
use crate::shorten::{abridged, distinct};
use crate::steps::SiteKind;
use crate::syntax::StatementKind;

/// The width to which a long statement is abridged: about five lines.
const CODE_WIDTH: usize = 320;

/// The further indentation of a wrapped statement.
const HANG: usize = 4;

/// The width to which a variable's value, or the code that a note quotes, is abridged.
const VALUE_WIDTH: usize = 44;

/// A row with its source text.
pub(super) struct Statement<'a> {
    row: &'a OutlineRow,
    source: &'a [String],
}

impl<'a> Statement<'a> {
    /// `None` if the source is missing.
    pub(super) fn of(row: &'a OutlineRow, source: &'a [String]) -> Option<Statement<'a>> {
        (1..=source.len()).contains(&row.line).then_some(Statement { row, source })
    }

    fn values(&self, kind: SiteKind) -> impl Iterator<Item = &Annotation> {
        self.row.values.iter().filter(move |value| value.site.kind == kind)
    }

    /// The stretches of its code. A block lies between each two, and is left out because it may not have run.
    fn stretches(&self) -> Vec<(Point, Point)> {
        let row = self.row;
        let Some(syntax) = &row.syntax else {
            return vec![((row.line, 1), (row.end_line, usize::MAX))];
        };
        let mut stretches = Vec::new();
        let mut from = (syntax.span[0], syntax.span[1]);
        for block in &syntax.blocks {
            stretches.push((from, (block[0], block[1])));
            from = (block[2], block[3]);
        }
        stretches.push((from, (syntax.span[2], syntax.span[3])));
        stretches
    }

    /// The lines that it shows: its own, and those of the arm that was taken.
    pub(super) fn source_lines(&self) -> Vec<RangeInclusive<usize>> {
        let mut stretches = self.stretches();
        stretches.extend(self.values(SiteKind::Arm).map(|arm| (start(&arm.site), end(&arm.site))));
        stretches.into_iter().map(|(from, to)| from.0..=to.0).collect()
    }

    fn code(&self) -> String {
        let parts: Vec<String> =
            self.stretches().into_iter().map(|(from, to)| between(self.source, from, to)).collect();
        abridged(parts.join("{ .. }").trim().trim_end_matches(';'), CODE_WIDTH)
    }

    fn quoted(&self, value: &Annotation) -> String {
        // The row's code already has its conditions in full.
        let width = if value.site.kind == SiteKind::Arm { CODE_WIDTH } else { VALUE_WIDTH };
        format!("`{}`", abridged(&between(self.source, start(&value.site), end(&value.site)), width))
    }

    /// A bare `true` or `false` is only for the statement's whole condition. Any other outcome names its own.
    fn outcome(&self, condition: &Annotation) -> String {
        let is_whole = self.row.syntax.as_ref().is_some_and(|syntax| syntax.subject == condition.site.span);
        let outcome = &condition.text;
        match comparison(self.source, &self.row.values, condition) {
            // Beside a `let ... else`, `false` would seem to skip the block.
            _ if is_whole && self.row.kind() == StatementKind::Refutable => {
                if outcome == "true" { "matches" } else { "no match" }.into()
            }
            // The guard of an arm is not part of the row's code.
            Some(comparison) if self.values(SiteKind::Arm).next().is_some() => {
                format!("{} is {outcome} ({comparison})", self.quoted(condition))
            }
            Some(comparison) => format!("{comparison} is {outcome}"),
            None if is_whole => outcome.clone(),
            None => format!("{} is {outcome}", self.quoted(condition)),
        }
    }

    /// Its lines, for `width` columns. `effects` follow its values.
    pub(super) fn lines(&self, width: usize, effects: Vec<String>) -> Vec<String> {
        let mut notes: Vec<String> =
            self.values(SiteKind::Condition).map(|condition| self.outcome(condition)).collect();
        for arm in self.values(SiteKind::Arm) {
            notes.push(format!("takes the arm {}", self.quoted(arm)));
        }
        for local in self.values(SiteKind::Local) {
            let [value] = distinct([&local.text], VALUE_WIDTH);
            // The outcome of `let is_newer = a > b` is its value.
            if self.values(SiteKind::Condition).last().is_none_or(|last| last.text != value) {
                notes.push(format!("{} = {value}", local.site.name));
            }
        }
        notes.extend(effects);
        beside(&self.code(), &notes.join("; "), width)
    }
}

/// Wraps code at spaces, or else before a method.
fn wrapped(mut code: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut indent = 0;
    while indent + display_width(code) > width && width > 2 * HANG {
        let most = prefix_within(code, width - indent);
        let late = |mark: char| most.rfind(mark).filter(|&at| at > most.len() / 2);
        let (piece, rest) = code.split_at(late(' ').or_else(|| late('.')).unwrap_or(most.len()));
        lines.push(" ".repeat(indent) + piece);
        code = rest.trim_start();
        indent = HANG;
    }
    lines.push(" ".repeat(indent) + code);
    lines
}

/// Wraps `code`, and right-aligns `note`: on the last line of the code, if both fit.
fn beside(code: &str, note: &str, width: usize) -> Vec<String> {
    let aligned = |text: &str, room: usize| " ".repeat(room.saturating_sub(display_width(text))) + text;
    let mut lines = wrapped(code, width);
    match lines.last_mut() {
        _ if note.is_empty() => {}
        Some(last) if display_width(last) + 2 + display_width(note) <= width => {
            *last += &aligned(note, width - display_width(last));
        }
        _ => {
            for piece in wrap_line(note, [width.saturating_sub(HANG); 2], LongWords::Break) {
                lines.push(aligned(piece, width));
            }
        }
    }
    lines
}
