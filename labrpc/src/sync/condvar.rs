//! Condition variables.

use std::fmt::{self, Debug};
use std::panic::Location;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crossbeam_utils::atomic::AtomicCell;

use super::MutexGuard;
use crate::kernel::{self, Kernel, Mode, WaitQueue, Waiting, Woken};
use crate::location::CallSite;
use crate::time::Instant;
use crate::units::Nanos;
use crate::warning::WarningKind;

/// Lets threads wait until the value in a [`super::Mutex`] changes.
///
/// Always test the condition in a loop, or use [`Condvar::wait_while`]. Between the notification and the
/// moment the thread reacquires the lock, other threads may have changed the value back.
///
/// Threads that wait at the same time must use the same mutex. Otherwise a simulation warns, and a real thread panics.
#[derive(Default)]
pub struct Condvar {
    waiters: WaitQueue,
    /// The address of the mutex, and the line, of the latest simulated wait.
    mutex: AtomicUsize,
    waited_at: AtomicCell<Option<CallSite>>,
    real: parking_lot::Condvar,
}

/// Indicates whether a wait timed out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WaitTimeoutResult(bool);

impl WaitTimeoutResult {
    /// Returns true if the wait timed out.
    pub fn timed_out(self) -> bool {
        self.0
    }
}

impl Condvar {
    /// Creates a condition variable.
    pub const fn new() -> Condvar {
        Condvar {
            waiters: WaitQueue::new(),
            mutex: AtomicUsize::new(0),
            waited_at: AtomicCell::new(None),
            real: parking_lot::Condvar::new(),
        }
    }

    /// Releases the lock, waits for a notification, and reacquires the lock.
    #[track_caller]
    pub fn wait<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>) {
        match kernel::current() {
            None => self.real.wait(guard.inner_mut()),
            Some(kernel) => {
                self.wait_simulated(&kernel, guard, Location::caller(), None);
            }
        }
    }

    /// Waits like [`Condvar::wait`], but no longer than `limit`.
    #[track_caller]
    pub fn wait_for<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>, limit: Duration) -> WaitTimeoutResult {
        match kernel::current() {
            None => {
                let deadline = Instant::now() + limit;
                let timed_out = self.real.wait_for(guard.inner_mut(), limit).timed_out();
                // If the clock was paused, the caller rechecks its condition and waits again. Waiting again here
                // could miss a notification sent between the two waits.
                WaitTimeoutResult(timed_out && Instant::now() >= deadline)
            }
            Some(kernel) => {
                let deadline = kernel.deadline(limit);
                self.wait_simulated(&kernel, guard, Location::caller(), Some(deadline))
            }
        }
    }

    /// Waits like [`Condvar::wait`], but not beyond `deadline`.
    #[track_caller]
    pub fn wait_until<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        deadline: Instant,
    ) -> WaitTimeoutResult {
        self.wait_for(guard, deadline.saturating_duration_since(Instant::now()))
    }

    /// Waits until `condition` is false.
    #[track_caller]
    pub fn wait_while<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        mut condition: impl FnMut(&mut T) -> bool,
    ) {
        while condition(guard) {
            self.wait(guard);
        }
    }

    /// Waits until `condition` is false, but no longer than `limit`.
    #[track_caller]
    pub fn wait_while_for<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        condition: impl FnMut(&mut T) -> bool,
        limit: Duration,
    ) -> WaitTimeoutResult {
        self.wait_while_until(guard, condition, Instant::now() + limit)
    }

    /// Waits until `condition` is false, but not beyond `deadline`.
    #[track_caller]
    pub fn wait_while_until<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        mut condition: impl FnMut(&mut T) -> bool,
        deadline: Instant,
    ) -> WaitTimeoutResult {
        while condition(guard) {
            if self.wait_until(guard, deadline).timed_out() {
                return WaitTimeoutResult(condition(guard));
            }
        }
        WaitTimeoutResult(false)
    }

    /// Wakes one waiting thread, chosen at random. Does nothing if no thread is waiting.
    ///
    /// If that thread's node crashes before the thread runs, the notification is lost.
    #[track_caller]
    pub fn notify_one(&self) {
        match kernel::current() {
            None => {
                self.real.notify_one();
            }
            Some(kernel) => {
                kernel.step(Location::caller());
                self.waiters.wake_one(&kernel);
            }
        }
    }

    /// Wakes all waiting threads.
    #[track_caller]
    pub fn notify_all(&self) {
        match kernel::current() {
            None => {
                self.real.notify_all();
            }
            Some(kernel) => {
                kernel.step(Location::caller());
                self.waiters.wake_all(&kernel);
            }
        }
    }

    /// Warns if another thread is waiting with another mutex. Both mutexes are then alive, so the result does not depend
    /// on where they were allocated.
    fn check_mutex(&self, kernel: &Kernel, mutex: usize, at: CallSite) {
        if self.waiters.is_occupied()
            && self.mutex.load(Ordering::Relaxed) != mutex
            && let Some(earlier) = self.waited_at.load()
        {
            kernel.warn(WarningKind::TwoMutexes, at, earlier);
        }
        self.mutex.store(mutex, Ordering::Relaxed);
        self.waited_at.store(Some(at));
    }

    #[inline]
    fn wait_simulated<T: ?Sized>(
        &self,
        kernel: &Kernel,
        guard: &mut MutexGuard<'_, T>,
        at: CallSite,
        deadline: Option<Nanos>,
    ) -> WaitTimeoutResult {
        if kernel.step(at) == Mode::Unwinding {
            return WaitTimeoutResult(true);
        }
        self.check_mutex(kernel, guard.mutex_address(), at);
        let mut woken = Woken::Notified;
        // The thread joins the queue before it releases the lock, so it cannot miss a notification.
        let place = self.waiters.join(kernel.me());
        guard.released(kernel, at, || {
            woken = kernel.block(Waiting::Notification, at, deadline);
            drop(place);
        });
        WaitTimeoutResult(woken == Woken::TimedOut)
    }
}

impl Debug for Condvar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Condvar { .. }")
    }
}
