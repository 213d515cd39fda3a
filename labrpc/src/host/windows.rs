//! Overrides the functions of Windows with which std gets its hash keys, reads the time, starts threads and waits.
//!
//! This is one of the few files with `unsafe` code. std calls a DLL's function through a slot in the program's import
//! table, `__imp_NAME`. Replacing the slots at run time needs nothing special from the linker.

#![allow(unsafe_code)]

use std::ffi::c_void;
use std::mem::transmute;
use std::os::windows::io::RawHandle;
use std::ptr::null_mut;
use std::sync::Once;
use std::sync::atomic::AtomicPtr;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use super::forbidden::{REAL_THREAD, note_timed_wait, refuse, skip_sleep};
use super::virtual_os::{self, simulation};
use super::windows_process::{FileTime, INFINITE};

// With these declarations, the slots exist even if std stops using them.
#[link(name = "bcryptprimitives", kind = "raw-dylib")]
unsafe extern "system" {
    #[expect(dead_code)]
    fn ProcessPrng(buffer: *mut u8, length: usize) -> i32;
}

#[link(name = "api-ms-win-core-synch-l1-2-0", kind = "raw-dylib")]
unsafe extern "system" {
    #[expect(dead_code)]
    fn WaitOnAddress(address: *const c_void, expected: *const c_void, size: usize, milliseconds: u32) -> i32;
}

#[link(name = "kernel32")]
unsafe extern "system" {
    safe fn QueryPerformanceFrequency(ticks: &mut i64) -> i32;
    safe fn SetLastError(code: u32);
    fn VirtualProtect(at: *mut *mut (), size: usize, new: u32, old: &mut u32) -> i32;
}

unsafe extern "system" {
    static __imp_ProcessPrng: AtomicPtr<()>;
    static __imp_QueryPerformanceCounter: AtomicPtr<()>;
    static __imp_GetSystemTimePreciseAsFileTime: AtomicPtr<()>;
    static __imp_CreateThread: AtomicPtr<()>;
    static __imp_CreateWaitableTimerExW: AtomicPtr<()>;
    static __imp_Sleep: AtomicPtr<()>;
    static __imp_WaitOnAddress: AtomicPtr<()>;
}

static REAL_RANDOM: AtomicPtr<()> = AtomicPtr::new(null_mut());
static REAL_COUNTER: AtomicPtr<()> = AtomicPtr::new(null_mut());
static REAL_DATE: AtomicPtr<()> = AtomicPtr::new(null_mut());
static REAL_CREATE_THREAD: AtomicPtr<()> = AtomicPtr::new(null_mut());
static REAL_CREATE_TIMER: AtomicPtr<()> = AtomicPtr::new(null_mut());
static REAL_SLEEP: AtomicPtr<()> = AtomicPtr::new(null_mut());
static REAL_WAIT: AtomicPtr<()> = AtomicPtr::new(null_mut());

/// Routes std's calls through the functions below. If the table cannot be written, the self-test fails.
pub(super) fn replace_imports() {
    const PAGE_READWRITE: u32 = 4;
    static REPLACED: Once = Once::new();
    // SAFETY: each slot is an aligned pointer, is written only while its page is writable, and gets a function with the
    // signature of the one that it held.
    REPLACED.call_once(|| unsafe {
        for (slot, real, own) in [
            (&__imp_ProcessPrng, &REAL_RANDOM, random as *mut ()),
            (&__imp_QueryPerformanceCounter, &REAL_COUNTER, counter as *mut ()),
            (&__imp_GetSystemTimePreciseAsFileTime, &REAL_DATE, date as *mut ()),
            (&__imp_CreateThread, &REAL_CREATE_THREAD, create_thread as *mut ()),
            (&__imp_CreateWaitableTimerExW, &REAL_CREATE_TIMER, create_timer as *mut ()),
            (&__imp_Sleep, &REAL_SLEEP, sleep as *mut ()),
            (&__imp_WaitOnAddress, &REAL_WAIT, wait_on_address as *mut ()),
        ] {
            let mut protection = 0;
            if VirtualProtect(slot.as_ptr(), size_of_val(slot), PAGE_READWRITE, &mut protection) != 0 {
                real.store(slot.load(SeqCst), SeqCst);
                slot.store(own, SeqCst);
                VirtualProtect(slot.as_ptr(), size_of_val(slot), protection, &mut 0);
            }
        }
    });
}

