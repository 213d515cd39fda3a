//! A resettable timer, built from the facade's own lock and condition variable.

use std::fmt::{self, Debug};
use std::time::Duration;

use crate::sync::{Condvar, Mutex};
use crate::time::Instant;

/// A one-shot timer that any thread can reset or stop while another waits for it, like Go's `time.Timer`.
///
/// It has no channel, so a reset never leaves a stale tick behind. It follows the clock of the node that uses it.
#[derive(Default)]
pub struct Timer {
    /// `None` while the timer is stopped.
    deadline: Mutex<Option<Instant>>,
    changed: Condvar,
}

impl Timer {
    /// Creates a timer that fires after `span`. [`Timer::default`] creates a stopped one.
    pub fn new(span: Duration) -> Timer {
        Timer { deadline: Mutex::new(Some(Instant::now() + span)), changed: Condvar::new() }
    }

    /// Sets the timer to fire `span` from now, regardless of whether it is running, is stopped or has already fired.
    #[track_caller]
    pub fn reset(&self, span: Duration) {
        *self.deadline.lock() = Some(Instant::now() + span);
        self.changed.notify_all();
    }

    /// Stops the timer. A waiting thread keeps waiting until the timer is reset and fires.
    #[track_caller]
    pub fn stop(&self) {
        *self.deadline.lock() = None;
    }

    /// Returns true if the timer is set and has not woken a thread yet.
    ///
    /// After [`Timer::wait`], check this under your own lock: another thread may have reset the timer in between.
    #[track_caller]
    pub fn is_running(&self) -> bool {
        self.deadline.lock().is_some()
    }

    /// Blocks until the timer fires, and leaves it stopped. If several threads wait, each firing wakes one.
    #[track_caller]
    pub fn wait(&self) {
        let mut deadline = self.deadline.lock();
        loop {
            match *deadline {
                Some(due) if due <= Instant::now() => break,
                Some(due) => _ = self.changed.wait_until(&mut deadline, due),
                None => self.changed.wait(&mut deadline),
            }
        }
        *deadline = None;
    }
}

impl Debug for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Timer { .. }")
    }
}
