//! Chooses the call that a failure is shown with. Each choice follows from the check or from a recorded fact, and if there
//! is neither, no code is shown.
//!
//! For example, a server grants a second vote. The reply is the wrong output, so the report shows the handler that produced it.
//!
//! | the violation | the call |
//! |---|---|
//! | a panic, or a line that the simulator names | the one that reached that statement |
//! | a wrong result of a method | the one that returned it |
//! | a wrong reply, request or save | the one that produced it |
//! | a wrong output that only exposes stored state | the one that wrote that state |
//! | no reaction to an input | see `handling` |
//! | a thread is blocked, has exited, or keeps a caller waiting | that thread's last |
//! | a request to a service goes wrong | see `service` |
//! | a lock has two holders | see `lock` |

use std::time::Duration;

use super::calls::{end_of_thread, is_condition};
use super::handling::{handling, late_reply};
use super::inputs::last_input;
use super::piece::{Evidence, method_call};
use super::positions::{Position, step, step_at, step_of_event, steps_of};
use super::question::{Input, Question, Symptom};
use super::races::race;
use super::threads::{Obstacle, exited_thread, thread_name};
use super::writes::{decrease, last_write};
use crate::describe::seconds;
use crate::event::{Direction, EventKind, Payload};
use crate::execution::{Activation, MethodCall, Rejected, Wait, WaitKind, function_at, split};
use crate::meaning::Subject;
use crate::outline::Outline;
use crate::steps::TRIGGERS_MAX;
use crate::trace::Trace;

const OUTLINES_MAX: usize = 2;

/// The calls to show for a failure on `node`. `find` is asked unless the
/// check has rejected the result of a method.
pub(super) fn choose(
    trace: &Trace,
    question: Question<'_>,
    node: Option<usize>,
    find: impl FnOnce() -> Vec<Evidence>,
) -> Vec<Evidence> {
    let at = question.moment.at;
    let mut evidence = Vec::new();
    let mut rejected = None;
    if question.line.is_none() {
        evidence.extend(node.and_then(|node| decrease(trace, question, node)));
        rejected = rejected_call(trace, at).and_then(|call| method_call(trace, call));
    }
    // If another node was waiting for that call's effect, either may be at fault.
    let is_alone = rejected.is_some()
        && (question.symptom != Symptom::Timeout
            || rejected_call(trace, at).is_some_and(|call| Some(call.node) == node));
    evidence.extend(rejected.into_iter().chain(if is_alone { Vec::new() } else { find() }));
    if evidence.is_empty() && question.is_action && question.witness.is_none() {
        evidence.extend(node.and_then(|node| last_write(trace, question, node, at)));
    }
    complete(trace, question, evidence)
}

/// Adds the stall behind some `evidence`, merges the pieces of one call, and keeps what a report has room for.
pub(super) fn complete(trace: &Trace, question: Question<'_>, evidence: Vec<Evidence>) -> Vec<Evidence> {
    let stall =
        evidence.iter().filter(|_| question.is_action).find_map(|one| race(trace, question, one.end?));
    let mut calls: Vec<Evidence> = Vec::new();
    for next in stall.into_iter().chain(evidence) {
        if let Some(same) = calls.iter_mut().find(|one| next.includes(trace, one.end)) {
            (same.end, same.result) = (next.end, next.result.or(same.result.take()));
            same.reply = same.reply.or(next.reply);
        } else if !calls.iter().any(|one| one.includes(trace, next.end)) {
            calls.push(next);
        }
    }
    calls.truncate(OUTLINES_MAX);
    calls
}

/// The call of a method that the check has rejected.
pub(super) fn rejected_call(trace: &Trace, at: Duration) -> Option<&MethodCall> {
    let Rejected::Call(method, node) = trace.involved.rejected? else { return None };
    let (execution, checker) = (&trace.execution, trace.involved.thread);
    let is_meant = |call: &&MethodCall| {
        call.method == method && node.is_none_or(|node| node == call.node) && call.returned_at <= at
    };
    // A check on a node's thread may instead have rejected a message or a save, while no call or a later one was running.
    let is_testers = execution.threads.get(checker).is_none_or(|thread| thread.node == 0);
    let latest = || execution.activations.iter().rfind(|one| one.thread == checker).map(|one| one.id);
    execution.calls.iter().rfind(is_meant).filter(|call| is_testers || call.activation == latest())
}

