//! What the steps of a call did besides computing values.
//!
//! For example, `state.persist()` gets the note "saves", and `state.votes += 1` gets "votes: 1 -> 2".

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::calls::Steps;
use super::positions::{Position, step, step_at, step_before, step_of_event, step_of_update};
use super::threads::span;
use crate::event::{Direction, EventKind, Message};
use crate::execution::{Statement, WaitKind, function_at, split};
use crate::meaning::Subject;
use crate::raft_fields::Memories;
use crate::shorten::abridged;
use crate::steps::Step;
use crate::trace::Trace;
use crate::variables::{Field, Update, Write, summarize};

/// The width to which a changed value is abridged.
pub(super) const VALUE_WIDTH: usize = 32;

/// The width to which a request or a reply is cut.
const MESSAGE_WIDTH: usize = 56;

pub(super) enum Effect<'a> {
    Change(&'a Field, String),
    /// A request to a service, with its reply.
    Request(String),
    /// Another request, a save, or a wait that timed out.
    Other(String),
}

/// The effects of some steps of one thread, as far as they were known at time `end`.
pub(super) fn of<'a>(trace: &'a Trace, steps: &Steps<'_>, end: Duration) -> Vec<(Position, Effect<'a>)> {
    let (execution, memories, mut effects) = (&trace.execution, Memories::new(trace), Vec::new());
    let activations = BTreeSet::from_iter(steps.iter().map(|(at, _)| Some(at.activation)));
    for update in
        trace.updates.iter().filter(|update| activations.contains(&update.activation) && !update.is_initial)
    {
        let Some(at) = step_of_update(trace, update) else { continue };
        let doubt = other_lines(trace, update, step(trace, at));
        effects.extend(
            changes(&memories, update).map(|writes| {
                (at, Effect::Change(&writes[0].field, summarize(writes, VALUE_WIDTH) + &doubt))
            }),
        );
    }
    let last = activations.last().and_then(|&last| execution.activation(last));
    let waits = execution.waits_of(last.and_then(|last| execution.threads[last.thread].last_wait));
    let timeouts = waits.filter(|wait| {
        wait.has_timed_out
            && matches!(wait.kind, WaitKind::Message | WaitKind::Select | WaitKind::Notification)
    });
    let timeouts = timeouts.take_while(|wait| wait.since >= steps[0].1.at).filter_map(|wait| {
        let (line, until) = (wait.line.as_deref()?, wait.until.filter(|&until| until <= end)?);
        let activation =
            execution.activations.iter().rfind(|one| one.thread == wait.thread && one.at <= wait.since)?;
        // In a loop, this is a later iteration than the one with which the activation began.
        let at = step_at(trace, line, |one| one.id == activation.id)?;
        // A timeout begins just before its wait.
        let length = span(until - wait.since + Duration::from_micros(1));
        // In a select, the time may also have been up for a ticker. The arm says which.
        let verb = if wait.kind == WaitKind::Select { "waited" } else { "timed out after" };
        Some((at, Effect::Other(format!("{verb} {length}"))))
    });
    effects.extend(timeouts);
    let known = trace.events.partition_point(|event| event.at <= end);
    for event in (0..known).filter(|&event| activations.contains(&trace.origin(event).activation)) {
        let effect = match &trace.events[event].deed {
            EventKind::Sent(message) if message.way == Direction::Request => {
                request(trace, event, message, known)
            }
            EventKind::Saved(_) => Effect::Other("saves".into()),
            _ => continue,
        };
        effects
            .extend(step_of_event(trace, event).or_else(|| step_before(trace, event)).map(|at| (at, effect)));
    }
    effects
}

/// The writes of an update, by field. Copies of other fields are left out, as are the fields of an enum's previous variant.
fn changes<'a>(memories: &Memories, update: &'a Update) -> impl Iterator<Item = &'a [Write]> {
    update.by_field().filter(|writes| {
        let Write { field, key, new, .. } = &writes[0];
        field.subject(memories.interprets(field)) != Subject::Bookkeeping && (key.is_some() || new.is_some())
    })
}

/// The request that is sent at index `send`, with its outcome if that precedes index `known`.
fn request(trace: &Trace, send: usize, message: &Message, known: usize) -> Effect<'static> {
    let (to, text) = (&trace.names[message.to], |event| abridged(&trace.line(event).what, MESSAGE_WIDTH));
    let is_own = |sent: usize| trace.events[sent].message().is_some_and(|other| other.call == message.call);
    let outcome = trace.events[send..known].iter().find_map(|event| match event.deed {
        EventKind::Received { sent } if sent != send && is_own(sent) => {
            Some(format!("{to} replies {}", text(sent)))
        }
        EventKind::Unanswered { sent } if sent == send => Some(format!("no reply from {to}")),
        _ => None,
    });
    match (trace.sent_request(send), outcome) {
        (Some(_), Some(outcome)) => {
            Effect::Request(format!("{}: {outcome}", abridged(&trace.events[send].text, MESSAGE_WIDTH)))
        }
        (_, outcome) => Effect::Other(outcome.unwrap_or_else(|| format!("sends {to} {}", text(send)))),
    }
}

/// Names the other statements beside `step` that may have made an update, because nothing was sampled between them.
fn other_lines(trace: &Trace, update: &Update, step: &Step) -> String {
    let execution = &trace.execution;
    let own = &execution.statements[step.statement].line;
    let is_rival = |line: &&Arc<str>| {
        let encloses = |other: &Statement| other.line == **line && other.nested.contains(&step.statement);
        *line != own
            && function_at(&execution.functions, line) == function_at(&execution.functions, own)
            && !execution.statements.iter().any(encloses)
    };
    let lines = update.statements.iter().filter(is_rival).filter_map(|line| Some(split(line)?.1));
    lines.map(|line| format!(" (or at line {line})")).take(2).collect()
}
