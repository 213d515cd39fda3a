//! Lays out the table of the servers, like the paper's Figure 8.

use std::ops::RangeInclusive;

use super::{ServerRow, ServerTable};
use crate::event::Index;

impl ServerTable {
    /// No layout shows more entries than this.
    pub(crate) const ENTRIES_MAX: usize = 40;

    /// The indexes to show if there is room for `count` entries.
    pub(crate) fn window(mut last_indexes: Vec<Index>, count: usize) -> RangeInclusive<Index> {
        last_indexes.sort_unstable();
        let longest = last_indexes.pop().unwrap_or(0);
        // One log may be far longer than the others. Showing only its tail would hide the other logs.
        let last = longest.min(last_indexes.pop().unwrap_or(longest).saturating_add(count / 2));
        last.saturating_sub(count - 1).max(1)..=last
    }

    pub(super) fn lines(&self, width: usize) -> Vec<String> {
        let election = |ServerRow { name, term, role, vote, .. }: &ServerRow| {
            format!("{name:2} {term:>5}  {role:<9}  {vote:<4}")
        };
        let mut lines = vec![String::from("    term  role       vote")];
        lines.extend(self.rows.iter().map(election));
        let Some(title) = &self.log_title else { return lines };
        lines[0] += &format!("  commit  applied  {title}");
        for (line, ServerRow { commit, applied, .. }) in lines[1..].iter_mut().zip(&self.rows) {
            *line += &format!("  {commit:>6}  {applied:>7}  {:1$}", "", title.len());
        }
        let last_indexes = Vec::from_iter(self.rows.iter().map(|row| row.last_index));
        let longest = last_indexes.iter().max().unwrap_or(&0);
        let cell = longest.to_string().len().max(self.highest_term.to_string().len()) + 1;
        let count = (width.saturating_sub(lines[0].len()) / cell).clamp(2, ServerTable::ENTRIES_MAX);
        for index in ServerTable::window(last_indexes, count) {
            lines[0] += &format!("{index:>cell$}");
            for (line, row) in lines[1..].iter_mut().zip(&self.rows) {
                *line += &format!("{:>cell$}", row.log.get(&index).map_or("", String::as_str));
            }
        }
        lines
    }
}
