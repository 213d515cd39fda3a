//! Virtual time as an integer. The cost checks run on nearly every event, and integers are faster than [`Duration`].

use std::time::Duration;

/// Virtual time in nanoseconds.
pub(super) type Nanos = u64;

#[inline]
pub(super) fn nanos(time: Duration) -> Nanos {
    time.as_secs() * 1_000_000_000 + Nanos::from(time.subsec_nanos())
}
