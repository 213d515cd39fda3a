//! Channels inside a simulation.
//!
//! Every change to a channel's buffer wakes all threads that it might affect, and each rechecks its condition. Waking
//! only one is not enough: its node may crash before it runs.

mod rendezvous;
mod slot;

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use self::rendezvous::Waiter;
pub(super) use self::rendezvous::{Claim, Registration, Role};
pub(super) use self::slot::Reservation;
use self::slot::{Slot, Transfer};
use super::payload::Payload;
use super::{RecvTimeoutError, SendTimeoutError, TryRecvError, TrySendError};
use crate::kernel::{self, Kernel, Mode, WaitQueue, Waiting, Woken};
use crate::location::CallSite;
use crate::units::Nanos;
use crate::warning::WarningKind;

/// The state that both ends of a channel share.
pub(super) struct SimChannel {
    state: parking_lot::Mutex<State>,
    /// `None` means unbounded; 0 means a rendezvous channel.
    pub(super) capacity: Option<usize>,
    /// Threads waiting for capacity, or for their offer to be taken.
    senders: WaitQueue,
    /// On a rendezvous channel, the selects that wait for a receiver.
    selecting_senders: WaitQueue,
    /// Threads waiting for a message.
    receivers: WaitQueue,
    /// Called on the receiving thread, for each message.
    pub(super) observer: OnceLock<Observer>,
}

type Observer = Box<dyn Fn(&Payload) + Send + Sync>;

struct State {
    slots: VecDeque<Slot>,
    offers_made: u64,
    /// Empty unless this is a rendezvous channel.
    waiters: Vec<Waiter>,
    sender_count: usize,
    receiver_count: usize,
}

impl SimChannel {
    /// Creates a channel with one sender and one receiver.
    pub(super) fn new(capacity: Option<usize>) -> SimChannel {
        SimChannel {
            state: parking_lot::Mutex::new(State {
                slots: VecDeque::new(),
                offers_made: 0,
                waiters: Vec::new(),
                sender_count: 1,
                receiver_count: 1,
            }),
            capacity,
            senders: WaitQueue::new(),
            selecting_senders: WaitQueue::new(),
            receivers: WaitQueue::new(),
            observer: OnceLock::new(),
        }
    }

    fn is_rendezvous(&self) -> bool {
        self.capacity == Some(0)
    }

    fn has_room(&self, state: &State) -> bool {
        self.capacity.is_none_or(|capacity| state.slots.len() < capacity)
    }

    /// Returns true if a send would not block.
    pub(super) fn can_send(&self, kernel: &Kernel) -> bool {
        let state = self.state.lock();
        state.receiver_count == 0 || self.has_room(&state) || state.free_receiver(kernel).is_some()
    }

    /// Like [`SimChannel::can_send`], but a thread in `Select::ready` counts as a receiver, with a warning. It does not
    /// in crossbeam, but solutions that rely on it keep their points.
    pub(super) fn can_send_leniently(&self, kernel: &Kernel, at: CallSite) -> bool {
        if self.can_send(kernel) {
            return true;
        }
        let Some(receiver) = self.state.lock().ready_receiver(kernel) else { return false };
        kernel.warn(WarningKind::ReadyIsNoReceiver, at, receiver);
        true
    }

    /// Returns true if a receive would not wait for a sender to come.
    pub(super) fn can_receive(&self, kernel: &Kernel) -> bool {
        let state = self.state.lock();
        !state.slots.is_empty()
            || state.sender_count == 0
            || state.blocked(kernel, Role::SelectSend).is_some()
    }

    /// The queue in which a thread with this role waits.
    pub(super) fn queue(&self, role: Role) -> &WaitQueue {
        match role {
            Role::Receive | Role::SelectReceive | Role::ReadyToReceive => &self.receivers,
            Role::SelectSend | Role::ReadyToSend if self.is_rendezvous() => &self.selecting_senders,
            Role::SelectSend | Role::ReadyToSend => &self.senders,
        }
    }

    pub(super) fn send(
        &self,
        kernel: &Kernel,
        value: Payload,
        deadline: Option<Nanos>,
        at: CallSite,
    ) -> Result<(), SendTimeoutError<Payload>> {
        if kernel.step(at) == Mode::Unwinding {
            return Err(SendTimeoutError::Disconnected(value));
        }
        if self.is_rendezvous() {
            return self.offer(kernel, value, deadline, at);
        }
        loop {
            {
                let mut state = self.state.lock();
                if state.receiver_count == 0 {
                    return Err(SendTimeoutError::Disconnected(value));
                }
                if self.has_room(&state) {
                    state.slots.push_back(Slot::filled(kernel, value, None, at));
                    break;
                }
            }
            if self.senders.wait(kernel, Waiting::FullChannel, at, deadline) == Woken::TimedOut
                && !self.can_send(kernel)
            {
                return Err(SendTimeoutError::Timeout(value));
            }
        }
        self.receivers.wake_all(kernel);
        Ok(())
    }

