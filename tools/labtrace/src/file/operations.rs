//! Client operations, and the log entries that contain their commands.

use std::collections::BTreeMap;

use super::Operation;
use crate::event::EventKind;
use crate::trace::Trace;

/// The operations in a trace, in invocation order.
pub(super) fn of(trace: &Trace) -> Vec<Operation> {
    let mut operations: Vec<Operation> = Vec::new();
    // The index in `operations` of each pending operation.
    let mut open: BTreeMap<usize, usize> = BTreeMap::new();
    let by_command = trace.operations_by_command();
    for (place, event) in trace.events.iter().enumerate() {
        match &event.deed {
            EventKind::Called(call) => {
                let (number, key, text) = (call.operation, call.key.clone(), event.text.to_string());
                open.insert(number, operations.len());
                let is_proof = trace.proof.contains(&number);
                let order = longest_with(trace, number);
                let operation =
                    Operation { number, text, key, called: place, is_proof, order, ..<_>::default() };
                operations.push(operation);
            }
            EventKind::Returned { operation } => {
                if let Some(at) = open.remove(operation) {
                    (operations[at].returned, operations[at].text) = (Some(place), event.text.to_string());
                }
            }
            // A correct service executes a command before the operation returns.
            EventKind::Applied { index, command } => {
                if let Some(at) = by_command.get(command).and_then(|number| open.get(number)) {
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
