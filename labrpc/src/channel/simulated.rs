//! Channels inside a simulation.
//!
//! Every change to a channel wakes all threads that it might affect, and each rechecks its condition. Waking only one
//! is not enough: its node may crash before it runs.

use std::collections::VecDeque;
use std::sync::OnceLock;

use super::payload::Payload;
use super::{RecvTimeoutError, SendTimeoutError, TryRecvError, TrySendError};
use crate::kernel::{self, Kernel, Mode, WaitQueue, Waiting, Woken};
use crate::location::CallSite;
use crate::units::Nanos;

/// The state that both ends of a channel share.
pub(super) struct SimChannel {
    state: parking_lot::Mutex<State>,
    /// True if the capacity is 0. This never changes, so it can be read without the lock.
    is_rendezvous: bool,
    /// Threads waiting for capacity, or for their offer to be taken.
    senders: WaitQueue,
    /// Threads waiting for a message.
    receivers: WaitQueue,
    /// Called on the receiving thread, for each message.
    pub(super) observer: OnceLock<Observer>,
}

type Observer = Box<dyn Fn(&Payload) + Send + Sync>;

struct State {
    /// `None` means unbounded; 0 means a rendezvous channel.
    capacity: Option<usize>,
    messages: VecDeque<Message>,
    offers_made: u64,
    /// Counted only on a rendezvous channel.
    receivers_waiting: usize,
    sender_count: usize,
    receiver_count: usize,
}

struct Message {
    value: Payload,
    /// On a rendezvous channel, the offer's ID if its sender is waiting.
    offer: Option<u64>,
    /// The sender's line, cause and serial number, which become the receiver's provenance.
    at: CallSite,
    cause: Option<u32>,
    thread: u32,
}

impl Message {
    fn new(kernel: &Kernel, value: Payload, offer: Option<u64>, at: CallSite) -> Message {
        Message { value, offer, at, cause: kernel.provenance().cause, thread: kernel.running_serial() }
    }
}

impl State {
    fn has_room(&self) -> bool {
        self.capacity.is_none_or(|capacity| self.messages.len() < capacity)
    }

    /// Returns true if a send would not block.
    fn can_send(&self) -> bool {
        self.receiver_count == 0 || self.has_room() || self.meets_a_receiver()
    }

    /// Returns true if this is a rendezvous channel with more waiting receivers than messages.
    fn meets_a_receiver(&self) -> bool {
        self.receivers_waiting > self.messages.len()
    }

    fn can_receive(&self) -> bool {
        !self.messages.is_empty() || self.sender_count == 0
    }
}

impl SimChannel {
    /// Creates a channel with one sender and one receiver.
    pub(super) fn new(capacity: Option<usize>) -> SimChannel {
        SimChannel {
            state: parking_lot::Mutex::new(State {
                capacity,
                messages: VecDeque::new(),
                offers_made: 0,
                receivers_waiting: 0,
                sender_count: 1,
                receiver_count: 1,
            }),
            is_rendezvous: capacity == Some(0),
            senders: WaitQueue::new(),
            receivers: WaitQueue::new(),
            observer: OnceLock::new(),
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
        if self.is_rendezvous {
            return self.offer(kernel, value, deadline, at);
        }
        loop {
            {
                let mut state = self.state.lock();
                if state.receiver_count == 0 {
                    return Err(SendTimeoutError::Disconnected(value));
                }
                if state.has_room() {
                    state.messages.push_back(Message::new(kernel, value, None, at));
                    break;
                }
            }
            if self.senders.wait(kernel, Waiting::FullChannel, at, deadline) == Woken::TimedOut
                && !self.state.lock().can_send()
            {
                return Err(SendTimeoutError::Timeout(value));
            }
        }
        self.receivers.wake_all(kernel);
        Ok(())
    }

    /// Sends on a rendezvous channel: offers the message, and waits until a receiver takes it.
    fn offer(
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
            state.offers_made += 1;
            let number = state.offers_made;
            state.messages.push_back(Message::new(kernel, value, Some(number), at));
            number
        };
        // If the sender crashes, dropping this withdraws the message, so it is never received.
        let offer = Offer { channel: self, number };
        self.receivers.wake_all(kernel);
        while offer.is_open() {
            if self.state.lock().receiver_count == 0 {
                return offer.take_back().map_or(Ok(()), |value| Err(SendTimeoutError::Disconnected(value)));
            }
            if self.senders.wait(kernel, Waiting::FullChannel, at, deadline) == Woken::TimedOut {
                return offer.take_back().map_or(Ok(()), |value| Err(SendTimeoutError::Timeout(value)));
            }
        }
        Ok(())
    }

