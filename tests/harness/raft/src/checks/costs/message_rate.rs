//! Message rates: compares the number of requests on each link with the number of reasons to send one.
//!
//! Requests that carry entries or a snapshot have a separate, high limit, because some correct leaders resend a whole
//! log in many messages before the first reply arrives.

use std::time::Duration;

use harness_core::limits::{BURST_MAX, BURST_SPAN, LOADS_MAX, LOADS_PER_REASON, RATE_MAX, RATE_SPAN};
use harness_core::{Violation, rule};
use labraft::ServerId;

use super::nanos::Nanos;
use super::sliding_window::SlidingWindow;

/// A server that sends nothing for longer than this may be paused.
const SILENCE_MAX: Nanos = 200_000_000;

const RATE: Nanos = RATE_SPAN.as_nanos() as Nanos;

/// The requests on one link.
#[derive(Clone, Debug, Default)]
pub(super) struct Link {
    burst: Window,
    rate: Window,
    /// Requests other than heartbeats.
    loads: Window,
    /// Reasons to send a heartbeat early, timed by `clock`.
    reasons: SlidingWindow,
    /// The total time that the server has spent sending. This clock stops while the server is paused, because
    /// reasons that arise during a pause must still count when the server resumes.
    clock: Nanos,
    /// When the last request was sent.
    last: Nanos,
}

/// A time window that begins with a heartbeat.
#[derive(Clone, Debug, Default)]
struct Window {
    end: Nanos,
    sent: u64,
    /// The highest number of unjustified heartbeats in any such window.
    most: u64,
}

impl Window {
    /// Records a heartbeat. Returns true if the count exceeds `limit` plus `reasons`.
    #[inline]
    fn add(&mut self, at: Nanos, span: Nanos, limit: u64, reasons: u64) -> bool {
        if at >= self.end {
            (self.end, self.sent) = (at + span, 0);
        }
        self.sent += 1;
        if self.sent > self.most + reasons {
            self.most = self.sent - reasons;
        }
        self.sent > limit + reasons
    }
}

impl Link {
    /// Records a reason to send a heartbeat immediately: a command, a rejection, or a call that returned without a
    /// reply.
    #[inline]
    pub(super) fn add_reason(&mut self) {
        self.reasons.add(self.clock);
    }

    /// Records a request other than a heartbeat.
    #[inline]
    pub(super) fn load(&mut self, at: Nanos, from: ServerId, to: ServerId) -> Result<(), Violation> {
        self.send(at);
        let reasons = self.reasons.count(self.clock);
        if self.loads.add(at, RATE, LOADS_MAX, reasons * LOADS_PER_REASON) {
            return Err(too_many_loads(from, to, self.loads.sent, reasons));
        }
        Ok(())
    }

    fn send(&mut self, at: Nanos) {
        self.clock += (at - self.last).min(SILENCE_MAX);
        self.last = at;
    }

    /// Records a heartbeat.
    #[inline]
    pub(super) fn heartbeat(&mut self, at: Nanos, from: ServerId, to: ServerId) -> Result<(), Violation> {
        const BURST: Nanos = BURST_SPAN.as_nanos() as Nanos;
        self.send(at);
        let reasons = self.reasons.count(self.clock);
        if self.burst.add(at, BURST, BURST_MAX, reasons) {
            return Err(too_many(from, to, self.burst.sent, BURST_SPAN, reasons));
        }
        if self.rate.add(at, RATE, RATE_MAX, reasons) {
            return Err(too_many(from, to, self.rate.sent, RATE_SPAN, reasons));
        }
        Ok(())
    }

    /// When the last request was sent.
    pub(super) fn last(&self) -> Nanos {
        self.last
    }

    /// The peak number of unjustified heartbeats, per burst and per second.
    pub(super) fn most(&self) -> (u64, u64) {
        (self.burst.most, self.rate.most)
    }
}

#[cold]
fn too_many_loads(from: ServerId, to: ServerId, sent: u64, reasons: u64) -> Violation {
    Violation::new(
        rule::FEW_MESSAGES,
        "one or two messages for each command, rejection or lost message",
        format!(
            "S{from} sent S{to} {sent} messages with entries or snapshots within a second, although there \
             were only {reasons} recent commands, rejections and lost messages.\nAre several threads sending \
             the same entries?"
        ),
    )
}

#[cold]
fn too_many(from: ServerId, to: ServerId, sent: u64, span: Duration, reasons: u64) -> Violation {
    let reasons = match reasons {
        0 => "no command, rejection or lost message required an extra one".into(),
        1 => "commands, rejections and lost messages justify only one extra".into(),
        _ => format!("commands, rejections and lost messages justify only {reasons} extra"),
    };
    Violation::new(
        rule::FEW_MESSAGES,
        "a heartbeat about every 100 ms, plus one for each command, rejection or lost message",
        format!(
            "S{from} sent S{to} {sent} heartbeats within {} ms, although {reasons}.\nAre several threads \
             sending them? Is a thread catching up on heartbeats that it missed while the server was paused?",
            span.as_millis()
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const MILLISECOND: Nanos = 1_000_000;

    /// Sends ten heartbeats per second, starting 100 ms after `from`.
    fn beat_regularly(link: &mut Link, from: Nanos) {
        (1..=50).for_each(|heartbeat| {
            link.heartbeat((from + heartbeat * 100) * MILLISECOND, 0, 1).expect("ten a second")
        });
    }

    /// Sends a burst of sixty heartbeats. Returns how many pass the check.
    fn beat_at_once(link: &mut Link, at: Nanos) -> u64 {
        (0..60).take_while(|heartbeat| link.heartbeat(at * MILLISECOND + heartbeat, 0, 1).is_ok()).count()
            as u64
    }

    #[test]
    fn heartbeats_made_up_for_are_found() {
        let mut link = Link::default();
        beat_regularly(&mut link, 0);
        assert_eq!(beat_at_once(&mut link, 11_000), BURST_MAX);
    }

    #[test]
    fn commands_that_come_during_a_pause_are_reasons_right_after_it() {
        let mut link = Link::default();
        beat_regularly(&mut link, 0);
        (0..60).for_each(|_| link.add_reason());
        assert_eq!(beat_at_once(&mut link, 11_000), 60);
        beat_regularly(&mut link, 11_000);
        assert_eq!(beat_at_once(&mut link, 17_000), BURST_MAX);
    }
}
