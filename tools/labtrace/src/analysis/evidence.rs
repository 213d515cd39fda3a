//! Chooses the code that a failure is shown with. Each choice follows from a recorded fact or from the check, and if there
//! is neither, no code is shown.
//!
//! | the violation | the code |
//! |---|---|
//! | a panic, or a line that the simulator names | that statement |
//! | a thread is blocked, or keeps a caller waiting | where it waits |
//! | a wrong message, save or delivery | what produced it, and the last write to the rule's variables |
//! | no reaction to an input that the rule names | the last condition in the handling of that input |
//! | an exchange repeats without progress | the same, for its last reply |
//! | a request to a service goes wrong | see `service` |
//! | a stalled thread led to a wrong output | first, the lines around the stall |

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::decisions::{Decisions, last_decision};
use super::gaps::gap;
use super::inputs::last_input;
use super::positions::{Position, step, step_at, step_of_event, step_of_update, steps_of};
use super::question::{Input, Question, Symptom};
use super::threads::{Obstacle, obstacle, thread_name};
use crate::describe::seconds;
use crate::event::{Direction, EventKind, Payload};
use crate::execution::{Activation, Wait, WaitKind, function_at, split};
use crate::meaning::Subject;
use crate::memory::Memories;
use crate::outline::Outline;
use crate::steps::TRIGGERS_MAX;
use crate::trace::Trace;
use crate::variables::{Update, Write, abridged};

const EXCERPTS_MAX: usize = 2;

/// Some code, and why it is shown.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Evidence {
    /// Completes "code ...".
    pub(super) title: String,
    /// `path:line`.
    pub(super) location: String,
    /// `None` if the code is not traced, or its steps were not recorded.
    pub(super) position: Option<Position>,
    /// What happened during the statement, apart from its own changes.
    pub(super) remark: Option<String>,
}

impl Evidence {
    pub(super) fn at(trace: &Trace, title: String, position: Position) -> Evidence {
        let statement = steps_of(trace, position.activation)[position.step].statement;
        Evidence {
            title,
            location: trace.execution.statements[statement].line.to_string(),
            position: Some(position),
            remark: None,
        }
    }
}

/// Adds the stall or the predicate behind the direct `evidence`, and keeps what a report has room for.
pub(super) fn complete(trace: &Trace, question: Question<'_>, mut evidence: Vec<Evidence>) -> Vec<Evidence> {
    let outputs = evidence.iter().filter_map(|one| one.position).filter(|_| question.is_action);
    if let Some(gap) = Vec::from_iter(outputs).into_iter().find_map(|output| gap(trace, question, output)) {
        evidence.insert(0, gap);
    } else if let Some(first) =
        evidence.first().and_then(|first| first.position).filter(|_| question.line.is_none())
        && let Some(query) = Decisions::of(trace, first.activation).last_query(first.step)
        && is_worth_showing(trace, first, query)
    {
        // Above Raft, a second excerpt is part of the explanation.
        evidence.insert(
            if question.is_above_raft() { evidence.len() } else { 1 },
            Evidence::at(trace, "that one of these conditions called".into(), query),
        );
    }
    let function = |one: &Evidence| {
        function_at(&trace.execution.functions, &one.location)
            .map_or(one.location.clone(), |function| format!("{}:{}", function.file, function.lines.start()))
    };
    let mut shown = BTreeSet::new();
    evidence.retain(|one| shown.len() < EXCERPTS_MAX && shown.insert(function(one)));
    evidence
}

/// True if a predicate is in the same layer as the excerpt at `anchor`, and was called from a line that the excerpt
/// shows.
fn is_worth_showing(trace: &Trace, anchor: Position, query: Position) -> bool {
    const STATEMENTS_MAX: usize = 5;
    let (execution, anchor, query) = (&trace.execution, step(trace, anchor), step(trace, query));
    let [own, other] =
        [anchor, query].map(|step| execution.is_rafts(&execution.statements[step.statement].line));
    own == other && query.frame.callers().any(|(_, call)| call.abs_diff(anchor.statement) <= STATEMENTS_MAX)
}

