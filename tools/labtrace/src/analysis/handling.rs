//! The code that a node ran for one input. A message on a channel carries its cause, so this follows an input from thread to
//! thread. Where no cause is recorded, it stops.

use super::calls::{end_of_handler, end_of_iteration, handlers, is_condition, result_sender};
use super::piece::{Evidence, RESULT_WIDTH, for_input, method_call};
use super::positions::{step, step_at, steps_of};
use crate::describe::seconds;
use crate::event::{Direction, EventKind};
use crate::execution::{Activation, MethodCall, Wait, WaitKind};
use crate::shorten::abridged;
use crate::syntax::StatementKind;
use crate::trace::Trace;

/// What a node ran for the input with this index, in order.
pub(super) fn handling(trace: &Trace, input: usize) -> Vec<Evidence> {
    let event = &trace.events[input];
    if matches!(event.deed, EventKind::Took(_)) {
        let is_meant = |call: &&MethodCall| call.node == event.node && call.returned_at <= event.at;
        let call = trace.execution.calls.iter().rfind(is_meant);
        return call.and_then(|call| method_call(trace, call)).into_iter().collect();
    }
    let is_reply = |&other: &usize| {
        trace.events[other]
            .message()
            .is_some_and(|message| message.way == Direction::Reply { to: Some(input) })
    };
    if let Some(reply) = (input..trace.events.len()).find(is_reply) {
        return up_to_reply(trace, input, reply);
    }
    match late_reply(trace, input) {
        Some(wait) => vec![wait],
        None => pieces(trace, input),
    }
}

fn title(trace: &Trace, input: usize) -> String {
    let event = &trace.events[input];
    format!("that {} ran at {}{}", trace.names[event.node], seconds(event.at), for_input(trace, Some(input)))
}

/// The code that produced the `reply` to a request. Another thread may have worked out the result, and for another input.
fn up_to_reply(trace: &Trace, input: usize, reply: usize) -> Vec<Evidence> {
    let result = Some(format!("replies \"{}\"", abridged(&trace.line(reply).what, RESULT_WIDTH)));
    let handler = end_of_handler(trace, reply);
    let Some((sender, cause)) = result_sender(trace, reply).zip(trace.index_of(trace.origin(reply).cause))
    else {
        let piece = handler.map(|end| Evidence { result, ..Evidence::up_to_reply(title(trace, input), end) });
        return piece.into_iter().collect();
    };
    let source = Evidence::up_to_reply(title(trace, cause), sender);
    match handler {
        Some(end) if cause != input => {
            let title = format!("{}, which got its result from the code below", title(trace, input));
            vec![Evidence { result, ..Evidence::up_to_reply(title, end) }, source]
        }
        _ => vec![Evidence { result, ..source }],
    }
}

/// The activations that have `input` as their cause. Those that only passed it on share a line.
fn pieces(trace: &Trace, input: usize) -> Vec<Evidence> {
    let activations: Vec<usize> = handlers(trace, input).collect();
    let mut pieces: Vec<Evidence> = Vec::new();
    let mut relays = Vec::new();
    for (number, &id) in activations.iter().enumerate() {
        let Some(end) = end_of_iteration(trace, id) else { continue };
        let is_last = number + 1 == activations.len();
        if !is_relay(trace, id) || (is_last && pieces.is_empty()) {
            pieces.push(Evidence {
                relays: std::mem::take(&mut relays),
                ..Evidence::up_to(title(trace, input), end)
            });
        } else if !is_last && thread_of(trace, activations[number + 1]) != thread_of(trace, id) {
            relays.push(trace.execution.statements[step(trace, end).statement].line.to_string());
        }
    }
    pieces
}

fn thread_of(trace: &Trace, activation: usize) -> Option<usize> {
    trace.execution.activation(Some(activation)).map(|one| one.thread)
}

/// True if an activation has written nothing, and has tested nothing but the pattern that unpacks a message.
fn is_relay(trace: &Trace, activation: usize) -> bool {
    let has_update = trace.updates.iter().any(|update| update.activation == Some(activation));
    !has_update
        && steps_of(trace, activation).iter().all(|step| {
            let statement = &trace.execution.statements[step.statement];
            statement.writes.is_empty()
                && (!is_condition(trace, step) || statement.syntax.kind == StatementKind::Refutable)
        })
}

/// The wait that had timed out before a reply arrived, if no other thread has received that reply from its caller. The wait is
/// that of the thread which spawned the caller.
pub(super) fn late_reply(trace: &Trace, input: usize) -> Option<Evidence> {
    let execution = &trace.execution;
    let event = &trace.events[input];
    let receipt = execution.wait(trace.origin(input).wait).filter(|wait| wait.kind == WaitKind::Reply)?;
    let serial = trace.sources[input].serial;
    let mut own = execution.activations.iter().filter(|one| one.cause == Some(serial));
    if own.any(|one| one.thread != receipt.thread || !is_relay(trace, one.id)) {
        return None;
    }
    let start = execution.waits_of(Some(receipt.id)).last().filter(|wait| wait.kind == WaitKind::Start)?;
    let parent = start.waker.as_ref()?.thread;
    let is_next = |wait: &&Wait| wait.id > start.id && wait.thread == parent && !wait.kind.keeps_activation();
    let wait = execution.waits.iter().find(is_next)?;
    let until = wait.until.filter(|&until| until < event.at)?;
    if !wait.has_timed_out || !matches!(wait.kind, WaitKind::Message | WaitKind::Select) {
        return None;
    }
    let EventKind::Received { sent } = event.deed else { return None };
    let title = format!(
        "in which a wait on {} timed out at {}; \"{}\" from {} arrived at {}, and no other thread received it",
        trace.names[event.node],
        seconds(until),
        trace.line(sent).what,
        trace.names[trace.events[sent].node],
        seconds(event.at)
    );
    let line = wait.line.as_deref()?;
    let is_resumed = |one: &Activation| one.thread == parent && one.at == until;
    let key = step_at(trace, line, is_resumed);
    let end = key.and_then(|key| end_of_iteration(trace, key.activation));
    Some(Evidence { end: end.max(key), ..Evidence::at_line(title, line, key) })
}
