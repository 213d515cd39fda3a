//! Limits the cost of watching.
//!
//! Formatting a growing state after every change would take quadratic time. Each change therefore earns a fixed number
//! of bytes, which a comparison spends. While none are left, changes accumulate, and are recorded later without their
//! line. Small values, which pay for themselves, and the last events before a failure are exempt.

/// The bytes that a run starts with.
const INITIAL: i64 = 16 << 20;

/// The bytes that a mutable borrow earns for its two comparisons, unless the run is so long that they would exceed [`EARNED_MAX`].
const PER_BORROW: u64 = 4_000;
const EARNED_MAX: u64 = 200 << 20;

/// The number of events before the failure, or the end of the run, that are exempt.
const EXEMPT_EVENTS: usize = 300;

/// Watching is abandoned once the exempt events have cost this many bytes.
const DEBT_MAX: i64 = 400 << 20;

/// The cost of recording one change, in bytes of formatting.
const PER_WRITE: usize = 500;

/// The work that watching may still do, in bytes of `Debug` text.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget {
    left: i64,
    per_borrow: i64,
    /// The serial number of the event at which the run fails or ends.
    focus: usize,
    /// That of the event at which the damage has probably begun.
    origin: Option<usize>,
}

impl Budget {
    /// The budget for a run that is known to take `steps` steps.
    pub(crate) fn new(steps: u64, focus: usize) -> Budget {
        Budget {
            left: INITIAL,
            per_borrow: PER_BORROW.min(EARNED_MAX / steps.max(1)) as i64,
            focus,
            origin: None,
        }
    }

    /// Also exempts the events around the one with this serial number.
    pub(crate) fn around(self, origin: Option<usize>) -> Budget {
        Budget { origin, ..self }
    }

    pub(super) fn earn(&mut self) {
        self.left += self.per_borrow;
    }

    /// True if a value of this many bytes may be compared after this many events.
    pub(super) fn allows(&self, bytes: usize, events: usize) -> bool {
        self.left > 0 || 2 * bytes as i64 <= self.per_borrow || self.is_exempt(events)
    }

    pub(super) fn is_exempt(&self, events: usize) -> bool {
        (events..=events + EXEMPT_EVENTS).contains(&self.focus)
            || self.origin.is_some_and(|origin| origin.abs_diff(events) <= EXEMPT_EVENTS / 2)
    }

    /// Pays for a comparison. Returns false if watching must be abandoned.
    pub(super) fn spend(&mut self, bytes: usize, writes: usize) -> bool {
        self.left -= (bytes + writes * PER_WRITE) as i64;
        !self.is_exhausted()
    }

    pub(super) fn exhaust(&mut self) {
        self.left = -DEBT_MAX;
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.left <= -DEBT_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bytes formatted, and the comparisons skipped, for a state that grows by 20 bytes with each event.
    fn cost(events: usize) -> (usize, usize) {
        let (mut budget, mut bytes, mut skipped) = (Budget::new(events as u64, events), 0, 0);
        for event in 0..events {
            budget.earn();
            if budget.allows(20 * event, event) {
                assert!(budget.spend(20 * event, 1));
                bytes += 20 * event;
            } else {
                assert!(event < events - EXEMPT_EVENTS);
                skipped += 1;
            }
        }
        (bytes, skipped)
    }

    #[test]
    fn a_short_run_is_complete_and_a_long_one_has_linear_cost() {
        assert_eq!(cost(1_000).1, 0);
        assert!(cost(30_000).0 <= 10 * cost(3_000).0);
    }

    #[test]
    fn a_large_value_does_not_starve_a_small_one() {
        let mut budget = Budget::new(10_000, 10_000);
        assert!(budget.spend(20 << 20, 1));
        assert_eq!((budget.allows(20 << 20, 1), budget.allows(1_000, 1)), (false, true));
    }
}
