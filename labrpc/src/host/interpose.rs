//! Hides the operating system's randomness, clocks, threads, sleep and output from code in a simulation. Linux only.
//!
//! This is one of the few files with `unsafe` code. It overrides functions that are normally provided by the C
//! library, so std calls these versions instead. Outside a simulation, they forward every call.
//!
//! - `getrandom` returns bytes that depend only on the seed, which makes std's `HashMap` order deterministic.
//! - `clock_gettime` returns the node's virtual time, so std's clocks are virtual.
//! - `pthread_create` fails the run, because a real thread would run outside the simulation.
//! - `nanosleep` and `clock_nanosleep` fail the run, because they would block all servers in real time.
//! - `write` adds printed output to the trace, if the run is recorded.

#![allow(unsafe_code)]

use std::ffi::{CStr, c_int, c_uint, c_void};
use std::ptr;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::frames::students_frames;
use super::virtual_os::{self, simulation};
use super::watchdog::is_ending;
use crate::kernel::Kernel;
use crate::sim::here;

/// Looks up the named function in the C library and caches it in `found`. Returns null if it does not exist.
fn original(name: &CStr, found: &AtomicPtr<c_void>) -> *mut c_void {
    let mut function = found.load(Ordering::Relaxed);
    if function.is_null() {
        // SAFETY: the name is NUL-terminated.
        function = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
        found.store(function, Ordering::Relaxed);
    }
    function
}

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
            static REAL: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
            let real = original(c"clock_gettime", &REAL);
            // SAFETY: the C library's function has this signature, and the caller guarantees that `time` is valid.
            unsafe {
                match std::mem::transmute::<*mut c_void, Option<ClockGettime>>(real) {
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
unsafe extern "C" fn nanosleep(time: *const libc::timespec, rest: *mut libc::timespec) -> c_int {
    match simulation() {
        // SAFETY: the caller guarantees that the arguments are valid.
        None => unsafe { libc::syscall(libc::SYS_nanosleep, time, rest) as c_int },
        Some(kernel) => match refuse_sleep(&kernel) {
            0 => 0,
            error => {
                // SAFETY: `errno` is thread-local.
                unsafe { *libc::__errno_location() = error };
                -1
            }
        },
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

/// Records that the running thread tried to sleep in real time. Returns an error that makes std panic in the caller.
fn refuse_sleep(kernel: &Kernel) -> c_int {
    // A second panic would abort the process, and the run is about to end anyway.
    if std::thread::panicking() {
        return 0;
    }
    refuse(kernel, REAL_SLEEP);
    libc::EINVAL
}

/// Replacements for std's panic messages.
const REAL_THREAD: &str =
    "std::thread::spawn starts a real thread, outside the simulation; use labrpc::thread::spawn instead";
const REAL_SLEEP: &str =
    "std::thread::sleep blocks all servers in real time; use labrpc::thread::sleep instead";

fn refuse(kernel: &Kernel, what: &'static str) {
    let line = students_frames().into_iter().next();
    kernel.note_refused(what, line.unwrap_or_else(|| "an unknown line".into()));
}

type PthreadCreate = unsafe extern "C" fn(
    *mut libc::pthread_t,
    *const libc::pthread_attr_t,
    extern "C" fn(*mut c_void) -> *mut c_void,
    *mut c_void,
) -> c_int;

/// # Safety
///
/// Same as for the libc function, to which the arguments are forwarded.
#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    thread: *mut libc::pthread_t,
    attributes: *const libc::pthread_attr_t,
    start: extern "C" fn(*mut c_void) -> *mut c_void,
    argument: *mut c_void,
) -> c_int {
    if let Some(kernel) = simulation() {
        refuse(&kernel, REAL_THREAD);
        // std returns this as an error, or panics in the code that spawned the thread.
        return libc::EAGAIN;
    }
    static REAL: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    let real = original(c"pthread_create", &REAL);
    assert!(!real.is_null(), "the C library has no pthread_create");
    // SAFETY: this pointer comes from the C library, whose function has this signature.
    let create = unsafe { std::mem::transmute::<*mut c_void, PthreadCreate>(real) };
    // SAFETY: the caller guarantees that the arguments are valid.
    unsafe { create(thread, attributes, start, argument) }
}
