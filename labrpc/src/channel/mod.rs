//! Channels that replace `std::sync::mpsc`.
//!
//! They work like crossbeam's: you can clone both ends, and each message is received once. A channel created inside a
//! simulation (`simulated.rs`) can only be used there; one created outside is a crossbeam channel. To wait on several
//! channels, use [`Select`].

mod select;
mod simulated;

use std::fmt::{self, Debug};
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

pub use crossbeam_channel::{
    RecvError, RecvTimeoutError, SendError, SendTimeoutError, TryRecvError, TrySendError,
};

pub use self::select::{ReadyTimeoutError, Select, TryReadyError};
use self::simulated::SimChannel;
use crate::current::Current;
use crate::kernel::{self, Kernel};
use crate::location::CallSite;
use crate::real_clock;

/// Creates a channel that buffers at most `capacity` messages. Sends block while it is full.
///
/// With capacity 0 it is a rendezvous channel: a send blocks until its message is received.
pub fn bounded<T>(capacity: usize) -> (Sender<T>, Receiver<T>) {
    match kernel::current() {
        None => real(crossbeam_channel::bounded(capacity)),
        Some(_) => simulated(Some(capacity)),
    }
}

/// Creates a channel of unlimited capacity. Sends never block.
pub fn unbounded<T>() -> (Sender<T>, Receiver<T>) {
    match kernel::current() {
        None => real(crossbeam_channel::unbounded()),
        Some(_) => simulated(None),
    }
}

fn real<T>(
    (sender, receiver): (crossbeam_channel::Sender<T>, crossbeam_channel::Receiver<T>),
) -> (Sender<T>, Receiver<T>) {
    (Sender(SenderKind::Real(sender)), Receiver(ReceiverKind::Real(receiver)))
}

fn simulated<T>(capacity: Option<usize>) -> (Sender<T>, Receiver<T>) {
    let channel = Arc::new(SimChannel::new(capacity));
    (Sender(SenderKind::Simulated(channel.clone())), Receiver(ReceiverKind::Simulated(channel)))
}

/// The sending end of a channel.
pub struct Sender<T>(SenderKind<T>);

enum SenderKind<T> {
    Real(crossbeam_channel::Sender<T>),
    Simulated(Arc<SimChannel<T>>),
}

/// The receiving end of a channel.
pub struct Receiver<T>(ReceiverKind<T>);

enum ReceiverKind<T> {
    Real(crossbeam_channel::Receiver<T>),
    Simulated(Arc<SimChannel<T>>),
}

/// Returns the kernel of the running simulation.
fn kernel_here() -> Current<Kernel> {
    kernel::current().expect("a channel created inside a simulation can only be used there")
}

impl<T> Sender<T> {
    /// Sends a message. Blocks while the channel is full or, on a rendezvous channel, until the message is received.
    ///
    /// # Errors
    ///
    /// If all receivers have been dropped. The error contains the message.
    #[track_caller]
    pub fn send(&self, message: T) -> Result<(), SendError<T>> {
        match &self.0 {
            SenderKind::Real(sender) => sender.send(message),
            SenderKind::Simulated(channel) => channel
                .send(&kernel_here(), message, None, Location::caller())
                .map_err(|error| SendError(error.into_inner())),
        }
    }

    /// Attempts to send a message without blocking.
    ///
    /// # Errors
    ///
    /// If the channel is full, no receiver is waiting on a rendezvous channel, or all receivers have been dropped.
    /// The error contains the message.
    #[track_caller]
    pub fn try_send(&self, message: T) -> Result<(), TrySendError<T>> {
        match &self.0 {
            SenderKind::Real(sender) => sender.try_send(message),
            SenderKind::Simulated(channel) => channel.try_send(&kernel_here(), message, Location::caller()),
        }
    }