    pub(super) fn try_send(
        &self,
        kernel: &Kernel,
        value: Payload,
        at: CallSite,
    ) -> Result<(), TrySendError<Payload>> {
        if kernel.step(at) == Mode::Unwinding || self.state.lock().receiver_count == 0 {
            return Err(TrySendError::Disconnected(value));
        }
        if !self.can_send_leniently(kernel, at) {
            kernel.fall_behind();
            return Err(TrySendError::Full(value));
        }
        self.deliver(kernel, Slot::filled(kernel, value, None, at));
        Ok(())
    }

    /// Begins a send that [would not block](SimChannel::can_send). Returns `None` if all receivers have been dropped.
    pub(super) fn reserve(&self, kernel: &Kernel) -> Option<Reservation<'_>> {
        if self.state.lock().receiver_count == 0 {
            return None;
        }
        let transfer = Arc::new(Transfer::default());
        self.deliver(kernel, Slot::Reserved(transfer.clone()));
        Some(Reservation::new(self, transfer))
    }

    fn deliver(&self, kernel: &Kernel, slot: Slot) {
        let mut state = self.state.lock();
        match state.free_receiver(kernel) {
            Some(receiver) => state.claim(kernel, receiver, slot),
            None => {
                state.slots.push_back(slot);
                self.receivers.wake_all(kernel);
            }
        }
    }

    pub(super) fn recv(
        &self,
        kernel: &Kernel,
        deadline: Option<Nanos>,
        at: CallSite,
    ) -> Result<Payload, RecvTimeoutError> {
        if kernel.step(at) == Mode::Unwinding {
            return Err(RecvTimeoutError::Disconnected);
        }
        let mut woken = Woken::Notified;
        loop {
            match self.take(kernel, at) {
                Ok(value) => return Ok(value),
                Err(_) if woken == Woken::TimedOut => return Err(RecvTimeoutError::Timeout),
                Err(TryRecvError::Disconnected) => return Err(RecvTimeoutError::Disconnected),
                Err(TryRecvError::Empty) => {}
            }
            let registration = self.register(kernel, Role::Receive, at);
            woken = self.receivers.wait(kernel, Waiting::Message, at, deadline);
            if let Some(Claim::Receive(delivery)) = registration.and_then(Registration::end)
                && let Some(value) = delivery.receive(kernel, at)
            {
                return Ok(value);
            }
        }
    }

    pub(super) fn try_recv(&self, kernel: &Kernel, at: CallSite) -> Result<Payload, TryRecvError> {
        if kernel.step(at) == Mode::Unwinding {
            return Err(TryRecvError::Disconnected);
        }
        self.take(kernel, at).inspect_err(|_| kernel.fall_behind())
    }

    /// Receives the next message, if a sender has begun to send it.
    #[inline]
    pub(super) fn take(&self, kernel: &Kernel, at: CallSite) -> Result<Payload, TryRecvError> {
        loop {
            let slot = {
                let mut state = self.state.lock();
                match state.slots.pop_front() {
                    Some(slot) => slot,
                    None if state.sender_count == 0 => return Err(TryRecvError::Disconnected),
                    None => match state.blocked(kernel, Role::SelectSend) {
                        Some(select) => state.claim_sender(kernel, select),
                        None => return Err(TryRecvError::Empty),
                    },
                }
            };
            self.senders.wake_all(kernel);
            if let Some(value) = self.receive(kernel, slot, at) {
                return Ok(value);
            }
        }
    }

    #[inline]
    fn receive(&self, kernel: &Kernel, slot: Slot, at: CallSite) -> Option<Payload> {
        let message = slot.into_message(kernel, at)?;
        kernel.update_provenance(|own| {
            (own.sender, own.cause, own.sending_thread) = (Some(message.at), message.cause, message.thread)
        });
        if let Some(observer) = self.observer.get() {
            observer(&message.value);
        }
        Some(message.value)
    }

    pub(super) fn len(&self) -> usize {
        if self.is_rendezvous() { 0 } else { self.state.lock().slots.len() }
    }

    pub(super) fn add_sender(&self) {
        self.state.lock().sender_count += 1;
    }

    pub(super) fn add_receiver(&self) {
        self.state.lock().receiver_count += 1;
    }

    pub(super) fn drop_sender(&self) {
        let mut state = self.state.lock();
        state.sender_count -= 1;
        if state.sender_count == 0 {
            wake_all(&self.receivers);
        }
    }

    /// Removes a receiver. Removing the last one drops the buffered messages, which can no longer be received. This
    /// matters when the receiver's node has crashed, because a message may hold a sender's lock.
    pub(super) fn drop_receiver(&self) {
        let mut state = self.state.lock();
        state.receiver_count -= 1;
        if state.receiver_count > 0 {
            return;
        }
        let mut unwanted = VecDeque::new();
        if !state.slots.is_empty() {
            let slots = std::mem::take(&mut state.slots).into_iter();
            (unwanted, state.slots) = slots.partition(|slot| slot.offer().is_none());
        }
        drop(state);
        wake_all(&self.senders);
        wake_all(&self.selecting_senders);
        drop(unwanted);
    }
}

/// Wakes a queue from a destructor, which may run after the simulation has ended.
fn wake_all(queue: &WaitQueue) {
    if queue.is_occupied()
        && let Some(kernel) = kernel::current()
    {
        queue.wake_all(&kernel);
    }
}
