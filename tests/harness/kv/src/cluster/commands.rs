//! Identifies the log commands that contain a write.
//!
//! Only the student's service can decode its commands, so the harness searches them for the written value. Gets have
//! no such value and are therefore never located in a log.

use std::collections::BTreeSet;
use std::time::Duration;

use labcheck::OpId;
use labtrace::{Bytes, EventKind, Index, Trace};

use crate::history::History;
use crate::values::{has_value, values_in};

/// A shorter value could occur in a command by accident.
const LENGTH_MIN: usize = 7;

/// The commands that are certain to contain an operation. There may be others.
pub(super) fn commands_of(trace: &Trace, history: &History, id: OpId) -> BTreeSet<Bytes> {
    let Some(value) = history.written(id).filter(|value| value.len() >= LENGTH_MIN) else {
        return BTreeSet::new();
    };
    let texts_of = |id| history.written(id).into_iter().chain(history.operations().expected_by(id));
    // Once a swap expects the value, a new command that contains it may be that swap.
    let rival = history.ids().find(|&other| other != id && texts_of(other).any(|text| text.contains(value)));
    let span = history.invoked_at(id)..rival.map_or(Duration::MAX, |other| history.invoked_at(other));
    let is_its = |command: &&Bytes| {
        has_value(command, value)
            && values_in(command).all(|found| texts_of(id).any(|text| text.contains(found)))
    };
    let saves =
        trace.events.iter().filter(|event| span.contains(&event.at)).filter_map(|event| match &event.deed {
            EventKind::Saved(saved) => Some(saved),
            _ => None,
        });
    saves.flat_map(|saved| &saved.log).map(|(_, command)| command).filter(is_its).cloned().collect()
}

/// The commands that any server had applied by `end`, in log order.
pub(super) fn committed(trace: &Trace, end: Duration) -> Vec<(Index, &Bytes)> {
    let events = trace.events.iter().take_while(|event| event.at <= end);
    let applied = events.filter_map(|event| match &event.deed {
        EventKind::Applied { index, command } => Some((*index, command)),
        _ => None,
    });
    BTreeSet::from_iter(applied).into_iter().collect()
}
