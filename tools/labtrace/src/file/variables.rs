//! The optional `sources` and `variables` sections of a trace file. They hold locations, but no source text.
//!
//! `sources.lines` lists each `path:line` once; an empty one stands for an unknown line. `sources.event`, as deltas, and
//! `sources.line` give the lines of sends, saves and applies. A receipt has the last line at which its handler used the
//! watched state.
//!
//! `variables.exact` lists the `what` numbers of `changes` whose values are real; the others are inferred.
//! `variables.writes` has one list per property:
//!
//! | list | value |
//! |---|---|
//! | `after` | the number of events before the write, as a delta from the previous write's |
//! | `at` | virtual microseconds since the previous write |
//! | `node` | the node |
//! | `field`, `thread`, `line` | indices into `fields`, `threads` and `sources.lines` |
//! | `cause` | how many events ago the one that the thread was handling occurred, where 1 is the last; 0 for none |
//! | `key` | 0 for the whole field, which drops its elements; otherwise 1 plus an index into `texts` |
//! | `value` | 0 if it was removed; otherwise 1 plus an index into `texts`. `[]` and `{}` start a collection |
//! | `begins` | 1 for the first write of an update, or 2 if that has a server's initial values; otherwise 0 |
//! | `origin` | optional: an index into `origins`, which have the statements that may have made the write, and its path |
//!
//! The optional `variables.meanings` says for each field which of Raft's variables it is, if any. The optional
//! `variables.gap_us` has the two times between which Raft's variables were not recorded.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::execution::Paths;
use super::interner::{Interner, are_below, running_sums};
use crate::event::micros;
use crate::meaning::Subject;
use crate::raft_fields::Memories;
use crate::trace::Trace;
use crate::variables::{Field, Update, Watching, Write, link};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Sources {
    lines: Vec<String>,
    event: Vec<u32>,
    line: Vec<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Variables {
    pub(super) watching: Watching,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    gap_us: Option<[u64; 2]>,
    fields: Vec<Field>,
    threads: Vec<String>,
    texts: Vec<String>,
    exact: Vec<u8>,
    #[serde(default)]
    meanings: Vec<Option<String>>,
    #[serde(default)]
    origins: Vec<Origin>,
    writes: Writes,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Writes {
    after: Vec<u32>,
    at: Vec<u64>,
    node: Vec<u32>,
    field: Vec<u32>,
    thread: Vec<u32>,
    line: Vec<u32>,
    cause: Vec<u32>,
    key: Vec<u32>,
    value: Vec<u32>,
    begins: Vec<u8>,
    #[serde(default)]
    origin: Vec<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Origin {
    statements: Vec<Arc<str>>,
    /// An index into `execution.paths`.
    path: Option<u32>,
}

/// The two sections for `trace`, unless they would be empty.
pub(super) fn of(trace: &Trace, exact: Vec<u8>, paths: &mut Paths) -> (Option<Sources>, Option<Variables>) {
    let (mut sources, mut lines, mut last) = (Sources::default(), Interner::new(), 0);
    for (place, line) in (0..trace.events.len()).filter_map(|place| Some((place, trace.line_of(place)?))) {
        sources.event.push((place - mem::replace(&mut last, place)) as u32);
        sources.line.push(lines.number(line));
    }
    let (mut fields, mut threads, mut texts) = (Interner::new(), Interner::new(), Interner::new());
    let (mut writes, mut after, mut at) = (Writes::default(), 0, 0);
    let mut origins = Interner::new();
    for update in &trace.updates {
        let path = paths.number(trace, update.activation);
        let origin = origins.number(&Origin { statements: update.statements.clone(), path });
        let thread = threads.number(update.thread.as_str());
        let line = lines.number(update.line.as_deref().unwrap_or_default());
        let mut begins = 1 + u8::from(update.is_initial);
        for write in &update.writes {
            writes.after.push((update.after - mem::replace(&mut after, update.after)) as u32);
            writes.at.push(micros(update.at) - mem::replace(&mut at, micros(update.at)));
            writes.node.push(update.node as u32);
            writes.field.push(fields.number(&*write.field));
            writes.thread.push(thread);
            writes.line.push(line);
            writes.origin.push(origin);
            writes.cause.push(update.cause.map_or(0, |cause| update.after - cause) as u32);
            writes.key.push(write.key.as_deref().map_or(0, |key| texts.number(key) + 1));
            writes.value.push(write.new.as_deref().map_or(0, |value| texts.number(value) + 1));
            writes.begins.push(mem::take(&mut begins));
        }
    }
    let watching = trace.watching;
    let memories = Memories::new(trace);
    let meaning = |field: &Field| {
        field.standard().filter(|_| field.subject(memories.interprets(field)) != Subject::Bookkeeping)
    };
    let meanings = fields.1.iter().map(|field| Some(format!("{:?}", meaning(field)?))).collect();
    let variables = Variables {
        watching,
        gap_us: (!trace.gap.is_empty()).then(|| [trace.gap.start, trace.gap.end].map(micros)),
        fields: fields.1,
        threads: threads.1,
        texts: texts.1,
        exact,
        meanings,
        origins: origins.1,
        writes,
    };
    (
        (!lines.1.is_empty()).then_some(Sources { lines: lines.1, ..sources }),
        (watching != Watching::Off).then_some(variables),
    )
}

impl Sources {
    pub(super) fn is_whole(&self, events: usize) -> bool {
        self.event.len() == self.line.len()
            && are_below(&self.line, self.lines.len())
            && running_sums(&self.event).all(|event| event < events)
    }
}

impl Variables {
    pub(super) fn is_whole(&self, sources: Option<&Sources>, events: usize, nodes: usize) -> bool {
        let Writes { after, at, node, field, thread, line, cause, key, value, begins, origin } = &self.writes;
        [after, node, field, thread, line, cause, key, value].iter().all(|list| list.len() == at.len())
            && begins.len() == at.len()
            && begins.first() != Some(&0)
            && at.iter().try_fold(0_u64, |sum, &delta| sum.checked_add(delta)).is_some()
            && running_sums(after)
                .zip(cause)
                .all(|(after, &cause)| (cause as usize..=events).contains(&after))
            && (origin.is_empty() || origin.len() == at.len())
            && are_below(origin, self.origins.len())
            && are_below(node, nodes)
            && are_below(field, self.fields.len())
            && are_below(thread, self.threads.len())
            && are_below(line, sources.map_or(0, |sources| sources.lines.len()))
            && are_below(key, self.texts.len() + 1)
            && are_below(value, self.texts.len() + 1)
    }

    pub(super) fn updates(&self, sources: &Sources) -> Vec<Update> {
        let shared =
            |texts: &[String]| Vec::from_iter(texts.iter().map(|text| Arc::<str>::from(text.as_str())));
        let (texts, lines, writes) = (shared(&self.texts), shared(&sources.lines), &self.writes);
        let fields = Vec::from_iter(self.fields.iter().cloned().map(Arc::new));
        let text = |number: u32| Some(texts[number.checked_sub(1)? as usize].clone());
        let (mut updates, mut at) = (Vec::new(), Duration::ZERO);
        for (n, after) in running_sums(&writes.after).enumerate() {
            at += Duration::from_micros(writes.at[n]);
            if writes.begins[n] > 0 {
                updates.push(Update {
                    after,
                    at,
                    node: writes.node[n] as usize,
                    thread: self.threads[writes.thread[n] as usize].clone(),
                    line: Some(lines[writes.line[n] as usize].clone()).filter(|line| !line.is_empty()),
                    cause: (writes.cause[n] > 0).then(|| after - writes.cause[n] as usize),
                    statements: writes
                        .origin
                        .get(n)
                        .map(|&origin| self.origins[origin as usize].statements.clone())
                        .unwrap_or_default(),
                    activation: None,
                    probe: None,
                    is_initial: writes.begins[n] == 2,
                    writes: Vec::new(),
                });
            }
            let field = fields[writes.field[n] as usize].clone();
            let write = Write {
                field,
                key: text(writes.key[n]),
                old: None,
                splice: None,
                new: text(writes.value[n]),
            };
            updates.last_mut().expect("the first write begins an update").writes.push(write);
        }
        link(&mut updates);
        updates
    }
}
