//! Identifies the operation that a log command contains, for reports and diagrams.
//!
//! Only the student's service can decode its commands, so there are two indirect proofs. The usual encodings store a
//! string verbatim, so a written value that no other operation has used identifies its command. And a command that is
//! new in a save, made while handling a client's request, is that request's. If Raft saves on a thread of its own,
//! the command belongs to the only pending request whose key and value it contains.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::event::{Bytes, Call, Direction, EntryId, EventKind, Message, Payload, Saved};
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

/// The client requests behind a run's commands. Each is identified by the event of its arrival.
#[derive(Default)]
pub(crate) struct Proposals {
    pub(crate) by_command: BTreeMap<Bytes, usize>,
    /// By the first node of the entry's group.
    by_entry: BTreeMap<(usize, EntryId), Option<usize>>,
    seen: BTreeSet<(usize, EntryId, Bytes)>,
    /// The entry that each arrival has led to.
    pub(crate) entries: BTreeMap<usize, EntryId>,
}

impl Trace {
    /// Shows each command whose client request is certain as that request, instead of as bytes.
    pub(crate) fn name_commands(&mut self) {
        let Proposals { by_command, by_entry, .. } = self.proposals();
        let text = |arrival: usize| self.events[self.send_event(arrival)].text.clone();
        let by_command =
            BTreeMap::from_iter(by_command.into_iter().map(|(command, arrival)| (command, text(arrival))));
        let by_entry = BTreeMap::from_iter(
            by_entry.into_iter().filter_map(|(entry, arrival)| Some((entry, text(arrival?)))),
        );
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

    pub(crate) fn proposals(&self) -> Proposals {
        // The arrivals that have neither an entry nor a reply yet.
        let (mut found, mut pending) = (Proposals::default(), Vec::new());
        for (index, event) in self.events.iter().enumerate().filter(|_| self.names.len() > self.servers + 1) {
            match &event.deed {
                EventKind::Received { sent }
                    if self.is_client(self.events[*sent].node) && self.is_server(event.node) =>
                {
                    pending.push(index)
                }
                EventKind::Sent(Message { way: Direction::Reply { to: Some(arrival) }, .. }) => {
                    pending.retain(|other| other != arrival)
                }
                EventKind::Crashed => pending.retain(|&arrival| self.events[arrival].node != event.node),
                EventKind::Saved(saved) => self.attribute_entries(index, saved, &mut pending, &mut found),
                _ => {}
            }
        }
        found
    }

    /// Finds the requests behind the entries that first appear in the save at index `save`.
    fn attribute_entries(&self, save: usize, saved: &Saved, pending: &mut Vec<usize>, found: &mut Proposals) {
        let group = self.first_peer(self.events[save].node);
        let entries = saved.new_entries();
        let entries = entries.map(|(index, (term, command))| (EntryId { index, term: *term }, command));
        let new = Vec::from_iter(
            entries.filter(|(id, command)| found.seen.insert((group, *id, (*command).clone()))),
        );
        let cause =
            self.index_of(self.origin(save).cause).filter(|cause| new.len() == 1 && pending.contains(cause));
        for (id, command) in new {
            let known = found.by_command.get(command).copied();
            let local = pending
                .iter()
                .copied()
                .filter(|&arrival| self.first_peer(self.events[arrival].node) == group);
            let candidates = local.filter(|&arrival| {
                known.is_none_or(|known| self.request_id(known) == self.request_id(arrival))
            });
            let arrival = cause.or_else(|| self.only_request_in(command, candidates));
            if let Some(arrival) = arrival {
                pending.retain(|&other| other != arrival);
                found.entries.insert(arrival, id);
                found.by_command.entry(command.clone()).or_insert(arrival);
            }
            // An ID is ambiguous if it recurs after a script has wiped the disk.
            found
                .by_entry
                .entry((group, id))
                .and_modify(|request| *request = None)
                .or_insert(arrival.or(known));
        }
    }

    /// The first of `arrivals` whose key and value are in `command`, unless those of another request are too.
    fn only_request_in(&self, command: &[u8], arrivals: impl Iterator<Item = usize>) -> Option<usize> {
        let mut matching =
            arrivals.filter_map(|arrival| Some((arrival, self.request_id(arrival)?))).filter(|&(_, id)| {
                let request = self.request(id);
                [request.key.as_deref(), request.action.written()]
                    .into_iter()
                    .flatten()
                    .all(|part| contains(command, part.as_bytes()))
            });
        let (first, id) = matching.next()?;
        matching.all(|(_, other)| other == id).then_some(first)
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

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    part.is_empty() || bytes.windows(part.len()).any(|window| window == part)
}
