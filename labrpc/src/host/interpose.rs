//! Hides the operating system's randomness, clocks, sleep and output from code in a simulation. Linux only.
//!
//! This is one of the few files with `unsafe` code. It overrides functions that are normally provided by the C
//! library, so std calls these versions instead. Outside a simulation, they forward every call.
//!
//! - `getrandom` returns bytes that depend only on the seed, which makes std's `HashMap` order deterministic.
//! - `clock_gettime` returns the node's virtual time, so std's clocks are virtual.
//! - `clock_nanosleep` fails the run, like `nanosleep` in `posix.rs`.
//! - `write` adds printed output to the trace, if the run is recorded.

#![allow(unsafe_code)]

use std::ffi::{c_int, c_uint, c_void};

use super::posix::{Original, refuse_sleep};
use super::virtual_os::{self, simulation};
use super::watchdog::is_ending;
use crate::sim::here;

/// # Safety
///
/// Same as for the libc function: `buffer` must be valid for `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    match virtual_os::random_bytes(length) {
        // SAFETY: the caller guarantees that the buffer is valid.
        None => unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as isize },
        Some(bytes) => {
            // SAFETY: the caller guarantees that the buffer is valid.
            unsafe { buffer.cast::<u8>().copy_from(bytes.as_ptr(), length) };
            length as isize
        }
    }
}

/// # Safety
///
/// Same as for the libc function: `buffer` must be valid for `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn write(file: c_int, buffer: *const c_void, length: usize) -> isize {
    let is_print = matches!(file, libc::STDOUT_FILENO | libc::STDERR_FILENO) && !is_ending();
    if is_print && let Some(sim) = simulation().and_then(|_| here()) {
        // SAFETY: the caller guarantees that the buffer is valid.
        let bytes = unsafe { std::slice::from_raw_parts(buffer.cast::<u8>(), length) };
        if sim.print(bytes) {
            return length as isize;
        }
    }
    // SAFETY: the caller guarantees that the buffer is valid.
    unsafe { libc::syscall(libc::SYS_write, file, buffer, length) as isize }
}

type ClockGettime = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> c_int;

/// # Safety
///
/// Same as for the libc function: `time` must be valid for writes.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    let shown = matches!(clock, libc::CLOCK_MONOTONIC | libc::CLOCK_REALTIME | libc::CLOCK_BOOTTIME);
    match virtual_os::now().filter(|_| shown) {
        None => {
            // The C library reads the clock without a system call, and a real server reads it many times per request.
            static REAL: Original = Original::new(c"clock_gettime");
            // SAFETY: the C library's function has this signature, and the caller guarantees that `time` is valid.
            unsafe {
                match std::mem::transmute::<*mut c_void, Option<ClockGettime>>(REAL.find()) {
                    Some(read) => read(clock, time),
                    None => libc::syscall(libc::SYS_clock_gettime, clock, time) as c_int,
                }
            }
        }
        Some(now) => {
            // SAFETY: the caller guarantees that `time` is valid.
            unsafe {
                time.write(libc::timespec {
                    tv_sec: now.as_secs() as libc::time_t,
                    tv_nsec: libc::c_long::from(now.subsec_nanos()),
                });
            }
            0
        }
    }
}

/// # Safety
///
/// Same as for the libc function, to which the arguments are forwarded.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_nanosleep(
    clock: libc::clockid_t,
    flags: c_int,
    time: *const libc::timespec,
    rest: *mut libc::timespec,
) -> c_int {
    if let Some(kernel) = simulation() {
        return refuse_sleep(&kernel);
    }
    // SAFETY: the caller guarantees that the arguments are valid.
    let result = unsafe { libc::syscall(libc::SYS_clock_nanosleep, clock, flags, time, rest) };
    // Unlike `nanosleep`, this function returns the error code directly.
    // SAFETY: `errno` is thread-local.
    if result == 0 { 0 } else { unsafe { *libc::__errno_location() } }
}
