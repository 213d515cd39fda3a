//! The changes to watched variables, and the source lines of events. They are kept beside a trace's events.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The owner of a Raft server's variables.
pub const RAFT: &str = "raft";

/// The owner of a service's variables.
pub const SERVICE: &str = "service";

/// The value that starts a list, whose keys are positions.
pub const LIST: &str = "[]";

/// The value that starts a map, a set, or a log whose keys are its indexes.
pub const MAP: &str = "{}";

/// How much a trace knows about the servers' variables. During a run, this only advances.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Watching {
    /// The code watches nothing.
    #[default]
    Off,
    /// It does, but this run has not recorded the values.
    Available,
    /// Every change is recorded.
    On,
    /// Changes are recorded at each call to `labrpc::watch`, so the latest ones may be missing.
    Polled,
    /// The state is so large that some changes are recorded late, and without their line.
    Sampled,
    /// The state could not be formatted.
    Failed,
}

impl Watching {
    /// Why a trace has no variables, and what to do about it.
    pub fn advice(self) -> Option<&'static str> {
        match self {
            Watching::Off => Some("To see your variables, derive `Debug` and use `Mutex::watched(state)`."),
            Watching::Failed => {
                Some("Watching failed: `Debug` panicked, printed, took a lock or ran too long.")
            }
            _ => None,
        }
    }
}

/// A field of a watched value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Field {
    /// The value, such as [`RAFT`] or [`SERVICE`]. Further values of one kind on a node are numbered: `raft 2`.
    pub owner: String,
    /// Its path in the value, such as `persistent.log`.
    pub name: String,
}

impl Field {
    /// The name without the path of its struct.
    pub fn short_name(&self) -> &str {
        self.name.rsplit('.').next().unwrap_or_default()
    }
}

/// A change to a field or to one of its elements. Values are `Debug` text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    pub field: Arc<Field>,
    /// The element. A write to the whole field drops its elements.
    pub key: Option<Arc<str>>,
    /// The previous value, if any. It is filled in when the trace is complete.
    pub old: Option<Arc<str>>,
    /// `None` if it was removed.
    pub new: Option<Arc<str>>,
}

/// The changes that one execution of a source line made.
///
/// In a complete trace, events are identified by their indices. Until then, they are identified by serial numbers, which
/// stay valid when old events are dropped.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Update {
    /// The number of events before it.
    pub after: usize,
    pub at: Duration,
    pub node: usize,
    pub thread: String,
    /// `path:line`, if known.
    pub line: Option<Arc<str>>,
    /// The event that the thread was handling.
    pub cause: Option<usize>,
    /// True for the values with which a server starts or restarts.
    pub is_initial: bool,
    pub writes: Vec<Write>,
}

/// What a trace keeps beside each event.
#[derive(Clone, Debug)]
pub(crate) struct Source {
    pub(crate) serial: usize,
    /// The line of a send, a save or an apply; for a receipt, the last line at which its handler used the state.
    pub(crate) line: Option<Arc<str>>,
}

/// Fills in the old value of each write.
pub(crate) fn link(updates: &mut [Update]) {
    type Elements = BTreeMap<Option<Arc<str>>, Arc<str>>;
    let mut values: BTreeMap<(usize, Arc<Field>), Elements> = BTreeMap::new();
    for Update { node, is_initial, writes, .. } in updates {
        if let (true, Some(first)) = (*is_initial, writes.first()) {
            values.retain(|(of, field), _| of != node || field.owner != first.field.owner);
        }
        for write in writes {
            let elements = values.entry((*node, write.field.clone())).or_default();
            write.old = elements.remove(&write.key);
            if write.key.is_none() && !std::mem::take(elements).is_empty() {
                write.old = Some("..".into());
            }
            elements.extend(write.new.clone().map(|new| (write.key.clone(), new)));
        }
    }
}

impl Update {
    /// The writes, grouped by field.
    pub fn by_field(&self) -> impl Iterator<Item = &[Write]> {
        self.writes.chunk_by(|one, next| Arc::ptr_eq(&one.field, &next.field))
    }
}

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
        let texts = changed.map(|(old, new)| {
            format!(".{}: {} -> {}", new.0, abridged(old.1, width), abridged(new.1, width))
        });
        Some(Vec::from_iter(texts).join(", ")).filter(|text| is_alike && !text.is_empty())
    }

    fn name(&self) -> &str {
        self.field.name.trim_start_matches("persistent.")
    }

    /// `5@2`, if this changes an entry of the kit's log.
    fn entry_id(&self) -> Option<&str> {
        let id = self.new.as_ref().or(self.old.as_ref())?.split(' ').next()?;
        (Some(id.split_once('@')?.0) == self.key.as_deref()).then_some(id)
    }
}

/// Describes one update's writes to one field in a single line.
pub(crate) fn summarize(writes: &[Write], width: usize) -> String {
    let [first, .., last] = writes else { return writes[0].describe(width) };
    let name = first.name();
    if last.entry_id().is_some() {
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
        return format!("{name} = [{}]", abridged(&elements.join(", "), width));
    }
    match writes.len() - 1 - usize::from(first.key.is_none()) {
        0 => last.describe(width),
        more => format!("{}, and {more} more", last.describe(width)),
    }
}

/// Shortens `text` to `width` characters on one line, keeping its start and its end.
pub fn abridged(text: &str, width: usize) -> String {
    let (count, head) = (text.chars().count(), width / 3);
    if count <= width {
        return text.replace(char::is_control, " ");
    }
    let start = text.char_indices().nth(head).map_or(0, |(at, _)| at);
    let end = text.char_indices().nth_back(width.saturating_sub(head + 3)).map_or(0, |(at, _)| at);
    format!("{}..{}", &text[..start], &text[end..]).replace(char::is_control, " ")
}
