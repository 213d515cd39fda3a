//! Client operations, and the log entries that contain their commands.

use std::collections::{BTreeMap, BTreeSet};

use super::Operation;
use crate::event::{Call, EventKind, has_marks};
use crate::trace::Trace;

/// The operations in a trace, in invocation order.
pub(super) fn of(trace: &Trace) -> Vec<Operation> {
    let mut operations: Vec<Operation> = Vec::new();
    // The pending calls, each with its index in `operations`.
    let mut open: BTreeMap<usize, (usize, &Call)> = BTreeMap::new();
    let mut applied = BTreeSet::new();
    for (place, event) in trace.events.iter().enumerate() {
        match &event.deed {
            EventKind::Called(call) => {
                let (number, key, text) = (call.operation, call.key.clone(), event.text.to_string());
                open.insert(number, (operations.len(), call));
                let is_proof = trace.proof.contains(&number);
                let order = longest_with(trace, number);
                let operation =
                    Operation { number, text, key, called: place, is_proof, order, ..<_>::default() };
                operations.push(operation);
            }
            EventKind::Returned { operation } => {
                if let Some((at, _)) = open.remove(operation) {
                    (operations[at].returned, operations[at].text) = (Some(place), event.text.to_string());
                }
            }
            // A correct service executes a command before the operation returns.
            EventKind::Applied { index, command }
                if applied.insert((trace.first_peer(event.node), *index)) =>
            {
                if let Some((at, _)) = open.values().find(|(_, call)| has_marks(command, &call.marks)) {
                    operations[*at].entry.get_or_insert(*index);
                }
            }
            _ => {}
        }
    }
    operations
}

/// The index of the longest linearization that includes an operation.
fn longest_with(trace: &Trace, operation: usize) -> Option<usize> {
    let orders = trace.orders.iter().enumerate();
    let with = orders.filter(|(_, order)| order.operations.contains(&operation));
    with.max_by_key(|(place, order)| (order.operations.len(), usize::MAX - place)).map(|(place, _)| place)
}
