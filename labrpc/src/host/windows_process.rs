//! Asks Windows for a thread's CPU time and pending I/O, and waits for the end of a process.

#![allow(unsafe_code)]

use std::os::windows::io::{AsRawHandle, HandleOrNull, OwnedHandle, RawHandle};
use std::time::Duration;

/// The timeout of a wait that has none.
pub(super) const INFINITE: u32 = u32::MAX;

/// Hundreds of nanoseconds, as the low and the high half.
pub(super) type FileTime = [u32; 2];

#[link(name = "kernel32")]
unsafe extern "system" {
    safe fn GetCurrentThreadId() -> u32;
    safe fn OpenProcess(access: u32, inherit: i32, id: u32) -> HandleOrNull;
    safe fn OpenThread(access: u32, inherit: i32, id: u32) -> HandleOrNull;
    fn WaitForSingleObject(handle: RawHandle, milliseconds: u32) -> u32;
    fn GetThreadIOPendingFlag(thread: RawHandle, is_pending: &mut i32) -> i32;
    fn GetThreadTimes(
        thread: RawHandle,
        created: &mut FileTime,
        exited: &mut FileTime,
        system: &mut FileTime,
        user: &mut FileTime,
    ) -> i32;
}

/// An OS thread whose state another thread can read.
#[derive(Debug)]
pub(super) struct OsThread(Option<OwnedHandle>);

impl OsThread {
    pub(super) fn current() -> OsThread {
        const THREAD_QUERY_INFORMATION: u32 = 0x40;
        OsThread(OpenThread(THREAD_QUERY_INFORMATION, 0, GetCurrentThreadId()).try_into().ok())
    }

    pub(super) fn is_io_pending(&self) -> bool {
        let Some(thread) = &self.0 else { return false };
        let mut is_pending = 0;
        // SAFETY: the handle is open.
        let result = unsafe { GetThreadIOPendingFlag(thread.as_raw_handle(), &mut is_pending) };
        result != 0 && is_pending != 0
    }

    pub(super) fn cpu_time(&self) -> Option<Duration> {
        let [created, exited, system, user] = &mut [FileTime::default(); 4];
        // SAFETY: the handle is open.
        let result =
            unsafe { GetThreadTimes(self.0.as_ref()?.as_raw_handle(), created, exited, system, user) };
        let time =
            |[low, high]: FileTime| Duration::from_nanos(100 * (u64::from(high) << 32 | u64::from(low)));
        (result != 0).then(|| time(*system) + time(*user))
    }
}

/// Blocks until a process has ended. Returns false at once if it may not be waited for.
pub(super) fn wait_for_exit(id: u32) -> bool {
    const SYNCHRONIZE: u32 = 0x10_0000;
    /// The error for an ID that no process has.
    const ERROR_INVALID_PARAMETER: i32 = 87;
    match OwnedHandle::try_from(OpenProcess(SYNCHRONIZE, 0, id)) {
        // SAFETY: the handle is open.
        Ok(process) => unsafe { WaitForSingleObject(process.as_raw_handle(), INFINITE) == 0 },
        Err(_) => std::io::Error::last_os_error().raw_os_error() == Some(ERROR_INVALID_PARAMETER),
    }
}
