//! Failures that a script notices some time after they happened. Their reports end at the violation.

use std::fmt::Display;
use std::time::Duration;

use harness_core::Violation;
use harness_core::rule::Rule;
use labraft::{ApplyMsg, Index};
use labtrace::EventKind;

use super::{Arrived, Script};

impl Script {
    /// Fails the run because S0 applied `message`.
    pub fn fail_on_applied(
        &self,
        message: &ApplyMsg,
        rule: Rule,
        expected: impl Display,
        seen: impl Display,
    ) -> ! {
        let at = self.time_of_last(|event| match (event, message) {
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
        self.end_run(Violation { at: request.at, ..Violation::new(rule, expected, seen) })
    }

    /// Like [`Script::expect`], for a condition on the state that S0 saved last.
    pub fn expect_of_save(&self, rule: Rule, expected: impl Display, condition: bool, seen: impl Display) {
        let at = || self.time_of_last(|event| matches!(event, EventKind::Saved(_)));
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
        self.expect_at(|| request.at, rule, expected, condition, seen);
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
            self.time_of_last(|event| matches!(event, EventKind::Applied { index, .. } if *index == entry))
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

    /// The time of the last matching event. If the trace has none, zero, which stands for the end of the run.
    fn time_of_last(&self, matches: impl Fn(&EventKind) -> bool) -> Duration {
        let writer = self.context.trace().lock();
        writer
            .trace()
            .events
            .iter()
            .rfind(|event| matches(&event.deed))
            .map_or(Duration::ZERO, |event| event.at)
    }
}
