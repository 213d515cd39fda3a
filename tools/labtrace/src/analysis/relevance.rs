//! Weighs the events before a failure, and merges equivalent ones.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::focus::{Followed, coinciding, exchange, failed_exchange, last_outage, operation_at};
use super::question::FailurePoint;
use crate::describe::{Line, seconds};
use crate::event::{Direction, Event, EventKind, Index, Payload, Term};
use crate::groups::Group;
use crate::outline::Outline;
use crate::trace::Trace;

/// A message delayed by more than this is shown when it is received rather than when it is sent.
pub(super) const LATE: Duration = Duration::from_millis(40);

/// How relevant an event is to a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Weight {
    /// Irrelevant.
    None,
    /// The event shows only that nothing has changed.
    Routine,
    /// The event may change a server's behaviour.
    News,
    /// The event explains the failure, even though no message links it to the failure.
    Telling,
    /// The event always has its own line, such as the last crash.
    Pinned,
    /// The event violated the rule or is in the chain that ends with the violation.
    Key,
}

/// A report line that represents one or more equivalent events.
pub(super) struct ReportedEvent {
    /// The first of the equivalent events.
    pub(super) first: usize,
    /// The event that is shown.
    pub(super) index: usize,
    pub(super) weight: Weight,
    times: usize,
    /// The last of the equivalent events.
    last: usize,
}

pub(super) struct HistoryBuilder<'a> {
    trace: &'a Trace,
    /// Events from this index on occurred after the failure.
    end: usize,
    /// The index of the event that violated the rule.
    culprit: Option<usize>,
    pub(super) chain: Vec<usize>,
    /// The events of the chain that are shown. A message is identified by its send event.
    in_chain: BTreeSet<usize>,
    /// Relevant events outside the culprit's chain: how a rival became leader, and the messages that caused a log to
    /// be truncated.
    relevant: BTreeSet<usize>,
    /// The saves that truncated a log, each with the log's previous last index.
    shorter: BTreeMap<usize, Index>,
    /// The nodes that have crashed, whose persisted state therefore matters.
    crashed: BTreeSet<usize>,
    /// The events that are always shown, each with the events that share its line.
    pinned: BTreeMap<usize, Vec<usize>>,
    followed: Option<Followed>,
    is_about_clients: bool,
}

