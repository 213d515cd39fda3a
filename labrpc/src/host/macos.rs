//! Overrides the two functions of macOS from which std gets its hash keys and its time.
//!
//! This is one of the few files with `unsafe` code. Outside a simulation, they forward every call.

#![allow(unsafe_code)]

use std::ffi::{c_int, c_void};
use std::mem::transmute;
use std::sync::LazyLock;

use super::virtual_os;

type ClockGettime = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> c_int;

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
    // SAFETY: the name is NUL-terminated, and the system's function has this signature.
    static REAL: LazyLock<Option<ClockGettime>> = LazyLock::new(|| unsafe {
        transmute::<*mut c_void, Option<ClockGettime>>(libc::dlsym(
            libc::RTLD_NEXT,
            c"clock_gettime".as_ptr(),
        ))
    });
    let Some(now) =
        virtual_os::now().filter(|_| matches!(clock, libc::CLOCK_UPTIME_RAW | libc::CLOCK_REALTIME))
    else {
        // SAFETY: the caller guarantees that `time` is valid.
        return REAL.map_or(-1, |real| unsafe { real(clock, time) });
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
