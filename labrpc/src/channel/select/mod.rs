//! Waiting on several channels. The macro `select!` expands to calls of this module.

mod operations;
mod real;
mod selected;
mod simulated;
pub(crate) mod source;

use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::panic::Location;
use std::time::Duration;

pub use crossbeam_channel::{ReadyTimeoutError, SelectTimeoutError, TryReadyError, TrySelectError};

use self::operations::{End, Goal, Operations, Progress, Timeout};
pub use self::selected::SelectedOperation;
use super::raw::kernel_here;
use super::{Receiver, Sender};
use crate::kernel;
use crate::location::CallSite;
use crate::time::Instant;

/// Waits until one of several channel operations can proceed. If you know the channels in advance,
/// [`select!`](super::select!) is shorter.
///
/// Add operations with [`Select::recv`] and [`Select::send`], which assign indices from 0. [`Select::select`] then
/// chooses one that is ready, at random if there are several, and you complete it:
///
/// ```
/// use labrpc::channel::{self, Select};
///
/// let (senders, receivers): (Vec<_>, Vec<_>) = (0..3).map(|_| channel::unbounded()).unzip();
/// senders[2].send("hello").unwrap();
///
/// let mut select = Select::new();
/// for receiver in &receivers {
///     select.recv(receiver);
/// }
/// let operation = select.select();
/// let index = operation.index();
/// assert_eq!(operation.recv(&receivers[index]), Ok("hello"));
/// ```
#[derive(Clone, Default)]
pub struct Select<'a> {
    operations: Operations<'a>,
    /// A select takes messages out of its channels, and those need not be `Send`.
    not_send: PhantomData<*const ()>,
}

impl Debug for Select<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Select { .. }")
    }
}

impl<'a> Select<'a> {
    /// Creates an empty set of operations.
    pub fn new() -> Select<'a> {
        Select::default()
    }

    /// Like [`Select::new`], but of several ready operations, the one with the lowest index is chosen.
    pub fn new_biased() -> Select<'a> {
        let mut select = Select::new();
        select.operations.is_biased = true;
        select
    }

    /// Adds a receive operation and returns its index.
    pub fn recv<T>(&mut self, receiver: &'a Receiver<T>) -> usize {
        self.add(End::Receive(&receiver.0))
    }

    /// Adds a send operation and returns its index.
    pub fn send<T>(&mut self, sender: &'a Sender<T>) -> usize {
        self.add(End::Send(&sender.0))
    }

    fn add(&mut self, end: End<'a>) -> usize {
        self.operations.ends.push(Some(end));
        self.operations.ends.len() - 1
    }

    /// Removes an operation. The others keep their indices.
    ///
    /// # Panics
    ///
    /// If no operation has this index.
    #[track_caller]
    pub fn remove(&mut self, index: usize) {
        let removed = self.operations.ends.get_mut(index).and_then(Option::take);
        assert!(removed.is_some(), "this select has no operation with index {index}");
    }

    /// Waits until an operation would not block, and selects it. An operation on a disconnected channel never blocks.
    ///
    /// # Panics
    ///
    /// If there are no operations.
    #[track_caller]
    pub fn select(&mut self) -> SelectedOperation<'a> {
        self.expect_operations();
        self.begin(Timeout::Never, Location::caller()).expect("it has no timeout")
    }

    /// Selects a ready operation, without blocking.
    ///
    /// # Errors
    ///
    /// If all of them would block.
    #[track_caller]
    pub fn try_select(&mut self) -> Result<SelectedOperation<'a>, TrySelectError> {
        self.begin(Timeout::Immediate, Location::caller()).ok_or(TrySelectError)
    }

    /// Waits like [`Select::select`], but no longer than `limit`.
    ///
    /// # Errors
    ///
    /// If the timeout expires first.
    #[track_caller]
    pub fn select_timeout(&mut self, limit: Duration) -> Result<SelectedOperation<'a>, SelectTimeoutError> {
        self.begin(Timeout::After(limit), Location::caller()).ok_or(SelectTimeoutError)
    }

    /// Waits like [`Select::select`], but not beyond `deadline`.
    ///
    /// # Errors
    ///
    /// If the deadline passes first.
    #[track_caller]
    pub fn select_deadline(
        &mut self,
        deadline: Instant,
    ) -> Result<SelectedOperation<'a>, SelectTimeoutError> {
        self.select_timeout(deadline - Instant::now())
    }

    /// Waits until an operation would not block, and returns its index. Then attempt that operation, which can still
    /// fail if another thread got there first.
    ///
    /// On real threads, a `try_send` on a rendezvous channel does not reach a thread that waits here. It does reach
    /// one in [`Select::select`].
    ///
    /// # Panics
    ///
    /// If there are no operations.
    #[track_caller]
    pub fn ready(&mut self) -> usize {
        self.expect_operations();
        self.report(Timeout::Never, Location::caller()).expect("it has no timeout")
    }

    /// Returns the index of a ready operation, without blocking.
    ///
    /// # Errors
    ///
    /// If all of them would block.
    #[track_caller]
    pub fn try_ready(&mut self) -> Result<usize, TryReadyError> {
        self.report(Timeout::Immediate, Location::caller()).ok_or(TryReadyError)
    }

    /// Waits like [`Select::ready`], but no longer than `limit`.
    ///
    /// # Errors
    ///
    /// If the timeout expires first.
    #[track_caller]
    pub fn ready_timeout(&mut self, limit: Duration) -> Result<usize, ReadyTimeoutError> {
        self.report(Timeout::After(limit), Location::caller()).ok_or(ReadyTimeoutError)
    }

    /// Waits like [`Select::ready`], but not beyond `deadline`.
    ///
    /// # Errors
    ///
    /// If the deadline passes first.
    #[track_caller]
    pub fn ready_deadline(&mut self, deadline: Instant) -> Result<usize, ReadyTimeoutError> {
        self.ready_timeout(deadline - Instant::now())
    }

    #[track_caller]
    fn expect_operations(&self) {
        assert!(self.operations.iter().next().is_some(), "a select with no operations would block forever");
    }

    fn report(&self, timeout: Timeout, at: CallSite) -> Option<usize> {
        self.run(Goal::Report, timeout, at).map(|(index, _)| index)
    }

    fn begin(&self, timeout: Timeout, at: CallSite) -> Option<SelectedOperation<'a>> {
        let (index, progress) = self.run(Goal::Begin, timeout, at)?;
        let end = self.operations.ends[index].expect("a removed operation is never chosen");
        Some(SelectedOperation { index, end, progress })
    }

    fn run(&self, goal: Goal, timeout: Timeout, at: CallSite) -> Option<(usize, Progress<'a>)> {
        let operations = &self.operations;
        let has_real = operations.iter().any(|(_, end)| end.is_real());
        let has_simulated = operations.iter().any(|(_, end)| end.is_simulated());
        assert!(!(has_real && has_simulated), "a select cannot mix simulated and real channels");
        if has_simulated || (!has_real && kernel::current().is_some()) {
            simulated::Call { kernel: &kernel_here(), operations, goal, at }.run(timeout)
        } else {
            real::run(operations, goal, timeout)
        }
    }
}
