//! Counts the heap memory that a run holds, and terminates the process if it exceeds its limit.
//!
//! A run has its own OS thread, so the count is per thread. An allocation cannot unwind, and a loop that only allocates
//! never returns to the kernel, so the run cannot end in any other way.

use std::cell::Cell;
use std::time::Duration;

use super::frames::innermost_frames;
use super::watchdog::{Vitals, end_process, is_ending};
use crate::failure::Failure;
use crate::ids::NodeId;
use crate::limits::Overrun;
use crate::shortage::note_refused_memory;
use crate::sim::here;

pub(crate) struct Meter {
    /// The bytes allocated, less those freed.
    held: Cell<isize>,
    limit: Cell<isize>,
}

thread_local! {
    static METER: Meter = const { Meter { held: Cell::new(0), limit: Cell::new(isize::MAX) } };
}

impl Meter {
    /// Runs `work` within a limit, and returns the number of bytes that it has left allocated.
    pub(crate) fn run(limit: usize, work: impl FnOnce()) -> isize {
        METER.with(|meter| {
            meter.held.set(0);
            meter.limit.set(limit.try_into().unwrap_or(isize::MAX));
            work();
            meter.limit.set(isize::MAX);
            meter.held.get()
        })
    }

    /// Counts bytes that are about to be allocated, or freed if negative.
    #[inline]
    pub(super) fn add(bytes: isize) {
        METER.with(|meter| {
            meter.held.update(|held| held.saturating_add(bytes));
            if bytes > 0 && meter.held.get() > meter.limit.get() {
                meter.exceeded();
            }
        });
    }

    /// Passes on the system allocator's result. A refusal within the run's limit is the machine's fault.
    #[inline]
    pub(super) fn granted(block: *mut u8) -> *mut u8 {
        if block.is_null() && METER.with(|meter| meter.held.get() <= meter.limit.get()) {
            note_refused_memory();
        }
        block
    }

    /// Returns if the allocation is the test's or the kernel's. The next one on another node then ends the run.
    ///
    /// An allocator must not unwind. With this ABI, a panic in the report or in its hook aborts the process instead.
    #[cold]
    extern "C" fn exceeded(&self) {
        let Some(sim) = here().filter(|_| !is_ending()) else { return };
        let kernel = &sim.kernel;
        if kernel.my_node() == NodeId::TESTER || !kernel.can_describe() || !sim.nodes.can_describe() {
            return;
        }
        let limit = self.limit.replace(isize::MAX) as usize;
        let cause = kernel.exceed(Overrun::Memory {
            limit,
            place: kernel.place_of_last_operation(),
            frames: innermost_frames().0,
        });
        let vitals = Vitals::here().expect("a simulation is watched while it runs");
        end_process(&vitals.fatal(Failure { at: Duration::from_nanos(kernel.now()), cause }));
    }
}

/// Runs `record`, which must not block. What it allocates and frees does not count towards the run's
/// [memory limit](crate::limits::Limits).
pub fn unmetered<R>(record: impl FnOnce() -> R) -> R {
    METER.with(|meter| {
        let (held, limit) = (meter.held.get(), meter.limit.replace(isize::MAX));
        let result = record();
        meter.held.set(held);
        meter.limit.set(limit);
        result
    })
}
