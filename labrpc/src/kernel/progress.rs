//! A counter through which the watchdog, on another OS thread, monitors a simulation's progress.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

#[cfg(not(target_os = "linux"))]
use crossbeam_utils::atomic::AtomicCell;

#[cfg(not(target_os = "linux"))]
use crate::location::CallSite;
use crate::units::Nanos;

/// Counts how often control has returned to the kernel, and publishes the virtual time.
#[derive(Debug, Default)]
pub(crate) struct ProgressCounter {
    beats: AtomicU64,
    now: AtomicU64,
    /// The line of the last operation. On Linux, the stuck thread reports it instead.
    #[cfg(not(target_os = "linux"))]
    pub(crate) last_operation: AtomicCell<Option<CallSite>>,
}

impl ProgressCounter {
    #[inline]
    pub(super) fn beat(&self, now: Nanos) {
        // Only the simulation's own thread writes to the counter, so an atomic increment is unnecessary.
        self.beats.store(self.beats.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
        self.now.store(now, Ordering::Relaxed);
    }

    pub(crate) fn beats(&self) -> u64 {
        self.beats.load(Ordering::Relaxed)
    }

    /// The virtual time at the last update.
    pub(crate) fn now(&self) -> Duration {
        Duration::from_nanos(self.now.load(Ordering::Relaxed))
    }
}
