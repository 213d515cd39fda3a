//! Finds the call that wrote the state which a violation has exposed.

use std::time::Duration;

use super::piece::{Evidence, for_input};
use super::positions::{step_at, step_of_update};
use super::question::Question;
use crate::describe::seconds;
use crate::event::EventKind;
use crate::meaning::Subject;
use crate::raft_fields::Memories;
use crate::trace::Trace;
use crate::variables::{Update, Write, abridged};

/// The changes to a server's Raft since it last started, up to time `at`. The first has its initial values.
fn since_start(trace: &Trace, node: usize, at: Duration) -> Vec<&Update> {
    let is_own = |update: &&Update| update.node == node && update.writes[0].field.is_rafts();
    let mut own = Vec::from_iter(trace.updates.iter().take_while(|update| update.at <= at).filter(is_own));
    own.split_off(own.iter().rposition(|update| update.is_initial).unwrap_or(0))
}

fn writer(trace: &Trace, verb: &str, update: &Update, write: &Write) -> Option<Evidence> {
    let (name, field, at) = (&trace.names[update.node], write.field.short_name(), seconds(update.at));
    let title = format!("with which {name} {verb} `{field}` at {at}{}", for_input(trace, update.cause));
    Some(Evidence::at(title, step_of_update(trace, update)?))
}

/// The last write on `node` that lowered one of the rule's variables, although Raft only ever raises that one.
///
/// `last_applied` follows `commit_index`. So if both have fallen, this is the write to `commit_index`.
pub(super) fn decrease(trace: &Trace, question: Question<'_>, node: usize) -> Option<Evidence> {
    let updates = since_start(trace, node, question.moment.at);
    let (mut update, mut write) = last_decrease(&updates, question.subjects)?;
    if write.field.standard() == Some(Subject::Applied)
        && let Some(cause) = last_decrease(&updates, &[Subject::Commit])
        && cause.0.at <= update.at
    {
        (update, write) = cause;
    }
    writer(trace, "lowered", update, write)
}

fn last_decrease<'a>(updates: &[&'a Update], subjects: &[Subject]) -> Option<(&'a Update, &'a Write)> {
    let is_wrong = |write: &&Write| {
        let subject = write.field.standard().filter(|subject| subjects.contains(subject));
        subject.is_some_and(Subject::is_monotonic) && write.is_decrease()
    };
    updates.iter().rev().find_map(|&update| Some((update, update.writes.iter().find(is_wrong)?)))
}

/// The last write on `node`, up to time `at`, to the first of the rule's subjects that has one. If there is none since a
/// restart, it is the value with which the server began.
pub(super) fn last_write(
    trace: &Trace,
    question: Question<'_>,
    node: usize,
    at: Duration,
) -> Option<Evidence> {
    let mut own = since_start(trace, node, at);
    own.retain(|update| trace.has_no_gap(update.at, at));
    let (initial, later) = own.split_at(usize::from(own.first()?.is_initial));
    if let Some((update, write)) = last_among(trace, question, later) {
        return writer(trace, "last changed", update, write);
    }
    let (update, write) = last_among(trace, question, initial)?;
    trace.events[..update.after]
        .iter()
        .find(|event| event.node == node && matches!(event.deed, EventKind::Crashed))?;
    let (name, field, at) = (&trace.names[node], write.field.short_name(), seconds(update.at));
    let value =
        write.new.as_deref().filter(|_| write.key.is_none() && write.field.subject(true) != Subject::Log);
    let value = value.map(|value| format!(" = {}", abridged(value, 20))).unwrap_or_default();
    let title = format!("with which {name} restarted at {at}; `{field}`{value} dates from then");
    let line = update.line.as_deref()?;
    Some(Evidence::at_line(title, line, step_at(trace, line, |one| Some(one.id) == update.activation)))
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
