//! A node's clock, which is either exact or drifts at a constant rate.

use crate::units::Nanos;

/// The rate of an exact clock: a million nanoseconds per millisecond.
const TRUE_RATE: u64 = 1_000_000;

pub(super) struct Clock {
    /// Nanoseconds that the clock advances per millisecond of global time.
    rate: u64,
    /// Node time of the last rate change.
    set_at: Nanos,
    /// Local time of the last rate change.
    shown_then: Nanos,
}

impl Clock {
    pub(super) fn exact() -> Clock {
        Clock { rate: TRUE_RATE, set_at: 0, shown_then: 0 }
    }

    /// Changes the rate from `now` on. The clock does not jump.
    pub(super) fn set_rate(&mut self, now: Nanos, rate: u64) {
        assert!(rate > 0, "with a clock rate of 0, no sleep would ever end");
        *self = Clock { rate, set_at: now, shown_then: self.shown(now) };
    }

    pub(super) fn shown(&self, now: Nanos) -> Nanos {
        if self.rate == TRUE_RATE && self.set_at == self.shown_then {
            return now;
        }
        self.shown_then + scale(now - self.set_at, self.rate, TRUE_RATE)
    }

    /// Returns how much global time elapses while the clock advances by `span`.
    pub(super) fn world_span(&self, span: Nanos) -> Nanos {
        if self.rate == TRUE_RATE { span } else { scale(span, TRUE_RATE, self.rate) }
    }
}

fn scale(span: Nanos, numerator: u64, denominator: u64) -> Nanos {
    let scaled = u128::from(span) * u128::from(numerator) / u128::from(denominator);
    u64::try_from(scaled).unwrap_or(u64::MAX)
}