    /// Sends a message like [`Sender::send`], but waits no longer than `limit`.
    ///
    /// # Errors
    ///
    /// If the timeout expires or all receivers have been dropped. The error contains the message.
    #[track_caller]
    pub fn send_timeout(&self, message: T, limit: Duration) -> Result<(), SendTimeoutError<T>> {
        match &self.0 {
            SenderKind::Real(sender) => {
                let mut unsent = Some(message);
                let result = real_clock::wait_within(limit, |limit| {
                    match sender.send_timeout(unsent.take()?, limit) {
                        Err(SendTimeoutError::Timeout(message)) => {
                            unsent = Some(message);
                            None
                        }
                        result => Some(result),
                    }
                });
                result.unwrap_or_else(|| {
                    let message = unsent.expect("a timeout returns the message");
                    Err(SendTimeoutError::Timeout(message))
                })
            }
            SenderKind::Simulated(channel) => {
                let kernel = kernel_here();
                channel.send(&kernel, message, Some(kernel.deadline(limit)), Location::caller())
            }
        }
    }

    /// Returns the number of messages in the channel.
    pub fn len(&self) -> usize {
        match &self.0 {
            SenderKind::Real(sender) => sender.len(),
            SenderKind::Simulated(channel) => channel.len(),
        }
    }

    /// Returns true if the channel has no messages.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<T> Receiver<T> {
    /// Waits for a message.
    ///
    /// # Errors
    ///
    /// If the channel is empty and all senders have been dropped.
    #[track_caller]
    pub fn recv(&self) -> Result<T, RecvError> {
        self.recv_at(Location::caller())
    }

    fn recv_at(&self, at: CallSite) -> Result<T, RecvError> {
        match &self.0 {
            ReceiverKind::Real(receiver) => receiver.recv(),
            ReceiverKind::Simulated(channel) => channel.recv(&kernel_here(), None, at).map_err(|_| RecvError),
        }
    }

    /// Attempts to receive a message without blocking.
    ///
    /// # Errors
    ///
    /// `Empty` if there is no message, or `Disconnected` if all senders have also been dropped.
    #[track_caller]
    pub fn try_recv(&self) -> Result<T, TryRecvError> {
        match &self.0 {
            ReceiverKind::Real(receiver) => receiver.try_recv(),
            ReceiverKind::Simulated(channel) => channel.try_recv(&kernel_here(), Location::caller()),
        }
    }

    /// Waits up to `limit` for a message. A buffered message is returned even if `limit` is zero.
    ///
    /// # Errors
    ///
    /// If the timeout expires, or the channel is empty and all senders have been dropped.
    #[track_caller]
    pub fn recv_timeout(&self, limit: Duration) -> Result<T, RecvTimeoutError> {
        match &self.0 {
            ReceiverKind::Real(receiver) => {
                let receive = |limit| match receiver.recv_timeout(limit) {
                    Err(RecvTimeoutError::Timeout) => None,
                    result => Some(result),
                };
                real_clock::wait_within(limit, receive).unwrap_or(Err(RecvTimeoutError::Timeout))
            }
            ReceiverKind::Simulated(channel) => {
                let kernel = kernel_here();
                channel.recv(&kernel, Some(kernel.deadline(limit)), Location::caller())
            }
        }
    }

    /// Yields messages as they arrive, until the channel is empty and all senders have been dropped.
    #[track_caller]
    pub fn iter(&self) -> impl Iterator<Item = T> + '_ {
        let at = Location::caller();
        std::iter::from_fn(move || self.recv_at(at).ok())
    }

    /// Returns the number of messages in the channel.
    pub fn len(&self) -> usize {
        match &self.0 {
            ReceiverKind::Real(receiver) => receiver.len(),
            ReceiverKind::Simulated(channel) => channel.len(),
        }
    }

    /// Returns true if the channel has no messages.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Sender<T> {
        Sender(match &self.0 {
            SenderKind::Real(sender) => SenderKind::Real(sender.clone()),
            SenderKind::Simulated(channel) => {
                channel.add_sender();
                SenderKind::Simulated(channel.clone())
            }
        })
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Receiver<T> {
        Receiver(match &self.0 {
            ReceiverKind::Real(receiver) => ReceiverKind::Real(receiver.clone()),
            ReceiverKind::Simulated(channel) => {
                channel.add_receiver();
                ReceiverKind::Simulated(channel.clone())
            }
        })
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        if let SenderKind::Simulated(channel) = &self.0 {
            channel.drop_sender();
        }
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        if let ReceiverKind::Simulated(channel) = &self.0 {
            channel.drop_receiver();
        }
    }
}

impl<T> Debug for Sender<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sender { .. }")
    }
}

impl<T> Debug for Receiver<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Receiver { .. }")
    }
}
