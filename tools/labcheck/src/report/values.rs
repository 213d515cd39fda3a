//! Formats values, eliding the middle of long ones.

use super::text::quoted;
use crate::history::OpId;
use crate::key_history::Op;

/// The values written to a key, used to split longer values.
pub(crate) struct Tokens<'a> {
    /// Kept in sorted order.
    written: Vec<(&'a str, OpId)>,
}

impl<'a> Tokens<'a> {
    pub(crate) fn new(ops: &[Op<'a>]) -> Tokens<'a> {
        let writes = ops.iter().filter(|op| op.is_write() && !op.value.is_empty());
        let mut written: Vec<_> = writes.map(|op| (op.value, op.id)).collect();
        written.sort_unstable();
        Tokens { written }
    }

    /// Returns the writes that make up a value, in order, or `None` if it contains other data or cannot be split
    /// unambiguously.
    pub(crate) fn writes_in(&self, value: &str) -> Option<Vec<OpId>> {
        let writes = self.split(value);
        let end = writes.last().map_or(0, |(_, end)| *end);
        (end == value.len()).then(|| writes.into_iter().map(|(id, _)| id).collect())
    }

    /// Quotes a value and shortens it to `room` columns if possible. If its writes are distinguishable, only whole
    /// writes are elided.
    pub(crate) fn elided(&self, value: &str, room: usize) -> String {
        if value.chars().count() + 2 <= room && quoted(value, room).chars().count() <= room {
            return quoted(value, room);
        }
        // A value may be cut only at a write boundary or at either end.
        let mut borders = vec![0];
        borders.extend(self.split(value).into_iter().map(|(_, end)| end));
        borders.push(value.len());
        let width = |text: &str| text.escape_debug().count();
        let room = room.saturating_sub(3);
        // The end of a value is more informative than its start.
        let start = borders.iter().rev().find(|&&border| width(&value[..border]) <= room / 2);
        let start = start.copied().unwrap_or_default();
        let rest = room.saturating_sub(width(&value[..start]));
        let end = borders.iter().find(|&&border| width(&value[border..]) <= rest);
        match end {
            Some(&end) if end < value.len() || start > 0 => {
                format!("\"{}…{}\"", value[..start].escape_debug(), value[end..].escape_debug())
            }
            _ => quoted(value, room + 3),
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
