//! A node's running time: virtual time, less the time that faults have taken from the node's threads.

use crate::units::Nanos;

/// A clock that stops while its node is paused, or while a fault delays any of the node's threads.
#[derive(Default)]
pub(super) struct RunningTime {
    /// The running time up to `as_of`.
    counted: Nanos,
    as_of: Nanos,
    /// The end of the last delay. Delays that overlap count once.
    delayed_until: Nanos,
    is_paused: bool,
}

impl RunningTime {
    pub(super) fn at(&self, now: Nanos) -> Nanos {
        let since = if self.is_paused { now } else { self.as_of.max(self.delayed_until) };
        self.counted + now.saturating_sub(since)
    }

    /// Stops the clock from `now` to `until`.
    pub(super) fn delay(&mut self, now: Nanos, until: Nanos) {
        self.count(now);
        self.delayed_until = self.delayed_until.max(until);
    }

    pub(super) fn set_paused(&mut self, now: Nanos, is_paused: bool) {
        self.count(now);
        self.is_paused = is_paused;
    }

    /// Restarts the clock, because a crash ends the node's pause and destroys its delayed threads.
    pub(super) fn crash(&mut self, now: Nanos) {
        self.set_paused(now, false);
        self.delayed_until = now;
    }

    fn count(&mut self, now: Nanos) {
        (self.counted, self.as_of) = (self.at(now), now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_delays_and_pauses_count_once_and_end_with_a_crash() {
        let mut time = RunningTime::default();
        time.delay(10, 30);
        time.delay(20, 25);
        assert_eq!((time.at(28), time.at(35)), (10, 15));
        time.delay(40, 60);
        time.set_paused(50, true);
        assert_eq!(time.at(70), 20);
        time.set_paused(80, false);
        time.delay(90, 1_000);
        time.crash(100);
        assert_eq!(time.at(105), 35);
    }
}