/// The evidence for a failure, most direct first. `event` is the one that violated the rule, if one did. `futile` are
/// the messages of an exchange that repeats without progress.
pub(super) fn direct(
    trace: &Trace,
    question: Question<'_>,
    nodes: &[usize],
    waiting: Option<Obstacle<'_>>,
    event: Option<usize>,
    futile: &[usize],
) -> Vec<Evidence> {
    let (at, is_timeout) = (question.moment.at, question.symptom == Symptom::Timeout);
    let is_blocked = !question.is_panic && matches!(waiting, Some(Obstacle::Blocking(_)));
    if let Some(line) = question.line.map(without_column).filter(|_| !is_blocked) {
        return named_line(trace, question, line);
    }
    if let Some(event) = event.filter(|_| !is_blocked) {
        return behind_event(trace, question, event);
    }
    let lost = futile.first().and_then(|_| abandoned_snapshot(trace, question));
    let input = question.input.and_then(|input| last_input(trace, input, *nodes.first()?, at));
    let mut handled: Vec<Evidence> =
        lost.iter().chain(futile).flat_map(|&input| handling(trace, input)).collect();
    if let Some(input) = input
        && handled.is_empty()
    {
        handled = handling(trace, input);
    }
    Vec::from_iter(match waiting {
        Some(Obstacle::Blocking(wait)) => waiting_thread(trace, wait),
        _ if !handled.is_empty() => return handled,
        Some(Obstacle::Pending(wait)) => waiting_thread(trace, wait),
        None if is_timeout => {
            let exited = nodes.iter().find_map(|&node| exit(trace, exited_thread(trace, node, at)?));
            exited.or_else(|| late_reply(trace, last_reply(trace, *nodes.first()?, at)?))
        }
        None => None,
    })
}

/// The last reply that a node has received, up to time `at`.
fn last_reply(trace: &Trace, node: usize, at: Duration) -> Option<usize> {
    trace.events.iter().rposition(|event| {
        let EventKind::Received { sent } = event.deed else { return false };
        let is_reply = trace.events[sent].message().is_some_and(|message| message.way != Direction::Request);
        event.node == node && event.at <= at && is_reply
    })
}

pub(super) fn exit(trace: &Trace, thread: usize) -> Option<Evidence> {
    let at = seconds(trace.execution.threads[thread].ended?);
    let title = format!("with which {} exited, at {at}", thread_name(trace, thread));
    Some(Evidence::up_to(title, end_of_thread(trace, thread)?))
}

/// The failed call of InstallSnapshot after which a leader has sent a follower only other requests, if that explains
/// a timeout.
fn abandoned_snapshot(trace: &Trace, question: Question<'_>) -> Option<usize> {
    const RETRIED_WITHIN: Duration = Duration::from_secs(2);
    let events = &trace.events[..trace.events.partition_point(|event| event.at <= question.moment.at)];
    let is_snapshot =
        |index: usize| match events[trace.send_event(index)].message().map(|message| &message.said) {
            Some(Payload::Request(outline)) => matches!(**outline, Outline::Snapshot { .. }),
            _ => false,
        };
    let last = (0..events.len()).rfind(|&index| is_snapshot(index))?;
    let is_abandoned = matches!(events[last].deed, EventKind::Unanswered { .. })
        && events[last].at + RETRIED_WITHIN <= question.moment.at;
    is_abandoned.then_some(last)
}

/// `path:line`, from a location that may also have a column.
pub(super) fn without_column(location: &str) -> &str {
    split(location).map(|(rest, _)| rest).filter(|rest| split(rest).is_some()).unwrap_or(location)
}

/// Where the thread that failed this run panicked.
pub(super) fn panic_position(trace: &Trace, question: Question<'_>) -> Option<Position> {
    let panic = trace.execution.panic.filter(|panic| question.is_panic && panic.at == question.moment.at)?;
    Some(Position { activation: panic.activation, step: panic.step? })
}

fn named_line(trace: &Trace, question: Question<'_>, line: &str) -> Vec<Evidence> {
    if !question.is_panic {
        let title = format!("with which a thread last reached {}", line.rsplit('/').next().unwrap_or(line));
        return vec![Evidence::at_line(
            title,
            line,
            step_at(trace, line, |one| one.at <= question.moment.at),
        )];
    }
    let (functions, panic) = (&trace.execution.functions, panic_position(trace, question));
    // A panic may be in a helper that is not traced.
    let own =
        panic.filter(|&at| Some(&functions[step(trace, at).frame.function]) == function_at(functions, line));
    let remark = own.map(|_| "panics here");
    let caller = panic.map(|at| Evidence { remark, ..Evidence::at("that led to the panic".into(), at) });
    // The statement comes first, because the call may fill a screen.
    [Evidence::at_line("that panicked".into(), line, None)].into_iter().chain(caller).collect()
}

pub(super) fn waiting_thread(trace: &Trace, wait: &Wait) -> Option<Evidence> {
    let line = wait.line.as_deref()?;
    let position = step_at(trace, line, |one| one.thread == wait.thread && one.at <= wait.since);
    let title = format!("in which {} is waiting", thread_name(trace, wait.thread));
    let locked = match &wait.holder {
        Some((holder, Some(line))) if *holder == wait.thread => {
            step_at(trace, line, |one| one.thread == wait.thread && one.at <= wait.since)
        }
        _ => None,
    };
    Some(Evidence {
        remark: Some("waits here"),
        is_waiting: wait.until.is_none(),
        locked,
        ..Evidence::at_line(title, line, position)
    })
}

