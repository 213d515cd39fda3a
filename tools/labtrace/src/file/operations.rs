//! Client operations, and the log entries that contain their commands.

use std::collections::BTreeMap;

use super::Operation;
use crate::event::EventKind;
use crate::requests::Reply;
use crate::trace::Trace;

/// The operations in a trace, in invocation order.
pub(super) fn of(trace: &Trace) -> Vec<Operation> {
    if trace.is_scripted && !trace.events.iter().any(|event| matches!(event.deed, EventKind::Called(_))) {
        return of_script(trace);
    }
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

/// A script sends its requests itself. An operation lasts from the first send of one to its reply, and includes the retries
/// after `WrongLeader`.
fn of_script(trace: &Trace) -> Vec<Operation> {
    let mut operations: Vec<Operation> = Vec::new();
    // By call: its operation. By request: the operation that a retry continues.
    let mut of_call = BTreeMap::new();
    let mut refused = BTreeMap::new();
    for (place, event) in trace.events.iter().enumerate() {
        if trace.is_server(event.node) {
            continue;
        }
        let Some(id) = trace.request_id(place) else { continue };
        let sent = trace.send_event(place);
        let Some(call) = trace.events[sent].message().map(|message| message.call) else { continue };
        let text = &trace.requests.list[id].text;
        if trace.sent_request(place).is_some() {
            let index = refused.remove(&id).unwrap_or(operations.len());
            if index == operations.len() {
                let key = trace.request(id).key.clone().unwrap_or_default();
                operations.push(Operation { number: index + 1, key, called: place, ..Operation::default() });
            }
            operations[index].text = text.to_string();
            operations[index].returned = None;
            of_call.insert(call, index);
        } else if let EventKind::Received { .. } | EventKind::Unanswered { .. } = event.deed
            && let Some(index) = of_call.remove(&call)
        {
            let reply = trace.reply(sent);
            let result = if reply.is_some() { &trace.events[sent].text } else { "no reply" };
            operations[index].text =
                if result == "Ok(())" { format!("{text} done") } else { format!("{text} -> {result}") };
            operations[index].returned = Some(place);
            if matches!(reply, None | Some(Reply::WrongLeader)) {
                refused.insert(id, index);
            }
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
