//! Finds the step at which a service or a client made a decision. It goes by what ran and what changed, never by names.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::replicas::{Delivery, Input, Replicas};
use crate::analysis::decisions::{is_within, stack_of};
use crate::analysis::positions::{Position, history, step, step_at, step_of_event, step_of_update, steps_of};
use crate::event::EventKind;
use crate::execution::WaitKind;
use crate::steps::{Frame, SiteKind, Step};
use crate::trace::Trace;
use crate::variables::Update;

/// The number of a stuck client's last sends in which to look for its loop.
const SENDS_MAX: usize = 24;

type Steps<'a> = Vec<(Position, &'a Step)>;

/// True for a step in a function above Raft, and not in a closure.
fn is_services(trace: &Trace, step: &Step) -> bool {
    !step.frame.is_closure && !trace.execution.is_rafts(&trace.execution.statements[step.statement].line)
}

pub(super) fn is_decision(trace: &Trace, step: &Step) -> bool {
    step.values.iter().any(|(site, _)| trace.execution.sites[*site].kind == SiteKind::Condition)
}

fn depth(step: &Step) -> usize {
    step.frame.callers().count()
}

fn own_steps(trace: &Trace, activation: usize) -> Steps<'_> {
    let steps = steps_of(trace, activation).iter().enumerate().filter(|(_, step)| is_services(trace, step));
    steps.map(|(index, step)| (Position { activation, step: index }, step)).collect()
}

/// The steps that a service's own threads ran for a delivery.
fn steps_for<'a>(trace: &'a Trace, delivery: &Delivery<'_>) -> Steps<'a> {
    let (execution, serial) = (&trace.execution, trace.sources[delivery.event].serial);
    let recorded = execution.steps.keys().filter_map(|&id| execution.activation(Some(id)));
    let own = recorded
        .filter(|one| one.cause == Some(serial) && execution.threads[one.thread].spawned_at.is_some());
    own.flat_map(|one| own_steps(trace, one.id)).collect()
}

/// The last condition among `steps`. One inside a predicate gives way to the condition that called it.
fn last_condition(trace: &Trace, steps: &[(Position, &Step)]) -> Option<Position> {
    let last = steps.iter().rposition(|(_, step)| is_decision(trace, step))?;
    let is_call = |(_, call): &&(Position, &Step)| {
        is_decision(trace, call)
            && steps[last]
                .1
                .frame
                .callers()
                .any(|(frame, statement)| Arc::ptr_eq(frame, &call.frame) && *statement == call.statement)
    };
    Some(steps[..last].iter().rfind(is_call).unwrap_or(&steps[last]).0)
}

pub(super) fn write(trace: &Trace, update: &Update) -> Option<Position> {
    step_of_update(trace, update)
        .or_else(|| step_at(trace, update.line.as_ref()?, |one| Some(one.id) == update.activation))
}

/// The conditions that the calls above a write had evaluated, in order. The applier's own loop counts only if it made
/// the write.
pub(super) fn guards(trace: &Trace, write: Position) -> Vec<Position> {
    let target = step(trace, write);
    let is_guard = |(at, step): &(Position, &Step)| {
        *at <= write
            && is_decision(trace, step)
            && is_within(target, &step.frame)
            && (depth(step) > 0 || depth(target) == 0)
    };
    own_steps(trace, write.activation).into_iter().filter(is_guard).map(|(at, _)| at).collect()
}

/// True if the statement at `at`, or anything that it called, has compared two values.
pub(super) fn compares(trace: &Trace, at: Position) -> bool {
    let (own, later) = (step(trace, at), &steps_of(trace, at.activation)[at.step + 1..]);
    let mut values =
        later.iter().take_while(|step| depth(step) > depth(own)).chain([own]).flat_map(|step| &step.values);
    values.any(|(site, _)| trace.execution.sites[*site].kind == SiteKind::Operand)
}

/// Where the state machine decided about an entry that changed nothing. The state machine consists of the functions
/// through which other entries have changed it, so the applier's later work does not count.
pub(super) fn decision(replicas: &Replicas<'_>, delivery: &Delivery<'_>) -> Option<Position> {
    let trace = replicas.trace;
    let entries = replicas.deliveries.values().filter(|other| other.request().is_some());
    let writes = entries
        .flat_map(|entry| replicas.effects(entry))
        .filter_map(|(update, _)| step_of_update(trace, update));
    let (mut functions, mut last_write) = (BTreeSet::new(), 0);
    for write in writes.map(|write| step(trace, write)) {
        functions.extend(stack_of(&write.frame).map(|frame| frame.function));
        last_write = last_write.max(write.frame.callers().last().map_or(write.statement, |&(_, call)| call));
    }
    let mut steps = steps_for(trace, delivery);
    let known = steps.iter().filter(|(_, step)| functions.contains(&step.frame.function));
    let innermost = known.max_by_key(|(_, step)| depth(step))?.1;
    steps.retain(|(_, step)| {
        is_within(step, &innermost.frame)
            && (depth(innermost) > 0 || (depth(step) == 0 && step.statement <= last_write))
    });
    last_condition(trace, &steps).or_else(|| Some(steps.iter().max_by_key(|(_, step)| depth(step))?.0))
}

