//! Pauses a follower's clock while a large frame arrives, because the leader sends nothing else in the meantime.
//!
//! Only arriving bytes extend the pause, and it expires by itself. A leader that stalls in the middle of a frame
//! therefore delays an election by at most [`SILENCE_TIME`].

use std::time::{Duration, Instant};

use labrpc::ClockStop;

/// How long the pause outlasts the last bytes.
pub(super) const SILENCE_TIME: Duration = Duration::from_millis(500);

/// How long announcements alone can extend the pause, while the sender encodes its frame.
const ENCODING_TIME: Duration = Duration::from_secs(3);

/// How long the pause may last while the frame is decoded and handled. The handler may sleep, so it needs a limit.
const HANDLING_TIME: Duration = Duration::from_secs(1);

/// The time that `bytes` bytes may take: a second per megabyte. A slower sender counts as stalled.
pub(super) fn transfer_time(bytes: usize) -> Duration {
    Duration::from_micros(bytes as u64)
}

/// The pause for one frame. The clock resumes when it expires or is dropped.
pub(super) struct Pause {
    begun: Instant,
    end: Instant,
    stop: Option<ClockStop>,
}

impl Pause {
    /// Creates a pause that has not stopped the clock yet.
    pub(super) fn new(now: Instant) -> Pause {
        Pause { begun: now, end: now, stop: None }
    }

    /// The frame has been announced, or its length has arrived.
    pub(super) fn announced(&mut self, now: Instant) {
        self.last_until(now.min(self.begun + ENCODING_TIME) + SILENCE_TIME, now);
    }

    /// Part of the frame has arrived.
    pub(super) fn received(&mut self, bytes: usize, now: Instant) {
        self.last_until((self.end + transfer_time(bytes)).min(now + SILENCE_TIME), now);
    }

    /// The whole frame has arrived.
    pub(super) fn completed(&mut self, now: Instant) {
        self.last_until(now + HANDLING_TIME, now);
    }

    fn last_until(&mut self, end: Instant, now: Instant) {
        let stop = ClockStop::after(Duration::ZERO);
        stop.end_within(end.saturating_duration_since(now));
        (self.end, self.stop) = (end, Some(stop));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rpc::CLOCK;

    /// Returns how long a pause lasts if `event` happens every 100 ms for a minute.
    fn length_with(event: impl Fn(&mut Pause, Instant)) -> Duration {
        let begun = Instant::now();
        let mut pause = Pause::new(begun);
        pause.announced(begun);
        let mut paused = Duration::ZERO;
        let step = Duration::from_millis(100);
        for now in (1..=600).map(|steps| begun + step * steps) {
            paused += pause.end.saturating_duration_since(now - step).min(step);
            event(&mut pause, now);
        }
        paused + pause.end.saturating_duration_since(begun + step * 600)
    }

    #[test]
    fn a_pause_lasts_only_while_the_frame_makes_progress() {
        let _clock = CLOCK.lock();
        assert_eq!(length_with(|_, _| {}), SILENCE_TIME);
        assert_eq!(length_with(Pause::announced), ENCODING_TIME + SILENCE_TIME);
        assert!(length_with(|pause, now| pause.received(100, now)) < SILENCE_TIME + transfer_time(60_000));
        let fast = length_with(|pause, now| pause.received(10 << 20, now));
        assert_eq!(fast, Duration::from_secs(60) + SILENCE_TIME, "speed earns no credit for a later stall");
    }
}
