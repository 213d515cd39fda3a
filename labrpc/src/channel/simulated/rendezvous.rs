//! How two threads meet on a simulated channel of capacity 0.
//!
//! A blocking send leaves an [`Offer`] in the channel, for any receiver. Every other waiting thread is listed as a
//! [`Waiter`]. Its partner *claims* it, by giving it a slot and waking it. A select can be claimed only while it is
//! blocked, so it is claimed once, however many channels it waits on.

use std::sync::Arc;

use super::slot::{Reservation, Slot, Transfer};
use super::{SimChannel, State};
use crate::channel::SendTimeoutError;
use crate::channel::payload::Payload;
use crate::kernel::{Kernel, ThreadId, Waiting, Woken};
use crate::location::CallSite;
use crate::units::Nanos;

/// How a thread waits on a channel.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::channel) enum Role {
    /// In `recv`.
    Receive,
    /// In a select, which will complete the operation.
    SelectReceive,
    SelectSend,
    /// In `Select::ready`, which promises nothing.
    ReadyToReceive,
    ReadyToSend,
}

pub(super) struct Waiter {
    thread: ThreadId,
    role: Role,
    at: CallSite,
    /// Set by the thread that claims this one.
    slot: Option<Slot>,
}

impl State {
    /// The index of the waiter with this role that has been blocked longest.
    #[inline]
    pub(super) fn blocked(&self, kernel: &Kernel, role: Role) -> Option<usize> {
        self.waiters.iter().position(|waiter| waiter.role == role && kernel.is_blocked(waiter.thread))
    }

    /// The index of a waiter that a sender can claim.
    pub(super) fn free_receiver(&self, kernel: &Kernel) -> Option<usize> {
        self.blocked(kernel, Role::SelectReceive).or_else(|| self.unserved(kernel, &[Role::Receive]))
    }

    /// The line of a thread in `Select::ready` for which the channel has no message yet.
    pub(super) fn ready_receiver(&self, kernel: &Kernel) -> Option<CallSite> {
        self.unserved(kernel, &[Role::Receive, Role::ReadyToReceive])?;
        self.waiters.iter().find(|waiter| waiter.role == Role::ReadyToReceive).map(|waiter| waiter.at)
    }

    /// The first unclaimed waiter with one of these roles, after those that will take the channel's messages.
    fn unserved(&self, kernel: &Kernel, roles: &[Role]) -> Option<usize> {
        let is_unclaimed = |&index: &usize| {
            let waiter = &self.waiters[index];
            roles.contains(&waiter.role) && waiter.slot.is_none() && kernel.is_alive(waiter.thread)
        };
        (0..self.waiters.len()).filter(is_unclaimed).nth(self.slots.len())
    }

    pub(super) fn claim(&mut self, kernel: &Kernel, waiter: usize, slot: Slot) {
        self.waiters[waiter].slot = Some(slot);
        kernel.wake(self.waiters[waiter].thread);
    }

    /// Claims a select that waits to send, and returns the slot that it will fill.
    #[cold]
    pub(super) fn claim_sender(&mut self, kernel: &Kernel, waiter: usize) -> Slot {
        let transfer = Arc::new(Transfer::default());
        self.claim(kernel, waiter, Slot::Reserved(transfer.clone()));
        Slot::Reserved(transfer)
    }
}

