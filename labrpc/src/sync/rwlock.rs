//! Reader-writer locks.

use std::fmt::{self, Debug};
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use std::time::Duration;

use super::timed;
use super::watch::Watch;
use crate::kernel::{self, Activity, Holder, Kernel, Mode, StallPoint, ThreadId, WaitQueue, Waiting};
use crate::location::CallSite;
use crate::real_clock;
use crate::time::Instant;
use crate::warning::WarningKind;
use crate::watcher::AccessKind;
use crate::watching::is_formatting;

/// A reader-writer lock, which allows any number of concurrent readers or a single writer.
///
/// A thread must not call [`RwLock::read`] while it holds the lock: on real threads, a waiting writer blocks new readers,
/// so the two would wait for each other. A simulation warns of it.
pub struct RwLock<T: ?Sized> {
    waiters: WaitQueue,
    /// The threads that hold the lock, in a simulation.
    holders: parking_lot::Mutex<Vec<Holder>>,
    /// Set only by [`RwLock::watched`], in a run that has a watcher.
    watch: Option<Watch>,
    inner: parking_lot::RwLock<T>,
}

/// Gives shared access to the value of an [`RwLock`]. Dropping it releases the lock.
#[must_use = "a lock is released when its guard is dropped"]
pub struct RwLockReadGuard<'a, T: ?Sized> {
    inner: parking_lot::RwLockReadGuard<'a, T>,
    _hold: Hold<'a>,
}

/// Gives exclusive access to the value of an [`RwLock`]. Dropping it releases the lock.
#[must_use = "a lock is released when its guard is dropped"]
pub struct RwLockWriteGuard<'a, T: ?Sized> {
    inner: parking_lot::RwLockWriteGuard<'a, T>,
    watch: Option<Watch>,
    locked_at: CallSite,
    _hold: Hold<'a>,
}

/// Marks a thread as a holder of the lock, and wakes waiting threads when dropped. The guards above declare it
/// after the real guard, so it is dropped after the lock is released.
struct Hold<'a> {
    holders: &'a parking_lot::Mutex<Vec<Holder>>,
    waiters: &'a WaitQueue,
    thread: Option<ThreadId>,
}

impl Hold<'_> {
    /// Warns even if no writer is waiting: on real threads, one can come at any time.
    fn warn_if_recursive(&self, at: CallSite) {
        let Some(kernel) = kernel::current() else { return };
        if let [earlier @ .., _] = &self.holders.lock()[..]
            && let Some(first) = earlier.iter().find(|holder| Some(holder.thread) == self.thread)
        {
            kernel.warn(WarningKind::RecursiveRead, at, first.at);
        }
    }
}

impl Drop for Hold<'_> {
    fn drop(&mut self) {
        let Some(mine) = self.thread else { return };
        let mut holders = self.holders.lock();
        let place = holders.iter().position(|holder| holder.thread == mine);
        let hold = place.map(|place| holders.remove(place));
        drop(holders);
        let Some(kernel) = kernel::current() else { return };
        self.waiters.wake_all(&kernel);
        if let Some(hold) = hold {
            kernel.stall_point(StallPoint::AFTER_UNLOCK, hold.at);
        }
    }
}

impl<T> RwLock<T> {
    /// Creates an unlocked lock containing `value`.
    pub const fn new(value: T) -> RwLock<T> {
        RwLock {
            waiters: WaitQueue::new(),
            holders: parking_lot::Mutex::new(Vec::new()),
            watch: None,
            inner: parking_lot::RwLock::new(value),
        }
    }

    /// Like [`RwLock::new`], but watched like [`Mutex::watched`](super::Mutex::watched).
    #[track_caller]
    pub fn watched(value: T) -> RwLock<T>
    where
        T: Debug + 'static,
    {
        RwLock { watch: Watch::of_debug(&value), ..RwLock::new(value) }
    }

    /// Consumes the lock and returns the value.
    pub fn into_inner(self) -> T {
        self.inner.into_inner()
    }
}

