//! One piece of evidence: a call in the student's code, and why a report shows it.

use super::calls::call;
use super::positions::{Position, end_of};
use crate::describe::seconds;
use crate::event::EventKind;
use crate::execution::MethodCall;
use crate::shorten::abridged;
use crate::trace::Trace;

/// The width to which a result or a reply is cut.
pub(super) const RESULT_WIDTH: usize = 48;

/// A call, and why it is shown.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Evidence {
    /// Completes "code ...".
    pub(super) title: String,
    /// The step up to which it is shown. `None` if the code is not traced, or its steps were not recorded.
    pub(super) end: Option<Position>,
    /// `path:line`, which is shown alone if there are no steps.
    pub(super) line: Option<String>,
    /// The step that the title is about, such as a write or a wait.
    pub(super) key: Option<Position>,
    /// What happened while the thread was stalled at its key.
    pub(super) stall: Option<String>,
    /// What happened at its key, unless a change or a stall beside it shows that.
    pub(super) remark: Option<&'static str>,
    /// True if the thread is still waiting at its key.
    pub(super) is_waiting: bool,
    /// The step that took the lock for which its key waits.
    pub(super) locked: Option<Position>,
    /// What the call returned or replied.
    pub(super) result: Option<String>,
    /// The step that returned or sent the value that the check has rejected.
    pub(super) reply: Option<Position>,
    /// The lines at which other threads have passed its input on.
    pub(super) relays: Vec<String>,
}

impl Evidence {
    /// A call up to its `end`.
    pub(super) fn up_to(title: String, end: Position) -> Evidence {
        Evidence { title, end: Some(end), ..Evidence::default() }
    }

    /// A call up to the step with which it replied.
    pub(super) fn up_to_reply(title: String, reply: Position) -> Evidence {
        Evidence { reply: Some(reply), ..Evidence::up_to(title, reply) }
    }

    /// A call up to its `key`.
    pub(super) fn at(title: String, key: Position) -> Evidence {
        Evidence { key: Some(key), ..Evidence::up_to(title, key) }
    }

    /// Like [`Evidence::at`], for a line whose step may be unknown.
    pub(super) fn at_line(title: String, line: &str, key: Option<Position>) -> Evidence {
        Evidence { title, line: Some(line.into()), key, end: key, ..Evidence::default() }
    }

    /// True if its outline has the step `at`.
    pub(super) fn includes(&self, trace: &Trace, at: Option<Position>) -> bool {
        self.end.is_some_and(|end| {
            call(trace, self.key.unwrap_or(end), end).0.iter().any(|(own, _)| Some(*own) == at)
        })
    }
}

pub(super) fn method_call(trace: &Trace, call: &MethodCall) -> Option<Evidence> {
    let MethodCall { method, node, returned_at, .. } = call;
    let [from, to] = [call.invoked_at, *returned_at].map(seconds);
    let time = if from == to { format!("at {to}") } else { format!("from {from} to {to}") };
    let title = format!("of `{method}`, as it ran on {} {time}", trace.names[*node]);
    let result =
        call.result.as_ref().map(|result| format!("`{method}` returns {}", abridged(result, RESULT_WIDTH)));
    Some(Evidence { result, ..Evidence::up_to_reply(title, end_of(trace, call.activation?)?) })
}

/// Such as `, for "vote granted, term 2" from S1`; empty unless the event is an input.
pub(super) fn for_input(trace: &Trace, event: Option<usize>) -> String {
    match event.map(|event| &trace.events[event].deed) {
        Some(&EventKind::Received { sent }) => {
            format!(", for \"{}\" from {}", trace.line(sent).what, trace.names[trace.events[sent].node])
        }
        Some(&EventKind::Unanswered { sent }) => {
            format!(", for a call without a reply: {}", trace.line(sent).what)
        }
        Some(EventKind::Applied { index, .. }) => format!(", for entry {index}"),
        Some(EventKind::AppliedSnapshot(last)) => format!(", for the snapshot up to entry {}", last.index),
        _ => String::new(),
    }
}
