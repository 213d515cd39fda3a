//! Overrides the functions of macOS with which std gets its hash keys, reads the time, and waits with a timeout.
//!
//! This is one of the few files with `unsafe` code. Outside a simulation, they forward every call.

#![allow(unsafe_code)]

use std::ffi::{c_int, c_void};
use std::mem::transmute;

use super::forbidden::note_timed_wait;
use super::posix::Original;
use super::virtual_os;

/// # Safety
///
/// Same as for the system's function: `buffer` must be valid for `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn CCRandomGenerateBytes(buffer: *mut c_void, length: usize) -> c_int {
    // SAFETY: the caller guarantees that the buffer is valid.
    unsafe {
        match virtual_os::random_bytes(length) {
            Some(bytes) => buffer.cast::<u8>().copy_from(bytes.as_ptr(), length),
            None => libc::arc4random_buf(buffer, length),
        }
    }
    0
}

/// # Safety
///
/// Same as for the system's function: `time` must be valid for writes.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    type Real = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> c_int;
    static REAL: Original = Original::new(c"clock_gettime");
    let Some(now) =
        virtual_os::now().filter(|_| matches!(clock, libc::CLOCK_UPTIME_RAW | libc::CLOCK_REALTIME))
    else {
        // SAFETY: the system's function has this signature, and the caller guarantees that `time` is valid.
        return unsafe { transmute::<*mut c_void, Real>(REAL.get())(clock, time) };
    };
    // SAFETY: the caller guarantees that `time` is valid.
    unsafe {
        time.write(libc::timespec {
            tv_sec: now.as_secs() as libc::time_t,
            tv_nsec: now.subsec_nanos().into(),
        })
    };
    0
}

/// Defines a function that waits on a condition variable with a timeout. Which one std calls depends on its version.
macro_rules! timed_wait {
    ($name:ident, $symbol:literal) => {
        /// # Safety
        ///
        /// Same as for the system's function, to which the arguments are forwarded.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name(
            condition: *mut libc::pthread_cond_t,
            mutex: *mut libc::pthread_mutex_t,
            time: *const libc::timespec,
        ) -> c_int {
            static REAL: Original = Original::new($symbol);
            note_timed_wait();
            // SAFETY: the system's function has this signature, and the caller guarantees that the arguments are valid.
            unsafe { transmute::<*mut c_void, TimedWait>(REAL.get())(condition, mutex, time) }
        }
    };
}

type TimedWait = unsafe extern "C" fn(
    *mut libc::pthread_cond_t,
    *mut libc::pthread_mutex_t,
    *const libc::timespec,
) -> c_int;

timed_wait!(pthread_cond_timedwait, c"pthread_cond_timedwait");
timed_wait!(pthread_cond_timedwait_relative_np, c"pthread_cond_timedwait_relative_np");

/// std parks a thread with this function.
///
/// # Safety
///
/// Same as for the system's function, to which the arguments are forwarded.
#[unsafe(no_mangle)]
unsafe extern "C" fn dispatch_semaphore_wait(semaphore: *mut c_void, deadline: u64) -> isize {
    const DISPATCH_TIME_FOREVER: u64 = u64::MAX;
    type Real = unsafe extern "C" fn(*mut c_void, u64) -> isize;
    static REAL: Original = Original::new(c"dispatch_semaphore_wait");
    if deadline != DISPATCH_TIME_FOREVER {
        note_timed_wait();
    }
    // SAFETY: the system's function has this signature, and the caller guarantees that the semaphore is valid.
    unsafe { transmute::<*mut c_void, Real>(REAL.get())(semaphore, deadline) }
}
