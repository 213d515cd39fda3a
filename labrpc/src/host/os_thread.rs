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
        // SAFETY: the call only identifies this thread. glibc has no function `gettid` before 2.30.
        let id = unsafe { libc::syscall(libc::SYS_gettid) };
        // SAFETY: the same.
        let handle = unsafe { libc::pthread_self() };
        OsThread { id: id as libc::pid_t, handle }
    }

    pub(super) fn id(&self) -> i32 {
        self.id
    }

    pub(super) fn interrupt(&self) {
        // SAFETY: the thread is running a watched simulation, and exits only after the watch ends.
        unsafe { libc::pthread_kill(self.handle, ASK) };
    }
}