/// The evidence for a failure, most direct first. `output` is the event that violated the rule, if one did.
/// `last_reply` is the receipt of a reply that keeps recurring without progress.
pub(super) fn direct(
    trace: &Trace,
    question: Question<'_>,
    nodes: &[usize],
    output: Option<usize>,
    last_reply: Option<usize>,
) -> Vec<Evidence> {
    let waiting = (question.symptom == Symptom::Timeout).then(|| obstacle(trace, question, nodes)).flatten();
    let is_blocked = !question.is_panic && matches!(waiting, Some(Obstacle::Blocking(_)));
    if let Some(line) = question.line.map(without_column).filter(|_| !is_blocked) {
        return [named_line(trace, question, line)]
            .into_iter()
            .chain(call_behind_panic(trace, question))
            .collect();
    }
    if let Some(output) = output {
        return wrong_output(trace, question, output);
    }
    let repeated = last_reply.and_then(|reply| {
        abandoned_snapshot(trace, question)
            .and_then(|lost| handling(trace, lost))
            .or_else(|| handling(trace, reply))
    });
    let handling = repeated.or_else(|| input_handling(trace, question, question.input?, nodes[0]));
    Vec::from_iter(match waiting {
        Some(Obstacle::Blocking(wait)) => waiting_thread(trace, wait),
        Some(Obstacle::Pending(wait)) => handling.or_else(|| waiting_thread(trace, wait)),
        None if question.is_action && question.timeline.is_none() => {
            handling.or_else(|| last_write(trace, question, nodes[0]))
        }
        None => handling,
    })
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

/// The service's call into Raft, if Raft has panicked during it.
fn call_behind_panic(trace: &Trace, question: Question<'_>) -> Option<Evidence> {
    let (execution, panic) = (&trace.execution, panic_position(trace, question)?);
    let is_rafts = |at: &Position| execution.is_rafts(&execution.statements[step(trace, *at).statement].line);
    let decisions = Decisions::of(trace, panic.activation);
    let call =
        decisions.calls(panic.step).map(|step| Position { step, ..panic }).find(|call| !is_rafts(call));
    Some(Evidence::at(trace, "with which the service called Raft".into(), call.filter(|_| is_rafts(&panic))?))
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

fn named_line(trace: &Trace, question: Question<'_>, line: &str) -> Evidence {
    let (title, position) = match question.is_panic {
        true => ("that panicked", panic_position(trace, question)),
        false => ("at that line, as it last ran", step_at(trace, line, |one| one.at <= question.moment.at)),
    };
    Evidence { title: title.into(), location: line.into(), position, remark: None }
}

pub(super) fn waiting_thread(trace: &Trace, wait: &Wait) -> Option<Evidence> {
    let line = wait.line.as_deref()?;
    let position = step_at(trace, line, |one| one.thread == wait.thread && one.at <= wait.since);
    Some(Evidence {
        title: format!("in which {} is waiting", thread_name(trace, wait.thread)),
        location: line.into(),
        position,
        remark: None,
    })
}

/// The wait at `line`, if a sleep or a timeout there has delayed a service's operation.
pub(super) fn delay(trace: &Trace, question: Question<'_>, line: &str) -> Option<Evidence> {
    let is_meant = |wait: &&Wait| {
        wait.line.as_deref() == Some(line)
            && wait.since <= question.moment.at
            && (wait.has_timed_out || wait.kind == WaitKind::Sleep)
    };
    let wait = trace.execution.waits.iter().rfind(is_meant).filter(|_| !trace.execution.is_rafts(line))?;
    Some(Evidence { title: "at which the operation was delayed".into(), ..waiting_thread(trace, wait)? })
}

fn input_handling(trace: &Trace, question: Question<'_>, input: Input, node: usize) -> Option<Evidence> {
    let handled = handling(trace, last_input(trace, input, node, question.moment.at)?)?;
    if question.symptom != Symptom::Timeout || question.is_above_raft() {
        return Some(handled);
    }
    // If the handler went on to change the state, what is missing comes after that.
    let decision = handled.position?;
    let is_later = |write: &Position| {
        *write > decision && Arc::ptr_eq(&step(trace, *write).frame, &step(trace, decision).frame)
    };
    let updates = trace.updates.iter().filter(|update| update.activation == Some(decision.activation));
    let last = updates.filter_map(|update| step_of_update(trace, update)).filter(is_later).max();
    Some(Evidence::at(trace, handled.title, last.unwrap_or(decision)))
}

/// What a node ran for the event with this index.
pub(super) fn handling(trace: &Trace, index: usize) -> Option<Evidence> {
    let event = &trace.events[index];
    let (name, line) = (&trace.names[event.node], trace.line(trace.send_event(index)));
    let (position, input) = match event.deed {
        EventKind::Received { sent } => (
            last_decision(trace, index)?,
            format!("\"{}\" from {}", line.what, trace.names[trace.events[sent].node]),
        ),
        EventKind::Unanswered { .. } => {
            (last_decision(trace, index)?, format!("a call without a reply: {}", line.what))
        }
        EventKind::Applied { index: entry, .. } => (last_decision(trace, index)?, format!("entry {entry}")),
        EventKind::Took(entry) => {
            let activation = trace.origin(index).activation?;
            (Decisions::of(trace, activation).last()?, format!("the command that became entry {entry}"))
        }
        _ => return None,
    };
    Some(Evidence::at(trace, format!("that {name} ran at {} for {input}", seconds(event.at)), position))
}

fn wrong_output(trace: &Trace, question: Question<'_>, index: usize) -> Vec<Evidence> {
    let (event, origin) = (&trace.events[index], trace.origin(index));
    let name = &trace.names[event.node];
    let produced = |what: &str, position: Option<Position>| {
        let title = format!("with which {name} {what} at {}", seconds(event.at));
        let untraced = || {
            Some(Evidence {
                title: title.clone(),
                location: trace.line_of(index)?.into(),
                position: None,
                remark: None,
            })
        };
        position.map(|position| Evidence::at(trace, title.clone(), position)).or_else(untraced)
    };
    let write = last_write(trace, question, event.node);
    let step = step_of_event(trace, index);
    let found = match &event.deed {
        // An event loop computes the reply for its handlers.
        EventKind::Sent(message) if message.way != Direction::Request => {
            let cause = trace.index_of(origin.cause);
            // A helper that changed nothing cannot have affected the reply.
            let handled = cause.and_then(|cause| handling(trace, cause)).and_then(|handled| {
                // A handler that has not waited has decided alone, whichever threads it woke.
                let own =
                    trace.execution.activation(origin.activation).filter(|own| own.entered_in.is_empty());
                let at = own.and_then(|own| Decisions::of(trace, own.id).last()).or(handled.position)?;
                Some(Evidence::at(
                    trace,
                    handled.title,
                    Decisions::of(trace, at.activation).with_effect(at.step),
                ))
            });
            let handled = handled.or_else(|| step.and_then(|_| produced("replied", step)));
            // A compaction is not part of any handler, and its damage shows only when one reads the log.
            let activation = |evidence: &Option<Evidence>| Some(evidence.as_ref()?.position?.activation);
            let is_cause = activation(&write) > activation(&handled)
                || (question.subjects.first() == Some(&Subject::Snapshot)
                    && activation(&write) != activation(&handled)
                    && question.input.is_none());
            if is_cause { [write, handled] } else { [handled, write] }
        }
        EventKind::Sent(_) | EventKind::Saved(_) => {
            let what = event.message().map_or("saved".into(), |message| format!("sent {}", message.kind));
            let position = step.map(|step| builder(trace, step).unwrap_or(step));
            let output =
                produced(&what, position.map(|at| Decisions::of(trace, at.activation).around(at.step)));
            let has_prompted = write
                .as_ref()
                .and_then(|write| write.position)
                .zip(step)
                .is_some_and(|(write, step)| leads_to(trace, write, step));
            if has_prompted { [write, output] } else { [output, write] }
        }
        EventKind::Applied { .. } | EventKind::AppliedSnapshot(_) => {
            let is_senders = |one: &Activation| one.thread == origin.sender && one.at <= event.at;
            let position = trace.line_of(index).and_then(|line| step_at(trace, line, is_senders));
            // Under other rules, the entry was delivered correctly, but should not have been committed.
            let is_about_delivery =
                matches!(question.subjects.first(), Some(Subject::Applied | Subject::Snapshot));
            let is_shown = is_about_delivery || write.is_none();
            [write, produced("sent this to its service", position).filter(|_| is_shown)]
        }
        EventKind::Took(_) => [handling(trace, index), write],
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
    let is_relay = activation.entered_in.is_empty() && !Decisions::of(trace, send.activation).has_any();
    let spawned_at = trace.execution.threads[activation.thread].spawned_at.as_deref().filter(|_| is_relay)?;
    step_at(trace, spawned_at, |one| Some(one.id) == activation.trigger)
}

/// The last write on `node` to the first of the rule's subjects that has one. If there is none since a restart, it is the
/// value with which the server began.
fn last_write(trace: &Trace, question: Question<'_>, node: usize) -> Option<Evidence> {
    let before = &trace.updates[..trace.updates.partition_point(|update| update.at <= question.moment.at)];
    let own = Vec::from_iter(before.iter().filter(|update| update.node == node));
    let start = own.iter().rposition(|update| update.is_initial).unwrap_or(0);
    let has_restarted = trace.events[..own.get(start)?.after]
        .iter()
        .any(|event| event.node == node && matches!(event.deed, EventKind::Crashed));
    let (initial, later) = own[start..].split_at(usize::from(own[start].is_initial));
    let (update, write) = last_among(trace, question, later)
        .or_else(|| last_among(trace, question, initial).filter(|_| has_restarted))?;
    let (name, field, at) = (&trace.names[node], write.field.short_name(), seconds(update.at));
    if update.is_initial {
        let value =
            write.new.as_deref().filter(|_| write.key.is_none() && write.field.subject(true) != Subject::Log);
        let value = value.map(|value| format!(" = {}", abridged(value, 20))).unwrap_or_default();
        let (title, line) = (
            format!("with which {name} restarted at {at}; `{field}`{value} dates from then"),
            update.line.as_deref()?,
        );
        let position = step_at(trace, line, |one| Some(one.id) == update.activation);
        return Some(Evidence { title, location: line.into(), position, remark: None });
    }
    let (is_compaction, write) =
        (write.field.subject(true) == Subject::Snapshot, step_of_update(trace, update)?);
    let title = format!("with which {name} last changed `{field}`, at {at}");
    // A compaction goes wrong in its arithmetic, and other writes in their conditions.
    let position =
        if is_compaction { write } else { Decisions::of(trace, write.activation).around(write.step) };
    Some(Evidence::at(trace, title, position))
}

/// The last write in `updates` to the first of the rule's subjects that has one.
fn last_among<'a>(
    trace: &Trace,
    question: Question<'_>,
    updates: &[&'a Update],
) -> Option<(&'a Update, &'a Write)> {
    let memories = Memories::new(trace);
    let last = |wanted: Subject, is_known: bool| {
        let is_wanted = |write: &&Write| {
            memories.interprets(&write.field) == is_known && write.field.subject(is_known) == wanted
        };
        updates.iter().rev().find_map(|&update| Some((update, update.writes.iter().find(is_wanted)?)))
    };
    // A field that the kit knows goes before one that only has a similar name, such as `voted_for` before `votes`.
    let mut subjects = question.subjects.iter().filter(|subject| subject.is_rafts());
    subjects.find_map(|&wanted| last(wanted, true).or_else(|| last(wanted, false)))
}
