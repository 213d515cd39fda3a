//! The channels of `after`, `at` and `tick`, in both modes.
//!
//! No thread sends their messages: a receiver compares the clock with the time at which the next one is due.
//! Crossbeam's own would follow neither a simulated node's clock nor a real server's, which can pause.

use std::time::Duration;

use parking_lot::Mutex;

use super::RecvTimeoutError;
use super::payload::Payload;
use crate::kernel::{self, Kernel, Mode, Waiting};
use crate::location::CallSite;
use crate::thread;
use crate::time::Instant;
use crate::units::Nanos;

/// The default is never due.
#[derive(Default)]
pub(super) struct TimerChannel {
    /// `None` once there are no more messages.
    due: Mutex<Option<Instant>>,
    period: Option<Duration>,
}

impl TimerChannel {
    pub(super) fn new(due: Instant, period: Option<Duration>) -> TimerChannel {
        TimerChannel { due: Mutex::new(Some(due)), period }
    }

    /// The time until the next message.
    pub(super) fn remaining(&self) -> Option<Duration> {
        let due = (*self.due.lock())?;
        Some(due - Instant::now())
    }

    pub(super) fn is_due(&self) -> bool {
        self.remaining() == Some(Duration::ZERO)
    }

    /// Takes the message, an [`Instant`], if it is due. The receiver began to wait at `since`.
    ///
    /// A ticker's next period begins when both the message and a receiver were there, so that ticks never pile up.
    pub(super) fn take(&self, since: Instant) -> Option<Payload> {
        let mut next = self.due.lock();
        let due = (*next)?;
        let now = Instant::now();
        if now < due {
            return None;
        }
        *next = self.period.and_then(|period| {
            let on_schedule = due.max(since).checked_add(period)?;
            // A receiver that was paused for a whole period gets no second tick at once.
            if on_schedule > now { Some(on_schedule) } else { now.checked_add(period) }
        });
        if let Some(kernel) = kernel::current() {
            // What follows is due to the timer, even if the thread has not had to wait for it.
            kernel.update_provenance(|own| own.cause = None);
        }
        Some(Payload::new(due))
    }

    pub(super) fn recv(&self, limit: Duration, at: CallSite) -> Result<Payload, RecvTimeoutError> {
        let since = Instant::now();
        let kernel = kernel::current();
        if kernel.is_some_and(|kernel| kernel.step(at) == Mode::Unwinding) {
            return Err(RecvTimeoutError::Disconnected);
        }
        loop {
            if let Some(message) = self.take(since) {
                return Ok(message);
            }
            let left = since.checked_add(limit).map(|end| end - Instant::now());
            if left == Some(Duration::ZERO) {
                if let Some(kernel) = kernel {
                    kernel.fall_behind();
                }
                return Err(RecvTimeoutError::Timeout);
            }
            match (kernel, left.into_iter().chain(self.remaining()).min()) {
                (Some(kernel), Some(span)) => {
                    _ = kernel.block(Waiting::Sleep, at, Some(deadline(&kernel, span)))
                }
                (Some(kernel), None) => _ = kernel.block(Waiting::Message, at, None),
                (None, span) => thread::sleep(span.unwrap_or(Duration::MAX)),
            }
        }
    }
}

/// Like [`Kernel::deadline`], but in the future. On a fast clock, a timer's last nanosecond would otherwise round down
/// to no wait at all, forever.
pub(super) fn deadline(kernel: &Kernel, span: Duration) -> Nanos {
    kernel.deadline(span).max(kernel.deadline(Duration::ZERO) + 1)
}
