//! Identifies the operation that a log command contains, for reports and diagrams.
//!
//! Only the student's service can decode its commands, so there are two indirect proofs. The usual encodings store a
//! string verbatim, so a written value that no other operation has used identifies its command. And a command that is
//! new in a save, made while handling a client's request, is that request's.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::event::{Bytes, Call, Direction, EntryId, EventKind, Message, Payload};
use crate::outline::Outline;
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

/// The client request behind each entry, by the first node of the entry's group.
type Requests = BTreeMap<(usize, EntryId), Arc<str>>;

impl Trace {
    /// Shows each command whose client request is certain as that request, instead of as bytes.
    pub(crate) fn name_commands(&mut self) {
        let (by_command, by_entry) = self.requests_behind_commands();
        if by_command.is_empty() {
            return;
        }
        let groups = Vec::from_iter((0..self.names.len()).map(|node| self.first_peer(node)));
        for event in &mut self.events {
            match &mut event.deed {
                EventKind::Applied { index, command } => {
                    if let Some(request) = by_command.get(command) {
                        event.text = format!("applies entry {index}, {request}").into();
                    }
                }
                EventKind::Sent(Message { said: Payload::Request(outline), .. }) => {
                    if let Outline::Append { entries, .. } = &**outline
                        && let Some(request) = entries
                            .command
                            .as_ref()
                            .and_then(|_| by_entry.get(&(groups[event.node], entries.last())))
                        && let Outline::Append { entries, .. } = Arc::make_mut(outline)
                    {
                        entries.command = Some((**request).into());
                    }
                }
                _ => {}
            }
        }
        let by_id = BTreeMap::from_iter(
            by_entry.iter().map(|((group, id), request)| ((*group, id.to_string()), request)),
        );
        for update in &mut self.updates {
            for write in &mut update.writes {
                let is_entry = write.entry_id().is_some();
                for value in [&mut write.old, &mut write.new].into_iter().flatten().filter(|_| is_entry) {
                    let id = value.split(' ').next().unwrap_or_default().to_owned();
                    if let Some(request) = by_id.get(&(groups[update.node], id.clone())) {
                        *value = format!("{id} {request}").into();
                    }
                }
            }
        }
    }

    fn requests_behind_commands(&self) -> (BTreeMap<Bytes, Arc<str>>, Requests) {
        let (mut by_command, mut by_entry, mut seen) =
            (BTreeMap::<Bytes, Arc<str>>::new(), Requests::new(), BTreeSet::new());
        for (index, event) in self.events.iter().enumerate().filter(|_| self.names.len() > self.servers + 1) {
            let EventKind::Saved(saved) = &event.deed else { continue };
            let new = Vec::from_iter(
                saved.log.iter().map(|(_, command)| command).filter(|command| seen.insert(*command)),
            );
            let sending =
                self.index_of(self.origin(index).cause).map(|cause| &self.events[self.send_event(cause)]);
            let request = sending.filter(|sending| {
                self.is_client(sending.node)
                    && sending.message().is_some_and(|message| message.way == Direction::Request)
            });
            if let (&[command], Some(request)) = (&new[..], request) {
                by_command.insert(command.clone(), (*request.text).into());
            }
            for (index, (term, command)) in (saved.covered.index + saved.kept + 1..).zip(&saved.log) {
                let key = (self.first_peer(event.node), EntryId { index, term: *term });
                by_entry.extend(by_command.get(command).map(|request| (key, request.clone())));
            }
        }
        (by_command, by_entry)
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
