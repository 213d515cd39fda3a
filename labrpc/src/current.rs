//! Finds the kernel and the simulation that the current OS thread is running.
//!
//! This is one of the few files with `unsafe` code. Every lock and every send looks up its kernel, so the lookup must
//! take no more than about a nanosecond. Reference counting would cost more, because it adds a destructor to every
//! suspended frame. Crashes unwind these frames and would take 10% longer as a result.

#![allow(unsafe_code)]

use std::cell::Cell;
use std::ops::Deref;
use std::ptr::{self, NonNull};
use std::thread::LocalKey;

/// A thread-local pointer to the running kernel or simulation; null outside a simulation.
pub(crate) struct Slot<T>(Cell<*const T>);

/// A reference to the value in a [`Slot`].
///
/// It cannot leave its OS thread, and is never kept beyond the call that fetched it.
pub(crate) struct Current<T>(NonNull<T>);

/// Keeps a value in its slot until dropped.
pub(crate) struct Entered<'a, T: 'static> {
    slot: &'static LocalKey<Slot<T>>,
    _value: &'a T,
}

impl<T> Slot<T> {
    pub(crate) const fn empty() -> Slot<T> {
        Slot(Cell::new(ptr::null()))
    }

    #[inline]
    pub(crate) fn get(&self) -> Option<Current<T>> {
        NonNull::new(self.0.get().cast_mut()).map(Current)
    }

    /// Puts `value` into the slot of the current OS thread.
    ///
    /// # Panics
    ///
    /// If the slot is already occupied.
    pub(crate) fn enter<'a>(slot: &'static LocalKey<Slot<T>>, value: &'a T) -> Entered<'a, T> {
        let previous = slot.with(|slot| slot.0.replace(value));
        assert!(previous.is_null(), "a simulation cannot be started inside a simulation");
        Entered { slot, _value: value }
    }
}

impl<T> Deref for Current<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        // SAFETY: only `Entered` sets a slot, and it borrows the value for as long as the slot holds the pointer.
        // Code that holds a `Current` runs either inside the value's own kernel or on a coroutine that this kernel
        // resumed, so the value is alive while that code runs; an abandoned coroutine is never resumed.
        // `NonNull` makes the type `!Send`, which confines it to its OS thread.
        unsafe { self.0.as_ref() }
    }
}

impl<T> Clone for Current<T> {
    fn clone(&self) -> Current<T> {
        *self
    }
}

impl<T> Copy for Current<T> {}

impl<T> Drop for Entered<'_, T> {
    fn drop(&mut self) {
        self.slot.with(|slot| slot.0.set(ptr::null()));
    }
}
