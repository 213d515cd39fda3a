//! Waiting on several channels.

use std::fmt::{self, Debug};
use std::panic::Location;
use std::time::Duration;

pub use crossbeam_channel::{ReadyTimeoutError, TryReadyError};

use super::raw::{RawReceiver, RawSender};
use super::simulated::{ReceiveEnd, SendEnd, Watchable};
use super::{Receiver, Sender};
use crate::kernel::{self, Kernel, Mode, Waiting, Woken};
use crate::location::CallSite;
use crate::real_clock;
use crate::units::Nanos;

/// Waits until one of several channel operations can proceed.
///
/// Add operations with [`Select::recv`] and [`Select::send`], which assign indices from 0, then wait with
/// [`Select::ready`]. It returns the index of a ready operation, chosen at random if there are several. Then attempt
/// that operation, which can still fail if another thread got there first:
///
/// ```
/// use labrpc::channel::{self, Select};
///
/// let (words, word) = channel::unbounded();
/// let (_stops, stop) = channel::unbounded::<()>();
/// words.send("hello").unwrap();
///
/// let mut select = Select::new();
/// select.recv(&word);
/// select.recv(&stop);
/// match select.ready() {
///     0 => assert_eq!(word.try_recv(), Ok("hello")),
///     _ => stop.try_recv().unwrap(),
/// }
/// ```
pub struct Select<'a> {
    real: crossbeam_channel::Select<'a>,
    simulated: Vec<Box<dyn Watchable + 'a>>,
    has_real: bool,
}

impl Debug for Select<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Select { .. }")
    }
}

impl Default for Select<'_> {
    fn default() -> Self {
        Select::new()
    }
}

impl<'a> Select<'a> {
    /// Creates an empty set of operations.
    pub fn new() -> Select<'a> {
        Select { real: crossbeam_channel::Select::new(), simulated: Vec::new(), has_real: false }
    }

    /// Adds a receive operation and returns its index.
    ///
    /// # Panics
    ///
    /// If you mix simulated and real channels.
    pub fn recv<T>(&mut self, receiver: &'a Receiver<T>) -> usize {
        self.add_receiver(&receiver.0)
    }

    fn add_receiver(&mut self, receiver: &'a RawReceiver) -> usize {
        match receiver {
            RawReceiver::Real(receiver) => {
                let number = self.real.recv(receiver);
                self.added_real(number)
            }
            RawReceiver::Simulated(channel) => self.added_simulated(Box::new(ReceiveEnd(channel))),
        }
    }

    /// Adds a send operation and returns its index.
    ///
    /// # Panics
    ///
    /// If you mix simulated and real channels.
    pub fn send<T>(&mut self, sender: &'a Sender<T>) -> usize {
        self.add_sender(&sender.0)
    }

    fn add_sender(&mut self, sender: &'a RawSender) -> usize {
        match sender {
            RawSender::Real(sender) => {
                let number = self.real.send(sender);
                self.added_real(number)
            }
            RawSender::Simulated(channel) => self.added_simulated(Box::new(SendEnd(channel))),
        }
    }

    /// Waits until an operation would not block, and returns its index.
    ///
    /// # Panics
    ///
    /// If there are no operations.
    #[track_caller]
    pub fn ready(&mut self) -> usize {
        match kernel::current() {
            Some(kernel) if !self.has_real => {
                let ready = self.wait(&kernel, None, Location::caller());
                ready.expect("a wait without a limit ends when an operation is ready")
            }
            _ => self.real.ready(),
        }
    }

    /// Waits like [`Select::ready`], but no longer than `limit`.
    ///
    /// # Errors
    ///
    /// If the timeout expires first.
    #[track_caller]
    pub fn ready_timeout(&mut self, limit: Duration) -> Result<usize, ReadyTimeoutError> {
        match kernel::current() {
            Some(kernel) if !self.has_real => {
                let deadline = kernel.deadline(limit);
                self.wait(&kernel, Some(deadline), Location::caller()).ok_or(ReadyTimeoutError)
            }
            _ => real_clock::wait_within(limit, |limit| self.real.ready_timeout(limit).ok())
                .ok_or(ReadyTimeoutError),
        }
    }

    /// Returns the index of a ready operation, without blocking.
    ///
    /// # Errors
    ///
    /// If all of them would block.
    #[track_caller]
    pub fn try_ready(&mut self) -> Result<usize, TryReadyError> {
        match kernel::current() {
            Some(kernel) if !self.has_real => {
                kernel.step(Location::caller());
                self.choose_ready(&kernel).ok_or_else(|| {
                    kernel.fall_behind();
                    TryReadyError
                })
            }
            _ => self.real.try_ready(),
        }
    }

    fn added_real(&mut self, number: usize) -> usize {
        self.has_real = true;
        assert!(self.simulated.is_empty(), "a select cannot mix simulated and real channels");
        number
    }

    fn added_simulated(&mut self, end: Box<dyn Watchable + 'a>) -> usize {
        assert!(!self.has_real, "a select cannot mix simulated and real channels");
        self.simulated.push(end);
        self.simulated.len() - 1
    }

    fn wait(&self, kernel: &Kernel, deadline: Option<Nanos>, at: CallSite) -> Option<usize> {
        assert!(!self.simulated.is_empty(), "a select with no operations would block forever");
        if kernel.step(at) == Mode::Unwinding {
            // A destructor must not block. Any operation it attempts returns immediately.
            return Some(0);
        }
        loop {
            if let Some(ready) = self.choose_ready(kernel) {
                return Some(ready);
            }
            let tokens: Vec<_> = self.simulated.iter().map(|end| end.expect()).collect();
            let places: Vec<_> = self.simulated.iter().map(|end| end.queue().join(kernel.me())).collect();
            let woken = kernel.block(Waiting::Select, at, deadline);
            drop((places, tokens));
            if woken == Woken::TimedOut {
                return self.choose_ready(kernel);
            }
        }
    }

    fn choose_ready(&self, kernel: &Kernel) -> Option<usize> {
        let is_ready = |number: &usize| self.simulated[*number].is_ready();
        let ready: Vec<usize> = (0..self.simulated.len()).filter(is_ready).collect();
        if ready.is_empty() { None } else { Some(ready[kernel.choose(ready.len())]) }
    }
}
