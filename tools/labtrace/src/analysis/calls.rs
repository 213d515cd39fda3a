//! Finds where a call begins and ends among the recorded steps. In a long-lived thread, a call is one iteration.

use std::ops::Range;
use std::sync::Arc;

use super::positions::{Position, end_of, step, step_at, step_before, steps_of};
use crate::execution::{Activation, Execution};
use crate::steps::{Frame, SiteKind, Step};
use crate::trace::Trace;

/// The number of a call's activations that are followed. That is enough for a client to try each server of several groups.
const ACTIVATIONS_MAX: usize = 64;

/// The number of nested calls that are followed.
pub(super) const DEPTH_MAX: usize = 10;

pub(super) type Steps<'a> = Vec<(Position, &'a Step)>;

fn numbered(trace: &Trace, activation: usize) -> impl Iterator<Item = (Position, &Step)> {
    (0..).map(move |step| Position { activation, step }).zip(steps_of(trace, activation))
}

/// The activation `last` and its thread's earlier ones, latest first.
pub(super) fn activations_up_to(trace: &Trace, last: usize) -> impl Iterator<Item = usize> {
    let Execution { activations, paths, .. } = &trace.execution;
    let earlier = &activations[..activations.partition_point(|one| one.id <= last)];
    let is_own = |one: &&Activation| {
        earlier.last().is_some_and(|last| last.thread == one.thread)
            && paths.get(one.path).is_none_or(|path| !path.is_empty())
    };
    earlier.iter().rev().filter(is_own).take(ACTIVATIONS_MAX).map(|one| one.id)
}

fn outermost(step: &Step) -> &Arc<Frame> {
    step.stack().take(DEPTH_MAX).last().unwrap_or(&step.frame)
}

/// The recorded steps of a call, across its waits, up to the statement at `end` and the helpers that this has called.
pub(super) fn history(trace: &Trace, end: Position) -> Steps<'_> {
    let last = step(trace, end);
    let root = outermost(last);
    let is_recorded = |id: &usize| trace.execution.steps.contains_key(id);
    let activations: Vec<usize> = activations_up_to(trace, end.activation).take_while(is_recorded).collect();
    let mut steps = Vec::new();
    for &activation in activations.iter().rev() {
        for (at, step) in numbered(trace, activation) {
            let is_in_helper = !step.is_in(&last.frame) && step.is_within(&last.frame);
            if at > end && !is_in_helper {
                return steps;
            }
            if step.stack().take(2 * DEPTH_MAX).any(|frame| Arc::ptr_eq(frame, root)) {
                steps.push((at, step));
            }
        }
    }
    steps
}

/// For each call on the stack of a step, outermost first, the block of its function that it is in. That may be a loop.
pub(super) fn blocks<'a>(trace: &Trace, step: &'a Step) -> Vec<(&'a Arc<Frame>, Range<usize>)> {
    let callers = step.frame.callers().take(DEPTH_MAX).map(|(frame, statement)| (frame, *statement));
    let mut blocks = Vec::new();
    for (frame, own) in [(&step.frame, step.statement)].into_iter().chain(callers) {
        let mut candidates = trace.execution.statements[frame.first_statement.min(own)..=own].iter();
        // Statements are in source order, so the first one that reaches this far is the outermost.
        if let Some(outer) = candidates.find(|outer| outer.nested.end > own)
            && !outer.nested.is_empty()
        {
            blocks.push((frame, outer.nested.clone()));
        }
    }
    blocks.reverse();
    blocks
}

/// The indexes at which the loop with this `body` begins another iteration among some steps.
pub(super) fn iterations(steps: &[(Position, &Step)], frame: &Arc<Frame>, body: &Range<usize>) -> Vec<usize> {
    let mut starts = Vec::new();
    let mut was_in_body = false;
    for (index, (_, step)) in steps.iter().enumerate() {
        if !step.is_in(frame) {
            continue;
        }
        let is_loops_head = step.statement + 1 == body.start;
        // A `let` has a second step for its value, after a wait or after the statements inside it.
        let begins_body = step.statement == body.start && !step.is_resumed;
        if was_in_body && (is_loops_head || begins_body) {
            starts.push(index);
        }
        was_in_body = body.contains(&step.statement);
    }
    starts
}

