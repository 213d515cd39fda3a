//! What a run's calls, disk writes and waits for locks cost, and how much it has spent.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use crate::ids::NodeId;
use crate::limits::{Limits, Overrun};
use crate::location::CallSite;
use crate::units::Nanos;

/// One unit of work, in the fixed-point numbers that count it.
pub(super) const UNIT: u64 = 1 << 24;

/// The bytes that cost one unit, and the units that the workload's data costs: see [`Limits`].
pub(super) const BYTES_PER_UNIT: u64 = 1_000;
pub(super) const UNITS_PER_WORKLOAD: u64 = 20;

/// An unlock wakes all waiters, so the waits grow with the square of the threads that contend for a lock.
const LOCK_WAITS_PER_UNIT: u64 = 64;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Activity {
    Call {
        kind: &'static str,
        to: NodeId,
    },
    DiskWrite,
    /// A record that a disk write leaves in place. The writer has had to compare it, so it costs as much as a byte.
    KeptRecord,
    LockWait,
}

pub(super) struct Tally {
    pub(super) since: Nanos,
    pub(super) count: u64,
    pub(super) bytes: u64,
}

pub(super) struct Work {
    pub(super) limits: Cell<Limits>,
    pub(super) operations: Cell<u64>,
    pub(super) workload_bytes: Cell<u64>,
    pub(super) cost_per_byte: Cell<u64>,
    pub(super) spent: Cell<u64>,
    /// The value of `spent` below which nothing needs to be checked.
    pub(super) threshold: Cell<u64>,
    pub(super) tallies: RefCell<BTreeMap<(NodeId, Activity, CallSite), Tally>>,
    pub(super) overrun: RefCell<Option<Overrun>>,
}

impl Work {
    #[inline]
    pub(super) fn cost(&self, activity: Activity, count: u64, bytes: u64) -> u64 {
        let each = match activity {
            Activity::Call { .. } | Activity::DiskWrite => UNIT,
            Activity::KeptRecord => self.cost_per_byte.get(),
            Activity::LockWait => UNIT / LOCK_WAITS_PER_UNIT,
        };
        count * each + bytes * self.cost_per_byte.get()
    }

    pub(super) fn unlimited() -> Work {
        let (operations, workload_bytes, spent, threshold, tallies, overrun) = Default::default();
        Work {
            limits: Cell::new(Limits::NONE),
            operations,
            workload_bytes,
            cost_per_byte: Cell::new(UNIT / BYTES_PER_UNIT),
            spent,
            threshold,
            tallies,
            overrun,
        }
    }
}
