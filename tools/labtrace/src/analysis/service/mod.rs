//! Explains a failure above Raft by the request that went wrong, instead of the one that noticed.
//!
//! A check rejects a reply, a client's request, or a wait. `origin` and `transactions` follow a reply back through its
//! `lineage` to the first abnormal event, `damage`, `stuck` and `clients` choose the `code` for that, and `life` lists the events. Nothing here
//! affects a verdict.

mod clients;
mod code;
mod copies;
mod damage;
mod life;
mod lineage;
mod origin;
mod participant;
pub(crate) mod shard_states;
mod stuck;
mod transactions;

use self::life::Life;
use self::origin::{Fault, Observation};
use super::calls::{end_of_handler, result_sender};
use super::piece::Evidence;
use super::positions::Position;
use super::question::{Question, Symptom};
use super::replicas::{Delivery, Input, Replicas};
use crate::event::EventKind;
use crate::execution::Rejected;
use crate::meaning::Subject;
use crate::report::Section;
use crate::requests::{Action, Reply};
use crate::trace::Trace;
use crate::variables::{Update, abridged};

/// What a report shows about a service or a client.
#[derive(Default)]
pub(super) struct Explanation {
    /// Most direct first.
    pub(super) evidence: Vec<Evidence>,
    /// A sentence about what went wrong before the failure.
    pub(super) anomaly: Option<String>,
    /// True if a transaction's result follows from what a server did, so that the client's call is not at fault.
    pub(super) blames_a_vote: bool,
    pub(super) copy: Option<Section>,
    /// The life of the offending request, which replaces the other events.
    pub(super) life: Option<Life>,
    /// The events whose handling a rerun should record, most important first.
    pub(super) suspects: Vec<usize>,
}

/// A failure that is being explained.
struct Case<'a> {
    trace: &'a Trace,
    replicas: &'a Replicas<'a>,
    question: Question<'a>,
    /// The number of events up to the failure.
    end: usize,
    life: Life,
    explanation: Explanation,
}

/// `None` unless the failure is above Raft, in a run with requests.
pub(super) fn replicas<'a>(trace: &'a Trace, question: Question<'_>) -> Option<Replicas<'a>> {
    (question.is_above_raft() && !trace.requests.list.is_empty()).then(|| Replicas::of(trace))
}

/// `None` unless the failure is about a request. `node` is the first one involved.
pub(super) fn explain(replicas: &Replicas<'_>, question: Question<'_>, node: usize) -> Option<Explanation> {
    let trace = replicas.trace;
    if matches!(trace.involved.rejected, Some(Rejected::Event(_))) || question.is_panic {
        return None;
    }
    let end = trace.events.partition_point(|event| event.at <= question.moment.at);
    let life = Life { end, ..Life::default() };
    let mut case = Case { trace, replicas, question, end, life, explanation: Explanation::default() };
    match question.symptom {
        Symptom::Timeout => case.stuck(node)?,
        _ if question.line.is_some() || !(question.is_action || question.moment.node.is_some()) => {
            return None;
        }
        _ if question.subjects == [Subject::Client] && case.rejected_transaction().is_none() => {
            case.wrong_client()
        }
        // A scripted server runs none of the student's code.
        _ if trace.execution.nodes.iter().all(|&node| trace.is_client(node)) => return None,
        _ if case.wrong_retry().is_some() => {}
        _ => case.wrong_server(),
    }
    let Case { life, mut explanation, .. } = case;
    explanation.suspects.splice(..0, life.abnormal.into_iter().chain(life.related.iter().copied()));
    // A witness's events give way only to those with an abnormal one.
    let is_shown = life.abnormal.is_some() || (life.request.is_some() && question.witness.is_none());
    explanation.life = is_shown.then_some(life);
    Some(explanation)
}

