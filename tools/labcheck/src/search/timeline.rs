//! Invocations and responses in chronological order. The search removes operations as it linearizes them.
//!
//! Read `engine.rs` first.

use crate::event::Event;

/// A doubly linked list, so that the most recently removed operation can be restored in place.
pub(super) struct Timeline {
    /// Entry 0 is the head. A link to it marks the end.
    links: Vec<Link>,
    /// Each operation's invocation and response entries; the latter is 0 if there is no response.
    entries: Vec<[u32; 2]>,
}

#[derive(Clone, Copy)]
struct Link {
    next: u32,
    previous: u32,
    event: Event,
}

impl Timeline {
    /// Takes each operation's invocation time and response time, if any.
    pub(super) fn new(intervals: impl ExactSizeIterator<Item = (u64, Option<u64>)>) -> Timeline {
        let mut entries = vec![[0; 2]; intervals.len()];
        let events = Event::in_order(intervals);
        let mut links = vec![Link { next: 1, previous: events.len() as u32, event: Event::invocation(0) }];
        for (index, &event) in events.iter().enumerate() {
            entries[event.op()][usize::from(!event.is_invocation())] = index as u32 + 1;
            links.push(Link { next: index as u32 + 2, previous: index as u32, event });
        }
        if let Some(last) = links.last_mut() {
            last.next = 0;
        }
        Timeline { links, entries }
    }

    /// The first entry, to be passed to [`after`](Timeline::after); 0 if there is none.
    pub(super) fn first(&self) -> u32 {
        self.links[0].next
    }

    /// Returns the event at `entry`, which must not be 0, and the next entry.
    pub(super) fn after(&self, entry: u32) -> (Event, u32) {
        let Link { next, event, .. } = self.links[entry as usize];
        (event, next)
    }

    /// Ranks an operation by its response time. Later responses rank higher, and a missing response ranks highest.
    pub(super) fn deadline(&self, op: u32) -> u32 {
        match self.entries[op as usize][1] {
            0 => u32::MAX,
            entry => entry,
        }
    }

    /// Ranks an operation's invocation among all events, as [`deadline`](Timeline::deadline) ranks its response.
    pub(super) fn invocation(&self, op: u32) -> u32 {
        self.entries[op as usize][0]
    }

    /// Removes an operation.
    pub(super) fn lift(&mut self, op: u32) {
        let [invocation, response] = self.entries[op as usize];
        self.unlink(invocation);
        if response != 0 {
            self.unlink(response);
        }
    }

    /// Restores the most recently removed operation.
    pub(super) fn unlift(&mut self, op: u32) {
        let [invocation, response] = self.entries[op as usize];
        if response != 0 {
            self.relink(response);
        }
        self.relink(invocation);
    }

    fn unlink(&mut self, entry: u32) {
        let Link { next, previous, .. } = self.links[entry as usize];
        self.links[previous as usize].next = next;
        self.links[next as usize].previous = previous;
    }

    fn relink(&mut self, entry: u32) {
        let Link { next, previous, .. } = self.links[entry as usize];
        self.links[previous as usize].next = entry;
        self.links[next as usize].previous = entry;
    }
}
