//! Waiting for a lock with a timeout, inside a simulation.

use std::time::Duration;

use crate::kernel::{Activity, Kernel, Mode, WaitQueue, Waiting, Woken};
use crate::location::CallSite;

/// Calls `try_acquire` whenever the lock's `waiters` are woken, until it succeeds or `limit` has passed.
pub(super) fn acquire<G>(
    kernel: &Kernel,
    waiters: &WaitQueue,
    limit: Duration,
    at: CallSite,
    try_acquire: impl Fn() -> Option<G>,
) -> Option<G> {
    let deadline = kernel.deadline(limit);
    let mut is_over = kernel.step(at) == Mode::Unwinding || limit.is_zero();
    loop {
        if let Some(guard) = try_acquire() {
            return Some(guard);
        }
        if is_over {
            kernel.fall_behind();
            return None;
        }
        kernel.charge(Activity::LockWait, 1, 0, at);
        // This wait ends by itself, so it is no link of a deadlock, and names no holder.
        is_over = waiters.wait(kernel, Waiting::Lock { holder: None }, at, Some(deadline)) == Woken::TimedOut;
    }
}