/// The outermost block around a step of a spawned thread. If the thread has a main loop, this is its body.
fn main_block(trace: &Trace, at: Position) -> Option<(&Arc<Frame>, Range<usize>)> {
    if !is_spawned(trace, at.activation) {
        return None;
    }
    blocks(trace, step(trace, at)).into_iter().next()
}

/// The index among `steps` at which the thread's main loop began the iteration with the step `first`. `None` in its first
/// iteration, or if it has no such loop.
fn start_of_iteration(trace: &Trace, steps: &Steps<'_>, first: Position, end: Position) -> Option<usize> {
    let (frame, body) = main_block(trace, first)?;
    let (entry, _) = steps.iter().find(|(_, step)| step.is_in(frame) && body.contains(&step.statement))?;
    // A loop without a wait is not the thread's main loop.
    if entry.activation >= end.activation {
        return None;
    }
    iterations(steps, frame, &body).into_iter().rfind(|&start| steps[start].0 <= first)
}

/// The [`history`] up to `end`, without a long-lived thread's iterations before the one with the step `first`. The flag
/// is true unless the beginning was not recorded.
pub(super) fn call(trace: &Trace, first: Position, end: Position) -> (Steps<'_>, bool) {
    let mut steps = history(trace, end);
    if let Some(start) = start_of_iteration(trace, &steps, first, end) {
        return (steps.split_off(start), true);
    }
    let has_entry = steps
        .first()
        .is_some_and(|(_, step)| step.frame.caller.is_none() && step.statement == step.frame.first_statement);
    (steps, has_entry)
}

/// True unless the thread is a handler, or makes a call for the test.
pub(super) fn is_spawned(trace: &Trace, activation: usize) -> bool {
    let execution = &trace.execution;
    execution
        .activation(Some(activation))
        .is_some_and(|one| execution.threads[one.thread].spawned_at.is_some())
}

/// The last step of an activation before its thread began another iteration.
pub(super) fn end_of_iteration(trace: &Trace, activation: usize) -> Option<Position> {
    let mut steps: Steps<'_> = numbered(trace, activation).collect();
    if let Some((frame, body)) = main_block(trace, steps.first()?.0)
        && let Some(&next) = iterations(&steps, frame, &body).first()
    {
        steps.truncate(next);
    }
    Some(steps.last()?.0)
}

/// The recorded activations with which a node handled an event, in order.
pub(super) fn handlers(trace: &Trace, event: usize) -> impl Iterator<Item = usize> {
    let execution = &trace.execution;
    let serial = trace.sources[event].serial;
    let is_handler = move |one: &Activation| {
        one.cause == Some(serial) && execution.threads[one.thread].node == trace.events[event].node
    };
    execution.steps.keys().copied().filter(move |&id| execution.activation(Some(id)).is_some_and(is_handler))
}

pub(super) fn is_condition(trace: &Trace, step: &Step) -> bool {
    step.values.iter().any(|(site, _)| trace.execution.sites[*site].kind == SiteKind::Condition)
}

/// The step with which another thread, such as an event loop, has sent the handler behind `reply` its result.
pub(super) fn result_sender(trace: &Trace, reply: usize) -> Option<Position> {
    let origin = trace.origin(reply);
    let serial = trace.sources[reply].serial;
    // The handler has taken on the cause that the message carried.
    let cause = origin.cause?;
    let is_sender = |one: &Activation| {
        one.thread == origin.sender && one.cause == Some(cause) && one.at <= trace.events[reply].at
    };
    step_at(trace, trace.execution.result_senders.get(&serial)?, is_sender)
}

/// The last step of the handler behind a reply. It may have returned right after a wait.
pub(super) fn end_of_handler(trace: &Trace, reply: usize) -> Option<Position> {
    step_before(trace, reply)
        .or_else(|| end_of_thread(trace, trace.execution.wait(trace.origin(reply).wait)?.thread))
}

pub(super) fn end_of_thread(trace: &Trace, thread: usize) -> Option<Position> {
    end_of(trace, trace.execution.activations.iter().rfind(|one| one.thread == thread)?.id)
}
