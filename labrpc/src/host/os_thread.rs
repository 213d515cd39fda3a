//! Interrupts OS threads. Linux only.
//!
//! This is one of the few files with `unsafe` code.

#![allow(unsafe_code)]

/// The signal that asks a simulation's thread to report where it is.
pub(super) const ASK: libc::c_int = libc::SIGUSR2;

/// An OS thread that another thread can interrupt.
#[derive(Debug)]
pub(super) struct OsThread {
    id: libc::pid_t,
    handle: libc::pthread_t,
}

impl OsThread {
    pub(super) fn current() -> OsThread {
        // SAFETY: both functions only identify the calling thread.
        unsafe { OsThread { id: libc::gettid(), handle: libc::pthread_self() } }
    }

    pub(super) fn id(&self) -> i32 {
        self.id
    }

    pub(super) fn interrupt(&self) {
        // SAFETY: the thread is running a watched simulation, and exits only after the watch ends.
        unsafe { libc::pthread_kill(self.handle, ASK) };
    }
}