/// The last decision of the applier's own loop about a delivery, such as its lookup of a waiter.
pub(super) fn completion(trace: &Trace, delivery: &Delivery<'_>) -> Option<Position> {
    let mut steps = steps_for(trace, delivery);
    steps.retain(|(_, step)| depth(step) == 0);
    last_condition(trace, &steps).or(steps.last().map(|last| last.0))
}

/// Where a copy was loaded, or ignored.
pub(super) fn restore(replicas: &Replicas<'_>, delivery: &Delivery<'_>) -> Option<Position> {
    let trace = replicas.trace;
    if delivery.input == Input::Start {
        return write(trace, delivery.updates.iter().find(|update| update.is_initial)?);
    }
    replicas.effects(delivery).last().and_then(|(update, _)| write(trace, update)).or_else(|| {
        // The code for a snapshot is what did not run for an entry.
        let entry = replicas
            .deliveries
            .range(delivery.event..)
            .map(|(_, other)| other)
            .find(|other| other.request().is_some())?;
        let common = BTreeSet::from_iter(steps_for(trace, entry).iter().map(|(_, step)| step.statement));
        let mut steps = steps_for(trace, delivery);
        // An empty arm of a `match` has no step.
        let dispatch = steps
            .iter()
            .find(|(_, step)| {
                trace.execution.statements[step.statement]
                    .nested
                    .clone()
                    .all(|inner| steps.iter().all(|other| other.1.statement != inner))
                    && !trace.execution.statements[step.statement].nested.is_empty()
            })
            .map(|found| found.0);
        steps.retain(|(_, step)| !common.is_empty() && !common.contains(&step.statement));
        let outermost =
            steps.iter().filter(|(_, step)| is_decision(trace, step)).min_by_key(|(_, step)| depth(step));
        outermost.or(steps.first()).map(|found| found.0).or(dispatch)
    })
}

/// Where the state was encoded after `source`: for a snapshot, or else for the reply to a Freeze.
pub(super) fn encoding(trace: &Trace, source: &Delivery<'_>, is_snapshot: bool) -> Option<Position> {
    if !is_snapshot {
        return steps_for(trace, source).iter().max_by_key(|(_, step)| depth(step)).map(|deepest| deepest.0);
    }
    let is_save = |&event: &usize| {
        let event = &trace.events[event];
        event.node == source.node
            && matches!(&event.deed, EventKind::Saved(saved) if saved.covered.index == source.index)
    };
    call_into_raft(trace, (source.event..trace.events.len()).find(is_save)?)
}

/// The service's call that has led to one of Raft's events.
pub(super) fn call_into_raft(trace: &Trace, event: usize) -> Option<Position> {
    let serial = trace.sources[event].serial;
    own_steps(trace, trace.origin(event).activation?)
        .iter()
        .rfind(|(_, step)| step.after <= serial)
        .map(|call| call.0)
}

/// The last step of the first function that the statement at `at` has called.
pub(super) fn callee(trace: &Trace, at: Position) -> Option<Position> {
    let (steps, caller) = (own_steps(trace, at.activation), step(trace, at));
    let (first, _) =
        steps.iter().find(|(next, _)| next.step > at.step).filter(|(_, next)| depth(next) > depth(caller))?;
    end_of_call(trace, *first)
}

/// The last step of the call at `at`, in that activation.
pub(super) fn end_of_call(trace: &Trace, at: Position) -> Option<Position> {
    let frame = &step(trace, at).frame;
    Some(Position {
        step: steps_of(trace, at.activation).iter().rposition(|other| Arc::ptr_eq(&other.frame, frame))?,
        ..at
    })
}

