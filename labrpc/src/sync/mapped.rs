//! Guards for a part of a locked value.
//!
//! Each keeps the whole guard, so the lock is released, and a watched value is compared, exactly as without it.

#![allow(unsafe_code)]

use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::ops::{Deref, DerefMut};
use std::ptr::NonNull;

use super::{MutexGuard, RwLockReadGuard, RwLockWriteGuard};

/// A guard whose type has been erased.
trait Held {}

impl<G> Held for G {}

/// Gives shared access to a part of a locked value. [`RwLockReadGuard::map`] returns it.
#[must_use = "a lock is released when its guard is dropped"]
pub struct MappedRwLockReadGuard<'a, T: ?Sized> {
    part: NonNull<T>,
    _whole: Box<dyn Held + 'a>,
}

/// Gives exclusive access to a part of a locked value. [`MutexGuard::map`] returns it.
#[must_use = "a lock is released when its guard is dropped"]
pub struct MappedMutexGuard<'a, T: ?Sized>(MappedRwLockReadGuard<'a, T>, PhantomData<&'a mut T>);

/// What [`RwLockWriteGuard::map`] returns.
pub type MappedRwLockWriteGuard<'a, T> = MappedMutexGuard<'a, T>;

impl<'a, T: ?Sized> RwLockReadGuard<'a, T> {
    /// Narrows the guard to a part of the value, as in `RwLockReadGuard::map(guard, |state| &state.log)`.
    pub fn map<U: ?Sized>(guard: Self, part: impl FnOnce(&T) -> &U) -> MappedRwLockReadGuard<'a, U> {
        MappedRwLockReadGuard { part: part(&guard).into(), _whole: Box::new(guard) }
    }
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    /// Like [`MutexGuard::map`].
    #[track_caller]
    pub fn map<U: ?Sized>(
        mut guard: Self,
        part: impl FnOnce(&mut T) -> &mut U,
    ) -> MappedRwLockWriteGuard<'a, U> {
        MappedMutexGuard(
            MappedRwLockReadGuard { part: part(&mut guard).into(), _whole: Box::new(guard) },
            PhantomData,
        )
    }
}

impl<'a, T: ?Sized> MutexGuard<'a, T> {
    /// Narrows the guard to a part of the value, as in `MutexGuard::map(guard, |state| &mut state.log)`.
    #[track_caller]
    pub fn map<U: ?Sized>(mut guard: Self, part: impl FnOnce(&mut T) -> &mut U) -> MappedMutexGuard<'a, U> {
        MappedMutexGuard(
            MappedRwLockReadGuard { part: part(&mut guard).into(), _whole: Box::new(guard) },
            PhantomData,
        )
    }
}

impl<T: ?Sized> Deref for MappedRwLockReadGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        // SAFETY: the part was borrowed from the value in the lock, which does not move with its guard. That guard is
        // still held, and is not used again until it is dropped.
        unsafe { self.part.as_ref() }
    }
}

impl<T: ?Sized> Deref for MappedMutexGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: ?Sized> DerefMut for MappedMutexGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        // SAFETY: as in `deref`, and this part was borrowed mutably.
        unsafe { self.0.part.as_mut() }
    }
}

impl<T: Debug + ?Sized> Debug for MappedRwLockReadGuard<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

impl<T: Debug + ?Sized> Debug for MappedMutexGuard<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