impl<T: ?Sized> RwLock<T> {
    /// Blocks until there is no writer, then acquires the lock for reading.
    #[track_caller]
    pub fn read(&self) -> RwLockReadGuard<'_, T> {
        let at = Location::caller();
        let (inner, hold) = self.acquire(at, || self.inner.read(), || self.inner.try_read());
        hold.warn_if_recursive(at);
        RwLockReadGuard { inner, _hold: hold }
    }

    /// Like [`RwLock::read`], but never waits for a writer that is itself waiting. The thread may already be a reader.
    #[track_caller]
    pub fn read_recursive(&self) -> RwLockReadGuard<'_, T> {
        let (inner, hold) =
            self.acquire(Location::caller(), || self.inner.read_recursive(), || self.inner.try_read());
        RwLockReadGuard { inner, _hold: hold }
    }

    /// Blocks until there are no readers or writers, then acquires the lock for writing.
    #[track_caller]
    pub fn write(&self) -> RwLockWriteGuard<'_, T> {
        let (inner, hold) =
            self.acquire(Location::caller(), || self.inner.write(), || self.inner.try_write());
        RwLockWriteGuard { inner, watch: self.watch, locked_at: Location::caller(), _hold: hold }
    }

    /// Attempts to acquire the lock for reading, without blocking.
    #[track_caller]
    pub fn try_read(&self) -> Option<RwLockReadGuard<'_, T>> {
        self.try_read_for(Duration::ZERO)
    }

    /// Attempts to acquire the lock for reading, and waits no longer than `limit`.
    #[track_caller]
    pub fn try_read_for(&self, limit: Duration) -> Option<RwLockReadGuard<'_, T>> {
        let (inner, hold) =
            self.acquire_within(limit, |limit| self.inner.try_read_for(limit), || self.inner.try_read())?;
        Some(RwLockReadGuard { inner, _hold: hold })
    }

    /// Attempts to acquire the lock for reading, and does not wait beyond `deadline`.
    #[track_caller]
    pub fn try_read_until(&self, deadline: Instant) -> Option<RwLockReadGuard<'_, T>> {
        self.try_read_for(deadline - Instant::now())
    }

    /// Attempts [`RwLock::read_recursive`], without blocking.
    #[track_caller]
    pub fn try_read_recursive(&self) -> Option<RwLockReadGuard<'_, T>> {
        self.try_read_recursive_for(Duration::ZERO)
    }

    /// Attempts [`RwLock::read_recursive`], and waits no longer than `limit`.
    #[track_caller]
    pub fn try_read_recursive_for(&self, limit: Duration) -> Option<RwLockReadGuard<'_, T>> {
        let wait = |limit| self.inner.try_read_recursive_for(limit);
        let (inner, hold) = self.acquire_within(limit, wait, || self.inner.try_read_recursive())?;
        Some(RwLockReadGuard { inner, _hold: hold })
    }

    /// Attempts [`RwLock::read_recursive`], and does not wait beyond `deadline`.
    #[track_caller]
    pub fn try_read_recursive_until(&self, deadline: Instant) -> Option<RwLockReadGuard<'_, T>> {
        self.try_read_recursive_for(deadline - Instant::now())
    }

    /// Attempts to acquire the lock for writing, without blocking.
    #[track_caller]
    pub fn try_write(&self) -> Option<RwLockWriteGuard<'_, T>> {
        self.try_write_for(Duration::ZERO)
    }

    /// Attempts to acquire the lock for writing, and waits no longer than `limit`.
    #[track_caller]
    pub fn try_write_for(&self, limit: Duration) -> Option<RwLockWriteGuard<'_, T>> {
        let (inner, hold) =
            self.acquire_within(limit, |limit| self.inner.try_write_for(limit), || self.inner.try_write())?;
        Some(RwLockWriteGuard { inner, watch: self.watch, locked_at: Location::caller(), _hold: hold })
    }

    /// Attempts to acquire the lock for writing, and does not wait beyond `deadline`.
    #[track_caller]
    pub fn try_write_until(&self, deadline: Instant) -> Option<RwLockWriteGuard<'_, T>> {
        self.try_write_for(deadline - Instant::now())
    }

    /// Returns true if a thread holds the lock.
    pub fn is_locked(&self) -> bool {
        self.inner.is_locked()
    }

    /// Returns true if a writer holds the lock.
    pub fn is_locked_exclusive(&self) -> bool {
        self.inner.is_locked_exclusive()
    }

    /// Returns the value without locking: `&mut self` guarantees exclusive access.
    pub fn get_mut(&mut self) -> &mut T {
        self.inner.get_mut()
    }

    /// Lists the running thread as a holder, in a simulation.
    fn hold(&self, kernel: Option<&Kernel>, at: CallSite) -> Hold<'_> {
        let thread = kernel.map(Kernel::me);
        if let Some(thread) = thread {
            self.holders.lock().push(Holder { thread, at });
        }
        Hold { holders: &self.holders, waiters: &self.waiters, thread }
    }

    /// Like [`RwLock::acquire`], but gives up after `limit`.
    #[track_caller]
    fn acquire_within<G>(
        &self,
        limit: Duration,
        acquire: impl Fn(Duration) -> Option<G>,
        try_acquire: impl Fn() -> Option<G>,
    ) -> Option<(G, Hold<'_>)> {
        let at = Location::caller();
        let kernel = kernel::current();
        let guard = match kernel {
            None if limit.is_zero() => try_acquire()?,
            None => real_clock::wait_within(limit, acquire)?,
            Some(kernel) => timed::acquire(&kernel, &self.waiters, limit, at, try_acquire)?,
        };
        Some((guard, self.hold(kernel.as_deref(), at)))
    }

    /// Takes the real lock: with `acquire` outside a simulation, and with `try_acquire` inside one.
    fn acquire<G>(
        &self,
        at: CallSite,
        acquire: impl FnOnce() -> G,
        try_acquire: impl Fn() -> Option<G>,
    ) -> (G, Hold<'_>) {
        let Some(kernel) = kernel::current() else { return (acquire(), self.hold(None, at)) };
        let mode = kernel.step(at);
        kernel.update_provenance(|own| own.last_access = own.last_access.or(Some(at)));
        loop {
            if let Some(guard) = try_acquire() {
                return (guard, self.hold(Some(&kernel), at));
            }
            let holders = self.holders.lock().clone();
            if mode == Mode::Unwinding {
                kernel.clear_the_way(holders.first().copied(), at);
                continue;
            }
            kernel.check_for_cycle(&holders, at);
            let holder = holders.first().copied();
            kernel.charge(Activity::LockWait, 1, 0, at);
            self.waiters.wait(&kernel, Waiting::Lock { holder }, at, None);
        }
    }
}

