//! Finds the last input of the kind that a rule names.
//!
//! For example, a leader that does not step down is shown with the last message that brought it a higher term.

use std::time::Duration;

use super::anomalies::term_in;
use super::question::Input;
use crate::event::{Direction, Event, EventKind, Payload};
use crate::outline::Outline;
use crate::trace::Trace;

/// The index of the event at which `node` last got such an input, in its current incarnation and up to time `at`.
pub(super) fn last_input(trace: &Trace, input: Input, node: usize, at: Duration) -> Option<usize> {
    let events = trace.events.iter().enumerate().take_while(|(_, event)| event.at <= at);
    let (mut last, mut term) = (None, 0);
    for (index, event) in events.filter(|(_, event)| event.node == node) {
        let sending = match event.deed {
            EventKind::Received { sent } => Some(&trace.events[sent]),
            _ => None,
        };
        let is_input = match (input, &event.deed) {
            (Input::Command, EventKind::Took(_)) | (Input::AppliedEntry, EventKind::Applied { .. }) => true,
            (Input::HigherTerm, _) => sending.and_then(term_in) > Some(term),
            _ => sending.is_some_and(|sending| is_message_of(trace, input, sending)),
        };
        term = term.max(term_in(event).unwrap_or(0));
        // A snapshot that is sent again finds its work done, or not done, by the first.
        let is_resent = input == Input::Snapshot
            && last
                .zip(sending)
                .is_some_and(|(last, sending)| trace.events[trace.send_event(last)].text == sending.text);
        last = if is_input && !is_resent {
            Some(index)
        } else {
            last.filter(|_| !matches!(event.deed, EventKind::Started(_)))
        };
    }
    last
}

fn is_message_of(trace: &Trace, input: Input, sending: &Event) -> bool {
    let Some(message) = sending.message() else { return false };
    match &message.said {
        Payload::Request(request) => matches!(
            (input, &**request),
            (Input::VoteRequest, Outline::Vote { .. })
                | (Input::Append, Outline::Append { .. })
                | (Input::Snapshot, Outline::Snapshot { .. })
        ),
        Payload::Reply { to, term, is_positive, .. } => match (input, &**to) {
            (Input::GrantedVote, Outline::Vote { .. }) => *is_positive,
            (Input::Acknowledgement, Outline::Append { entries, .. }) => *is_positive && !entries.is_empty(),
            (Input::Rejection, Outline::Append { .. }) => !is_positive && *term == to.term(),
            (input, request) => matches!((input, request), (Input::SnapshotReply, Outline::Snapshot { .. })),
        },
        Payload::Other => {
            input == Input::ClientRequest
                && message.way == Direction::Request
                && trace.is_client(sending.node)
        }
    }
}