impl<'a> Case<'a> {
    fn name(&self, event: usize) -> &'a str {
        &self.trace.names[self.trace.events[event].node]
    }

    /// Adds a call, if the step at which it ends is known.
    fn show(&mut self, title: String, end: Option<Position>) {
        self.explanation.evidence.extend(end.map(|end| Evidence::up_to(title, end)));
    }

    /// Adds the call that made an update.
    fn show_write(&mut self, title: String, update: &Update) {
        self.explanation.evidence.extend(code::write(self.trace, update).map(|key| Evidence::at(title, key)));
    }

    /// Adds the handler behind a reply, after any thread that has sent it its result. `remark` completes the title.
    fn show_reply(&mut self, reply: usize, remark: &str) {
        let trace = self.trace;
        let (name, text) = (self.name(reply), abridged(&trace.events[reply].text, 24));
        for (verb, end) in
            [("chose the reply", result_sender(trace, reply)), ("replied", end_of_handler(trace, reply))]
        {
            let title = format!("with which {name} {verb} {text}{remark}");
            self.explanation.evidence.extend(end.map(|end| Evidence::up_to_reply(title, end)));
        }
    }

    /// Adds what the state machine ran for a delivery. `remark` completes the title.
    fn show_delivery(&mut self, delivery: &Delivery<'_>, remark: &str) {
        let last = self.replicas.end_of_batch(delivery).index;
        let batch = if last == delivery.index {
            String::new()
        } else {
            format!(", and for the entries up to {last}")
        };
        self.show(self.ran_for(delivery) + remark + &batch, code::application(self.replicas, delivery));
    }

    fn ran_for(&self, delivery: &Delivery<'_>) -> String {
        let (name, index) = (self.name(delivery.event), delivery.index);
        match delivery.input {
            Input::Entry(Some(id)) => {
                format!("that {name} ran for entry {index}, {}", self.trace.requests.list[id].text)
            }
            Input::Entry(None) => format!("that {name} ran for entry {index}"),
            Input::Snapshot => format!("that {name} ran for the snapshot up to entry {index}"),
            Input::Start => format!("with which {name} restarted"),
        }
    }

    fn observe(&self, reply: usize) -> Option<Observation<'a>> {
        Observation::of(self.replicas, reply, self.question.watched_text)
    }

    /// The events at the very moment of the failure, latest first.
    fn last_moment(&self) -> impl Iterator<Item = usize> {
        (0..self.end).rev().take_while(|&event| self.trace.events[event].at == self.question.moment.at)
    }

    /// The receipt of the last reply that a client got from a server before an event.
    fn last_receipt(&self, client: usize, before: usize) -> Option<usize> {
        let trace = self.trace;
        (0..before).rfind(|&event| {
            let event = &trace.events[event];
            event.node == client
                && matches!(event.deed, EventKind::Received { sent } if trace.reply(sent).is_some())
        })
    }

    /// The events at which the operations that the check has rejected returned, latest first.
    fn rejected_returns(&self) -> impl Iterator<Item = usize> {
        let trace = self.trace;
        (0..self.end).rev().filter(move |&event| match trace.events[event].deed {
            EventKind::Returned { operation } => {
                trace.proof.contains(&operation) || trace.events[event].at == self.question.moment.at
            }
            _ => false,
        })
    }

    /// The votes of a call's last attempt that carry values, if the call that `returned` is a transaction.
    fn votes_behind(&self, returned: usize) -> Vec<usize> {
        let trace = self.trace;
        let client = trace.events[returned].node;
        let own = (0..returned).rev().filter(|&event| trace.events[event].node == client);
        let mut votes = Vec::new();
        let mut last = None;
        for event in own.take_while(|&event| !matches!(trace.events[event].deed, EventKind::Called { .. })) {
            let reply = trace.send_event(event);
            if let Some(Reply::Yes(_) | Reply::No) = trace.reply(reply)
                && let Some(Action::Prepare { attempt, .. }) =
                    trace.request_id(reply).map(|id| &trace.request(id).action)
                && last.get_or_insert(*attempt) == attempt
            {
                votes.push(reply);
            }
        }
        votes
    }

    /// The event at which a transaction that the check has rejected returned.
    fn rejected_transaction(&self) -> Option<usize> {
        self.rejected_returns().find(|&returned| !self.votes_behind(returned).is_empty())
    }

    /// The replies that the check has rejected, latest first.
    fn rejected_replies(&self) -> Vec<usize> {
        let trace = self.trace;
        let is_reply = |&event: &usize| trace.reply(event).is_some();
        // A script checks a reply after it has arrived, whereas a cluster's checks see it being sent.
        let last = self
            .last_moment()
            .find(is_reply)
            .or_else(|| (0..self.end).rfind(is_reply).filter(|_| self.question.is_scripted));
        let mut replies: Vec<usize> = last.into_iter().collect();
        for returned in self.rejected_returns() {
            let votes = self.votes_behind(returned);
            let receipt =
                self.last_receipt(trace.events[returned].node, returned).filter(|_| votes.is_empty());
            replies.extend(votes.into_iter().chain(receipt.map(|receipt| trace.send_event(receipt))));
        }
        replies
    }

    /// The fault behind a reply, with the observation that has found it.
    fn fault_behind(&self, reply: usize) -> Option<(Fault<'a>, Observation<'a>)> {
        let observed = self.observe(reply)?;
        let fault = observed.fault()?;
        match observed.wrong_vote().filter(|_| !fault.is_origin()) {
            Some((of_key, fault)) => Some((fault, of_key)),
            None => Some((fault, observed)),
        }
    }

    fn wrong_server(&mut self) {
        /// The number of a witness's replies that are followed.
        const REPLIES_MAX: usize = 4;
        let trace = self.trace;
        let mut replies = self.rejected_replies();
        let transaction = self.rejected_transaction();
        replies.truncate(if transaction.is_some() { 2 * REPLIES_MAX } else { REPLIES_MAX });
        let is_sole = replies.len() == 1 && transaction.is_none();
        // The writes of a witness are not wrong in themselves.
        let faults = replies.iter().filter_map(|&reply| self.fault_behind(reply));
        let faults =
            faults.filter(|(fault, observed)| is_sole || fault.is_origin() || observed.returns_value());
        match (faults.min_by_key(|(fault, _)| !fault.is_origin()), transaction) {
            (Some((fault, observed)), _) if fault.is_origin() || transaction.is_none() => {
                self.explanation.blames_a_vote = transaction.is_some();
                self.damage(&observed, fault)
            }
            // Nothing is wrong with the votes, which leaves the coordinator.
            (_, Some(returned)) => {
                self.wrong_result(returned);
            }
            _ => {
                // Of a proof's operations, a read has the wrong result.
                let is_read = |&&reply: &&usize| {
                    trace.request_id(reply).is_some_and(|id| trace.request(id).action == Action::Get)
                };
                let read = replies.iter().find(is_read).copied();
                self.life.request =
                    read.or(replies.last().copied()).and_then(|reply| trace.request_id(reply));
                if let Some(read) = read {
                    self.show_reply(read, "");
                }
                self.life.related = replies.into_iter().collect();
            }
        }
    }
}