impl HistoryBuilder<'_> {
    pub(super) fn new<'a>(
        trace: &'a Trace,
        end: usize,
        culprit: Option<usize>,
        chain: Vec<usize>,
        rivals: Vec<usize>,
        causes: &[Option<usize>],
        is_about_clients: bool,
    ) -> HistoryBuilder<'a> {
        // Stalls have their own section in the report.
        let is_listed = |index: &&usize| !matches!(trace.events[**index].deed, EventKind::Stalled(_));
        let in_chain = chain.iter().filter(is_listed).map(|&index| trace.send_event(index)).collect();
        let shorter = shorter_logs(trace, end);
        let shortened_by = shorter.keys().filter_map(|&save| causes.get(save).copied().flatten());
        let relevant =
            rivals.iter().copied().chain(shortened_by).map(|index| trace.send_event(index)).collect();
        let crashes = trace.events[..end].iter().filter(|event| matches!(event.deed, EventKind::Crashed));
        let crashed = crashes.map(|event| event.node).collect();
        let (pinned, followed) = (BTreeMap::new(), None);
        HistoryBuilder {
            trace,
            end,
            culprit,
            chain,
            in_chain,
            relevant,
            shorter,
            crashed,
            pinned,
            followed,
            is_about_clients,
        }
    }

    /// Pins the failed node's last crash and restart, and the request that the failure concerns.
    pub(super) fn focus(&mut self, group: Option<Group>, moment: FailurePoint) {
        let (trace, end) = (self.trace, self.culprit.map_or(self.end, |culprit| culprit + 1));
        let failed = self.culprit.map(|culprit| trace.events[culprit].node).or(moment.node);
        let mut outage = last_outage(trace, end, |node| Some(node) == failed);
        if outage.is_empty() && (moment.is_silence || trace.is_scripted) {
            outage = last_outage(trace, end, |node| group.map_or(trace.is_server(node), |it| it.has(node)));
        }
        self.pinned.extend(outage.into_iter().map(|index| (index, coinciding(trace, index, end))));

        let blamed = self.culprit.filter(|_| moment.node.is_some());
        let mut checked = blamed.and_then(|index| failed_exchange(trace, index, moment.at));
        if trace.is_scripted {
            // Unless a script blames a particular reply, it has just checked the last one.
            checked = (0..end).rev().find_map(|index| exchange(trace, index));
        } else {
            let index = checked.map(|it| it.request).or(blamed);
            self.followed = index.and_then(|index| operation_at(trace, index));
        }
        if let Some(exchange) = checked {
            self.pinned.extend([exchange.request, exchange.reply].map(|index| (index, Vec::new())));
        }
    }

    fn events(&self) -> &[Event] {
        &self.trace.events[..self.end]
    }

    pub(super) fn line(&self, reported: &ReportedEvent) -> Line {
        let mut line = self.trace.line(reported.index);
        if let Some(before) = self.shorter.get(&reported.index) {
            // Repeated saves may have started from different lengths.
            line.end =
                if reported.times == 1 { format!(", down from {before}") } else { ", truncated".into() };
        }
        if let Some(others) = self.pinned.get(&reported.index).filter(|others| !others.is_empty()) {
            let name = |&index: &usize| self.trace.names[self.trace.events[index].node].as_str();
            line.end = format!(" (also {})", Vec::from_iter(others.iter().map(name)).join(", "));
        }
        if reported.times > 1 {
            let term = |index| election_of(&self.trace.events[index]);
            let last = match term(reported.last).filter(|&last| Some(last) != term(reported.first)) {
                Some(term) => format!("last in term {term}"),
                None => format!("last at {}", seconds(self.trace.events[reported.last].at)),
            };
            line.end += &format!(" ({} times, {last})", reported.times);
        }
        if reported.times == 1 && self.is_overdue(reported.index) {
            line.end += ", not delivered yet";
        }
        let source = self.trace.sources.get(reported.last);
        if let Some(&end) = source.and_then(|source| self.trace.fault_ends.get(&source.serial)) {
            line.end += &format!(", until {}", seconds(end));
        }
        line
    }

    /// True if the event sends a message that is still on its way at the failure, long after it could have arrived.
    fn is_overdue(&self, send: usize) -> bool {
        let later = &self.events()[send..];
        let is_receipt = |event: &Event| matches!(event.deed, EventKind::Received { sent } if sent == send);
        later[0].message().is_some_and(|message| message.lost.is_none())
            && later.last().is_some_and(|last| last.at - later[0].at > LATE)
            && !later.iter().any(is_receipt)
    }

    /// One line for each distinct event that may have led to the failure.
    pub(super) fn reported(&self) -> Vec<ReportedEvent> {
        let past = self.past();
        let arrivals = self.shown_arrivals(&past);
        let last_received = self.last_received();
        let mut reported: Vec<ReportedEvent> = Vec::new();
        let mut alike: BTreeMap<String, usize> = BTreeMap::new();
        let mut disks = BTreeMap::new();
        let mut denied = self.denied_elections();
        for (index, event) in self.events().iter().enumerate().filter(|(index, _)| past[*index]) {
            let is_shown = match &event.deed {
                EventKind::Sent(_) => !arrivals.contains_key(&index),
                EventKind::Received { sent } => arrivals.get(sent) == Some(&index),
                _ => event.sending().is_none(),
            };
            let message = self.trace.send_event(index);
            let is_key = self.in_chain.contains(&message) || last_received == Some(message);
            let usual = self.weight_for_client(index, self.weight(event, &mut disks));
            let is_relevant = self.relevant.contains(&message) || self.shorter.contains_key(&index);
            let weight = match (is_key, is_relevant) {
                (true, _) => Weight::Key,
                _ if self.pinned.contains_key(&message) => Weight::Pinned,
                _ if self.pinned.values().any(|others| others.contains(&index)) => Weight::None,
                (_, true) if self.followed.is_none() => Weight::Telling,
                _ => usual,
            };
            if !is_shown || weight == Weight::None {
                continue;
            }
            let signature = denied.remove(&index).unwrap_or_else(|| self.signature(index));
            if let Some(&first) = alike.get(&signature)
                && weight < Weight::Pinned
            {
                let first: &mut ReportedEvent = &mut reported[first];
                if acknowledges(event) {
                    // A later acknowledgement is more informative, unless the earlier one caused the failure.
                    if first.weight < Weight::Key {
                        first.index = index;
                    }
                } else {
                    (first.times, first.last) = (first.times + 1, index);
                }
                continue;
            }
            alike.insert(signature, reported.len());
            reported.push(ReportedEvent { first: index, index, weight, times: 1, last: index });
        }
        reported
    }

    /// Signatures for the messages of elections that scripted peers denied. A server keeps starting elections while a
    /// script waits, so consecutive ones share their lines.
    fn denied_elections(&self) -> BTreeMap<usize, String> {
        let events = if self.trace.is_scripted { self.events() } else { &[] };
        let is_news = |event: &&Event| match event.message().map(|message| &message.said) {
            Some(Payload::Reply { to, term, is_positive, .. }) => *is_positive || *term != to.term(),
            _ => event.node != 1,
        };
        let eventful: BTreeSet<Term> = events.iter().filter(is_news).filter_map(election_of).collect();
        let (mut signatures, mut since) = (BTreeMap::new(), 0);
        for (index, event) in events.iter().enumerate() {
            let Some(message) = event.message() else { continue };
            if election_of(event).is_some_and(|term| !eventful.contains(&term)) {
                signatures
                    .insert(index, format!("{} {} {:?} since {since}", event.node, message.to, message.lost));
            } else {
                since = index;
            }
        }
        signatures
    }

    /// The send event of the last message received by the node that violated the rule.
    fn last_received(&self) -> Option<usize> {
        let culprit = self.culprit?;
        let node = self.trace.events[culprit].node;
        let received = |event: &Event| match event.deed {
            EventKind::Received { sent } if event.node == node => Some(sent),
            _ => None,
        };
        self.trace.events[..=culprit].iter().rev().find_map(received)
    }

    /// For each event, whether it is in the causal past of the violation.
    fn past(&self) -> Vec<bool> {
        let Some(culprit) = self.culprit else { return vec![true; self.end] };
        // For each node, the events before this index are in the causal past.
        let mut known: BTreeMap<usize, usize> =
            BTreeMap::from([(self.trace.events[culprit].node, culprit + 1)]);
        let mut past = vec![false; self.end];
        for (index, event) in self.events().iter().enumerate().rev() {
            let is_known = known.get(&event.node).is_some_and(|&before| index < before);
            let is_rivals = self.relevant.contains(&self.trace.send_event(index));
            let is_pinned = self.pinned.contains_key(&index);
            past[index] = is_known || is_rivals || is_pinned || matches!(event.deed, EventKind::Network);
            if let (true, EventKind::Received { sent }) = (is_known, &event.deed) {
                let before = known.entry(self.trace.events[*sent].node).or_default();
                *before = (*before).max(sent + 1);
            }
        }
        past
    }

    /// The receive events that are shown instead of their send events, keyed by the index of the send event.
    fn shown_arrivals(&self, past: &[bool]) -> BTreeMap<usize, usize> {
        let events = self.events();
        let arrivals = events.iter().enumerate().filter_map(|(index, event)| match event.deed {
            EventKind::Received { sent } if past[index] => {
                let is_late = event.at - events[sent].at > LATE;
                (is_late || Some(index) == self.culprit).then_some((sent, index))
            }
            _ => None,
        });
        arrivals.collect()
    }

    /// `disks` tracks the persisted term and vote of each node.
    fn weight(&self, event: &Event, disks: &mut BTreeMap<usize, (u64, Option<usize>)>) -> Weight {
        match &event.deed {
            EventKind::Sent(message) if message.lost.is_some() => Weight::Routine,
            EventKind::Sent(message) => match &message.said {
                Payload::Request(request) if request.is_heartbeat() => Weight::Routine,
                Payload::Reply { to, is_positive: true, .. } if to.is_heartbeat() => Weight::None,
                Payload::Request(_) | Payload::Reply { .. } if self.is_about_clients => Weight::Routine,
                Payload::Request(_) | Payload::Reply { .. } => Weight::News,
                Payload::Other if self.is_about_clients => Weight::News,
                Payload::Other if !self.trace.is_server(event.node) => Weight::Routine,
                Payload::Other if !self.trace.is_server(message.to) => Weight::Routine,
                Payload::Other => Weight::News,
            },
            // Only late messages are shown on receipt, and their delay is itself noteworthy.
            EventKind::Received { .. } => Weight::News,
            EventKind::Saved(saved) => {
                let promise = (saved.term, saved.vote);
                let is_new = disks.insert(event.node, promise) != Some(promise);
                if is_new && self.crashed.contains(&event.node) { Weight::News } else { Weight::None }
            }
            EventKind::Took(_) | EventKind::Crashed | EventKind::Network => Weight::News,
            EventKind::Started(life) if *life > 1 => Weight::News,
            EventKind::Applied { .. }
            | EventKind::AppliedSnapshot(_)
            | EventKind::State { is_leader: true, .. } => Weight::Routine,
            _ => Weight::None,
        }
    }

    /// Adjusts the `usual` weight of an event if the report follows one operation, which other traffic would bury.
    fn weight_for_client(&self, index: usize, usual: Weight) -> Weight {
        let Some(Followed { client, since }) = self.followed else { return usual };
        let event = &self.trace.events[self.trace.send_event(index)];
        let ends = [event.node, event.message().map_or(event.node, |message| message.to)];
        match event.deed {
            EventKind::Network | EventKind::Crashed | EventKind::Started(_) => usual,
            _ if index < since => Weight::None,
            EventKind::Sent(_) | EventKind::Called(_) if ends.contains(&client) => Weight::News,
            _ if ends.iter().any(|&node| self.trace.is_client(node)) => Weight::None,
            _ => usual.min(Weight::Routine),
        }
    }

    /// A key that is equal for equivalent events.
    fn signature(&self, index: usize) -> String {
        let event = &self.trace.events[self.trace.send_event(index)];
        if let Some(message) = event.message() {
            let (from, to) = (event.node, message.to);
            match &message.said {
                Payload::Reply { to: request, .. } if acknowledges(event) => {
                    return format!("{from} {to} {} stored", request.term());
                }
                Payload::Request(request) => {
                    if let Outline::Append { term, entries, commit } = &**request
                        && entries.is_empty()
                    {
                        return format!("{from} {to} {term} {} {commit}", entries.previous);
                    }
                }
                _ => {}
            }
        }
        let Line { who, what, .. } = self.trace.line(index);
        format!("{who} {what}")
    }
}

/// The saves up to `end` that truncated a log, each with the log's previous last index.
fn shorter_logs(trace: &Trace, end: usize) -> BTreeMap<usize, Index> {
    let mut lasts: BTreeMap<usize, Index> = BTreeMap::new();
    let mut shorter = BTreeMap::new();
    for (index, event) in trace.events[..end].iter().enumerate() {
        let EventKind::Saved(saved) = &event.deed else { continue };
        let last = saved.last_index();
        let before = lasts.insert(event.node, last).unwrap_or(0);
        if last < before {
            shorter.insert(index, before);
        }
    }
    shorter
}

/// The term of the election, if the event sends a vote request or the reply to one.
fn election_of(event: &Event) -> Option<Term> {
    match &event.message()?.said {
        Payload::Request(request) | Payload::Reply { to: request, .. } if !request.is_leaders() => {
            Some(request.term())
        }
        _ => None,
    }
}

/// True if the event is a successful reply to AppendEntries.
fn acknowledges(event: &Event) -> bool {
    event.message().is_some_and(|message| {
        message.way != Direction::Request
            && matches!(&message.said, Payload::Reply { to, is_positive: true, .. }
                if matches!(**to, Outline::Append { .. }))
    })
}
