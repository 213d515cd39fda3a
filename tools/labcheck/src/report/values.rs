//! Formats values, eliding the middle of long ones.

use super::text::{self, GAP, around_gap, quoted, width};
use crate::history::OpId;
use crate::key_history::Op;

/// The values written to a key, used to split longer values.
pub(crate) struct Tokens<'a> {
    /// Kept in sorted order.
    written: Vec<(&'a str, OpId)>,
    /// The distinct values in the report.
    shown: Vec<String>,
}

impl<'a> Tokens<'a> {
    pub(crate) fn new(ops: &[Op<'a>]) -> Tokens<'a> {
        let writes = ops.iter().filter(|op| op.is_write() && !op.value.is_empty());
        let mut written: Vec<_> = writes.map(|op| (op.value, op.id)).collect();
        written.sort_unstable();
        Tokens { written, shown: Vec::new() }
    }

    /// Returns the writes that make up a value, in order, or `None` if it contains other data or cannot be split
    /// unambiguously.
    pub(crate) fn writes_in(&self, value: &str) -> Option<Vec<OpId>> {
        let writes = self.split(value);
        let end = writes.last().map_or(0, |(_, end)| *end);
        (end == value.len()).then(|| writes.into_iter().map(|(id, _)| id).collect())
    }

    /// Notes that the report shows `value`, so that no other value is shortened into something that could be this one.
    pub(crate) fn note_shown(&mut self, value: &str) {
        if !self.shown.iter().any(|shown| shown == value) {
            self.shown.push(value.to_owned());
        }
    }

    /// Quotes a value and shortens it to `room` columns if possible. If what remains also fits another value of the
    /// report, it gets a number.
    pub(crate) fn elided(&self, value: &str, room: usize) -> String {
        if width(value) + 2 <= room {
            return quoted(value, room);
        }
        let (start, end) = self.ends(value, room.saturating_sub(2));
        if !self.shown.iter().any(|other| other != value && other.starts_with(start) && other.ends_with(end))
        {
            return format!("\"{}\"", around_gap((start, end)));
        }
        let place = self.shown.iter().position(|shown| shown == value).unwrap_or(self.shown.len());
        let label = format!(" (value {})", place + 1);
        format!("\"{}\"{label}", around_gap(self.ends(value, room.saturating_sub(2 + label.len()))))
    }

    /// Like [`text::ends`], but if the value's writes are distinguishable, only whole writes are left out.
    fn ends<'v>(&self, value: &'v str, room: usize) -> (&'v str, &'v str) {
        // A value may be cut only at a write boundary or at either end.
        let mut borders = vec![0];
        borders.extend(self.split(value).into_iter().map(|(_, end)| end));
        borders.push(value.len());
        let for_writes = room.saturating_sub(width(GAP));
        // The end of a value is more informative than its start.
        let start = borders.iter().rev().find(|&&border| width(&value[..border]) <= for_writes / 2);
        let start = start.copied().unwrap_or_default();
        let rest = for_writes.saturating_sub(width(&value[..start]));
        match borders.iter().find(|&&border| width(&value[border..]) <= rest) {
            Some(&end) if end < value.len() || start > 0 => (&value[..start], &value[end..]),
            _ => text::ends(value, room),
        }
    }

    /// Splits a value into writes, each with its end offset, up to the first byte that matches no write.
    fn split(&self, value: &str) -> Vec<(OpId, usize)> {
        let mut writes = Vec::new();
        let mut end = 0;
        while end < value.len()
            && let Some((text, id)) = self.first(&value[end..])
        {
            end += text.len();
            writes.push((id, end));
        }
        writes
    }

    /// Returns the write whose value is a prefix of `text`.
    fn first(&self, text: &str) -> Option<(&'a str, OpId)> {
        let after = self.written.partition_point(|(written, _)| *written <= text);
        self.written[..after].last().copied().filter(|(written, _)| text.starts_with(written))
    }
}
