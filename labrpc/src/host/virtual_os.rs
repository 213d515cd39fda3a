//! The random bytes and the time that simulated code gets when std asks the operating system for them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::current::Current;
use crate::kernel::{Kernel, current};
use crate::sim::here;

static IS_INTERCEPTING: AtomicBool = AtomicBool::new(cfg!(target_os = "linux"));
static IS_SEEDING: AtomicBool = AtomicBool::new(cfg!(target_os = "linux"));

/// Intercepts std's calls in simulations from now on. Unless `is_seeding`, std keeps its real randomness and clocks.
pub(crate) fn intercept_std(is_seeding: bool) {
    #[cfg(windows)]
    super::windows::replace_imports();
    IS_INTERCEPTING.store(true, Ordering::Relaxed);
    IS_SEEDING.store(is_seeding, Ordering::Relaxed);
}

/// Returns the kernel if the caller is simulated code, and `None` if its call must reach the operating system.
pub(super) fn simulation() -> Option<Current<Kernel>> {
    IS_INTERCEPTING.load(Ordering::Relaxed).then(current)?.filter(|kernel| !kernel.is_outside())
}

fn seeded_simulation() -> Option<Current<Kernel>> {
    simulation().filter(|_| IS_SEEDING.load(Ordering::Relaxed))
}

/// Returns bytes that depend only on the seed, if the caller is simulated code.
pub(super) fn random_bytes(length: usize) -> Option<Vec<u8>> {
    let (sim, mut bytes) = (seeded_simulation().and_then(|_| here())?, vec![0; length]);
    sim.fill_random(&mut bytes);
    Some(bytes)
}

/// Returns the time on the caller's node, if the caller is simulated code.
pub(super) fn now() -> Option<Duration> {
    seeded_simulation().map(|kernel| Duration::from_nanos(kernel.local_now()))
}
