//! Dispatches each key of a history to the engine that can check it.
//!
//! Read `key_history.rs` first, then `unique/mod.rs` and `search/mod.rs`.

use crate::explain::explain;
use crate::history::OpId;
use crate::key_history::{KeyHistory, Op};
use crate::proof::Proof;
use crate::search::{self, Model, Operation};
use crate::unique;
use crate::verdict::{Limits, Verdict};

/// Describes the objects behind the keys of a history: values in a store, or registers.
pub(crate) trait Objects<'a> {
    /// The model that engine B uses.
    type Model: Model;

    /// Returns the model.
    fn model(&self) -> Self::Model;

    /// Converts an operation for the model.
    fn operation(
        &self,
        op: &Op<'a>,
    ) -> Operation<<Self::Model as Model>::Input, <Self::Model as Model>::Output>;

    /// Returns true if a write of `written` could have produced the value `read`.
    fn makes(&self, read: &str, written: &str) -> bool;

    /// Returns the value that an operation observed, if a write of that value would explain the observation.
    fn found(&self, op: &Op<'a>) -> Option<&'a str> {
        (!op.is_write()).then_some(op.value)
    }
}

/// Checks all keys. The witness is the index of a key and the proof that its history is illegal.
///
/// Engine A decides as many keys as it can. The search interleaves the remaining keys, so that a hard key does not
/// hide a violation on another key.
pub(crate) fn judge<'a, O: Objects<'a>>(
    keys: &[&KeyHistory<'a>],
    objects: &O,
    limits: Limits,
) -> Verdict<(usize, Proof)> {
    let mut earliest: Option<(OpId, usize, Proof)> = None;
    let mut undecided = None;
    let mut to_search = Vec::new();
    for (index, key) in keys.iter().enumerate() {
        match unique::decide(key) {
            None => to_search.push(index),
            Some(Verdict::Linearizable) => {}
            Some(Verdict::Illegal(proof)) => {
                // If there are several violations, report the earliest.
                let last = proof.operations().last().copied().unwrap_or_else(|| OpId::at(0));
                if earliest.as_ref().is_none_or(|(other, ..)| last < *other) {
                    earliest = Some((last, index, *proof));
                }
            }
            Some(Verdict::Undecided(reason)) => undecided = Some(reason),
        }
    }
    match (earliest, undecided) {
        (Some((_, index, proof)), _) => Verdict::Illegal(Box::new((index, proof))),
        (None, Some(reason)) => Verdict::Undecided(reason),
        (None, None) => search(keys, &to_search, objects, limits),
    }
}

/// Searches the keys at `indices`.
fn search<'a, O: Objects<'a>>(
    keys: &[&KeyHistory<'a>],
    indices: &[usize],
    objects: &O,
    limits: Limits,
) -> Verdict<(usize, Proof)> {
    let translate =
        |&index: &usize| -> Vec<_> { keys[index].ops.iter().map(|op| objects.operation(op)).collect() };
    let histories: Vec<_> = indices.iter().map(translate).collect();
    let histories: Vec<_> = histories.iter().map(Vec::as_slice).collect();
    search::check_in_turn(&histories, &objects.model(), limits).map(|(turn, witness)| {
        let index = indices[turn];
        (
            index,
            explain(
                keys[index],
                &witness.operations,
                |op| objects.found(op),
                |read, written| objects.makes(read, written),
            ),
        )
    })
}
