//! Finds the step of traced code behind an event, a write or a source line.

use crate::event::{Direction, EventKind};
use crate::execution::{Activation, split};
use crate::steps::Step;
use crate::trace::Trace;
use crate::variables::Update;

/// A recorded step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The activation's ID.
    pub activation: usize,
    /// The index among its steps.
    pub step: usize,
}

pub(super) fn steps_of(trace: &Trace, activation: usize) -> &[Step] {
    trace.execution.steps.get(&activation).map_or(&[], |steps| &steps.list)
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
        EventKind::Note => last_step(trace, activation, serial, |_| true),
        _ => None,
    }
}

/// The step that made an update, if its statement is known.
pub(crate) fn step_of_update(trace: &Trace, update: &Update) -> Option<Position> {
    let line = update.statements.last()?;
    let serial = trace.sources.get(update.after).map_or(usize::MAX, |next| next.serial);
    last_step(trace, update.activation?, serial, |step| {
        trace.execution.statements[step.statement].line == *line
    })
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