impl SimChannel {
    /// Sends on a rendezvous channel: offers the message, and waits until a receiver takes it.
    pub(super) fn offer(
        &self,
        kernel: &Kernel,
        value: Payload,
        deadline: Option<Nanos>,
        at: CallSite,
    ) -> Result<(), SendTimeoutError<Payload>> {
        let number = {
            let mut state = self.state.lock();
            if state.receiver_count == 0 {
                return Err(SendTimeoutError::Disconnected(value));
            }
            if let Some(select) = state.blocked(kernel, Role::SelectReceive) {
                state.claim(kernel, select, Slot::filled(kernel, value, None, at));
                return Ok(());
            }
            state.offers_made += 1;
            let number = state.offers_made;
            state.slots.push_back(Slot::filled(kernel, value, Some(number), at));
            number
        };
        // If the sender crashes, dropping this withdraws the message, so it is never received.
        let offer = Offer { channel: self, number };
        self.receivers.wake_all(kernel);
        while offer.is_open() {
            if self.state.lock().receiver_count == 0 {
                return offer.take_back().map_or(Ok(()), |value| Err(SendTimeoutError::Disconnected(value)));
            }
            if self.senders.wait(kernel, Waiting::FullChannel, at, deadline) == Woken::TimedOut
                && let Some(value) = offer.take_back()
            {
                // A receiver that was waiting in time gets the message, even if it has not run yet.
                let mut state = self.state.lock();
                let Some(receiver) = state.free_receiver(kernel) else {
                    return Err(SendTimeoutError::Timeout(value));
                };
                state.claim(kernel, receiver, Slot::filled(kernel, value, None, at));
            }
        }
        Ok(())
    }

    /// Lists the running thread as a waiter, and wakes the threads that may proceed because of that. Returns `None`
    /// unless this is a rendezvous channel.
    #[inline]
    pub(in crate::channel) fn register(
        &self,
        kernel: &Kernel,
        role: Role,
        at: CallSite,
    ) -> Option<Registration<'_>> {
        if !self.is_rendezvous() {
            return None;
        }
        match role {
            Role::Receive | Role::SelectReceive => self.selecting_senders.wake_all(kernel),
            Role::SelectSend => self.receivers.wake_all(kernel),
            Role::ReadyToReceive | Role::ReadyToSend => {}
        }
        let thread = kernel.me();
        self.state.lock().waiters.push(Waiter { thread, role, at, slot: None });
        Some(Registration { channel: self, thread, role })
    }
}

/// Keeps a thread listed as a [`Waiter`] until it is dropped.
pub(in crate::channel) struct Registration<'a> {
    channel: &'a SimChannel,
    thread: ThreadId,
    role: Role,
}

/// What a waiter gets when it is claimed.
pub(in crate::channel) enum Claim<'a> {
    Receive(Delivery<'a>),
    Send(Reservation<'a>),
}

/// A slot that was handed to a receiver.
pub(in crate::channel) struct Delivery<'a>(&'a SimChannel, Slot);

impl Delivery<'_> {
    /// Waits for the message. Returns `None` if the sender has crashed instead.
    pub(in crate::channel) fn receive(self, kernel: &Kernel, at: CallSite) -> Option<Payload> {
        self.0.receive(kernel, self.1, at)
    }
}

impl<'a> Registration<'a> {
    #[inline]
    pub(in crate::channel) fn end(self) -> Option<Claim<'a>> {
        std::mem::ManuallyDrop::new(self).remove()
    }

    fn remove(&self) -> Option<Claim<'a>> {
        let mut state = self.channel.state.lock();
        let is_own = |waiter: &Waiter| waiter.thread == self.thread && waiter.role == self.role;
        let index = state.waiters.iter().position(is_own)?;
        Some(match state.waiters.remove(index).slot? {
            Slot::Reserved(transfer) if self.role == Role::SelectSend => {
                Claim::Send(Reservation::new(self.channel, transfer))
            }
            slot => Claim::Receive(Delivery(self.channel, slot)),
        })
    }
}

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        // A sender that crashes after it was claimed cancels its reservation here.
        drop(self.remove());
    }
}

/// A message offered on a rendezvous channel. Dropping this withdraws the message if it has not been received.
struct Offer<'a> {
    channel: &'a SimChannel,
    number: u64,
}

impl Offer<'_> {
    fn is_open(&self) -> bool {
        let state = self.channel.state.lock();
        state.slots.iter().any(|slot| slot.offer() == Some(self.number))
    }

    fn take_back(&self) -> Option<Payload> {
        let mut state = self.channel.state.lock();
        let index = state.slots.iter().position(|slot| slot.offer() == Some(self.number))?;
        match state.slots.remove(index)? {
            Slot::Filled(message) => Some(message.value),
            Slot::Reserved(_) => None,
        }
    }
}

impl Drop for Offer<'_> {
    fn drop(&mut self) {
        // The value's destructor must not run while the channel is locked.
        drop(self.take_back());
    }
}
