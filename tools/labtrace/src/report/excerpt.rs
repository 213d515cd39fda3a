//! An excerpt of the student's code, and its layout.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::layout::EXCERPT_ROWS;
use super::listing::{Annotation, Listing, indentation};
use super::wrap::{LongWords, wrap_line};
use crate::describe::cut_to;

/// The number of rows after the statement that are shown even if earlier ones are left out.
const ROWS_AFTER: usize = 2;

const NOT_RUN: &str = "  (not run)";

/// The lines around a statement, with what they did in one call.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Excerpt {
    pub file: String,
    /// The hash that the file had in this run.
    pub hash: Option<u32>,
    /// The lines of the statement.
    pub statement: RangeInclusive<usize>,
    /// The lines that may be shown around it.
    pub context: RangeInclusive<usize>,
    /// The function and its arguments, if the code is traced.
    pub call: Option<String>,
    /// The lines of the statements that did not run.
    pub skipped: Vec<RangeInclusive<usize>>,
    pub values: Vec<Annotation>,
    /// The changes to variables, each with the last line of the statement that made it.
    pub changes: Vec<(usize, String)>,
    /// The lines of the file, which are added only for display. If it is empty, only the location is shown.
    #[serde(skip)]
    pub source: Vec<String>,
}

/// A row of an excerpt: a line number or none, a separator, and the text.
type Row = (Option<usize>, char, String);

impl Excerpt {
    /// The rows for `width` columns. There are at most `height`, unless the statement and the change before it
    /// need more. The statement starts within the first `lead`.
    fn rows(&self, width: usize, lead: usize, height: usize) -> Vec<Row> {
        let context = *self.context.start()..=self.source.len().min(*self.context.end());
        let lines = Vec::from_iter(context.filter(|&number| self.is_code(number)));
        let is_skipped = |number: usize| self.skipped.iter().any(|lines| lines.contains(&number));
        // One line stands for a block that did not run.
        let is_shown =
            |&index: &usize| index == 0 || !is_skipped(lines[index - 1]) || !is_skipped(lines[index]);
        let lines = Vec::from_iter((0..lines.len()).filter(is_shown).map(|index| lines[index]));
        let dedent = lines.iter().map(|&number| indentation(&self.source[number - 1])).min().unwrap_or(0);
        let listing = Listing { source: &self.source, values: &self.values, dedent, width };
        let (first, end) = (
            lines.partition_point(|line| line < self.statement.start()),
            lines.partition_point(|line| line <= self.statement.end()),
        );
        let count = |lines: &[usize]| -> usize {
            lines
                .iter()
                .take(height)
                .map(|&number| self.rows_of(listing, number, is_skipped(number)).len())
                .sum()
        };
        // The last change before the statement may be its cause, so it may push the statement's end off the screen.
        let has_change =
            |&number: &usize| self.changes.iter().any(|(line, _)| self.last_code_line(*line) == number);
        let change =
            lines[..first].iter().rposition(has_change).filter(|&at| count(&lines[at..first]) < lead);
        let (from_change, after) = (change.map_or(0, |at| count(&lines[at..end])), count(&lines[end..]));
        let height = if after <= ROWS_AFTER { height.max(from_change + after) } else { height };
        let wanted = lead.saturating_sub(1).max(from_change);
        // Beyond their usual share, earlier lines displace no later one.
        let usual = lead.min(height).saturating_sub(ROWS_AFTER.min(lines.len() - end));
        let through_statement = usual.max(wanted.min(height.saturating_sub(after)));
        let (mut shown, mut used) = (BTreeMap::new(), 0);
        for (group, height) in [
            (lines[first..end].to_vec(), height),
            (lines[..first].iter().rev().copied().collect(), through_statement),
            (lines[end..].to_vec(), height),
        ] {
            for number in group {
                let rows = self.rows_of(listing, number, is_skipped(number));
                if used > 0 && used + rows.len() > height {
                    break;
                }
                used += rows.len();
                shown.insert(number, rows);
            }
        }
        shown.into_values().flatten().collect()
    }

    fn rows_of(&self, listing: Listing<'_>, number: usize, is_skipped: bool) -> Vec<Row> {
        let mut texts = listing.rows(number);
        if is_skipped {
            let line = self.source[number - 1].get(listing.dedent..).unwrap_or_default();
            texts = vec![cut_to(line.into(), NOT_RUN, listing.width)];
        }
        let separator = if is_skipped { ':' } else { '|' };
        let mut rows = Vec::from_iter(
            texts
                .into_iter()
                .enumerate()
                .map(|(index, text)| ((index == 0).then_some(number), separator, text)),
        );
        for (_, change) in self.changes.iter().filter(|(line, _)| self.last_code_line(*line) == number) {
            let pieces = wrap_line(change, [listing.width; 2], LongWords::Break).into_iter().enumerate();
            rows.extend(
                pieces.map(|(index, piece)| (None, if index == 0 { '=' } else { ' ' }, piece.into())),
            );
        }
        rows
    }

    /// True for a line that is more than a bracket or a comment.
    fn is_code(&self, number: usize) -> bool {
        let line =
            number.checked_sub(1).and_then(|index| self.source.get(index)).map_or("", |line| line.trim());
        !line.starts_with("//") && !line.chars().all(|character| "{})];,".contains(character))
    }

    fn last_code_line(&self, number: usize) -> usize {
        (1..=number.min(self.source.len())).rev().find(|&number| self.is_code(number)).unwrap_or(0)
    }

    /// The numbers of the lines that it shows at its full height, in a file.
    pub fn shown_lines(&self) -> Vec<usize> {
        self.rows(70, *EXCERPT_ROWS.end(), *EXCERPT_ROWS.end())
            .into_iter()
            .filter_map(|(number, ..)| number)
            .collect()
    }

    /// Such as `labraft/src/raft.rs:73, count_vote(voter = 1)`.
    pub(super) fn heading(&self) -> String {
        let call = self.call.as_ref().map(|call| format!(", {call}")).unwrap_or_default();
        format!("{}:{}{call}", self.file, self.statement.start())
    }

    pub(super) fn lines(&self, width: usize, lead: usize, height: usize) -> Vec<String> {
        let digits = self.context.end().to_string().len().max(3);
        let rows = self.rows(width.saturating_sub(digits + 3), lead, height).into_iter();
        rows.map(|(number, separator, text)| {
            format!(
                "{:>digits$} {separator} {text}",
                number.map(|number| number.to_string()).unwrap_or_default()
            )
        })
        .collect()
    }
}
