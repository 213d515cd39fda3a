//! The snapshots that servers took, installed and restarted from, reconstructed from a trace for reports.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use labrpc::NodeId;
use labtrace::{EventKind, Index, Line, Outline, Payload, Trace};

use super::ServiceChecks;
use crate::values::{has_value, shows_values};

/// The snapshot events of all servers.
pub struct SnapshotHistory<'a> {
    trace: &'a Trace,
    events: Vec<SnapshotEvent>,
}

#[derive(Clone, Copy)]
struct SnapshotEvent {
    /// Its position in the trace.
    place: usize,
    at: Duration,
    node: usize,
    /// The last index that the snapshot covers.
    index: Index,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Taken,
    Installed { from: usize },
    Restarted,
}

impl<'a> SnapshotHistory<'a> {
    /// Finds the snapshot events in a trace.
    pub fn of(trace: &'a Trace) -> SnapshotHistory<'a> {
        let (mut on_disk, mut senders, mut events) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
        for (place, event) in trace.events.iter().enumerate() {
            let (at, node) = (event.at, event.node);
            let mut add = |index, kind| events.push(SnapshotEvent { place, at, node, index, kind });
            match &event.deed {
                EventKind::Started(1) => _ = on_disk.insert(node, 0),
                EventKind::Started(_) => {
                    if let Some(&index) = on_disk.get(&node).filter(|&&index| index > 0) {
                        add(index, Kind::Restarted);
                    }
                }
                EventKind::Received { sent } => {
                    let sent = &trace.events[*sent];
                    if let Some(Payload::Request(request)) = sent.message().map(|message| &message.said)
                        && let Outline::Snapshot { covered, .. } = **request
                    {
                        senders.insert((node, covered.index), sent.node);
                    }
                }
                EventKind::Saved(saved) => {
                    let index = saved.covered.index;
                    // The beginning of a long trace is discarded, so the previous index may be unknown.
                    let is_new = on_disk.insert(node, index).is_some_and(|before| before < index);
                    if is_new && !senders.contains_key(&(node, index)) {
                        add(index, Kind::Taken);
                    }
                }
                EventKind::AppliedSnapshot(covered) => {
                    if let Some(&from) = senders.get(&(node, covered.index)) {
                        add(covered.index, Kind::Installed { from });
                    }
                }
                _ => {}
            }
        }
        SnapshotHistory { trace, events }
    }

    /// Describes the last snapshot that a server installed or restarted from during `span`.
    pub fn restored(&self, server: NodeId, span: Range<Duration>) -> Option<String> {
        let event = self.last_restore(server.0 as usize, span.end).filter(|event| event.at >= span.start)?;
        let (name, index, at) = (&self.trace.names[event.node], event.index, event.at.as_secs_f64());
        Some(match event.kind {
            Kind::Installed { from } => {
                format!(
                    "{name} installed {}'s snapshot of index {index} at {at:.3} s.",
                    self.trace.names[from]
                )
            }
            _ => format!("{name} restarted from its snapshot of index {index} at {at:.3} s."),
        })
    }

    /// Describes the first snapshot that covers a write but lacks its `value`. The write was acknowledged by `server`
    /// at the start of `span`, and its cluster, which `checks` observes, must keep the value until the end of `span`.
    pub fn lacking(
        &self,
        checks: &ServiceChecks,
        value: &str,
        server: NodeId,
        span: Range<Duration>,
    ) -> Option<String> {
        let blobs = checks.snapshots.blobs.borrow();
        let before = self.trace.events.iter().rev().skip_while(|event| event.at > span.start);
        let written =
            before.filter(|event| event.node == server.0 as usize).find_map(|event| match &event.deed {
                EventKind::Applied { index, command } if has_value(command, value) => Some(*index),
                _ => None,
            })?;
        let lacks = |event: &&SnapshotEvent| {
            event.kind == Kind::Taken
                && event.index >= written
                && blobs.get(&(event.at, event.node)).is_some_and(|blob| !has_value(blob, value))
        };
        let event = self.events.iter().take_while(|event| event.at < span.end).find(lacks)?;
        if !blobs.values().any(|blob| shows_values(blob)) {
            return None;
        }
        let text = format!(
            "{value:?} is in the log at index {written}, but not in the snapshot of index {} that {} took at \
             {:.3} s.",
            event.index,
            self.trace.names[event.node],
            event.at.as_secs_f64()
        );
        // The server may have lost the value earlier, when it loaded a snapshot.
        let node = NodeId(event.node as _);
        let is_relevant = self.last_restore(event.node, event.at).is_some_and(|last| last.index >= written);
        Some(match self.restored(node, Duration::ZERO..event.at).filter(|_| is_relevant) {
            Some(restored) => format!("{text}\n{restored}"),
            None => text,
        })
    }

    /// Timeline lines for each server, up to the given time: the last snapshot that it took, the last one that it
    /// loaded, and when the loaded snapshot was taken. Each line is paired with its position in the trace.
    pub fn lines(&self, servers: impl IntoIterator<Item = (NodeId, Duration)>) -> Vec<(usize, Line)> {
        let mut shown = BTreeMap::new();
        for (server, end) in servers {
            let node = server.0 as usize;
            let mut taken = self.events.iter().filter(|event| event.kind == Kind::Taken && event.at <= end);
            let restore = self.last_restore(node, end);
            let origin = restore.and_then(|restore| {
                let by = if let Kind::Installed { from } = restore.kind { from } else { node };
                taken.clone().rfind(|event| (event.node, event.index) == (by, restore.index))
            });
            let events = [origin, restore, taken.rfind(|event| event.node == node)];
            shown.extend(events.into_iter().flatten().map(|event| (event.place, self.line(event))));
        }
        shown.into_iter().collect()
    }

    fn last_restore(&self, node: usize, end: Duration) -> Option<&SnapshotEvent> {
        self.events.iter().rfind(|event| event.node == node && event.at <= end && event.kind != Kind::Taken)
    }

    fn line(&self, &SnapshotEvent { at, node, index, kind, .. }: &SnapshotEvent) -> Line {
        let what = match kind {
            Kind::Taken => format!("takes a snapshot of index {index}"),
            Kind::Installed { from } => {
                format!("installs {}'s snapshot of index {index}", self.trace.names[from])
            }
            Kind::Restarted => format!("starts from its snapshot of index {index}"),
        };
        Line { at, who: self.trace.names[node].clone(), what, end: String::new(), is_marked: false }
    }
}