/// Where a reply was decided: by the thread that sent it to the handler, or else by the handler.
pub(super) fn reply(trace: &Trace, event: usize) -> Option<Position> {
    let origin = trace.origin(event);
    let wait = trace
        .execution
        .waits_of(origin.wait)
        .find(|wait| !matches!(wait.kind, WaitKind::Lock | WaitKind::Stall | WaitKind::Disk));
    let sender = wait
        .filter(|wait| matches!(wait.kind, WaitKind::Message | WaitKind::Select))
        .and_then(|wait| wait.waker.as_ref());
    let sent = sender
        .and_then(|sender| step_at(trace, sender.line.as_ref()?, |one| Some(one.id) == sender.activation));
    if let Some(sent) = sent.filter(|&sent| is_services(trace, step(trace, sent))) {
        return Some(sent);
    }
    handler_decision(trace, event)
}

/// The last decision of the handler that has sent a reply.
pub(super) fn handler_decision(trace: &Trace, event: usize) -> Option<Position> {
    let steps = own_steps(trace, trace.origin(event).activation?);
    last_condition(trace, &steps)
        .or_else(|| steps.iter().max_by_key(|(_, step)| depth(step)).map(|deepest| deepest.0))
}

/// The first statement of a reply's handler that had its `value` in a local variable.
pub(super) fn read(trace: &Trace, reply: usize, value: &str) -> Option<Position> {
    let last = step_of_event(trace, reply)?;
    let has_value = |step: &Step| {
        step.values
            .iter()
            .any(|(site, text)| trace.execution.sites[*site].kind == SiteKind::Local && **text == *value)
    };
    history(trace, last)
        .into_iter()
        .find(|(_, step)| is_services(trace, step) && has_value(step))
        .map(|first| first.0)
}

/// The step at which `frame` was when its thread reached `at`.
fn within(trace: &Trace, at: Position, frame: &Arc<Frame>) -> Option<Position> {
    history(trace, at)
        .into_iter()
        .rfind(|(other, step)| *other <= at && Arc::ptr_eq(&step.frame, frame))
        .map(|found| found.0)
}

/// The step of a send, which may be in code that is not traced.
fn sending(trace: &Trace, event: usize) -> Option<Position> {
    step_of_event(trace, event).or_else(|| call_into_raft(trace, event))
}

/// The innermost call that was in progress at all of these steps.
fn common_frame<'a>(trace: &'a Trace, steps: &[Position]) -> Option<&'a Arc<Frame>> {
    stack_of(&step(trace, *steps.first()?).frame)
        .find(|frame| !frame.is_closure && steps.iter().all(|&other| is_within(step(trace, other), frame)))
}

/// The send at `last`, and the earlier ones of its thread, latest first.
fn sends_of_thread(trace: &Trace, last: usize) -> impl Iterator<Item = usize> {
    let thread =
        |event: usize| trace.execution.activation(trace.origin(event).activation).map(|one| one.thread);
    (0..=last)
        .rev()
        .filter(move |&event| trace.sent_request(event).is_some() && thread(event) == thread(last))
}

/// A send in a complete round of the loop that has made a client's last sends.
pub(super) fn retry_loop(trace: &Trace, last: usize) -> Option<Position> {
    let events = Vec::from_iter(sends_of_thread(trace, last).take(SENDS_MAX));
    let sends = Vec::from_iter(events.iter().map_while(|&event| sending(trace, event)));
    let frame = common_frame(trace, &sends).filter(|_| sends.len() == SENDS_MAX)?;
    // A request to a group says more than a read of the configuration log.
    let is_to_server = |&index: &usize| {
        trace.events[events[index]].message().is_some_and(|message| trace.is_server(message.to))
    };
    let shown = (SENDS_MAX / 2..SENDS_MAX).find(is_to_server).unwrap_or(SENDS_MAX / 2);
    within(trace, sends[shown], frame)
}

/// Where a client went on from its previous request to the one that it sends at `event`, or else where it built that.
pub(super) fn next_request(trace: &Trace, event: usize) -> Option<Position> {
    let send = sending(trace, event)?;
    let previous =
        sends_of_thread(trace, event).find(|&other| trace.request_id(other) != trace.request_id(event));
    let frame = previous.and_then(|previous| common_frame(trace, &[send, sending(trace, previous)?]));
    frame
        .and_then(|frame| within(trace, send, frame))
        .or_else(|| read(trace, event, &trace.events[event].text))
}

/// The values that the service has compared in the call at `at`, and in its callees.
pub(super) fn operands(trace: &Trace, at: Position) -> Vec<&str> {
    let frame = &step(trace, at).frame;
    let own = steps_of(trace, at.activation).iter().filter(|step| is_within(step, frame));
    let values = own.flat_map(|step| &step.values);
    values
        .filter(|(site, _)| trace.execution.sites[*site].kind == SiteKind::Operand)
        .map(|(_, text)| &**text)
        .collect()
}