impl<T: ?Sized> Deref for RwLockReadGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.inner
    }
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    /// Turns the guard into one for reading, without letting a writer in. Call it as `RwLockWriteGuard::downgrade(guard)`.
    #[track_caller]
    #[expect(unsafe_code)]
    pub fn downgrade(guard: Self) -> RwLockReadGuard<'a, T> {
        guard.access(AccessKind::Release);
        let guard = std::mem::ManuallyDrop::new(guard);
        // SAFETY: the guard is not dropped, so each field is moved out once.
        let writer = unsafe { std::ptr::read(&guard.inner) };
        let hold = Hold { ..guard._hold };
        if let Some(kernel) = kernel::current() {
            hold.waiters.wake_all(&kernel);
        }
        RwLockReadGuard { inner: parking_lot::RwLockWriteGuard::downgrade(writer), _hold: hold }
    }

    #[track_caller]
    #[expect(unsafe_code)]
    fn access(&self, kind: AccessKind) {
        if let Some(watch) = self.watch {
            // SAFETY: both come from the same lock.
            unsafe { watch.access::<T>(&self.inner, kind, Location::caller(), Some(self.locked_at)) }
        }
    }
}

impl<T: ?Sized> Drop for RwLockWriteGuard<'_, T> {
    fn drop(&mut self) {
        self.access(AccessKind::Release);
    }
}

impl<T: ?Sized> Deref for RwLockWriteGuard<'_, T> {
    type Target = T;

    #[track_caller]
    fn deref(&self) -> &T {
        self.access(AccessKind::Read);
        &self.inner
    }
}

impl<T: ?Sized> DerefMut for RwLockWriteGuard<'_, T> {
    #[track_caller]
    fn deref_mut(&mut self) -> &mut T {
        self.access(AccessKind::Write);
        &mut self.inner
    }
}

impl<T: Default> Default for RwLock<T> {
    fn default() -> RwLock<T> {
        RwLock::new(T::default())
    }
}

impl<T> From<T> for RwLock<T> {
    fn from(value: T) -> RwLock<T> {
        RwLock::new(value)
    }
}

impl<T: Debug + ?Sized> Debug for RwLock<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Inside a watched value, this would change whenever another thread holds it.
        if is_formatting() { f.write_str("..") } else { self.inner.fmt(f) }
    }
}

impl<T: Debug + ?Sized> Debug for RwLockReadGuard<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

impl<T: Debug + ?Sized> Debug for RwLockWriteGuard<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}
