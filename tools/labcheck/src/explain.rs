//! Turns engine B's witness, a set of contradictory operations, into a proof.
//!
//! Read `proof.rs` and `search/shrink.rs` first.

use crate::key_history::{KeyHistory, Op};
use crate::proof::Proof;

/// Builds the simplest valid proof for a witness, given as operation indices.
///
/// `found` and `makes` are the `Objects` methods of the same names: see `dispatch.rs`.
pub(crate) fn explain<'a>(
    key: &KeyHistory<'a>,
    witness: &[usize],
    found: impl Fn(&Op<'a>) -> Option<&'a str>,
    makes: impl Fn(&str, &str) -> bool,
) -> Proof {
    let ops: Vec<&Op<'a>> = witness.iter().map(|&op| &key.ops[op]).collect();
    let no_order = || Proof::NoOrder { operations: ops.iter().map(|op| op.id).collect() };
    let complete = ops.iter().copied().filter(|op| op.is_complete());
    // The last operation to complete is the offending one.
    let Some(last) = complete.max_by_key(|op| op.response) else { return no_order() };
    let others: Vec<&Op<'a>> = ops.iter().copied().filter(|op| op.id != last.id).collect();
    let can_make = |write: &Op<'a>, read: &Op<'a>| {
        let is_made = found(read).is_some_and(|found| makes(found, write.value));
        write.is_write() && write.id != read.id && is_made
    };
    let sources = || key.ops.iter().filter(|op| can_make(op, last));
    // True if no write that could produce the value of `second` was pending between the invocation of `first` and
    // the response of `second`.
    let is_closed = |first: &Op<'a>, second: &Op<'a>| {
        let is_open = |op: &Op<'a>| op.response >= first.invocation && op.invocation <= second.response;
        !key.ops.iter().any(|op| can_make(op, second) && is_open(op))
    };
    // If an earlier write explains the end of the value, a later one that only does the same proves nothing.
    let is_from_future = |write: &&Op<'a>| {
        last.precedes(write) && (found(last) == Some(write.value) || sources().all(|any| last.precedes(any)))
    };
    match found(last) {
        Some(_) if others.is_empty() => match sources().find(is_from_future) {
            Some(write) => Proof::FutureRead { get: last.id, write: write.id },
            None => Proof::NeverWritten { get: last.id, at: None },
        },
        Some(_) => {
            // Find the writes that could have produced the value while the read and the other operations ran.
            let since = others.iter().map(|op| op.invocation).min().unwrap_or_default();
            Proof::Gone {
                others: others.iter().map(|op| op.id).collect(),
                last: last.id,
                by_swap: last.is_write(),
                in_order: matches!(others[..], [other] if other.precedes(last) && !can_make(other, last)),
                is_overlap: matches!(others[..], [other] if !other.is_write()
                    && !other.precedes(last)
                    && is_closed(other, last)
                    && is_closed(last, other)),
                before: sources()
                    .filter(|op| op.response < since)
                    .max_by_key(|op| op.response)
                    .map(|op| op.id),
                open: sources()
                    .find(|op| op.response >= since && op.invocation <= last.response)
                    .map(|op| op.id),
                after: sources().find(|op| last.precedes(op)).map(|op| op.id),
            }
        }
        None if last.is_cas => {
            Proof::WrongCas { others: others.iter().map(|op| op.id).collect(), last: last.id }
        }
        None => no_order(),
    }
}
