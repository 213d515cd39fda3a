//! A message whose type has been erased.

#![allow(unsafe_code)]

use std::mem::ManuallyDrop;
use std::ptr::NonNull;

/// An owned, boxed value of any type. `Box<dyn Any + Send>` would require `'static` and `Send`, which channels do not.
pub(super) struct Payload {
    value: NonNull<()>,
    drop: unsafe fn(NonNull<()>),
}

// SAFETY: a payload is reachable only through the `Sender<T>` and `Receiver<T>` of its channel, which can be sent to or
// shared with another thread only if `T` is `Send`.
unsafe impl Send for Payload {}

impl Payload {
    pub(super) fn new<T>(value: T) -> Payload {
        unsafe fn drop_as<T>(value: NonNull<()>) {
            // SAFETY: the caller passes the pointer from `new::<T>`, once.
            drop(unsafe { Box::from_raw(value.cast::<T>().as_ptr()) });
        }
        Payload { value: NonNull::from(Box::leak(Box::new(value))).cast(), drop: drop_as::<T> }
    }

    /// # Safety
    ///
    /// The payload must have been created from a `T`.
    pub(super) unsafe fn as_ref<T>(&self) -> &T {
        // SAFETY: the pointer comes from a `Box<T>`, which this payload owns.
        unsafe { self.value.cast().as_ref() }
    }

    /// # Safety
    ///
    /// The payload must have been created from a `T`.
    pub(super) unsafe fn into_inner<T>(self) -> T {
        // SAFETY: the pointer comes from a `Box<T>`, and `ManuallyDrop` keeps it from being freed again.
        *unsafe { Box::from_raw(ManuallyDrop::new(self).value.cast::<T>().as_ptr()) }
    }
}

impl Drop for Payload {
    fn drop(&mut self) {
        // SAFETY: `new` has set both fields for the same type.
        unsafe { (self.drop)(self.value) }
    }
}
