//! Message rates: compares the number of requests on each link with the number of reasons to send one.
//!
//! Requests that carry entries or a snapshot have a separate, high limit, because some correct leaders resend a whole
//! log in many messages before the first reply arrives.

use std::collections::VecDeque;
use std::time::Duration;

use harness_core::limits::{BURST_MAX, BURST_SPAN, LOADS_MAX, LOADS_PER_REASON, RATE_MAX, RATE_SPAN};
use harness_core::{Violation, rule};
use raft_types::ServerId;

use super::nanos::Nanos;
use super::reported::Reported;
use super::sliding_window::SlidingWindow;

/// A server that sends nothing for longer than this may be paused.
const SILENCE_MAX: Nanos = 200_000_000;

const BURST: Nanos = BURST_SPAN.as_nanos() as Nanos;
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
    /// The time and the call number of each request sent within the last [`BURST_SPAN`], oldest first.
    recent: VecDeque<(Nanos, u64)>,
    reported: Reported,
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
    /// Records a reason to send a heartbeat immediately: a command, a rejection, a late reply, or a call that
    /// returned without a reply.
    #[inline]
    pub(super) fn add_reason(&mut self) {
        self.reasons.add(self.clock);
    }

    /// Records the call number of a request, so that a late reply to it can be recognized.
    #[inline]
    pub(super) fn called(&mut self, at: Nanos, call: u64) {
        self.forget_calls(at);
        self.recent.push_back((at, call));
    }

    /// Records the arrival of a reply. Late replies can arrive in a burst, as when a paused follower resumes, and a
    /// correct leader may follow up on each. A prompt reply justifies nothing, or every heartbeat would justify the
    /// next.
    #[inline]
    pub(super) fn answered(&mut self, at: Nanos, call: u64) {
        self.forget_calls(at);
        if self.recent.front().is_none_or(|&(_, oldest)| call < oldest) {
            self.add_reason();
        }
    }

    fn forget_calls(&mut self, at: Nanos) {
        while self.recent.front().is_some_and(|&(sent, _)| sent + BURST <= at) {
            self.recent.pop_front();
        }
    }

    /// Records a request other than a heartbeat.
    #[inline]
    pub(super) fn load(&mut self, at: Nanos, from: ServerId, to: ServerId) -> Result<(), Violation> {
        self.send(at);
        let reasons = self.reasons.count(self.clock);
        if self.loads.add(at, RATE, LOADS_MAX, reasons * LOADS_PER_REASON) {
            return self.reported.once(|| too_many_loads(from, to, self.loads.sent, reasons));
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
        self.send(at);
        let reasons = self.reasons.count(self.clock);
        if self.burst.add(at, BURST, BURST_MAX, reasons) {
            return self
                .reported
                .once(|| too_many(from, to, self.burst.sent, BURST_SPAN, BURST_MAX, reasons));
        }
        if self.rate.add(at, RATE, RATE_MAX, reasons) {
            return self.reported.once(|| too_many(from, to, self.rate.sent, RATE_SPAN, RATE_MAX, reasons));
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
            "S{from} sent {sent} messages with entries or snapshots to S{to} within a second, although there \
             were only {reasons} recent commands, rejections, late replies and lost messages"
        ),
    )
}

#[cold]
fn too_many(from: ServerId, to: ServerId, sent: u64, span: Duration, limit: u64, reasons: u64) -> Violation {
    let extra = match reasons {
        0 => String::new(),
        _ => format!(", plus {reasons} for recent commands, rejections, late replies and lost messages"),
    };
    Violation::new(
        rule::FEW_MESSAGES,
        "a heartbeat about every 100 ms, plus one for each command, rejection, late reply or lost message",
        format!(
            "S{from} sent {sent} heartbeats to S{to} within {} ms; the limit is {limit}{extra}",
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
    fn an_excess_is_reported_once_but_still_counted() {
        let mut link = Link::default();
        assert_eq!((0..60).filter(|at| link.heartbeat(*at, 0, 1).is_err()).count(), 1);
        assert_eq!(link.most().0, 60);
    }

    #[test]
    fn only_late_replies_justify_heartbeats() {
        for (sent, justified) in [(5_000, 30), (5_950, 0)] {
            let mut link = Link::default();
            beat_regularly(&mut link, 0);
            (1..=30).for_each(|call| link.called(sent * MILLISECOND, call));
            (1..=30).for_each(|call| link.answered(6_000 * MILLISECOND, call));
            assert_eq!(beat_at_once(&mut link, 6_000), BURST_MAX + justified);
        }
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
