//! The limits that apply to every run, whatever its lab.

use std::sync::LazyLock;
use std::time::Duration;

use labrpc::limits::Limits;

use crate::limits::{EXTENSION_MAX, MEMORY_MAX_MB, WORK_BASE, WORK_PER_OPERATION, WORK_PER_SECOND};

const _: () = assert!(MEMORY_MAX_MB < labgrading::parallelism::PROCESS_MB_MAX);

/// The factor by which the code must stay below each limit. `cargo lab bugs` sets it for correct designs.
static HEADROOM: LazyLock<u32> = LazyLock::new(|| {
    std::env::var("LAB_HEADROOM").ok().and_then(|factor| factor.parse().ok()).unwrap_or(1).max(1)
});

pub(crate) fn of_simulator() -> Limits {
    let (mut limits, headroom) = (Limits::NONE, u64::from(*HEADROOM));
    limits.work = WORK_BASE / headroom;
    limits.work_per_second = WORK_PER_SECOND / headroom;
    limits.work_per_operation = WORK_PER_OPERATION / headroom;
    limits.memory = (MEMORY_MAX_MB * 1_000_000 / headroom) as usize;
    limits
}

pub(crate) fn extension_max() -> Duration {
    EXTENSION_MAX / *HEADROOM
}

/// The factor by which the code must stay below a test's limits on time and steps. A course may keep an old catalogue.
pub(crate) fn catalogue_headroom() -> u32 {
    (*HEADROOM).min(2)
}
