//! The history of one key, in the form that both engines use.
//!
//! Read `history.rs` first. Events that cannot affect the verdict are left out.

use crate::event::Event;
use crate::hash::FastMap;
use crate::history::{KvInput, OpId};

/// The operations on one key, and their events.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyHistory<'a> {
    /// In invocation order. Every get has completed; writes may still be pending.
    pub(crate) ops: Vec<Op<'a>>,
    /// In chronological order.
    pub(crate) events: Vec<Event>,
}

/// An operation that took effect or may have taken effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Op<'a> {
    /// The request. The value that it writes is in `value`.
    pub(crate) input: KvInput<()>,
    /// True for a compare-and-set: a put that depends on the previous value. Only engine B supports it.
    pub(crate) is_cas: bool,
    /// The value written, or the value that a get returned.
    pub(crate) value: &'a str,
    /// The event number of its invocation.
    pub(crate) invocation: u32,
    /// The event number of its response, or [`NEVER`].
    pub(crate) response: u32,
    /// Its ID in the full history.
    pub(crate) id: OpId,
}

/// The response time of a write with an unknown outcome. It is later than every event.
pub(crate) const NEVER: u32 = u32::MAX;

/// Partitions a history by key, in order of first use.
///
/// Takes the operations in invocation order, each with its key. `None` represents an operation that cannot affect the
/// verdict; its key is still included in the result. All event numbers are less than `events`.
pub(crate) fn split_by_key<'a>(
    operations: impl Iterator<Item = (&'a str, Option<Op<'a>>)>,
    events: usize,
) -> Vec<(&'a str, KeyHistory<'a>)> {
    let mut numbers: FastMap<&str, usize> = FastMap::default();
    let mut keys: Vec<(&str, KeyHistory<'_>)> = Vec::new();
    // Each event with its key's index; `None` for events that cannot affect the verdict.
    let mut all_events: Vec<Option<(u32, Event)>> = vec![None; events];
    for (key, op) in operations {
        let number = *numbers.entry(key).or_insert(keys.len());
        if number == keys.len() {
            keys.push((key, KeyHistory::default()));
        }
        if let Some(op) = op {
            let ops = &mut keys[number].1.ops;
            all_events[op.invocation as usize] = Some((number as u32, Event::invocation(ops.len())));
            if op.is_complete() {
                all_events[op.response as usize] = Some((number as u32, Event::response(ops.len())));
            }
            ops.push(op);
        }
    }
    for (number, event) in all_events.into_iter().flatten() {
        keys[number as usize].1.events.push(event);
    }
    keys
}

impl<'a> KeyHistory<'a> {
    /// Returns the history up to but excluding event number `end`. Operations that had not completed by then are
    /// pending.
    pub(crate) fn prefix(&self, end: u32) -> KeyHistory<'a> {
        let mut new_index = vec![0; self.ops.len()];
        let mut prefix = KeyHistory::default();
        for event in &self.events {
            let op = self.ops[event.op()];
            let is_complete = op.response < end;
            if event.is_invocation() && op.invocation < end && (is_complete || op.is_write()) {
                new_index[event.op()] = prefix.ops.len();
                prefix.invoke(Op { response: if is_complete { op.response } else { NEVER }, ..op });
            } else if !event.is_invocation() && is_complete {
                prefix.events.push(Event::response(new_index[event.op()]));
            }
        }
        prefix
    }

    /// Appends a completed operation. Its two events come after all others.
    pub(crate) fn push(&mut self, op: Op<'a>) {
        let index = self.ops.len();
        self.invoke(op);
        self.events.push(Event::response(index));
    }

    /// Returns true if some operation depends on the previous value.
    pub(crate) fn has_swaps(&self) -> bool {
        self.ops.iter().any(|op| op.is_cas)
    }

    /// The event numbers of all responses, in ascending order.
    pub(crate) fn responses(&self) -> Vec<u32> {
        let responses = self.events.iter().filter(|event| !event.is_invocation());
        responses.map(|event| self.ops[event.op()].response).collect()
    }

    fn invoke(&mut self, op: Op<'a>) {
        self.events.push(Event::invocation(self.ops.len()));
        self.ops.push(op);
    }
}

impl Op<'_> {
    pub(crate) fn is_write(&self) -> bool {
        self.input != KvInput::Get
    }

    pub(crate) fn is_put(&self) -> bool {
        self.input == KvInput::Put(())
    }

    pub(crate) fn is_append(&self) -> bool {
        self.input == KvInput::Append(())
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.response != NEVER
    }

    /// Returns true if it completed before `other` was invoked.
    pub(crate) fn precedes(&self, other: &Op<'_>) -> bool {
        self.response < other.invocation
    }

    /// The event numbers of its invocation and its response, if any.
    pub(crate) fn interval(&self) -> (u64, Option<u64>) {
        (self.invocation.into(), self.is_complete().then(|| self.response.into()))
    }
}
