//! An operation that a select has chosen, until it is completed.

use std::fmt::{self, Debug};
use std::mem;
use std::panic::Location;

use super::operations::{End, Progress};
use crate::channel::payload::Payload;
use crate::channel::raw::{RawReceiver, RawSender, kernel_here};
use crate::channel::{Receiver, RecvError, SendError, Sender};

/// The operation that [`Select::select`](super::Select::select) has chosen. Complete it with
/// [`send`](SelectedOperation::send) or [`recv`](SelectedOperation::recv); dropping it panics.
#[must_use = "a selected operation must be completed"]
pub struct SelectedOperation<'a> {
    pub(super) index: usize,
    pub(super) end: End<'a>,
    pub(super) progress: Progress<'a>,
}

impl SelectedOperation<'_> {
    /// Returns the index that the operation got when it was added.
    pub fn index(&self) -> usize {
        self.index
    }

    /// Completes a send.
    ///
    /// # Errors
    ///
    /// If all receivers have been dropped. The error contains the message.
    ///
    /// # Panics
    ///
    /// If another operation was selected.
    #[track_caller]
    pub fn send<T>(self, sender: &Sender<T>, message: T) -> Result<(), SendError<T>> {
        self.send_raw(&sender.0, Payload::new(message)).map_err(|unsent| SendError(sender.1.unpack(unsent)))
    }

    /// Completes a receive.
    ///
    /// # Errors
    ///
    /// If the channel is empty and all senders have been dropped.
    ///
    /// # Panics
    ///
    /// If another operation was selected.
    #[track_caller]
    pub fn recv<T>(self, receiver: &Receiver<T>) -> Result<T, RecvError> {
        self.recv_raw(&receiver.0).map(|message| receiver.1.unpack(message))
    }

    #[track_caller]
    fn send_raw(mut self, sender: &RawSender, message: Payload) -> Result<(), Payload> {
        // This also ensures that the message has the channel's type.
        let is_selected = matches!(self.end, End::Send(own) if own.same_channel(sender));
        assert!(is_selected, "the selected operation is not a send on this channel");
        match mem::replace(&mut self.progress, Progress::Idle) {
            Progress::RealSend(selected, sender) => selected.send(sender, message).map_err(|error| error.0),
            Progress::SimulatedSend(Some(reservation)) => {
                reservation.fill(&kernel_here(), message, Location::caller());
                Ok(())
            }
            _ => Err(message),
        }
    }

    #[track_caller]
    fn recv_raw(mut self, receiver: &RawReceiver) -> Result<Payload, RecvError> {
        let is_selected = matches!(self.end, End::Receive(own) if own.same_channel(receiver));
        assert!(is_selected, "the selected operation is not a receive on this channel");
        match mem::replace(&mut self.progress, Progress::Idle) {
            Progress::Received(result) => result,
            _ => unreachable!("a selected receive has its result"),
        }
    }
}

impl Drop for SelectedOperation<'_> {
    fn drop(&mut self) {
        match mem::replace(&mut self.progress, Progress::Idle) {
            Progress::Idle => return,
            // Its destructor panics even during an unwind, which would abort the process.
            Progress::RealSend(selected, _) => mem::forget(selected),
            Progress::Received(_) | Progress::SimulatedSend(_) => {}
        }
        assert!(
            std::thread::panicking(),
            "a selected operation was dropped: complete it with `send` or `recv`"
        );
    }
}

impl Debug for SelectedOperation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SelectedOperation { .. }")
    }
}
