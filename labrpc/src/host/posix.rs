//! Overrides the functions with which std sleeps and starts threads on Linux and macOS.
//!
//! This is one of the few files with `unsafe` code. In a simulation, both calls fail the run: a real thread would run
//! outside the simulation, and a real sleep would block all servers. Outside a simulation, they are forwarded.

#![allow(unsafe_code)]

use std::ffi::{CStr, c_int, c_void};
use std::mem::transmute;
use std::ptr;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::forbidden::{REAL_SLEEP, REAL_THREAD, refuse};
use super::virtual_os::simulation;
use crate::kernel::Kernel;

#[cfg(all(target_os = "linux", target_feature = "crt-static"))]
compile_error!(
    "labrpc cannot be linked statically, because it looks up the C library's functions at run time.\n\
     Set RUSTFLAGS=\"-C target-feature=-crt-static\", and build again."
);

/// The C library's version of a function that labrpc overrides.
pub(super) struct Original {
    name: &'static CStr,
    /// A `OnceLock` could wait, and so call the function that is being looked up.
    cached: AtomicPtr<c_void>,
}

impl Original {
    pub(super) const fn new(name: &'static CStr) -> Original {
        Original { name, cached: AtomicPtr::new(ptr::null_mut()) }
    }

    /// Returns the function's address, or null if it does not exist.
    pub(super) fn find(&self) -> *mut c_void {
        let mut function = self.cached.load(Ordering::Relaxed);
        if function.is_null() {
            // SAFETY: the name is NUL-terminated.
            function = unsafe { libc::dlsym(libc::RTLD_NEXT, self.name.as_ptr()) };
            self.cached.store(function, Ordering::Relaxed);
        }
        function
    }

    /// Returns the address of a function that must exist.
    pub(super) fn get(&self) -> *mut c_void {
        let function = self.find();
        assert!(!function.is_null(), "the C library has no {:?}", self.name);
        function
    }
}

/// # Safety
///
/// Same as for the libc function, to which the arguments are forwarded.
#[unsafe(no_mangle)]
unsafe extern "C" fn nanosleep(time: *const libc::timespec, rest: *mut libc::timespec) -> c_int {
    #[cfg(target_os = "linux")]
    use libc::__errno_location as errno;
    #[cfg(target_os = "macos")]
    use libc::__error as errno;

    type Real = unsafe extern "C" fn(*const libc::timespec, *mut libc::timespec) -> c_int;
    static REAL: Original = Original::new(c"nanosleep");
    match simulation().map(|kernel| refuse_sleep(&kernel)) {
        // SAFETY: the C library's function has this signature, and the caller guarantees that the arguments are valid.
        None => unsafe { transmute::<*mut c_void, Real>(REAL.get())(time, rest) },
        Some(0) => 0,
        Some(error) => {
            // SAFETY: `errno` is thread-local.
            unsafe { *errno() = error };
            -1
        }
    }
}

/// Records that the running thread tried to sleep in real time. Returns an error that makes std panic in the caller.
pub(super) fn refuse_sleep(kernel: &Kernel) -> c_int {
    // A second panic would abort the process, and the run is about to end anyway.
    if std::thread::panicking() {
        return 0;
    }
    refuse(kernel, REAL_SLEEP);
    libc::EINVAL
}

type ThreadStart = extern "C" fn(*mut c_void) -> *mut c_void;

/// # Safety
///
/// Same as for the libc function, to which the arguments are forwarded.
#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    thread: *mut libc::pthread_t,
    attributes: *const libc::pthread_attr_t,
    start: ThreadStart,
    argument: *mut c_void,
) -> c_int {
    type Real = unsafe extern "C" fn(
        *mut libc::pthread_t,
        *const libc::pthread_attr_t,
        ThreadStart,
        *mut c_void,
    ) -> c_int;
    static REAL: Original = Original::new(c"pthread_create");
    if let Some(kernel) = simulation() {
        refuse(&kernel, REAL_THREAD);
        // std returns this as an error, or panics in the code that spawned the thread.
        return libc::EAGAIN;
    }
    // SAFETY: the C library's function has this signature, and the caller guarantees that the arguments are valid.
    unsafe { transmute::<*mut c_void, Real>(REAL.get())(thread, attributes, start, argument) }
}
