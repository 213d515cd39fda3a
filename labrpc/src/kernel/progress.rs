//! A counter through which the watchdog, on another OS thread, monitors a simulation's progress.

use std::sync::atomic::{AtomicU64, Ordering};
#[cfg(target_os = "linux")]
use std::time::Duration;

use crate::units::Nanos;

/// Counts how often control has returned to the kernel, and publishes the virtual time.
#[derive(Debug, Default)]
pub(crate) struct ProgressCounter {
    beats: AtomicU64,
    now: AtomicU64,
}

impl ProgressCounter {
    #[inline]
    pub(super) fn beat(&self, now: Nanos) {
        // Only the simulation's own thread writes, so this needs no atomic addition.
        self.beats.store(self.beats.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
        self.now.store(now, Ordering::Relaxed);
    }
}

/// Accessors for the watchdog, which exists only on Linux.
#[cfg(target_os = "linux")]
impl ProgressCounter {
    pub(crate) fn beats(&self) -> u64 {
        self.beats.load(Ordering::Relaxed)
    }

    /// The virtual time at the last update.
    pub(crate) fn now(&self) -> Duration {
        Duration::from_nanos(self.now.load(Ordering::Relaxed))
    }
}
