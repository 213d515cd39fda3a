//! Failures that a script notices some time after they happened. Their reports end at the violation.

use std::fmt::Display;
use std::time::Duration;

use harness_core::rule::Rule;
use harness_core::{Violation, node_of};
use labtrace::{Direction, Event, EventKind};
use raft_types::{ApplyMsg, Index, ServerId};

use super::{Arrived, S0, Script};

impl Script {
    /// Fails the run because S0 applied `message`.
    pub fn fail_on_applied(
        &self,
        message: &ApplyMsg,
        rule: Rule,
        expected: impl Display,
        seen: impl Display,
    ) -> ! {
        let at = self.reject(rule, |event| match (&event.deed, message) {
            (EventKind::Applied { index: applied, .. }, ApplyMsg::Command { index, .. }) => applied == index,
            (EventKind::AppliedSnapshot(last), ApplyMsg::Snapshot { index, .. }) => last.index == *index,
            _ => false,
        });
        self.end_run(Violation { at, ..Violation::new(rule, expected, seen) })
    }

    /// Fails the run because S0 sent `request`.
    pub fn fail_on_request(
        &self,
        request: &Arrived,
        rule: Rule,
        expected: impl Display,
        seen: impl Display,
    ) -> ! {
        self.end_run(Violation {
            at: self.reject_request(rule, (request.at, request.peer)),
            ..Violation::new(rule, expected, seen)
        })
    }

    /// Like [`Script::expect`], for a condition on the state that S0 saved last.
    pub fn expect_of_save(&self, rule: Rule, expected: impl Display, condition: bool, seen: impl Display) {
        let at = || self.reject(rule, |event| matches!(event.deed, EventKind::Saved(_)));
        self.expect_at(at, rule, expected, condition, seen);
    }

    /// Like [`Script::expect`], for a condition on a request that S0 has sent.
    pub fn expect_of_request(
        &self,
        request: &Arrived,
        rule: Rule,
        expected: impl Display,
        condition: bool,
        seen: impl Display,
    ) {
        self.expect_at(
            || self.reject_request(rule, (request.at, request.peer)),
            rule,
            expected,
            condition,
            seen,
        );
    }

    /// Like [`Script::expect_of_request`], for the last request that the script has waited for.
    pub fn expect_of_last_request(
        &self,
        rule: Rule,
        expected: impl Display,
        condition: bool,
        seen: impl Display,
    ) {
        self.expect_at(|| self.reject_request(rule, self.last_request), rule, expected, condition, seen);
    }

    /// Like [`Script::expect`], for a condition that S0 may have violated by applying `entry`.
    pub fn expect_of_applied(
        &self,
        entry: Index,
        rule: Rule,
        expected: impl Display,
        condition: bool,
        seen: impl Display,
    ) {
        let at = || {
            self.reject(
                rule,
                |event| matches!(event.deed, EventKind::Applied { index, .. } if index == entry),
            )
        };
        self.expect_at(at, rule, expected, condition, seen);
    }

    fn expect_at(
        &self,
        at: impl FnOnce() -> Duration,
        rule: Rule,
        expected: impl Display,
        condition: bool,
        seen: impl Display,
    ) {
        if condition {
            return self.context.note_checked(expected);
        }
        let violation = Violation { at: at(), ..Violation::new(rule, expected, seen) };
        self.context.tolerate(violation).unwrap_or_else(|violation| self.end_run(violation));
    }

    /// Names S0's last reply for the report on a violation of `rule`.
    pub fn reject_last_reply(&self, rule: Rule) {
        let is_reply =
            |event: &Event| event.message().is_some_and(|message| message.way != Direction::Request);
        self.context.reject_event(rule, |event| event.node == node_of(S0).0 as usize && is_reply(event));
    }

    /// Names a request for the report, and returns the time of its arrival.
    fn reject_request(&self, rule: Rule, (at, peer): (Duration, ServerId)) -> Duration {
        let peer = node_of(peer).0 as usize;
        self.reject(rule, |event| {
            event.node == peer && event.at <= at && matches!(event.deed, EventKind::Received { .. })
        });
        at
    }

    /// Names the last matching event for the report, and returns its time. If the trace has none, that is zero, which
    /// stands for the end of the run.
    fn reject(&self, rule: Rule, matches: impl Fn(&Event) -> bool) -> Duration {
        // The failure is something that S0 has done, even if a wait has just run out.
        self.waiting_since.set(None);
        self.context.reject_event(rule, &matches);
        self.context
            .trace()
            .lock()
            .trace()
            .events
            .iter()
            .rfind(|event| matches(event))
            .map_or(Duration::ZERO, |event| event.at)
    }
}