unsafe extern "system" fn random(buffer: *mut u8, length: usize) -> i32 {
    type Real = unsafe extern "system" fn(*mut u8, usize) -> i32;
    // SAFETY: the real function has this signature, and the caller guarantees that the buffer is valid.
    unsafe {
        let Some(bytes) = virtual_os::random_bytes(length) else {
            return transmute::<*mut (), Real>(REAL_RANDOM.load(SeqCst))(buffer, length);
        };
        buffer.copy_from(bytes.as_ptr(), length);
    }
    1
}

unsafe extern "system" fn counter(ticks: *mut i64) -> i32 {
    type Real = unsafe extern "system" fn(*mut i64) -> i32;
    /// Here, an `Instant` cannot be negative. On Linux, subtracting a timeout from the first one is fine.
    const UPTIME: Duration = Duration::from_secs(365 * 86_400);
    // SAFETY: the real function has this signature, and the caller guarantees that `ticks` is valid.
    unsafe {
        let Some(now) = virtual_os::now() else {
            return transmute::<*mut (), Real>(REAL_COUNTER.load(SeqCst))(ticks);
        };
        let mut per_second = 0;
        QueryPerformanceFrequency(&mut per_second);
        ticks.write(((UPTIME + now).as_nanos() * per_second as u128 / 1_000_000_000) as i64);
    }
    1
}

unsafe extern "system" fn date(time: *mut FileTime) {
    type Real = unsafe extern "system" fn(*mut FileTime);
    /// Windows counts from 1601, and a simulation starts in 1970.
    const UNIX_EPOCH: Duration = Duration::from_secs(11_644_473_600);
    // SAFETY: the real function has this signature, and the caller guarantees that `time` is valid.
    unsafe {
        match virtual_os::now().map(|now| (UNIX_EPOCH + now).as_nanos() / 100) {
            Some(ticks) => time.write([ticks as u32, (ticks >> 32) as u32]),
            None => transmute::<*mut (), Real>(REAL_DATE.load(SeqCst))(time),
        }
    }
}

/// Returns the null handle with which a function reports that it has failed.
fn access_denied() -> RawHandle {
    const ERROR_ACCESS_DENIED: u32 = 5;
    SetLastError(ERROR_ACCESS_DENIED);
    null_mut()
}

unsafe extern "system" fn create_thread(
    attributes: *const c_void,
    stack_bytes: usize,
    start: *const c_void,
    argument: *const c_void,
    flags: u32,
    id: *mut u32,
) -> RawHandle {
    type Real = unsafe extern "system" fn(
        *const c_void,
        usize,
        *const c_void,
        *const c_void,
        u32,
        *mut u32,
    ) -> RawHandle;
    if let Some(kernel) = simulation() {
        refuse(&kernel, REAL_THREAD);
        return access_denied();
    }
    // SAFETY: the real function has this signature, and the caller guarantees that the arguments are valid.
    unsafe {
        let real = transmute::<*mut (), Real>(REAL_CREATE_THREAD.load(SeqCst));
        real(attributes, stack_bytes, start, argument, flags, id)
    }
}

/// std sleeps on a timer if it can create one, and otherwise calls `Sleep`.
unsafe extern "system" fn create_timer(
    attributes: *const c_void,
    name: *const u16,
    flags: u32,
    access: u32,
) -> RawHandle {
    type Real = unsafe extern "system" fn(*const c_void, *const u16, u32, u32) -> RawHandle;
    if simulation().is_some() {
        return access_denied();
    }
    // SAFETY: the real function has this signature, and the caller guarantees that the arguments are valid.
    unsafe { transmute::<*mut (), Real>(REAL_CREATE_TIMER.load(SeqCst))(attributes, name, flags, access) }
}

extern "system" fn sleep(milliseconds: u32) {
    type Real = extern "system" fn(u32);
    // `Sleep(0)` only yields the processor. parking_lot calls it when a lock is contended, as in correct code.
    match simulation().filter(|_| milliseconds > 0) {
        Some(kernel) => skip_sleep(&kernel),
        // SAFETY: the real function has this signature.
        None => unsafe { transmute::<*mut (), Real>(REAL_SLEEP.load(SeqCst))(milliseconds) },
    }
}

/// std's locks, condition variables and thread parking wait with this function.
unsafe extern "system" fn wait_on_address(
    address: *const c_void,
    expected: *const c_void,
    size: usize,
    milliseconds: u32,
) -> i32 {
    type Real = unsafe extern "system" fn(*const c_void, *const c_void, usize, u32) -> i32;
    if milliseconds != INFINITE {
        note_timed_wait();
    }
    // SAFETY: the real function has this signature, and the caller guarantees that the arguments are valid.
    unsafe { transmute::<*mut (), Real>(REAL_WAIT.load(SeqCst))(address, expected, size, milliseconds) }
}
