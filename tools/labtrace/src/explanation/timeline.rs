//! Adds a service's variables to events that a test has selected itself, such as those of a non-linearizable history.

use std::collections::BTreeMap;

use super::rows::{Rows, VALUE_WIDTH};
use crate::causal_history::CausalHistory;
use crate::event::EventKind;
use crate::trace::Trace;
use crate::variables::{Update, Write, summarize};

/// The number of events that get a change. Two show an operation that was applied twice.
const CHANGES_MAX: usize = 2;

impl Trace {
    /// Inserts changes into `history`, which has one line per event. In code that is not traced, the last reply
    /// to a client also gets its line.
    pub(super) fn annotate(&self, mut history: CausalHistory, layout: &mut Rows<'_>) -> CausalHistory {
        let told = Vec::from_iter(history.told.iter().map(|(place, _)| *place));
        if told.len() != history.lines.len() {
            return history;
        }
        let reply = told.iter().rposition(|&place| self.exchange(place).is_some());
        // A reply stands for the entry that its server has applied for it.
        let causes = Vec::from_iter(
            told.iter().map(|&place| self.exchange(place).and(self.place_of(self.origin(place).cause))),
        );
        let mut changes: BTreeMap<usize, (&Update, &[Write])> = BTreeMap::new();
        for update in self.updates.iter().filter(|update| !update.writes[0].field.is_rafts()) {
            let cause = update.cause.or_else(|| self.start_of(update));
            let row = told.iter().position(|&place| Some(place) == cause);
            let Some(row) = row.or(causes.iter().position(|&other| other.is_some() && other == cause)) else {
                continue;
            };
            let is_restart = matches!(self.events[told[row]].deed, EventKind::Started(_));
            if is_restart && reply.is_none_or(|reply| self.events[told[reply]].node != update.node) {
                continue;
            }
            for writes in update.by_field().filter(|writes| !is_restart || is_data(writes)) {
                let best = changes.entry(row).or_insert((update, writes));
                if is_data(writes) && !is_data(best.1) {
                    *best = (update, writes);
                }
            }
        }
        let mut rows = BTreeMap::new();
        for (row, (update, writes)) in changes.into_iter().rev().take(CHANGES_MAX) {
            rows.insert(row, layout.change(vec![summarize(writes, VALUE_WIDTH)], update));
        }
        if let Some((row, line)) = reply.and_then(|row| Some((row, self.line_of(told[row])?)))
            && self.execution.paths.is_empty()
        {
            rows.insert(row, layout.detail(self.action(told[row]), line));
        }
        for (row, added) in rows.into_iter().rev() {
            history.lines.splice(row + 1..row + 1, added);
        }
        history
    }
}

/// True for a change to the store, whose keys are strings.
fn is_data(writes: &[Write]) -> bool {
    writes.iter().any(|write| write.key.as_ref().is_some_and(|key| key.starts_with('"')))
}
