//! Finds the watched field and the element that a statement has read, and the changes that it has seen.
//!
//! For example, `state.next_index[peer]` with `peer = 2` has read element 2 of `next_index`, and has seen only the writes to that.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::deciding::Read;
use super::positions::{Position, step, step_of_update, steps_of};
use super::replicas::Replicas;
use crate::requests::SentRequest;
use crate::trace::Trace;
use crate::variables::{Field, Update, Watching, Write};

/// One update's writes to one field.
pub(super) type Change<'a> = (&'a Update, &'a [Write]);

/// The changes to some fields and to their parts, on all nodes.
pub(super) struct Histories<'a> {
    trace: &'a Trace,
    replicas: Option<&'a Replicas<'a>>,
    changes: BTreeMap<&'a Field, Vec<Change<'a>>>,
}

impl<'a> Histories<'a> {
    pub(super) fn of(
        trace: &'a Trace,
        replicas: Option<&'a Replicas<'a>>,
        reads: &[&Read<'_>],
    ) -> Histories<'a> {
        let mut changes = BTreeMap::<_, Vec<_>>::new();
        let names: BTreeSet<&str> = reads.iter().map(|read| read.field).collect();
        // Polling misses the latest changes.
        let is_useful = !names.is_empty() && matches!(trace.watching, Watching::On | Watching::Sampled);
        // The addresses only identify the fields, and never affect an order.
        let mut is_named = BTreeMap::new();
        for update in trace.updates.iter().take_while(|_| is_useful) {
            for writes in update.by_field() {
                let field = &*writes[0].field;
                let is_read = || field.segments().any(|segment| names.contains(segment));
                if *is_named.entry(std::ptr::from_ref(field)).or_insert_with(is_read) {
                    changes.entry(field).or_default().push((update, writes));
                }
            }
        }
        Histories { trace, replicas, changes }
    }

    /// True for a struct, an enum with fields, or a collection of structs that contain maps.
    pub(super) fn has_parts(&self, field: &Field) -> bool {
        let mut others = self.changes.keys().filter_map(|other| other.name.strip_prefix(&field.name));
        others.any(|rest| rest.starts_with(['.', '[']))
    }

    /// The request that the step `at` is handling, or whose entry it is applying.
    fn request_at(&self, at: Position) -> Option<&'a SentRequest> {
        let trace = self.trace;
        let execution = &trace.execution;
        let activation = execution.activation(Some(at.activation))?;
        let thread = &execution.threads[activation.thread];
        let id = if thread.spawned_at.is_some() {
            self.replicas?.deliveries.get(&trace.index_of(activation.cause)?)?.request()?
        } else {
            // A handler keeps its request while other entries wake it.
            trace.request_id(trace.index_of(execution.waits_of(thread.last_wait).last()?.receipt)?)?
        };
        Some(&trace.requests.list[id])
    }

    /// The watched fields that a statement may mean. Types are unknown, so the code must name a field's whole path.
    pub(super) fn fields_named(&self, read: &Read<'_>) -> Vec<&'a Field> {
        let execution = &self.trace.execution;
        let is_rafts = execution.is_rafts(&execution.statements[step(self.trace, read.at).statement].line);
        let shard = || self.request_at(read.at).and_then(|sent| sent.request.shard);
        let is_meant = |field: &&Field| {
            field.segments().next_back() == Some(read.field)
                && field.segments().count() > read.nesting
                && field.is_rafts() == is_rafts
                && field.segments().all(|segment| read.context.contains(segment))
                && field.shard().is_none_or(|own| Some(own) == shard())
        };
        self.changes.keys().copied().filter(is_meant).collect()
    }

    /// The key of the element that was read: the recorded value of a variable, or else the only key that the request names.
    pub(super) fn element(&self, field: &Field, read: &Read<'_>) -> Option<&'a str> {
        let writes = self.changes[field].iter().filter(|_| read.selects).flat_map(|(_, writes)| *writes);
        let keys: BTreeSet<&str> = writes.filter_map(|write| write.key.as_deref()).collect();
        if let Some(value) = read.key {
            return keys.get(value).copied();
        }
        let sent = self.request_at(read.at)?;
        // A number could stand for anything in the request's text.
        let mut named =
            keys.into_iter().filter(|&key| key.parse::<u64>().is_err() && has_word(&sent.text, key));
        named.next().filter(|_| named.next().is_none())
    }

    /// The changes to a field, or to one `element`, from the node's start to a read. `None` unless the trace proves which value
    /// was read.
    pub(super) fn changes_before(
        &self,
        field: &Field,
        node: usize,
        read: &Read<'_>,
        element: Option<&str>,
    ) -> Option<Vec<Change<'a>>> {
        let trace = self.trace;
        let began = read.waits_until.unwrap_or(step(trace, read.at).at);
        let ended = read.waits_until.unwrap_or_else(|| end_of_step(trace, read.at));
        if field.is_rafts() && !trace.has_no_gap(began, began) {
            return None;
        }
        let is_touched = |write: &Write| {
            write.key.is_none() || element.is_none_or(|key| write.key.as_deref() == Some(key))
        };
        let mut changes = Vec::new();
        for &(update, writes) in &self.changes[field] {
            if update.node != node || !writes.iter().any(is_touched) {
                continue;
            }
            let is_own = update.activation == Some(read.at.activation) && read.waits_until.is_none();
            let is_earlier = match is_own.then(|| step_of_update(trace, update)).flatten() {
                Some(write) => write < read.at,
                None => update.at <= began,
            };
            if !is_earlier {
                // The step may have waited for the lock meanwhile, and a change without a line was recorded late.
                let is_in_doubt =
                    (!is_own && update.at <= ended) || (update.line.is_none() && !update.is_initial);
                return (!is_in_doubt).then_some(changes);
            }
            if update.is_initial {
                changes.clear();
            }
            changes.push((update, writes));
        }
        Some(changes)
    }
}

fn has_word(text: &str, word: &str) -> bool {
    let is_inside = |next: char| next.is_alphanumeric() || next == '/';
    let mut starts = text.match_indices(word).map(|(start, _)| start);
    starts.any(|start| {
        !text[..start].ends_with(is_inside) && !text[start + word.len()..].starts_with(is_inside)
    })
}

/// A time by which the statement at `at` had read its fields: that of its thread's next step.
fn end_of_step(trace: &Trace, at: Position) -> Duration {
    let execution = &trace.execution;
    if let Some(next) = steps_of(trace, at.activation).get(at.step + 1) {
        return next.at;
    }
    let began = step(trace, at).at;
    let thread = execution.activation(Some(at.activation)).map(|one| one.thread);
    let waits = execution.waits[execution.waits.partition_point(|wait| wait.since < began)..].iter();
    let own = waits.filter(|wait| Some(wait.thread) == thread);
    // Only a wait for a lock or the CPU lets another thread write in between.
    let last = own.take_while(|wait| wait.kind.keeps_activation()).last();
    last.map_or(began, |wait| execution.end_of(wait))
}
