//! The changes to watched variables, and the source lines of events. They are kept beside a trace's events.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use crate::shorten::{abridged, is_balanced};
pub use crate::write_text::summarize;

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
#[serde(rename_all = "snake_case")]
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
    /// Formatting the state would have taken too long.
    TooLarge,
    /// The state could not be formatted.
    Failed,
}

impl Watching {
    /// Why a trace has no variables, and what to do about it.
    pub fn advice(self) -> Option<&'static str> {
        match self {
            Watching::Off => Some("To see your variables, derive `Debug` and use `Mutex::watched(state)`."),
            Watching::TooLarge => Some("This run is too large to watch its variables."),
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

    /// The field names in its path, outermost first: `shards` and `data` for `shards[1].data`.
    pub fn segments(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.name.split('.').filter_map(|segment| segment.split('[').next())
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
    /// On an update's first write to a list whose length it changes. It is filled in with `old`.
    pub splice: Option<Splice>,
}

/// Replaces `removed` elements from position `start` on with `added` others, and leaves the last `kept`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Splice {
    pub(crate) start: usize,
    pub removed: usize,
    pub(crate) added: usize,
    pub kept: usize,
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
    /// The statements that ran and may have made it; `line` is the last. If there is none, `line` only borrowed the state.
    pub statements: Vec<Arc<str>>,
    pub activation: Option<usize>,
    /// The `probe` of the last of those statements, which tells the iterations of a loop apart.
    pub probe: Option<usize>,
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
    /// True for a line that the student's code has printed or logged.
    pub(crate) is_output: bool,
}

/// A field's own value, and those of its elements.
type Elements = BTreeMap<Option<Arc<str>>, Arc<str>>;

/// Fills in the old value of each write.
pub(crate) fn link(updates: &mut [Update]) {
    let mut values: BTreeMap<(usize, Arc<Field>), Elements> = BTreeMap::new();
    for Update { node, is_initial, writes, .. } in updates {
        if let (true, Some(first)) = (*is_initial, writes.first()) {
            values.retain(|(of, field), _| of != node || field.owner != first.field.owner);
        }
        for writes in writes.chunk_by_mut(|one, next| Arc::ptr_eq(&one.field, &next.field)) {
            let elements = values.entry((*node, writes[0].field.clone())).or_default();
            let before = elements.len();
            for write in writes.iter_mut() {
                write.old = elements.remove(&write.key);
                if write.key.is_none() && !std::mem::take(elements).is_empty() {
                    write.old = Some("..".into());
                }
                elements.extend(write.new.clone().map(|new| (write.key.clone(), new)));
            }
            if before != elements.len() && elements.get(&None).is_some_and(|kind| **kind == *LIST) {
                writes[0].splice = Splice::of(writes, elements, before.saturating_sub(1));
            }
        }
    }
}

impl Splice {
    /// What `writes` did to a list of `old_length` elements, which is now `list`.
    fn of(writes: &[Write], list: &Elements, old_length: usize) -> Option<Splice> {
        let position = |write: &Write| write.key.as_ref()?.parse::<usize>().ok();
        let new = |at: usize| list.get(&Some(at.to_string().into()));
        let old = |at| {
            writes
                .binary_search_by_key(&Some(at), position)
                .map_or(new(at), |found| writes[found].old.as_ref())
        };
        let start = position(&writes[0])?;
        let (before, after) = (start..old_length, start..list.len() - 1);
        let kept = before
            .clone()
            .rev()
            .zip(after.clone().rev())
            .take_while(|&(from, to)| old(from) == new(to))
            .count();
        Some(Splice { start, removed: before.len() - kept, added: after.len() - kept, kept })
    }
}

impl Update {
    /// The writes, grouped by field.
    pub fn by_field(&self) -> impl Iterator<Item = &[Write]> {
        self.writes.chunk_by(|one, next| Arc::ptr_eq(&one.field, &next.field))
    }
}

impl Write {
    /// True if it lowers a number, or the index of an entry's ID.
    pub(crate) fn is_decrease(&self) -> bool {
        number(&self.new).zip(number(&self.old)).is_some_and(|(new, old)| new < old)
    }
}

/// The number in `7`, or the index in `7@2`.
pub(crate) fn number(value: &Option<Arc<str>>) -> Option<u64> {
    value.as_ref()?.split('@').next()?.parse().ok()
}
