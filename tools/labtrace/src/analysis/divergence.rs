//! Finds where a passing run diverges from a failing one.

use std::collections::BTreeSet;
use std::time::Duration;

use super::causal_history::notable_events;
use crate::describe::Line;
use crate::trace::Trace;

/// Compares the `events` that led to a failure with a passing run that is identical up to `from`. Returns the index of the
/// first that differs, and the lines of that event and of its counterpart. Timestamps are ignored.
pub fn divergence(
    trace: &Trace,
    other: &Trace,
    from: Duration,
    events: &[(usize, String)],
) -> Option<(usize, [Line; 2])> {
    let signature = |trace: &Trace, index: usize| {
        let Line { who, what, .. } = trace.line(trace.send_event(index));
        format!("{who} {what}")
    };
    let notable = |trace: &Trace| -> Vec<usize> {
        notable_events(trace, Duration::MAX)
            .into_iter()
            .filter(|&index| trace.events[index].at >= from)
            .collect()
    };
    let there = notable(other);
    let in_other: BTreeSet<String> = there.iter().map(|&index| signature(other, index)).collect();
    let in_this: BTreeSet<String> = notable(trace).into_iter().map(|index| signature(trace, index)).collect();
    let is_relevant = |&index: &usize| {
        let event = &trace.events[trace.send_event(index)];
        event.at >= from && event.message().is_some() && !in_other.contains(&signature(trace, index))
    };
    let mine = events.iter().map(|(index, _)| *index).find(is_relevant)?;
    let node = trace.events[trace.send_event(mine)].node;
    let is_instead = |&index: &usize| {
        let event = &other.events[index];
        event.node == node && event.message().is_some() && !in_this.contains(&signature(other, index))
    };
    let theirs = there.into_iter().find(is_instead)?;
    Some((mine, [trace.line(mine), other.line(theirs)]))
}
