//! Counts recent events in a sliding window.

use super::nanos::Nanos;

/// An event stays in the count for at least this long, and for at most twice this long.
const SPAN: Nanos = 1_000_000_000;

/// The number of recent events.
#[derive(Clone, Debug, Default)]
pub(super) struct SlidingWindow {
    now: u64,
    before: u64,
    until: Nanos,
}

impl SlidingWindow {
    #[inline]
    pub(super) fn add(&mut self, at: Nanos) {
        self.forget(at);
        self.now += 1;
    }

    #[inline]
    pub(super) fn count(&mut self, at: Nanos) -> u64 {
        self.forget(at);
        self.now + self.before
    }

    #[inline]
    fn forget(&mut self, at: Nanos) {
        if at >= self.until {
            self.before = if at < self.until + SPAN { self.now } else { 0 };
            (self.now, self.until) = (0, at + SPAN);
        }
    }
}
