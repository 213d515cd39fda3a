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

use std::collections::BTreeSet;

use super::decisions::{Decisions, last_decision};
use super::inputs::last_input;
use super::positions::{Position, step_at, step_of_event, step_of_update, steps_of};
use super::question::{Input, Question, Symptom};
use super::threads::{Obstacle, obstacle, thread_name};
use crate::describe::seconds;
use crate::event::{Direction, EventKind};
use crate::execution::{Activation, Wait, function_at, split};
use crate::meaning::Subject;
use crate::memory::Memories;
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
}

impl Evidence {
    fn at(trace: &Trace, title: String, position: Position) -> Evidence {
        let statement = steps_of(trace, position.activation)[position.step].statement;
        Evidence {
            title,
            location: trace.execution.statements[statement].line.to_string(),
            position: Some(position),
        }
    }
}

/// The evidence for a failure, most direct first. `output` is the event that violated the rule, if one did.
/// `last_reply` is the receipt of a reply that keeps recurring without progress.
pub(super) fn evidence(
    trace: &Trace,
    question: Question<'_>,
    nodes: &[usize],
    output: Option<usize>,
    last_reply: Option<usize>,
) -> Vec<Evidence> {
    let mut evidence = direct(trace, question, nodes, output, last_reply);
    if let Some(first) = evidence.first().and_then(|first| first.position).filter(|_| question.line.is_none())
        && let Some(query) = Decisions::of(trace, first.activation).last_query(first.step)
    {
        evidence.insert(1, Evidence::at(trace, "that one of these conditions called".into(), query));
    }
    let function = |one: &Evidence| {
        function_at(&trace.execution.functions, &one.location)
            .map_or(one.location.clone(), |function| format!("{}:{}", function.file, function.lines.start()))
    };
    let mut shown = BTreeSet::new();
    evidence.retain(|one| shown.len() < EXCERPTS_MAX && shown.insert(function(one)));
    evidence
}

fn direct(
    trace: &Trace,
    question: Question<'_>,
    nodes: &[usize],
    output: Option<usize>,
    last_reply: Option<usize>,
) -> Vec<Evidence> {
    let waiting = (question.symptom == Symptom::Timeout).then(|| obstacle(trace, question, nodes)).flatten();
    let is_blocked = !question.is_panic && matches!(waiting, Some(Obstacle::Blocking(_)));
    if let Some(line) = question.line.map(without_column).filter(|_| !is_blocked) {
        return vec![named_line(trace, question, line)];
    }
    if let Some(output) = output {
        return wrong_output(trace, question, output);
    }
    let repeated = last_reply.and_then(|reply| handling(trace, reply));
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
    Evidence { title: title.into(), location: line.into(), position }
}

fn waiting_thread(trace: &Trace, wait: &Wait) -> Option<Evidence> {
    let line = wait.line.as_deref()?;
    let position = step_at(trace, line, |one| one.thread == wait.thread && one.at <= wait.since);
    Some(Evidence {
        title: format!("in which {} is waiting", thread_name(trace, wait.thread)),
        location: line.into(),
        position,
    })
}

fn input_handling(trace: &Trace, question: Question<'_>, input: Input, node: usize) -> Option<Evidence> {
    handling(trace, last_input(trace, input, node, question.moment.at)?)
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
            Some(Evidence { title: title.clone(), location: trace.line_of(index)?.into(), position: None })
        };
        position.map(|position| Evidence::at(trace, title.clone(), position)).or_else(untraced)
    };
    let write = last_write(trace, question, event.node).filter(|_| !question.is_above_raft());
    let step = step_of_event(trace, index);
    let found = match &event.deed {
        // A service computes its reply when it applies the entry, and an event loop does so for its handlers.
        EventKind::Sent(message) if message.way != Direction::Request => {
            let cause = trace.index_of(origin.cause);
            // A helper that changed nothing cannot have affected the reply.
            let handled = cause.and_then(|cause| handling(trace, cause)).and_then(|handled| {
                let at = handled.position?;
                Some(Evidence::at(
                    trace,
                    handled.title,
                    Decisions::of(trace, at.activation).with_effect(at.step),
                ))
            });
            [handled.or_else(|| step.and_then(|_| produced("replied", step))), write]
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
        return Some(Evidence { title, location: line.into(), position });
    }
    let write = step_of_update(trace, update)?;
    let title = format!("with which {name} last changed `{field}`, at {at}");
    Some(Evidence::at(trace, title, Decisions::of(trace, write.activation).around(write.step)))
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
