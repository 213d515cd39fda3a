//! Finds the conditions that steered an activation, so that a report shows a decision and not a helper's details.

use std::collections::BTreeSet;
use std::iter;
use std::sync::Arc;

use super::positions::{Position, step_of_update, steps_of};
use crate::event::EventKind;
use crate::execution::function_at;
use crate::steps::{Frame, SiteKind, Step, Value};
use crate::trace::Trace;

/// The steps of one activation.
pub(super) struct Decisions<'a> {
    trace: &'a Trace,
    activation: usize,
    steps: &'a [Step],
}

/// A frame and those above it, innermost first.
pub(super) fn stack_of(frame: &Arc<Frame>) -> impl Iterator<Item = &Arc<Frame>> {
    iter::once(frame).chain(frame.callers().map(|(caller, _)| caller))
}

pub(super) fn is_within(step: &Step, frame: &Arc<Frame>) -> bool {
    stack_of(&step.frame).any(|other| Arc::ptr_eq(other, frame))
}

impl<'a> Decisions<'a> {
    pub(super) fn of(trace: &'a Trace, activation: usize) -> Decisions<'a> {
        Decisions { trace, activation, steps: steps_of(trace, activation) }
    }

    fn position(&self, step: usize) -> Position {
        Position { activation: self.activation, step }
    }

    fn is_decision(&self, step: &Step) -> bool {
        step.values.iter().any(|(site, _)| self.trace.execution.sites[*site].kind == SiteKind::Condition)
    }

    /// True if a call has evaluated a condition of its own.
    fn decides(&self, frame: &Arc<Frame>) -> bool {
        self.steps.iter().any(|step| Arc::ptr_eq(&step.frame, frame) && self.is_decision(step))
    }

    /// True if a call, or one below it, has changed a watched variable.
    fn writes(&self, frame: &Arc<Frame>) -> bool {
        let updates = self.trace.updates.iter().filter(|update| update.activation == Some(self.activation));
        updates
            .filter_map(|update| step_of_update(self.trace, update))
            .any(|at| is_within(&self.steps[at.step], frame))
    }

    /// The steps that called the function of this one, and so on.
    pub(super) fn calls(&self, step: usize) -> impl Iterator<Item = usize> {
        iter::successors(Some(step), |&step| {
            let (caller, _) = self.steps[step].frame.caller.as_ref()?;
            self.steps[..step].iter().rposition(|other| Arc::ptr_eq(&other.frame, caller))
        })
        .skip(1)
    }

    /// The last condition that was evaluated. Those of a function that only computes a value give way to the condition or
    /// the function that uses it, and those of destructors and of functions that only save are ignored.
    pub(super) fn last(&self) -> Option<Position> {
        let (execution, savers) = (&self.trace.execution, self.savers());
        let is_routine = |frame: &Arc<Frame>| {
            execution.functions[frame.function].name == "drop"
                || (savers.contains(&frame.function) && frame.caller.is_some() && !self.writes(frame))
        };
        let mut step = self
            .steps
            .iter()
            .rposition(|step| self.is_decision(step) && !stack_of(&step.frame).any(is_routine))?;
        while self.is_query(&self.steps[step].frame)
            && let Some(call) = self.calls(step).find(|&call| self.decides(&self.steps[call].frame))
        {
            step = call;
        }
        Some(self.position(step))
    }

    /// True for a call that returns a value, and changes nothing.
    fn is_query(&self, frame: &Arc<Frame>) -> bool {
        (frame.is_closure || self.trace.execution.functions[frame.function].returns_value)
            && !self.writes(frame)
    }

    /// The functions from which a save was made.
    fn savers(&self) -> BTreeSet<usize> {
        let (trace, functions) = (self.trace, &self.trace.execution.functions);
        let saves =
            (0..trace.events.len()).filter(|&index| matches!(trace.events[index].deed, EventKind::Saved(_)));
        let lines = BTreeSet::from_iter(saves.filter_map(|index| trace.line_of(index)));
        lines
            .into_iter()
            .filter_map(|line| functions.iter().position(|one| Some(one) == function_at(functions, line)))
            .collect()
    }

    /// The step itself if its function decides anything; otherwise, its call in the nearest function that does.
    pub(super) fn around(&self, step: usize) -> Position {
        let is_drop = |step: usize| {
            stack_of(&self.steps[step].frame)
                .any(|frame| self.trace.execution.functions[frame.function].name == "drop")
        };
        let deciding = iter::once(step)
            .chain(self.calls(step))
            .find(|&step| self.decides(&self.steps[step].frame) && !is_drop(step));
        self.position(deciding.unwrap_or(step))
    }

    /// The step itself if its function changed anything; otherwise, its call in the nearest function that decides and
    /// changed something, or else in the outermost one that decides.
    pub(super) fn with_effect(&self, mut step: usize) -> Position {
        while !self.writes(&self.steps[step].frame)
            && let Some(call) = self.calls(step).find(|&call| self.decides(&self.steps[call].frame))
        {
            step = call;
        }
        self.position(step)
    }

    /// The outcomes of the parts of a step's condition.
    fn outcomes(&self, step: usize) -> Vec<&str> {
        let is_condition = |(site, _): &&Value| self.trace.execution.sites[*site].kind == SiteKind::Condition;
        self.steps[step].values.iter().filter(is_condition).map(|(_, outcome)| &**outcome).collect()
    }

    /// The last decision in a query that a condition in the function of `step` has called, up to that step. A query is
    /// left out if another part of that condition overruled it.
    pub(super) fn last_query(&self, step: usize) -> Option<Position> {
        let frame = &self.steps[step].frame;
        let end = step
            + 1
            + self.steps[step + 1..]
                .iter()
                .take_while(|next| !Arc::ptr_eq(&next.frame, frame) && is_within(next, frame))
                .count();
        let is_asked = |other: usize| {
            let call = self.calls(other).find(|&call| Arc::ptr_eq(&self.steps[call].frame, frame));
            let is_decisive = |call: usize| match self.outcomes(call)[..] {
                [] => false,
                [_] => true,
                [.., last] => self.outcomes(other).last() == Some(&last),
            };
            call.is_some_and(is_decisive)
                && !self.steps[other].frame.is_closure
                && self.is_query(&self.steps[other].frame)
        };
        (0..end)
            .rev()
            .find(|&other| self.is_decision(&self.steps[other]) && is_asked(other))
            .map(|other| self.position(other))
    }

    pub(super) fn has_any(&self) -> bool {
        self.steps.iter().any(|step| self.is_decision(step))
    }
}

/// The last decision of a node while it handled an event, or else its last statement.
pub(super) fn last_decision(trace: &Trace, event: usize) -> Option<Position> {
    let (execution, serial) = (&trace.execution, trace.sources.get(event)?.serial);
    let is_handling = |&&id: &&usize| {
        let activation = execution.activation(Some(id));
        activation.is_some_and(|one| {
            one.cause == Some(serial) && execution.threads[one.thread].node == trace.events[event].node
        })
    };
    let handling = Vec::from_iter(execution.steps.keys().filter(is_handling).copied());
    // Threads that the handler spawns inherit its event, but do not decide anything about it.
    let is_spawned = |id: usize| {
        execution.activation(Some(id)).is_some_and(|one| {
            one.entered_in.is_empty() && one.trigger.is_some_and(|by| handling.contains(&by))
        })
    };
    let decision =
        handling.iter().rev().filter(|&&id| !is_spawned(id)).find_map(|&id| Decisions::of(trace, id).last());
    decision.or_else(|| {
        let (&activation, steps) = (handling.first()?, steps_of(trace, handling[0]));
        Some(Position {
            activation,
            step: steps.iter().rposition(|step| Arc::ptr_eq(&step.frame, &steps[0].frame))?,
        })
    })
}
