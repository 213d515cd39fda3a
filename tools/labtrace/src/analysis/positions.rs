//! Finds the step of traced code behind an event, a write or a source line.

use crate::event::{Direction, EventKind};
use crate::execution::{Activation, split};
use crate::steps::Step;
use crate::trace::Trace;
use crate::variables::Update;

/// A recorded step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// The activation's ID.
    pub(crate) activation: usize,
    /// The index among its steps.
    pub(crate) step: usize,
}

pub(super) fn steps_of(trace: &Trace, activation: usize) -> &[Step] {
    trace.execution.steps.get(&activation).map_or(&[], |steps| &steps.list)
}

pub(super) fn step(trace: &Trace, at: Position) -> &Step {
    &steps_of(trace, at.activation)[at.step]
}

/// True if a statement includes the line at `location`.
pub(super) fn includes(trace: &Trace, statement: usize, location: &str) -> bool {
    let statement = &trace.execution.statements[statement];
    let lines = split(&statement.line).zip(split(location));
    lines.is_some_and(|((file, first), (other, line))| {
        file == other && (first..=statement.end_line).contains(&line)
    })
}

/// The last step of an activation that began before the event with this `serial` number, and that matches.
fn last_step(
    trace: &Trace,
    activation: usize,
    serial: usize,
    matches: impl Fn(&Step) -> bool,
) -> Option<Position> {
    let steps = steps_of(trace, activation);
    let step = steps[..steps.partition_point(|step| step.after <= serial)].iter().rposition(matches)?;
    Some(Position { activation, step })
}

/// The last step that the thread of an event began before it, perhaps in a helper or a destructor.
pub(super) fn step_before(trace: &Trace, event: usize) -> Option<Position> {
    last_step(trace, trace.origin(event).activation?, trace.sources.get(event)?.serial, |_| true)
}

pub(super) fn end_of(trace: &Trace, activation: usize) -> Option<Position> {
    Some(Position { activation, step: steps_of(trace, activation).len().checked_sub(1)? })
}

/// The step that produced an event. For a reply, it is the handler's last.
pub(crate) fn step_of_event(trace: &Trace, index: usize) -> Option<Position> {
    let (activation, serial) = (trace.origin(index).activation?, trace.sources.get(index)?.serial);
    let at_line = || {
        last_step(trace, activation, serial, |step| {
            trace.line_of(index).is_some_and(|line| includes(trace, step.statement, line))
        })
    };
    match &trace.events[index].deed {
        EventKind::Sent(message) if message.way != Direction::Request => {
            last_step(trace, activation, serial, |step| step.frame.caller.is_none())
        }
        EventKind::Sent(_) | EventKind::Saved(_) => at_line(),
        EventKind::Note => step_before(trace, index),
        _ => None,
    }
}

/// The step that made an update, if its statement is known.
pub(crate) fn step_of_update(trace: &Trace, update: &Update) -> Option<Position> {
    let (first, last) = (update.statements.first()?, update.statements.last()?);
    let serial = trace.sources.get(update.after).map_or(usize::MAX, |next| next.serial);
    let is_at = |step: &Step, line: &str| *trace.execution.statements[step.statement].line == *line;
    let find = |line: &str| {
        last_step(trace, update.activation?, serial, |step| {
            is_at(step, line) && update.probe.is_none_or(|probe| step.probe <= probe)
        })
    };
    let latest = find(last)?;
    // A loop may remove elements in one iteration, and only append in the later ones.
    let removal = (first != last && update.writes.iter().any(|write| write.new.is_none()))
        .then(|| find(first))
        .flatten();
    let is_earlier_iteration = |at: &Position| {
        steps_of(trace, at.activation)[..latest.step].iter().skip(at.step).any(|step| is_at(step, last))
    };
    removal.filter(is_earlier_iteration).or(Some(latest))
}

/// The last step at `location` in the last activation that matches and has one there.
pub(super) fn step_at(
    trace: &Trace,
    location: &str,
    matches: impl Fn(&Activation) -> bool,
) -> Option<Position> {
    let recorded = trace.execution.steps.keys().rev().filter_map(|&id| trace.execution.activation(Some(id)));
    recorded.filter(|one| matches(one)).find_map(|one| {
        last_step(trace, one.id, usize::MAX, |step| includes(trace, step.statement, location))
    })
}
