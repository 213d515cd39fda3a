//! The clock of a server outside a simulation: the operating system's clock, except that it can be paused.
//!
//! Timeouts in students' code assume that peers get to run in the meantime. On a busy machine, a thread may wait for
//! a CPU, or a save may wait for the disk, for longer than an election timeout. If the clock kept running, the
//! cluster would hold one election after another. The clock therefore pauses whenever a layer below the students'
//! code is causing the delay.
//!
//! A leader's clock never pauses: it may serve reads for the duration of a lease, and real time keeps passing for the
//! other servers.

use std::ops::Range;
use std::sync::OnceLock;
use std::time::Duration;

use parking_lot::{Mutex, const_mutex};

use crate::units::{Nanos, nanos};

static CLOCK: Mutex<Clock> =
    const_mutex(Clock { real: 0, shown: 0, may_stop: true, stops: Vec::new(), last: 0 });

/// The minimum wait while the clock is paused, so that code waiting out the rest of a timeout does not spin.
const SHORTEST_WAIT: Duration = Duration::from_millis(1);

struct Clock {
    /// The operating system's time and this clock's time at the last update.
    real: Nanos,
    shown: Nanos,
    may_stop: bool,
    /// The ID and the time range of each pause.
    stops: Vec<(u64, Range<Nanos>)>,
    /// The most recently assigned ID.
    last: u64,
}

/// A guard that pauses this process's real clock until it is dropped.
#[derive(Debug)]
#[must_use = "the clock resumes when this is dropped"]
pub struct ClockStop(u64);

impl ClockStop {
    /// Pauses the clock after `grace`, unless the returned guard is dropped first.
    pub fn after(grace: Duration) -> ClockStop {
        let mut clock = CLOCK.lock();
        clock.go_on(real_now());
        clock.last += 1;
        let (number, from) = (clock.last, clock.real.saturating_add(nanos(grace)));
        clock.stops.push((number, from..Nanos::MAX));
        ClockStop(number)
    }

    /// Resumes the clock after `limit`, even if this guard has not been dropped by then. Any operation that may
    /// itself wait for time to pass needs a limit.
    pub fn end_within(&self, limit: Duration) {
        let mut clock = CLOCK.lock();
        clock.go_on(real_now());
        let end = clock.real.saturating_add(nanos(limit));
        let own = clock.stops.iter_mut().filter(|(number, _)| *number == self.0);
        own.for_each(|(_, stop)| stop.end = stop.end.min(end));
    }

    /// Sets whether the clock may pause. While pausing is allowed, the clock must not be used to measure a lease.
    pub fn allow(may_stop: bool) {
        let mut clock = CLOCK.lock();
        if clock.may_stop != may_stop {
            clock.go_on(real_now());
            clock.may_stop = may_stop;
        }
    }
}

impl Drop for ClockStop {
    fn drop(&mut self) {
        let mut clock = CLOCK.lock();
        clock.go_on(real_now());
        clock.stops.retain(|(number, _)| *number != self.0);
    }
}

impl Clock {
    /// Updates the clock, counting only time that falls outside every pause.
    fn go_on(&mut self, real: Nanos) {
        self.stops.sort_by_key(|(_, stop)| stop.start);
        // All time before this point has been counted or falls within a pause.
        let mut done = self.real;
        for (_, stop) in self.stops.iter().filter(|_| self.may_stop) {
            self.shown += stop.start.min(real).saturating_sub(done);
            done = done.max(stop.end.min(real));
        }
        self.shown += real.saturating_sub(done);
        self.real = self.real.max(real);
    }
}

fn real_now() -> Nanos {
    static ORIGIN: OnceLock<std::time::Instant> = OnceLock::new();
    nanos(ORIGIN.get_or_init(std::time::Instant::now).elapsed())
}

/// Returns the clock's current time.
pub(crate) fn now() -> Nanos {
    let mut clock = CLOCK.lock();
    clock.go_on(real_now());
    clock.shown
}

/// Calls `wait` with the remaining time until it returns `Some` or `limit` has elapsed on the clock.
pub(crate) fn wait_within<T>(limit: Duration, mut wait: impl FnMut(Duration) -> Option<T>) -> Option<T> {
    let deadline = now().saturating_add(nanos(limit));
    let mut left = limit;
    loop {
        let result = wait(left);
        let now = now();
        if result.is_some() || now >= deadline {
            return result;
        }
        left = Duration::from_nanos(deadline - now).max(SHORTEST_WAIT);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_shows_the_time_outside_all_stops() {
        const OPEN: Nanos = Nanos::MAX;
        let mut clock = Clock { real: 0, shown: 0, may_stop: true, stops: Vec::new(), last: 0 };
        let mut shown = |real, stops: &[(Nanos, Nanos)]| {
            clock.stops = stops.iter().map(|&(start, end)| (0, start..end)).collect();
            clock.go_on(real);
            clock.shown
        };
        assert_eq!(shown(10, &[]), 10);
        // A pause that begins at 15, and one that is cancelled before it begins.
        assert_eq!(shown(12, &[(15, OPEN), (20, OPEN)]), 12);
        assert_eq!(shown(18, &[(15, OPEN), (20, OPEN)]), 15);
        assert_eq!(shown(30, &[(15, OPEN)]), 15);
        assert_eq!(shown(31, &[]), 16);
        // Another thread read the time slightly earlier.
        assert_eq!(shown(30, &[]), 16);
        assert_eq!(shown(40, &[(20, OPEN)]), 16);
        // Some pauses expire automatically: here, the clock runs from 45 to 50 and from 70 onward.
        assert_eq!(shown(80, &[(60, 70), (50, 65), (20, 45), (90, OPEN)]), 31);
        clock.may_stop = false;
        clock.go_on(90);
        assert_eq!(clock.shown, 41);
    }
}