    pub(super) fn try_send(
        &self,
        kernel: &Kernel,
        value: Payload,
        at: CallSite,
    ) -> Result<(), TrySendError<Payload>> {
        if kernel.step(at) == Mode::Unwinding {
            return Err(TrySendError::Disconnected(value));
        }
        {
            let mut state = self.state.lock();
            if state.receiver_count == 0 {
                return Err(TrySendError::Disconnected(value));
            }
            if !state.can_send() {
                kernel.fall_behind();
                return Err(TrySendError::Full(value));
            }
            state.messages.push_back(Message::new(kernel, value, None, at));
        }
        self.receivers.wake_all(kernel);
        Ok(())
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
        loop {
            match self.take(kernel) {
                Ok(value) => return Ok(value),
                Err(TryRecvError::Disconnected) => return Err(RecvTimeoutError::Disconnected),
                Err(TryRecvError::Empty) => {}
            }
            let waiting = WaitingReceiver::new(self);
            let woken = self.receivers.wait(kernel, Waiting::Message, at, deadline);
            drop(waiting);
            if woken == Woken::TimedOut {
                return self.take(kernel).map_err(|_| RecvTimeoutError::Timeout);
            }
        }
    }

    pub(super) fn try_recv(&self, kernel: &Kernel, at: CallSite) -> Result<Payload, TryRecvError> {
        if kernel.step(at) == Mode::Unwinding {
            return Err(TryRecvError::Disconnected);
        }
        self.take(kernel).inspect_err(|_| kernel.fall_behind())
    }

    #[inline]
    fn take(&self, kernel: &Kernel) -> Result<Payload, TryRecvError> {
        let message = {
            let mut state = self.state.lock();
            match state.messages.pop_front() {
                Some(message) => message,
                None if state.sender_count == 0 => return Err(TryRecvError::Disconnected),
                None => return Err(TryRecvError::Empty),
            }
        };
        self.senders.wake_all(kernel);
        kernel.update_provenance(|own| {
            (own.sender, own.cause, own.sending_thread) = (Some(message.at), message.cause, message.thread)
        });
        if let Some(observer) = self.observer.get() {
            observer(&message.value);
        }
        Ok(message.value)
    }

    pub(super) fn len(&self) -> usize {
        self.state.lock().messages.len()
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
        let last = state.sender_count == 0;
        drop(state);
        wake_if(last, &self.receivers);
    }

    /// Removes a receiver. Removing the last one drops the buffered messages, which can no longer be received. This
    /// matters when the receiver's node has crashed, because a message may hold a sender's lock.
    pub(super) fn drop_receiver(&self) {
        let mut state = self.state.lock();
        state.receiver_count -= 1;
        let last = state.receiver_count == 0;
        let mut unwanted = VecDeque::new();
        if last && !state.messages.is_empty() {
            let messages = std::mem::take(&mut state.messages).into_iter();
            (unwanted, state.messages) = messages.partition(|message| message.offer.is_none());
        }
        drop(state);
        wake_if(last, &self.senders);
        drop(unwanted);
    }
}

fn wake_if(condition: bool, queue: &WaitQueue) {
    if condition
        && queue.is_occupied()
        && let Some(kernel) = kernel::current()
    {
        queue.wake_all(&kernel);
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
        state.messages.iter().any(|message| message.offer == Some(self.number))
    }

    fn take_back(&self) -> Option<Payload> {
        let mut state = self.channel.state.lock();
        let index = state.messages.iter().position(|message| message.offer == Some(self.number))?;
        state.messages.remove(index).map(|message| message.value)
    }
}

impl Drop for Offer<'_> {
    fn drop(&mut self) {
        // The value's destructor must not run while the channel is locked.
        drop(self.take_back());
    }
}

/// A guard that counts a thread as a waiting receiver until it is dropped.
struct WaitingReceiver<'a> {
    channel: &'a SimChannel,
}

impl<'a> WaitingReceiver<'a> {
    /// Returns `None` unless the channel is a rendezvous channel, since no other sender depends on the count.
    #[inline]
    fn new(channel: &'a SimChannel) -> Option<WaitingReceiver<'a>> {
        channel.is_rendezvous.then(|| {
            channel.state.lock().receivers_waiting += 1;
            WaitingReceiver { channel }
        })
    }
}

impl Drop for WaitingReceiver<'_> {
    fn drop(&mut self) {
        self.channel.state.lock().receivers_waiting -= 1;
    }
}

/// A type-erased channel end, for [`super::Select`].
pub(super) trait Watchable {
    fn queue(&self) -> &WaitQueue;
    fn is_ready(&self) -> bool;
    /// Registers a thread as waiting at this end until the token is dropped.
    fn expect(&self) -> Option<Box<dyn Token + '_>>;
}

/// A guard whose effect lasts until it is dropped.
pub(super) trait Token {}

impl Token for WaitingReceiver<'_> {}

/// The sending end, for [`super::Select`].
pub(super) struct SendEnd<'a>(pub(super) &'a SimChannel);

/// The receiving end, for [`super::Select`].
pub(super) struct ReceiveEnd<'a>(pub(super) &'a SimChannel);

impl Watchable for SendEnd<'_> {
    fn queue(&self) -> &WaitQueue {
        &self.0.senders
    }

    fn is_ready(&self) -> bool {
        self.0.state.lock().can_send()
    }

    fn expect(&self) -> Option<Box<dyn Token + '_>> {
        None
    }
}

impl Watchable for ReceiveEnd<'_> {
    fn queue(&self) -> &WaitQueue {
        &self.0.receivers
    }

    fn is_ready(&self) -> bool {
        self.0.state.lock().can_receive()
    }

    fn expect(&self) -> Option<Box<dyn Token + '_>> {
        Some(Box::new(WaitingReceiver::new(self.0)?))
    }
}
