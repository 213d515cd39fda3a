//! Finds the call with which a service or a client handled something. It goes by what ran and what changed, never by names.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::analysis::calls::{blocks, end_of_iteration, handlers, history, is_spawned, iterations};
use crate::analysis::positions::{
    Position, step, step_at, step_before, step_of_event, step_of_update, steps_of,
};
use crate::analysis::replicas::{Delivery, Input, Replicas};
use crate::event::EventKind;
use crate::steps::{Frame, SiteKind};
use crate::trace::Trace;
use crate::variables::Update;

/// The number of a stuck client's last sends in which to look for its loop.
const SENDS_MAX: usize = 24;

pub(super) fn write(trace: &Trace, update: &Update) -> Option<Position> {
    step_of_update(trace, update)
        .or_else(|| step_at(trace, update.line.as_ref()?, |one| Some(one.id) == update.activation))
}

/// The end of the applier's iteration for a delivery.
pub(super) fn iteration(trace: &Trace, delivery: &Delivery<'_>) -> Option<Position> {
    let execution = &trace.execution;
    let is_services = |&id: &usize| {
        is_spawned(trace, id)
            && !execution.is_rafts(&execution.statements[steps_of(trace, id)[0].statement].line)
    };
    end_of_iteration(trace, handlers(trace, delivery.event).filter(is_services).last()?)
}

/// The state machine's last step for a delivery. The state machine consists of the functions through which entries have
/// changed it, so the applier's later work does not count.
pub(super) fn application<'a>(replicas: &Replicas<'a>, delivery: &Delivery<'a>) -> Option<Position> {
    let trace = replicas.trace;
    if delivery.input == Input::Start {
        return write(trace, delivery.updates.iter().find(|update| update.is_initial)?);
    }
    let delivery = replicas.end_of_batch(delivery);
    let writes =
        |delivery| replicas.effects(delivery).filter_map(|(update, _)| step_of_update(trace, update));
    let frames = replicas.deliveries.values().flat_map(writes).flat_map(|write| step(trace, write).stack());
    let functions =
        BTreeSet::from_iter(frames.filter(|frame| frame.caller.is_some()).map(|frame| frame.function));
    let end = iteration(trace, delivery)?;
    let steps = &steps_of(trace, end.activation)[..=end.step];
    let known = steps
        .iter()
        .map(|step| &step.frame)
        .filter(|frame| !frame.is_closure && functions.contains(&frame.function));
    let innermost = known.max_by_key(|frame| frame.callers().count());
    let last = innermost.and_then(|frame| steps.iter().rposition(|step| step.is_within(frame)));
    last.map(|step| Position { step, ..end }).max(writes(delivery).max()).or(Some(end))
}

/// Where the state was encoded after `source`: for a snapshot, or else for the reply to a Freeze.
pub(super) fn encoding(
    replicas: &Replicas<'_>,
    source: &Delivery<'_>,
    is_snapshot: bool,
) -> Option<Position> {
    let trace = replicas.trace;
    if !is_snapshot {
        return application(replicas, source);
    }
    let is_save = |&event: &usize| {
        let event = &trace.events[event];
        event.node == source.node
            && matches!(&event.deed, EventKind::Saved(saved) if saved.covered.index == source.index)
    };
    step_before(trace, (source.event..trace.events.len()).find(is_save)?)
}

/// The step of a send, which may be in code that is not traced.
pub(super) fn sending(trace: &Trace, event: usize) -> Option<Position> {
    step_of_event(trace, event).or_else(|| step_before(trace, event))
}

/// The innermost call that was in progress at all of these steps.
fn common_frame<'a>(trace: &'a Trace, steps: &[Position]) -> Option<&'a Arc<Frame>> {
    step(trace, *steps.first()?)
        .stack()
        .find(|frame| steps.iter().all(|&other| step(trace, other).is_within(frame)))
}

/// The send at `last`, and the earlier ones of its thread, latest first.
fn sends_of_thread(trace: &Trace, last: usize) -> impl Iterator<Item = usize> {
    let thread =
        |event: usize| trace.execution.activation(trace.origin(event).activation).map(|one| one.thread);
    (0..=last)
        .rev()
        .filter(move |&event| trace.sent_request(event).is_some() && thread(event) == thread(last))
}

/// The end of the last complete iteration of the loop that has made a client's last sends.
pub(super) fn retry_loop(trace: &Trace, last: usize) -> Option<Position> {
    let sends =
        Vec::from_iter(sends_of_thread(trace, last).take(SENDS_MAX).map_while(|event| sending(trace, event)));
    let frame = common_frame(trace, &sends).filter(|_| sends.len() == SENDS_MAX)?;
    let (_, body) =
        blocks(trace, step(trace, sends[0])).into_iter().find(|(other, _)| Arc::ptr_eq(other, frame))?;
    let steps = history(trace, sends[0]);
    let complete = &steps[..iterations(&steps, frame, &body).pop().unwrap_or(steps.len())];
    complete.iter().rfind(|(_, step)| step.is_in(frame)).map(|(at, _)| *at)
}

/// The step with which a client went on from its previous request to the one that it sends at `event`, or else that send.
pub(super) fn next_request(trace: &Trace, event: usize) -> Option<Position> {
    let send = sending(trace, event)?;
    let previous =
        sends_of_thread(trace, event).find(|&other| trace.request_id(other) != trace.request_id(event));
    let frame = previous.and_then(|previous| common_frame(trace, &[send, sending(trace, previous)?]));
    let steps = history(trace, send);
    Some(
        frame.and_then(|frame| steps.iter().rfind(|(_, step)| step.is_in(frame))).map_or(send, |(at, _)| *at),
    )
}

/// The values that the service has compared in an activation, up to the step `end`.
pub(super) fn operands(trace: &Trace, end: Position) -> Vec<&str> {
    let values = steps_of(trace, end.activation)[..=end.step].iter().flat_map(|step| &step.values);
    values
        .filter(|(site, _)| trace.execution.sites[*site].kind == SiteKind::Operand)
        .map(|(_, text)| &**text)
        .collect()
}

/// The last step up to `end` that has recorded this value.
pub(super) fn last_with_value(trace: &Trace, end: Position, value: &str) -> Option<Position> {
    let steps = &steps_of(trace, end.activation)[..=end.step];
    let step = steps.iter().rposition(|step| step.values.iter().any(|(_, text)| **text == *value))?;
    Some(Position { step, ..end })
}
