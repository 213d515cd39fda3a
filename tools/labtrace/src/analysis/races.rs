//! Finds a race: a thread that stalled on its way to the offending output, while its server's state changed.

use std::collections::BTreeMap;
use std::iter;

use super::piece::Evidence;
use super::positions::{Position, end_of, includes, steps_of};
use super::question::Question;
use super::threads::{span, thread_name};
use crate::describe::seconds;
use crate::event::EventKind;
use crate::execution::{Activation, Wait, WaitKind};
use crate::meaning::Subject;
use crate::steps::TRIGGERS_MAX;
use crate::trace::Trace;
use crate::variables::summarize;

const CHANGES_MAX: usize = 2;
const VALUE_WIDTH: usize = 16;

/// The call with the last such stall in the activation of `output`, or in one that prompted it.
pub(super) fn race(trace: &Trace, question: Question<'_>, output: Position) -> Option<Evidence> {
    let execution = &trace.execution;
    let chain = iter::successors(execution.activation(Some(output.activation)), |one| {
        execution.activation(one.trigger).filter(|_| one.entered_in.is_empty())
    });
    chain.take(TRIGGERS_MAX + 1).find_map(|activation| {
        let waits =
            execution.waits[execution.waits.partition_point(|wait| wait.since < activation.at)..].iter();
        let own = waits.filter(|wait| wait.thread == activation.thread && wait.kind != WaitKind::Start);
        let own = own.take_while(|wait| wait.kind.keeps_activation());
        let mut stalls = Vec::new();
        for stall in own.filter(|wait| wait.kind == WaitKind::Stall) {
            let until = stall.until.filter(|&until| until <= question.moment.at);
            let position = resumption(trace, activation, stall)
                .filter(|at| at.activation != output.activation || at.step <= output.step);
            if let (Some(until), Some(position)) = (until, position)
                && let Some(changes) = changes(trace, question, stall)
            {
                let remark = format!("stalled for {}; meanwhile {changes}", span(until - stall.since));
                stalls.push((stall, position, remark));
            }
        }
        let (stall, position, remark) = stalls.pop()?;
        let mut title = format!("in which {} stalled without the lock", thread_name(trace, stall.thread));
        // The trace does not say which of several stalls did the harm.
        for (earlier, _, remark) in &stalls {
            title += &format!("; at {}, it had also {remark}", seconds(earlier.since));
        }
        let end =
            if activation.id == output.activation { Some(output) } else { end_of(trace, activation.id) };
        Some(Evidence { stall: Some(remark), end, ..Evidence::at(title, position) })
    })
}

/// The statement during which a thread stalled, if it had taken a lock before. It is in the innermost call that
/// continues afterwards.
fn resumption(trace: &Trace, activation: &Activation, stall: &Wait) -> Option<Position> {
    let (steps, serial) = (steps_of(trace, activation.id), trace.added_by(stall.since));
    let (before, after) = steps.split_at(steps.partition_point(|step| step.after < serial));
    let (last, next) = (before.last()?, after.first()?);
    let line = stall.line.as_deref()?;
    // A thread that stalls before an operation resumes with that same operation.
    let is_unlock = trace.events[..trace.events.partition_point(|event| event.at <= stall.since)]
        .iter()
        .rev()
        .find_map(|event| match &event.deed {
            EventKind::Stalled(recorded) => {
                Some(recorded.then.as_ref().is_some_and(|then| *then != recorded.line))
            }
            _ => None,
        })?;
    let has_locked = is_unlock && before.iter().any(|step| includes(trace, step.statement, line));
    let frame =
        last.stack().find(|frame| !frame.is_closure && next.is_within(frame)).filter(|_| has_locked)?;
    Some(Position { activation: activation.id, step: before.iter().rposition(|step| step.is_in(frame))? })
}

/// The changes during a stall that concern the violated rule, or the server's role.
fn changes(trace: &Trace, question: Question<'_>, stall: &Wait) -> Option<String> {
    let node = trace.execution.threads[stall.thread].node;
    let subjects = Vec::from_iter(
        [Subject::Role, Subject::Term]
            .iter()
            .chain(question.subjects)
            .filter(|&&subject| subject != Subject::Timer),
    );
    let during = trace
        .updates
        .iter()
        .filter(|update| update.node == node && stall.since < update.at && Some(update.at) < stall.until);
    let mut first = BTreeMap::new();
    for writes in during.flat_map(|update| update.by_field()) {
        if let Some(rank) = subjects.iter().position(|&&subject| subject == writes[0].field.subject(false)) {
            first.entry((rank, &writes[0].field)).or_insert((writes, 0)).1 += 1;
        }
    }
    let mut texts = Vec::new();
    for (writes, count) in first.into_values().take(CHANGES_MAX) {
        let more = if count > 1 { format!(", the first of {count} changes") } else { String::new() };
        texts.push(summarize(writes, VALUE_WIDTH) + &more);
    }
    (!texts.is_empty()).then(|| texts.join("; "))
}
