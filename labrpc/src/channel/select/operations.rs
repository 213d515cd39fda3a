//! What a select waits for, and what it gets, in both modes.

use std::time::Duration;

use crate::channel::RecvError;
use crate::channel::payload::Payload;
use crate::channel::raw::{RawReceiver, RawSender};
use crate::channel::simulated::Reservation;

#[derive(Clone, Copy)]
pub(super) enum End<'a> {
    Send(&'a RawSender),
    Receive(&'a RawReceiver),
}

impl End<'_> {
    pub(super) fn is_real(self) -> bool {
        matches!(self, End::Send(RawSender::Real(_)) | End::Receive(RawReceiver::Real(_)))
    }

    pub(super) fn is_simulated(self) -> bool {
        matches!(self, End::Send(RawSender::Simulated(_)) | End::Receive(RawReceiver::Simulated(_)))
    }
}

/// The operations of a select.
#[derive(Clone, Default)]
pub(super) struct Operations<'a> {
    /// By index; `None` for one that was removed.
    pub(super) ends: Vec<Option<End<'a>>>,
    /// True if the first ready operation is chosen, instead of a random one.
    pub(super) is_biased: bool,
}

impl<'a> Operations<'a> {
    pub(super) fn iter(&self) -> impl Iterator<Item = (usize, End<'a>)> {
        self.ends.iter().enumerate().filter_map(|(index, end)| Some((index, (*end)?)))
    }

    /// The time until the first timer is due.
    pub(super) fn next_timer(&self) -> Option<Duration> {
        let remaining = |(_, end)| match end {
            End::Receive(RawReceiver::Timer(timer)) => timer.remaining(),
            _ => None,
        };
        self.iter().filter_map(remaining).min()
    }
}

/// How long a select waits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timeout {
    Immediate,
    After(Duration),
    Never,
}

/// What a select does with the operation that it chooses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Goal {
    /// Only reports it, as `Select::ready` does.
    Report,
    Begin,
}

/// How far the chosen operation has got.
pub(super) enum Progress<'a> {
    /// Nothing is under way: it was only reported, or is complete.
    Idle,
    Received(Result<Payload, RecvError>),
    /// `None` if all receivers have been dropped.
    SimulatedSend(Option<Reservation<'a>>),
    RealSend(crossbeam_channel::SelectedOperation<'a>, &'a crossbeam_channel::Sender<Payload>),
}
