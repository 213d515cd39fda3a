//! Locks and condition variables that replace `parking_lot` and `std::sync`.
//!
//! They work like parking_lot's: `lock()` returns the guard itself, and no lock is ever poisoned. Inside a
//! simulation, a blocked thread yields to others. Outside, they delegate to parking_lot.

mod condvar;
mod mapped;
mod mutex;
mod rwlock;
mod serialized;
mod timed;
mod watch;

pub use self::condvar::{Condvar, WaitTimeoutResult};
pub use self::mapped::{MappedMutexGuard, MappedRwLockReadGuard, MappedRwLockWriteGuard};
pub use self::mutex::{Mutex, MutexGuard};
pub use self::rwlock::{RwLock, RwLockReadGuard, RwLockWriteGuard};
pub use std::sync::{Arc, Weak};
