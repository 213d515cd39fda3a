//! Describes changes to variables in one line each.

use std::sync::Arc;

use crate::shorten::{abridged, distinct};
use crate::variables::{LIST, Splice, Write};

impl Write {
    /// Such as `match_index[4]: 0 -> 3`. Each value is abridged to `width` characters.
    pub fn describe(&self, width: usize) -> String {
        let name = self.name();
        let [key, old, new] =
            [&self.key, &self.old, &self.new].map(|text| Some(abridged(text.as_ref()?, width)));
        let place = key.as_ref().map_or(name.into(), |key| format!("{name}[{key}]"));
        if let Some(fields) = self.changed_fields(width) {
            return format!("{place}{fields}");
        }
        if let (Some(before), Some(after), true) = (&self.old, &self.new, old == new) {
            return format!("{place}: {}", arrow(before, after, width));
        }
        // A set's member has no value, and a log entry shows its own index.
        let member = |value: &Option<String>| match (value.as_deref()?, &key) {
            ("", _) => key.clone(),
            (entry, _) => self.entry_id().map(|_| entry.to_owned()),
        };
        match (member(&old), member(&new), &old, &new) {
            (Some(old), Some(new), ..) => format!("{name}: {old} -> {new}"),
            (None, Some(new), ..) => format!("{name}: added {new}"),
            (Some(old), None, ..) => format!("{name}: removed {old}"),
            (.., Some(old), Some(new)) => format!("{place}: {old} -> {new}"),
            (.., None, Some(new)) => format!("{place} = {new}"),
            (.., None) => format!("{place}: removed"),
        }
    }

    /// Such as `.next: 4 -> 5`, if both values are structs with the same simple fields.
    fn changed_fields(&self, width: usize) -> Option<String> {
        fn fields(text: &Option<Arc<str>>) -> Option<(&str, Vec<(&str, &str)>)> {
            let (name, body) = text.as_ref()?.strip_suffix(" }")?.split_once(" { ")?;
            let is_whole =
                |field: &&str| !field.contains('{') && field.matches('"').count().is_multiple_of(2);
            Some((
                name,
                body.split(", ")
                    .map(|field| Some(field).filter(is_whole)?.split_once(": "))
                    .collect::<Option<_>>()?,
            ))
        }
        let ((old_name, old), (name, new)) = (fields(&self.old)?, fields(&self.new)?);
        let is_alike =
            old_name == name && old.iter().map(|field| field.0).eq(new.iter().map(|field| field.0));
        let changed = old.iter().zip(&new).filter(|(old, new)| old != new);
        let texts = changed.map(|(old, new)| format!(".{}: {}", new.0, arrow(old.1, new.1, width)));
        Some(Vec::from_iter(texts).join(", ")).filter(|text| is_alike && !text.is_empty())
    }

    fn name(&self) -> &str {
        self.field.name.trim_start_matches("persistent.")
    }

    /// `5@2`, if this changes an entry of the kit's log.
    pub(crate) fn entry_id(&self) -> Option<&str> {
        let id = self.new.as_ref().or(self.old.as_ref())?.split(' ').next()?;
        (Some(id.split_once('@')?.0) == self.key.as_deref()).then_some(id)
    }
}

/// Describes one update's writes to one field in a single line.
pub fn summarize(writes: &[Write], width: usize) -> String {
    if let Some(splice) = writes[0].splice.filter(|splice| splice.removed > 0 || writes.len() > 1) {
        let last = writes
            .iter()
            .rev()
            .find_map(|write| write.new.as_ref())
            .filter(|_| splice.added > 0 && splice.kept == 0);
        let last = last.map(|last| format!(", ending with {}", abridged(last, width))).unwrap_or_default();
        return format!("{}: {}{last}", writes[0].name(), splice.describe());
    }
    let [first, .., last] = writes else { return writes[0].describe(width) };
    let name = first.name();
    if last.entry_id().is_some() {
        if let Some(shift) = shift(writes) {
            return format!("{name}: {shift}");
        }
        let range = |verb: &str, side: fn(&Write) -> &Option<Arc<str>>| {
            let entries = writes.iter().filter(|write| write.key.is_some());
            let mut ids = entries.filter_map(|write| side(write).as_ref()?.split(' ').next());
            Some(format!(
                "{verb} {}{}",
                ids.next()?,
                ids.next_back().map(|id| format!(" .. {id}")).unwrap_or_default()
            ))
        };
        let parts = [range("removed", |write| &write.old), range("added", |write| &write.new)];
        return format!("{name}: {}", Vec::from_iter(parts.into_iter().flatten()).join(", "));
    }
    if first.key.is_none() && first.new.as_deref() == Some(LIST) {
        let elements = Vec::from_iter(writes[1..].iter().filter_map(|write| write.new.as_deref()));
        return format!("{name} = {}", abridged(&format!("[{}]", elements.join(", ")), width + 2));
    }
    match writes.len() - 1 - usize::from(first.key.is_none()) {
        0 => last.describe(width),
        more => format!("{}, and {more} more", last.describe(width)),
    }
}

/// Describes writes that only moved a log's entries to other indexes. Compaction does so until it has both dropped the
/// prefix and updated the index of the snapshot.
fn shift(writes: &[Write]) -> Option<String> {
    let contents = |side: fn(&Write) -> &Option<Arc<str>>| {
        let entries = writes.iter().filter(|write| write.key.is_some());
        Vec::from_iter(entries.filter_map(|write| Some(side(write).as_ref()?.split_once('@')?.1)))
    };
    let (old, new) = (contents(|write| &write.old), contents(|write| &write.new));
    (!new.is_empty() && old.ends_with(&new)).then(|| match old.len() - new.len() {
        0 => format!("renumbered, kept {}", new.len()),
        dropped => format!("dropped the first {dropped}, kept {}", new.len()),
    })
}

impl Splice {
    fn describe(self) -> String {
        let Splice { start, removed, added, kept } = self;
        match (start, removed, added, kept) {
            (_, 0, _, 0) => format!("added {added}"),
            (_, 0, ..) => format!("inserted {added} at {start}"),
            (.., 0, 0) => format!("cut from {start}"),
            (.., 0) => format!("cut from {start}, added {added}"),
            (0, _, 0, _) => format!("dropped the first {removed}, kept {kept}"),
            (0, ..) => format!("replaced the first {removed} with {added}, kept {kept}"),
            (.., 0, _) => format!("dropped {removed} from {start}, kept the last {kept}"),
            _ => format!("replaced {removed} from {start} with {added}, kept the last {kept}"),
        }
    }
}

/// `old -> new`, abridged so that the difference remains.
fn arrow(old: &str, new: &str, width: usize) -> String {
    if old == new {
        // Only its length was recorded, or its start and its end.
        return format!("changed within {}", abridged(new, width));
    }
    distinct([old, new], width).join(" -> ")
}
