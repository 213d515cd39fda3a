//! What a simulated channel holds: messages, and places reserved for them.
//!
//! A select chooses a send before it has the message, and the code that computes the message may block or crash. So it
//! sends a reserved slot in its place. As in crossbeam, a receiver that takes this slot waits until it is filled.

use std::sync::Arc;

use parking_lot::Mutex;

use super::{SimChannel, wake_all};
use crate::channel::payload::Payload;
use crate::kernel::{Kernel, WaitQueue, Waiting};
use crate::location::CallSite;

pub(super) enum Slot {
    Filled(Message),
    Reserved(Arc<Transfer>),
}

pub(super) struct Message {
    pub(super) value: Payload,
    /// On a rendezvous channel, the offer's ID if its sender is waiting.
    offer: Option<u64>,
    /// The sender's line, cause and serial number, which become the receiver's provenance.
    pub(super) at: CallSite,
    pub(super) cause: Option<u32>,
    pub(super) thread: u32,
}

impl Message {
    fn new(kernel: &Kernel, value: Payload, offer: Option<u64>, at: CallSite) -> Message {
        Message { value, offer, at, cause: kernel.provenance().cause, thread: kernel.running_serial() }
    }
}

impl Slot {
    pub(super) fn filled(kernel: &Kernel, value: Payload, offer: Option<u64>, at: CallSite) -> Slot {
        Slot::Filled(Message::new(kernel, value, offer, at))
    }

    pub(super) fn offer(&self) -> Option<u64> {
        match self {
            Slot::Filled(message) => message.offer,
            Slot::Reserved(_) => None,
        }
    }

    /// Waits for the message. Returns `None` if the sender has crashed without filling the slot.
    #[inline]
    pub(super) fn into_message(self, kernel: &Kernel, at: CallSite) -> Option<Message> {
        match self {
            Slot::Filled(message) => Some(message),
            Slot::Reserved(transfer) => transfer.wait(kernel, at),
        }
    }
}

/// What the sender and the receiver of a reserved slot share.
#[derive(Default)]
pub(super) struct Transfer {
    /// `None` until the reservation ends; then the message, if it was sent.
    outcome: Mutex<Option<Option<Message>>>,
    receiver: WaitQueue,
}

impl Transfer {
    #[cold]
    fn wait(&self, kernel: &Kernel, at: CallSite) -> Option<Message> {
        loop {
            if let Some(outcome) = self.outcome.lock().take() {
                return outcome;
            }
            self.receiver.wait(kernel, Waiting::Message, at, None);
        }
    }
}

/// The sender's side of a reserved slot. Dropping it cancels the send.
pub(in crate::channel) struct Reservation<'a> {
    channel: &'a SimChannel,
    transfer: Arc<Transfer>,
    message: Option<Message>,
}

impl<'a> Reservation<'a> {
    pub(super) fn new(channel: &'a SimChannel, transfer: Arc<Transfer>) -> Reservation<'a> {
        Reservation { channel, transfer, message: None }
    }

    pub(in crate::channel) fn fill(mut self, kernel: &Kernel, value: Payload, at: CallSite) {
        self.message = Some(Message::new(kernel, value, None, at));
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        if self.message.is_none() {
            let is_own =
                |slot: &Slot| matches!(slot, Slot::Reserved(other) if Arc::ptr_eq(other, &self.transfer));
            self.channel.state.lock().slots.retain(|slot| !is_own(slot));
            wake_all(&self.channel.senders);
        }
        *self.transfer.outcome.lock() = Some(self.message.take());
        wake_all(&self.transfer.receiver);
    }
}
