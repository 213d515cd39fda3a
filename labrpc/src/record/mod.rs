//! The record of a run: its events, its hash and its trace.
//!
//! Every event of a simulation passes through [`Recorder::tell`], which adds it to the run's hash, passes it
//! to the test's [`Observer`], and writes it to the trace if there is one. The recorder depends on none of
//! the modules that call it.

mod event;
mod trace;

use std::cell::{Cell, OnceCell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use crate::config::Recording;
use crate::hash::RunHash;
use crate::units::Nanos;

pub use self::event::{Acted, Event, Observer, What};
pub use self::trace::{Stall, Trace};

/// Records a run.
pub(crate) struct Recorder {
    hash: Rc<RunHash>,
    recording: Recording,
    trace: RefCell<Trace>,
    /// The number of stalls recorded so far.
    stalls: Cell<usize>,
    observer: OnceCell<Rc<dyn Observer>>,
    /// True while the observer is handling an event. The observer runs on the stack of the thread that caused the
    /// event, so that thread must not stall in the meantime.
    is_observing: Cell<bool>,
    /// True once the run has ended and only destructors remain to be run.
    is_closed: Cell<bool>,
}

impl Recorder {
    /// Creates a recorder that mixes events into `hash`.
    pub(crate) fn new(hash: Rc<RunHash>, recording: Recording) -> Recorder {
        Recorder {
            hash,
            recording,
            trace: RefCell::default(),
            stalls: Cell::new(0),
            observer: OnceCell::new(),
            is_observing: Cell::new(false),
            is_closed: Cell::new(false),
        }
    }

    /// Passes every subsequent event to `observer`. A run has at most one observer.
    pub(crate) fn observe(&self, observer: Rc<dyn Observer>) {
        assert!(self.observer.set(observer).is_ok(), "a simulation has at most one observer");
    }

    /// Records an event that happened at `now`.
    pub(crate) fn tell(&self, now: Nanos, what: &What<'_>) {
        if self.is_closed.get() {
            return;
        }
        let event = Event { at: Duration::from_nanos(now), what };
        // A run must have the same hash whether it is recorded or not.
        if !what.is_detail() {
            self.hash.mix(now);
            what.mix_into(&self.hash);
        }
        if self.recording == Recording::Trace {
            self.trace.borrow_mut().add(&event);
        }
        if let Some(observer) = self.observer.get() {
            self.is_observing.set(true);
            observer.observe(&event);
            self.is_observing.set(false);
        }
    }

    /// Mixes bytes that are not part of any event into the hash.
    pub(crate) fn mix_bytes(&self, bytes: &[u8]) {
        self.hash.mix_bytes(bytes);
    }

    /// Mixes a stall into the hash, whether the run is recorded or not.
    pub(crate) fn mix_stall(&self, thread: u32, until: Nanos) {
        self.hash.mix(u64::from(thread) << 32 ^ until);
    }

    /// Records a stall that begins at `now`, and returns its index. Called only when recording is enabled.
    pub(crate) fn add_stall(&self, now: Nanos, stall: &Stall) -> usize {
        self.tell(now, &What::Stalled(stall));
        self.stalls.replace(self.stalls.get() + 1)
    }

    /// Returns true if the run is being recorded, in which case it is worth formatting text.
    pub(crate) fn is_recording(&self) -> bool {
        self.recording != Recording::Off
    }

    pub(crate) fn is_observing(&self) -> bool {
        self.is_observing.get()
    }

    /// Ignores all further events, because the run has ended.
    pub(crate) fn close(&self) {
        self.is_closed.set(true);
    }

    /// Takes the trace, if there is one, and labels it with the nodes' names.
    pub(crate) fn take_trace(&self, names: &[String]) -> Option<Trace> {
        let is_traced = self.recording == Recording::Trace;
        is_traced.then(|| self.trace.take().with_names(names))
    }
}
