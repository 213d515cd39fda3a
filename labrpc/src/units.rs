//! Virtual time in whole nanoseconds.

use std::time::Duration;

/// Nanoseconds of virtual time: either an instant, measured from the start of the simulation, or a duration.
pub(crate) type Nanos = u64;

/// Converts a duration to whole nanoseconds, capped at `u64::MAX` (584 years).
pub(crate) fn nanos(span: Duration) -> Nanos {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}
