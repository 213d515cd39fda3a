//! Waits for another command's file lock, with a progress line.

use std::fs::TryLockError;
use std::thread;
use std::time::Duration;

use super::interrupt;
use super::progress::Progress;
use crate::error::Error;

/// How often a build that waits for the lock checks for Ctrl-C.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Waits until `try_lock` succeeds, and shows the text `waiting` meanwhile. Returns false if the file cannot be locked.
///
/// # Errors
///
/// If the user interrupts it.
pub fn wait_for_lock(try_lock: impl Fn() -> Result<(), TryLockError>, waiting: &str) -> Result<bool, Error> {
    let mut progress = None;
    // A blocking call would not notice Ctrl-C.
    loop {
        match try_lock() {
            Err(TryLockError::WouldBlock) => {}
            result => return Ok(result.is_ok()),
        }
        if interrupt::requested() {
            return Err(Error::Interrupted(format!("interrupted while {waiting}")));
        }
        progress.get_or_insert_with(|| Progress::new(waiting));
        thread::sleep(POLL_INTERVAL);
    }
}
