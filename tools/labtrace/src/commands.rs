//! Identifies the operation that a log command contains, for reports and diagrams.
//!
//! Only the student's service can decode its commands, but the usual encodings store a string verbatim. So a command
//! is identified by a written value that no other operation has used. Gets have no such value, and are therefore never
//! located in a log.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::{Bytes, Call, EventKind};
use crate::trace::Trace;

/// A shorter value could occur in a command by accident.
const LENGTH_MIN: usize = 7;

impl Trace {
    /// The commands whose operation is certain, each with the number of that operation.
    pub fn operations_by_command<'a>(&'a self) -> BTreeMap<&'a Bytes, usize> {
        let mut values = Values::default();
        let mut commands = BTreeMap::new();
        for event in &self.events {
            // A command is judged when it first appears, because it cannot contain an operation invoked later.
            let mut see = |command: &'a Bytes| {
                commands.entry(command).or_insert_with(|| values.operation_in(command));
            };
            match &event.deed {
                EventKind::Saved(saved) => saved.log.iter().for_each(|(_, command)| see(command)),
                EventKind::Applied { command, .. } => see(command),
                EventKind::Called(call) => values.add(call),
                _ => {}
            }
        }
        commands.into_iter().filter_map(|(command, operation)| Some((command, operation?))).collect()
    }
}

/// The values that operations have written or expected so far.
#[derive(Default)]
struct Values<'a> {
    /// The operation that writes each value; `None` once another one writes or expects it too.
    writers: BTreeMap<&'a [u8], Option<&'a Call>>,
    lengths: BTreeSet<usize>,
}

impl<'a> Values<'a> {
    fn add(&mut self, call: &'a Call) {
        for (place, value) in call.marks.iter().enumerate().filter(|(_, value)| value.len() >= LENGTH_MIN) {
            let is_writer = place == 0 && !self.writers.contains_key(value.as_slice());
            self.writers.insert(value, is_writer.then_some(call));
            self.lengths.insert(value.len());
        }
    }

    /// The operation whose written value is in `command`, if it also accounts for every other value there.
    fn operation_in(&self, command: &[u8]) -> Option<usize> {
        let windows = self.lengths.iter().flat_map(|&length| command.windows(length));
        let found = Vec::from_iter(windows.filter_map(|bytes| self.writers.get_key_value(bytes)));
        let has_all =
            |call: &&Call| found.iter().all(|(value, _)| call.marks.iter().any(|mark| contains(mark, value)));
        found.iter().filter_map(|(_, writer)| **writer).find(has_all).map(|call| call.operation)
    }
}

/// True if a command contains all of `marks`. This does not identify its operation: see
/// [`Trace::operations_by_command`].
pub fn has_marks(command: &[u8], marks: &[Vec<u8>]) -> bool {
    !marks.is_empty() && marks.iter().all(|mark| contains(command, mark))
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    part.is_empty() || bytes.windows(part.len()).any(|window| window == part)
}