/// The wait at `line`, if a sleep or a timeout there has delayed a service's operation.
pub(super) fn delay(trace: &Trace, question: Question<'_>, line: &str) -> Option<Evidence> {
    let is_meant = |wait: &&Wait| {
        wait.line.as_deref() == Some(line)
            && wait.since <= question.moment.at
            && wait.kind != WaitKind::Stall
            && (wait.has_timed_out || wait.kind == WaitKind::Sleep)
    };
    let wait = trace.execution.waits.iter().rfind(is_meant).filter(|_| !trace.execution.is_rafts(line))?;
    Some(Evidence { title: "at which the operation was delayed".into(), ..waiting_thread(trace, wait)? })
}

/// The calls behind a wrong output, or behind an input that had no effect.
fn behind_event(trace: &Trace, question: Question<'_>, index: usize) -> Vec<Evidence> {
    let (event, origin) = (&trace.events[index], trace.origin(index));
    let produced = |what: &str, end: Option<Position>| {
        let title = format!("with which {} {what} at {}", trace.names[event.node], seconds(event.at));
        let line = trace.line_of(index).map(String::from);
        (end.is_some() || line.is_some()).then(|| Evidence { title, end, line, ..Evidence::default() })
    };
    let write = last_write(trace, question, event.node, event.at).filter(|_| !question.is_above_raft());
    let input = question.input.and_then(|input| last_input(trace, input, event.node, event.at));
    let ignored = input.map(|input| handling(trace, input)).unwrap_or_default();
    let found = match (&event.deed, event.message().map(|message| message.way)) {
        (_, Some(Direction::Reply { to })) => {
            // A snapshot that was sent again finds nothing left to do, so the first one counts.
            let arrival = if question.input == Some(Input::Snapshot) { input.or(to) } else { to };
            let handled = arrival.map(|arrival| handling(trace, arrival)).unwrap_or_default();
            // A compaction is not part of any handler, and its damage shows only when one reads the log.
            let is_compacted =
                question.subjects.first() == Some(&Subject::Snapshot) && question.input.is_none();
            let write = last_write(trace, question, event.node, question.moment.at).filter(|write| {
                handled.iter().all(|handled| {
                    write.key > handled.end || (is_compacted && !handled.includes(trace, write.key))
                })
            });
            return write.into_iter().chain(handled).collect();
        }
        // The output only shows that an input has not had its effect.
        (EventKind::Sent(_) | EventKind::State { .. }, _) if !ignored.is_empty() => return ignored,
        (EventKind::Sent(_) | EventKind::Saved(_), _) => {
            let what = event.message().map_or("saved".into(), |message| format!("sent {}", message.kind));
            let step = step_of_event(trace, index);
            let output = produced(&what, step.map(|step| builder(trace, step).unwrap_or(step)));
            let has_prompted = write
                .as_ref()
                .and_then(|write| write.key)
                .zip(step)
                .is_some_and(|(write, step)| leads_to(trace, write, step));
            // A candidate's request only exposes its log, and a new leader's first one its role.
            let is_stored = question.subjects.first() == Some(&Subject::Log)
                && event.message().is_some_and(
                    |message| matches!(&message.said, Payload::Request(request) if !request.is_leaders()),
                );
            match (
                is_stored || (has_prompted && question.subjects.first() == Some(&Subject::Role)),
                has_prompted,
            ) {
                (true, _) => [write.or(output), None],
                (_, true) => [write, output],
                _ => [output, write],
            }
        }
        (EventKind::Applied { .. } | EventKind::AppliedSnapshot(_), _) => {
            let is_senders = |one: &Activation| one.thread == origin.sender && one.at <= event.at;
            let position = trace.line_of(index).and_then(|line| step_at(trace, line, is_senders));
            // Under other rules, the entry was delivered correctly, but should not have been committed.
            let is_about_delivery =
                matches!(question.subjects.first(), Some(Subject::Applied | Subject::Snapshot));
            let output = produced("sent its service a message", position);
            if is_about_delivery { [output, write] } else { [write.or(output), None] }
        }
        (EventKind::Took(_) | EventKind::Received { .. }, _) => return handling(trace, index),
        _ => [write, None],
    };
    found.into_iter().flatten().collect()
}

/// True if two steps are in one activation, or the first one's has spawned or woken the second one's, perhaps indirectly.
fn leads_to(trace: &Trace, earlier: Position, later: Position) -> bool {
    let triggers =
        std::iter::successors(Some(later.activation), |&id| trace.execution.activation(Some(id))?.trigger);
    triggers.take(TRIGGERS_MAX + 1).any(|id| id == earlier.activation)
}

/// The statement that spawned a thread which has only sent a request, without deciding anything.
fn builder(trace: &Trace, send: Position) -> Option<Position> {
    let activation = trace.execution.activation(Some(send.activation))?;
    let is_relay = activation.entered_in.is_empty()
        && !steps_of(trace, send.activation).iter().any(|step| is_condition(trace, step));
    let spawned_at = trace.execution.threads[activation.thread].spawned_at.as_deref().filter(|_| is_relay)?;
    step_at(trace, spawned_at, |one| Some(one.id) == activation.trigger)
}
