//! Finds where a passing run diverges from a failing one.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::causal_history::CausalHistory;
use crate::describe::{Line, in_columns};
use crate::trace::Trace;

/// The first event in a failure's causal history that another run lacks, and what the node does in that run instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Divergence {
    /// The index of the event in this run.
    pub event: usize,
    /// The event in this run, and its counterpart in the other.
    pub lines: [String; 2],
}

impl Trace {
    /// Compares the causal history of a failure with a passing run that is identical up to `from`. Timestamps are
    /// ignored. Returns `None` if the other run has the same events or the node behaves no differently in it.
    pub fn divergence(&self, other: &Trace, from: Duration, past: &CausalHistory) -> Option<Divergence> {
        let says = |trace: &Trace, place: usize| {
            let Line { who, what, .. } = trace.line(trace.send_event(place));
            format!("{who} {what}")
        };
        let notable_events = |trace: &Trace| -> Vec<usize> {
            let notable_events = trace.notable_events(Duration::MAX).into_iter();
            notable_events.filter(|&place| trace.events[place].at >= from).collect()
        };
        let there = notable_events(other);
        let in_other: BTreeSet<String> = there.iter().map(|&place| says(other, place)).collect();
        let in_this: BTreeSet<String> =
            notable_events(self).into_iter().map(|place| says(self, place)).collect();
        let is_relevant = |&place: &usize| {
            let event = &self.events[self.send_event(place)];
            event.at >= from && event.message().is_some() && !in_other.contains(&says(self, place))
        };
        let mine = past.told.iter().map(|(place, _)| *place).find(is_relevant)?;
        let node = self.events[self.send_event(mine)].node;
        let is_instead = |&place: &usize| {
            let event = &other.events[place];
            event.node == node && event.message().is_some() && !in_this.contains(&says(other, place))
        };
        let theirs = there.into_iter().find(is_instead)?;
        let lines = in_columns(&[self.line(mine), other.line(theirs)]);
        Some(Divergence { event: mine, lines: lines.try_into().ok()? })
    }
}
