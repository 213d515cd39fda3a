//! Shows the value in a lock to the run's watcher.

use std::fmt::Debug;
use std::panic::Location;
use std::sync::atomic::{AtomicU32, Ordering};

use serde::Serialize;

use super::serialized::Serialized;
use crate::kernel;
use crate::location::CallSite;
use crate::watcher::{AccessKind, ValueId};

/// How to format the value of a watched lock. It does not mention the value's type, because that would prevent unsized
/// coercion.
#[derive(Clone, Copy)]
pub(super) struct Watch {
    id: u32,
    /// Casts a pointer to the value back to the type with which the lock was created, or to a transparent wrapper of it.
    as_debug: fn(*const ()) -> *const dyn Debug,
}

impl Watch {
    /// `None` unless the run has a watcher.
    #[track_caller]
    pub(super) fn of_debug<T: Debug + 'static>(value: &T) -> Option<Watch> {
        Watch::new(value, |value| value.cast::<T>())
    }

    #[track_caller]
    pub(super) fn of_serialize<T: Serialize + 'static>(value: &T) -> Option<Watch> {
        Watch::new(&Serialized(value), |value| value.cast::<Serialized<T>>())
    }

    #[track_caller]
    fn new(value: &dyn Debug, as_debug: fn(*const ()) -> *const dyn Debug) -> Option<Watch> {
        // Unique within the process, because a lock in a static outlives its run.
        static CREATED: AtomicU32 = AtomicU32::new(0);
        let kernel = kernel::current().filter(|kernel| kernel.watcher().is_some())?;
        let id = CREATED.fetch_add(1, Ordering::Relaxed);
        kernel.access(ValueId::Mutex(id), AccessKind::Sample, Location::caller(), value);
        Some(Watch { id, as_debug })
    }

    /// Reports an access through a guard that was taken at `locked_at`. Only a guard can do so: at any other time, such
    /// as during a call into labrpc, a mutable reference to the value may exist.
    ///
    /// # Safety
    ///
    /// `value` must be the one in the lock for which this was created.
    #[cold]
    #[expect(unsafe_code)]
    pub(super) unsafe fn access<T: ?Sized>(
        self,
        value: &T,
        kind: AccessKind,
        at: CallSite,
        locked_at: Option<CallSite>,
    ) {
        let Some(kernel) = kernel::current() else { return };
        // SAFETY: the pointer comes from a shared reference that outlives `value`. The value still has the type that
        // `as_debug` restores: a lock is invariant in `T`, and unsized coercion changes neither the value nor its address.
        let value = unsafe { &*(self.as_debug)(std::ptr::from_ref(value).cast()) };
        // An access from another file than the lock's is in a wrapper around the guard, which serves every caller.
        if locked_at.is_some_and(|locked| locked.file() == at.file()) {
            kernel.update_provenance(|own| own.last_access = Some(at));
        }
        kernel.access(ValueId::Mutex(self.id), kind, at, value);
    }
}
