//! The mistakes of a client that its own messages prove.

use std::collections::BTreeSet;

use super::{Case, code};
use crate::analysis::piece::method_call;
use crate::event::EventKind;
use crate::execution::MethodCall;
use crate::requests::{Reply, RequestId};

impl<'a> Case<'a> {
    /// Shows where a client sent the request that a check has rejected.
    pub(super) fn wrong_client(&mut self) {
        let trace = self.trace;
        let is_request = |&event: &usize| trace.sent_request(event).is_some();
        let send = self.last_moment().map(|event| trace.send_event(event)).find(is_request);
        if let Some(send) = send {
            self.show_send(send);
        }
    }

    fn show_send(&mut self, send: usize) {
        let title = format!("with which {} sent {}", self.name(send), self.trace.events[send].text);
        self.explanation.suspects.push(send);
        self.show(title, code::next_request(self.trace, send));
    }

    /// The call that has returned at this event.
    fn call_behind(&self, returned: usize) -> Option<&'a MethodCall> {
        let event = &self.trace.events[returned];
        self.trace
            .execution
            .calls
            .iter()
            .rfind(|call| call.node == event.node && call.returned_at == event.at)
    }

    fn show_call(&mut self, returned: usize) {
        let trace = self.trace;
        self.explanation.suspects.extend(self.last_receipt(trace.events[returned].node, returned));
        self.explanation
            .evidence
            .extend(self.call_behind(returned).and_then(|call| method_call(trace, call)));
    }

    /// Shows a transaction whose votes were right, and names a value of theirs that its result lacks.
    pub(super) fn wrong_result(&mut self, returned: usize) {
        let trace = self.trace;
        self.show_call(returned);
        let Some(result) = self.call_behind(returned).and_then(|call| call.result.as_deref()) else { return };
        let votes = self.votes_behind(returned);
        if votes.iter().any(|&vote| trace.reply(vote) == Some(&Reply::No)) {
            return;
        }
        for vote in votes {
            let Some(Reply::Yes(values)) = trace.reply(vote) else { continue };
            // The text of a long value is shortened, so it cannot be looked for.
            let mut texts =
                values.iter().map(|value| ((self.question.watched_text)(value), format!("{value:?}")));
            if let Some((text, _)) = texts.find(|(text, whole)| text == whole && !result.contains(whole)) {
                self.explanation.anomaly = Some(format!(
                    "In {}'s last attempt, {} voted Yes with the value {text}, which `transact` did not return.",
                    self.name(returned),
                    self.name(vote)
                ));
            }
        }
    }

    /// Shows an operation of a proof that returned without a reply, or whose write was applied under two sequence numbers.
    pub(super) fn wrong_retry(&mut self) -> Option<()> {
        let trace = self.trace;
        let is_applied =
            |id: RequestId| self.replicas.deliveries.values().any(|one| one.request() == Some(id));
        let returns: Vec<usize> = self.rejected_returns().collect();
        for returned in returns {
            let client = trace.events[returned].node;
            let mut own = (0..returned).rev().filter(|&event| trace.events[event].node == client);
            let called = own.find(|&event| matches!(trace.events[event].deed, EventKind::Called(_)))?;
            let mut is_answered = false;
            let mut requests = BTreeSet::new();
            let mut writes = Vec::new();
            for event in (called..returned).filter(|&event| trace.events[event].node == client) {
                is_answered |= matches!(trace.events[event].deed, EventKind::Received { sent }
                    if trace.reply(sent).is_some_and(Reply::is_success));
                if let Some(id) = trace.sent_request(event)
                    && requests.insert(id)
                    && trace.request(id).action.written().is_some()
                    && is_applied(id)
                {
                    writes.push((event, id));
                }
            }
            let operation = format!("{} {}", self.name(returned), trace.events[called].text);
            if !is_answered && !requests.is_empty() {
                self.explanation.anomaly =
                    Some(format!("{operation} returned without having received an Ok reply."));
                self.life.request = requests.last().copied();
                self.show_call(returned);
                return Some(());
            }
            if let [(_, first), .., (send, last)] = writes[..]
                && trace.request(first).action == trace.request(last).action
            {
                self.explanation.anomaly = Some(format!(
                    "{operation} was applied under two sequence numbers or client IDs, so it is no duplicate to the servers."
                ));
                self.life.request = Some(first);
                self.life.abnormal = Some(send);
                self.show_send(send);
                return Some(());
            }
        }
        None
    }
}
