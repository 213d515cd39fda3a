//! The termination state of a run: its first failure, and any panic that is still unwinding.

use std::cell::{Cell, RefCell};

use crate::failure::Failure;
use crate::location::Place;
use crate::thread_info::ThreadPanic;

/// Whether the run has ended, and the failures so far.
pub(super) struct Termination {
    pub(super) over: Cell<bool>,
    pub(super) failure: RefCell<Option<Failure>>,
    /// The panic that is unwinding a thread, with its message. Set by the panic hook.
    pub(super) panicked: RefCell<Option<(Place, String)>>,
    /// The panics that have ended a thread.
    pub(super) panics: RefCell<Vec<ThreadPanic>>,
    /// The message and line to substitute into std's next panic.
    pub(super) refused: RefCell<Option<(&'static str, String)>>,
    /// True if the run has failed for a forbidden call, whose thread has yet to stop.
    #[cfg(windows)]
    pub(super) has_refused: Cell<bool>,
    /// The `todo!`s that threads reached, or `None` if the run is configured to fail on a `todo!`.
    pub(super) unwritten: Option<RefCell<Vec<Failure>>>,
}

impl Termination {
    pub(super) fn new(allow_unwritten: bool) -> Termination {
        Termination {
            over: Cell::new(false),
            failure: RefCell::default(),
            panicked: RefCell::default(),
            panics: RefCell::default(),
            refused: RefCell::default(),
            #[cfg(windows)]
            has_refused: Cell::new(false),
            unwritten: allow_unwritten.then(RefCell::default),
        }
    }
}
