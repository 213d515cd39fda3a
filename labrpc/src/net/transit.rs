//! The messages in flight, for tests that intercept them.
//!
//! Normally a message belongs to the timer that delivers it, which is faster. With interception, the timer has only a
//! key into this table, and does nothing if the test has taken the message.

use std::cell::{Cell, RefCell};

use super::call_table::{HeldMessage, Packet};

/// What [`World::intercept`](crate::World::intercept) does to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Interception {
    /// Drops a message that is in flight or held.
    Drop,
    /// Holds a message that is in flight.
    Hold,
    /// Immediately delivers a message that is in flight or held.
    Deliver,
    /// Holds a copy of a message that is in flight. The original is not affected.
    Duplicate,
}

/// Which of a message and its duplicates an interception acts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Copies {
    All,
    InFlight,
    /// The one that was held last.
    Held,
}

/// The messages in flight with their keys, oldest first.
#[derive(Default)]
pub(super) struct Transit {
    packets: RefCell<Vec<(u64, Packet)>>,
    next_key: Cell<u64>,
}

impl Transit {
    pub(super) fn insert(&self, packet: Packet) -> u64 {
        let key = self.next_key.replace(self.next_key.get() + 1);
        self.packets.borrow_mut().push((key, packet));
        key
    }

    pub(super) fn remove(&self, key: u64) -> Option<Packet> {
        let mut packets = self.packets.borrow_mut();
        let place = packets.binary_search_by_key(&key, |(key, _)| *key).ok()?;
        Some(packets.remove(place).1)
    }

    pub(super) fn copy(&self, select: impl Fn(&HeldMessage) -> bool) -> Option<Packet> {
        self.packets
            .borrow()
            .iter()
            .map(|(_, packet)| packet)
            .find(|packet| select(&packet.as_held()))
            .cloned()
    }

    pub(super) fn take(&self, select: impl Fn(&HeldMessage) -> bool) -> Vec<Packet> {
        let mut packets = self.packets.borrow_mut();
        packets.extract_if(.., |(_, packet)| select(&packet.as_held())).map(|(_, packet)| packet).collect()
    }
}
