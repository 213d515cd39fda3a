//! Time types that replace `std::time`.
//!
//! Inside a simulation, time is virtual: it passes when threads sleep or work. Each node has its own clock,
//! and a test can make it drift.

use std::fmt::{self, Debug};
use std::ops::{Add, AddAssign, Sub, SubAssign};

pub use std::time::Duration;

pub use crate::timer::Timer;
use crate::units::nanos;
use crate::{kernel, real_clock, watching};

/// A point in time on one node's clock. Do not compare instants from different nodes or different runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant {
    /// Time since the simulation began or, outside a simulation, since the program first read the clock.
    nanos: u64,
}

impl Instant {
    /// Returns the current time. Reading the clock takes no virtual time.
    pub fn now() -> Instant {
        let nanos = match kernel::current() {
            Some(kernel) => kernel.local_now(),
            None => real_clock::now(),
        };
        Instant { nanos }
    }

    /// Returns the time elapsed since this instant, or zero if it is in the future.
    pub fn elapsed(self) -> Duration {
        Instant::now().saturating_duration_since(self)
    }

    /// Returns the time from `earlier` to this instant, or zero if `earlier` is in fact later.
    pub fn saturating_duration_since(self, earlier: Instant) -> Duration {
        Duration::from_nanos(self.nanos.saturating_sub(earlier.nanos))
    }

    /// The same as [`Instant::saturating_duration_since`].
    pub fn duration_since(&self, earlier: Instant) -> Duration {
        self.saturating_duration_since(earlier)
    }

    /// Returns the time from `earlier` to this instant, or `None` if `earlier` is in fact later.
    pub fn checked_duration_since(&self, earlier: Instant) -> Option<Duration> {
        self.nanos.checked_sub(earlier.nanos).map(Duration::from_nanos)
    }

    /// Returns `self + span`, or `None` if that is too late to be represented.
    pub fn checked_add(&self, span: Duration) -> Option<Instant> {
        let span = u64::try_from(span.as_nanos()).ok()?;
        Some(Instant { nanos: self.nanos.checked_add(span)? })
    }

    /// Returns `self - span`, or `None` if that is before the simulation or the program began.
    pub fn checked_sub(&self, span: Duration) -> Option<Instant> {
        let span = u64::try_from(span.as_nanos()).ok()?;
        Some(Instant { nanos: self.nanos.checked_sub(span)? })
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;

    fn add(self, span: Duration) -> Instant {
        Instant { nanos: self.nanos.saturating_add(nanos(span)) }
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, span: Duration) {
        *self = *self + span;
    }
}

impl Sub<Duration> for Instant {
    type Output = Instant;

    /// Saturates at the earliest representable instant.
    fn sub(self, span: Duration) -> Instant {
        Instant { nanos: self.nanos.saturating_sub(nanos(span)) }
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, span: Duration) {
        *self = *self - span;
    }
}

impl Sub for Instant {
    type Output = Duration;

    /// Returns zero if `earlier` is in fact later.
    fn sub(self, earlier: Instant) -> Duration {
        self.saturating_duration_since(earlier)
    }
}

impl Debug for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if watching::is_formatting() {
            // Unlike the usual text, this cannot be mistaken for a duration.
            return write!(f, "t={}ns", self.nanos);
        }
        write!(f, "{:.9}s", Duration::from_nanos(self.nanos).as_secs_f64())
    }
}
