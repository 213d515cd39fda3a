//! The table of pending calls, and the messages in flight.

use std::mem;
use std::rc::Rc;

use crate::ids::{Incarnation, NodeId};
use crate::kernel::ThreadId;
use crate::message::{Body, Leg, Message};

/// Identifies a call by its slot in the table and its serial number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CallId {
    slot: usize,
    pub(super) number: u64,
}

/// A call whose caller is still waiting.
pub(super) struct Call {
    pub(super) number: u64,
    pub(super) caller: ThreadId,
    pub(super) from: Incarnation,
    pub(super) to: NodeId,
    /// Number of copies of the request or the reply that can still complete the call.
    pub(super) open: u32,
    /// Number of those copies that are requests currently being handled.
    pub(super) handled: u32,
    pub(super) outcome: Outcome,
}

/// The status of a call.
#[derive(Default)]
pub(super) enum Outcome {
    /// A reply can still arrive.
    #[default]
    Pending,
    /// The first reply to arrive.
    Answered(Packet),
    /// No reply will ever arrive.
    Unanswered,
}

/// All calls whose callers are still waiting.
#[derive(Default)]
pub(super) struct CallTable {
    slots: Vec<Option<Call>>,
    free: Vec<usize>,
    made: u64,
    deliveries: u64,
}

/// One copy of a message in flight.
#[derive(Clone)]
pub(crate) struct Packet {
    pub(super) call: CallId,
    pub(super) leg: Leg,
    pub(super) kind: &'static str,
    pub(super) from: Incarnation,
    pub(super) to: NodeId,
    pub(crate) bytes: Rc<[u8]>,
    /// 0 until a request is delivered; see [`Message::delivery`].
    pub(super) delivery: u64,
}

/// A message that the network holds because of a rule with [`Effect::Hold`](crate::Effect::Hold).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldMessage {
    /// The ID of its call.
    pub call: u64,
    /// Whether this is the request or the reply.
    pub leg: Leg,
    /// The request's kind, which its reply shares.
    pub kind: &'static str,
    /// The sender.
    pub from: Incarnation,
    /// The receiver.
    pub to: NodeId,
}

impl CallTable {
    pub(super) fn insert(&mut self, caller: ThreadId, from: Incarnation, to: NodeId) -> CallId {
        self.made += 1;
        let number = self.made;
        let call = Some(Call { number, caller, from, to, open: 1, handled: 0, outcome: Outcome::Pending });
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slots[slot] = call;
                slot
            }
            None => {
                self.slots.push(call);
                self.slots.len() - 1
            }
        };
        CallId { slot, number }
    }

    pub(super) fn get_mut(&mut self, id: CallId) -> Option<&mut Call> {
        self.slots[id.slot].as_mut().filter(|call| call.number == id.number)
    }

    /// Returns the call if it is still pending.
    pub(super) fn pending(&mut self, id: CallId) -> Option<&mut Call> {
        self.get_mut(id).filter(|call| matches!(call.outcome, Outcome::Pending))
    }

    /// Takes the outcome of a call, if it has one.
    pub(super) fn take_outcome(&mut self, id: CallId) -> Outcome {
        self.get_mut(id).map(|call| mem::take(&mut call.outcome)).unwrap_or_default()
    }

    pub(super) fn remove(&mut self, id: CallId) -> Option<Call> {
        self.get_mut(id)?;
        self.free.push(id.slot);
        self.slots[id.slot].take()
    }

    /// Allocates and returns the next delivery ID.
    pub(super) fn count_delivery(&mut self) -> u64 {
        self.deliveries += 1;
        self.deliveries
    }

    /// Returns the number of calls made so far, which is also the latest call's ID.
    pub(super) fn made(&self) -> u64 {
        self.made
    }

    /// Returns the ID of the oldest pending call.
    pub(super) fn oldest(&self) -> Option<u64> {
        self.slots.iter().flatten().map(|call| call.number).min()
    }

    /// Removes the calls whose callers ran on `node`.
    pub(super) fn forget_callers_on(&mut self, node: NodeId) {
        for (slot, call) in self.slots.iter_mut().enumerate() {
            if call.take_if(|call| call.from.node == node).is_some() {
                self.free.push(slot);
            }
        }
    }

    /// Records that the handlers running on `node` will never reply. Returns the calls that can no longer receive a
    /// reply, along with their callers' nodes.
    pub(super) fn lose_handlers_of(&mut self, node: NodeId) -> Vec<(CallId, NodeId)> {
        let mut orphaned = Vec::new();
        for (slot, call) in self.slots.iter_mut().enumerate() {
            let Some(call) = call.as_mut().filter(|call| call.to == node && call.handled > 0) else {
                continue;
            };
            call.open -= call.handled;
            call.handled = 0;
            if call.open == 0 {
                orphaned.push((CallId { slot, number: call.number }, call.from.node));
            }
        }
        orphaned
    }
}

impl Packet {
    pub(super) fn as_message<'a>(&'a self, body: Option<&'a dyn Body>) -> Message<'a> {
        let Packet { call, leg, kind, from, to, bytes, delivery } = self;
        Message { call: call.number, leg: *leg, kind, from: *from, to: *to, bytes, body, delivery: *delivery }
    }

    pub(super) fn as_held(&self) -> HeldMessage {
        let Packet { call, leg, kind, from, to, .. } = *self;
        HeldMessage { call: call.number, leg, kind, from, to }
    }
}
