//! Adds a service's variables to events that a test has selected itself, such as those of a non-linearizable history.

use std::collections::BTreeMap;

use super::events::{action, start_of};
use super::focus::exchange;
use super::rows::{changes, located};
use crate::event::EventKind;
use crate::report::{Level, Row};
use crate::trace::Trace;
use crate::variables::{Update, Write};

/// The number of events that get a change. Two show an operation that was applied twice.
const CHANGES_MAX: usize = 2;

/// The rows of a timeline, with changes below its `lines` if it has one for each of its `events`. In code that is not
/// traced, the last reply to a client also gets its source line.
pub(super) fn annotate(trace: &Trace, events: &[usize], lines: &[String]) -> Vec<Row> {
    let mut rows = Vec::from_iter(lines.iter().cloned().map(Row::Preformatted));
    if events.len() != lines.len() {
        return rows;
    }
    let reply = events.iter().rposition(|&index| exchange(trace, index).is_some());
    // A change belongs to a reply if both were caused by applying the same entry.
    let causes = Vec::from_iter(
        events.iter().map(|&index| exchange(trace, index).and(trace.index_of(trace.origin(index).cause))),
    );
    let mut best_changes: BTreeMap<usize, (&Update, &[Write])> = BTreeMap::new();
    for update in trace.updates.iter().filter(|update| !update.writes[0].field.is_rafts()) {
        let cause = update.cause.or_else(|| start_of(trace, update));
        let row = events.iter().position(|&index| Some(index) == cause);
        let Some(row) = row.or(causes.iter().position(|&other| other.is_some() && other == cause)) else {
            continue;
        };
        let is_restart = matches!(trace.events[events[row]].deed, EventKind::Started(_));
        if is_restart && reply.is_none_or(|reply| trace.events[events[reply]].node != update.node) {
            continue;
        }
        for writes in update.by_field().filter(|writes| !is_restart || is_data(writes)) {
            let best = best_changes.entry(row).or_insert((update, writes));
            if is_data(writes) && !is_data(best.1) {
                *best = (update, writes);
            }
        }
    }
    let mut added = BTreeMap::new();
    for (row, (update, writes)) in best_changes.into_iter().rev().take(CHANGES_MAX) {
        added.insert(row, changes(trace, update, &[writes]));
    }
    if let Some((row, line)) = reply.and_then(|row| Some((row, trace.line_of(events[row])?)))
        && trace.execution.paths.is_empty()
    {
        added.insert(row, vec![located(trace, Level::Nested, action(trace, events[row]), line).into()]);
    }
    for (row, below) in added.into_iter().rev() {
        rows.splice(row + 1..row + 1, below);
    }
    rows
}

/// True for a change to the store, whose keys are strings.
fn is_data(writes: &[Write]) -> bool {
    writes.iter().any(|write| write.key.as_ref().is_some_and(|key| key.starts_with('"')))
}
