//! The causal history of a failure: the events that happened before it, in Lamport's sense.
//!
//! An event can depend only on earlier events on the same server, and on what other servers did before sending the
//! messages that this server has received. Reports show the latest of these events, omit routine ones, and mark the
//! causal chain that ends with the failure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::describe::{Line, in_columns, seconds};
use crate::event::{Direction, Event, EventKind, Index, Payload, Term};
use crate::focus::Followed;
use crate::groups::Group;
use crate::outline::Outline;
use crate::trace::Trace;

/// The maximum number of lines in a report.
const LINES: usize = 12;

/// Routine events are shown only to pad a report to this many lines.
const LINES_MIN: usize = 6;

/// The maximum number of events shown from a causal chain. Each message counts twice: once when sent and once when
/// received.
const CHAIN_MAX: usize = 12;

/// A message delayed by more than this is shown when it is received rather than when it is sent.
pub(crate) const LATE: Duration = Duration::from_millis(40);

/// When and where a failure occurred.
#[derive(Clone, Copy, Debug)]
pub struct FailurePoint {
    /// Virtual time.
    pub at: Duration,
    /// The node whose last event violated the rule; `None` for the last event overall. For a silence, the node
    /// whose last crash is shown.
    pub node: Option<usize>,
    /// True if the failure is a missing event or an excessive cost rather than a single event.
    pub is_silence: bool,
    /// True if the failure concerns client operations, in which case messages between servers count as routine.
    pub is_about_clients: bool,
    /// Another node that became leader in the same term, and that term.
    pub rival: Option<(usize, Term)>,
}

/// The events that led to a failure, by index in the trace.
#[derive(Clone, Debug, Default)]
pub struct CausalHistory {
    /// The lines of a report.
    pub lines: Vec<String>,
    /// The events shown in `lines`, each with its text minus the timestamp.
    pub told: Vec<(usize, String)>,
    /// The causal chain that ends with the failure, oldest first; empty if the failure is not a single event.
    pub chain: Vec<usize>,
}

impl CausalHistory {
    /// True if some of the lines are marked as part of the causal chain.
    pub fn has_marks(&self) -> bool {
        self.lines.iter().any(|line| line.starts_with('>'))
    }
}

/// An event that a report can show.
pub(crate) struct RankedEvent {
    pub(crate) place: usize,
    pub(crate) line: Line,
    /// True if a report shows it however little room there is.
    pub(crate) is_essential: bool,
}

/// How relevant an event is to a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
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
    /// The event violated the rule or is one of the causes of the violation.
    Key,
}

/// A report line that represents one or more equivalent events.
struct ReportedEvent {
    /// The first of the equivalent events.
    first: usize,
    /// The event that is shown.
    place: usize,
    weight: Weight,
    times: usize,
    /// The last of the equivalent events.
    last: usize,
}

impl Trace {
    /// The events that led to the failure at `moment`, oldest first.
    pub fn events_before(&self, moment: FailurePoint) -> CausalHistory {
        self.events_in(None, moment)
    }

    /// Like [`Trace::events_before`], but restricted to the events that concern `group`, if given. Each group's terms
    /// and logs are independent of the other groups'.
    pub fn events_in(&self, group: Option<Group>, moment: FailurePoint) -> CausalHistory {
        let (mut events, chain) = self.ranked_events(group, moment);
        events.sort_by_key(|event| event.place);
        let told = events.iter().map(|event| (event.place, event.line.without_time())).collect();
        let lines: Vec<Line> = events.into_iter().map(|event| event.line).collect();
        CausalHistory { lines: in_columns(&lines), told, chain }
    }

    /// The events of [`Trace::events_in`], least relevant first, and the causal chain.
    pub(crate) fn ranked_events(
        &self,
        group: Option<Group>,
        moment: FailurePoint,
    ) -> (Vec<RankedEvent>, Vec<usize>) {
        let is_foreign = |place: usize| group.is_some_and(|group| !self.concerns(group, place));
        let end = self.events.partition_point(|event| event.at <= moment.at);
        let is_meant = |event: &Event| match moment.node.filter(|_| !moment.is_silence) {
            Some(node) => {
                event.node == node && !matches!(event.deed, EventKind::Fault | EventKind::CutOffFrom(_))
            }
            None => group.map_or(event.node > 0, |group| group.has(event.node)),
        };
        let is_meant = |event: &Event| match event.deed {
            EventKind::Stalled(_) => false,
            // A script may crash its server at the instant of the violation.
            EventKind::Crashed if self.is_scripted => false,
            _ => is_meant(event),
        };
        let Some(last) = self.events[..end].iter().rposition(is_meant) else {
            return Default::default();
        };
        let culprit = (!moment.is_silence).then_some(last);
        let causes = self.causes();
        let chain_to = |place: Option<usize>| {
            let mut chain = place.map(|place| self.chain(&causes, place)).unwrap_or_default();
            let own = chain.iter().rev().take_while(|&&place| !is_foreign(place)).count();
            chain.drain(..chain.len() - own.min(CHAIN_MAX));
            chain
        };
        let chain = chain_to(culprit);
        let rivals = chain_to(moment.rival.and_then(|(node, term)| self.first_act_as_leader(node, term)));
        let mut builder =
            HistoryBuilder::new(self, end, culprit, chain, rivals, &causes, moment.is_about_clients);
        builder.focus(group, moment);
        let mut told = builder.told();
        told.retain(|told| !is_foreign(told.place));
        told.sort_by_key(|told| (told.weight, told.place));
        let notable_events = told.iter().filter(|told| told.weight >= Weight::News).count();
        let shown = notable_events.clamp(LINES_MIN, LINES).min(told.len());
        told.drain(..told.len() - shown);
        let ranked = |told: &ReportedEvent| RankedEvent {
            place: told.place,
            line: builder.line(told),
            is_essential: told.weight >= Weight::Pinned,
        };
        (told.iter().map(ranked).collect(), builder.chain)
    }

    /// The events up to `end` that may change a server's behaviour, excluding the test's own actions. Only the
    /// first of several equivalent events is included.
    pub(crate) fn notable_events(&self, end: Duration) -> Vec<usize> {
        let end = self.events.partition_point(|event| event.at <= end);
        let told = HistoryBuilder::new(self, end, None, Vec::new(), Vec::new(), &[], false).told();
        let is_tests = |deed: &EventKind| {
            matches!(deed, EventKind::Network | EventKind::Crashed | EventKind::Started(_))
        };
        let notable_events = told.iter().filter(|told| told.weight >= Weight::News).map(|told| told.first);
        notable_events.filter(|&place| !is_tests(&self.events[place].deed)).collect()
    }
}

struct HistoryBuilder<'a> {
    trace: &'a Trace,
    /// Events from this index on occurred after the failure.
    end: usize,
    /// The index of the event that violated the rule.
    culprit: Option<usize>,
    chain: Vec<usize>,
    /// The events of the chain that are shown. A message is identified by its send event.
    marked: BTreeSet<usize>,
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
    fn new<'a>(
        trace: &'a Trace,
        end: usize,
        culprit: Option<usize>,
        chain: Vec<usize>,
        rivals: Vec<usize>,
        causes: &[Option<usize>],
        is_about_clients: bool,
    ) -> HistoryBuilder<'a> {
        // Stalls have their own section in the report.
        let is_told = |place: &&usize| !matches!(trace.events[**place].deed, EventKind::Stalled(_));
        let marked = chain.iter().filter(is_told).map(|&place| trace.send_event(place)).collect();
        let shorter = trace.shorter_logs(end);
        let shortened_by = shorter.keys().filter_map(|&save| causes.get(save).copied().flatten());
        let relevant =
            rivals.iter().copied().chain(shortened_by).map(|place| trace.send_event(place)).collect();
        let crashes = trace.events[..end].iter().filter(|event| matches!(event.deed, EventKind::Crashed));
        let crashed = crashes.map(|event| event.node).collect();
        let (pinned, followed) = (BTreeMap::new(), None);
        HistoryBuilder {
            trace,
            end,
            culprit,
            chain,
            marked,
            relevant,
            shorter,
            crashed,
            pinned,
            followed,
            is_about_clients,
        }
    }

    /// Pins the failed node's last crash and restart, and the request that the failure concerns.
    fn focus(&mut self, group: Option<Group>, moment: FailurePoint) {
        let (trace, end) = (self.trace, self.culprit.map_or(self.end, |culprit| culprit + 1));
        let failed = self.culprit.map(|culprit| trace.events[culprit].node).or(moment.node);
        let mut outage = trace.last_outage(end, |node| Some(node) == failed);
        if outage.is_empty() && (moment.is_silence || trace.is_scripted) {
            outage = trace.last_outage(end, |node| group.map_or(trace.is_server(node), |it| it.has(node)));
        }
        self.pinned.extend(outage.into_iter().map(|place| (place, trace.coinciding(place, end))));

        let blamed = self.culprit.filter(|_| moment.node.is_some());
        let mut exchange = blamed.and_then(|place| trace.failed_exchange(place, moment.at));
        if trace.is_scripted {
            // Unless a script blames a particular reply, it has just checked the last one.
            exchange = (0..end).rev().find_map(|place| trace.exchange(place));
        } else {
            let place = exchange.map(|it| it.request).or(blamed);
            self.followed = place.and_then(|place| trace.operation_at(place));
        }
        if let Some(exchange) = exchange {
            self.pinned.extend([exchange.request, exchange.reply].map(|place| (place, Vec::new())));
        }
    }

    fn events(&self) -> &[Event] {
        &self.trace.events[..self.end]
    }

    fn line(&self, told: &ReportedEvent) -> Line {
        let mut line = self.trace.line(told.place);
        if let Some(before) = self.shorter.get(&told.place) {
            // Repeated saves may have started from different lengths.
            line.end = if told.times == 1 { format!(", down from {before}") } else { ", truncated".into() };
        }
        if let Some(others) = self.pinned.get(&told.place).filter(|others| !others.is_empty()) {
            let name = |&place: &usize| self.trace.names[self.trace.events[place].node].as_str();
            line.end = format!(" (also {})", Vec::from_iter(others.iter().map(name)).join(", "));
        }
        let is_marked = self.marked.len() > 1 && self.marked.contains(&self.trace.send_event(told.place));
        match told.times {
            1 => Line { is_marked, ..line },
            times => {
                let term = |place| election_of(&self.trace.events[place]);
                let last = match term(told.last).filter(|&last| Some(last) != term(told.first)) {
                    Some(term) => format!("up to term {term}"),
                    None => format!("last at {}", seconds(self.trace.events[told.last].at)),
                };
                let end = format!("{} ({times} times, {last})", line.end);
                Line { end, is_marked, ..line }
            }
        }
    }

    /// One line for each distinct event that may have led to the failure.
    fn told(&self) -> Vec<ReportedEvent> {
        let past = self.past();
        let arrivals = self.shown_arrivals(&past);
        let last_received = self.last_received();
        let mut told: Vec<ReportedEvent> = Vec::new();
        let mut alike: BTreeMap<String, usize> = BTreeMap::new();
        let mut disks = BTreeMap::new();
        let mut denied = self.denied_elections();
        for (place, event) in self.events().iter().enumerate().filter(|(place, _)| past[*place]) {
            let is_shown = match &event.deed {
                EventKind::Sent(_) => !arrivals.contains_key(&place),
                EventKind::Received { sent } => arrivals.get(sent) == Some(&place),
                _ => event.sending().is_none(),
            };
            let message = self.trace.send_event(place);
            let is_key = self.marked.contains(&message) || last_received == Some(message);
            let usual = self.weight_for_client(place, self.weight(event, &mut disks));
            let is_relevant = self.relevant.contains(&message) || self.shorter.contains_key(&place);
            let weight = match (is_key, is_relevant) {
                (true, _) => Weight::Key,
                _ if self.pinned.contains_key(&message) => Weight::Pinned,
                _ if self.pinned.values().any(|others| others.contains(&place)) => Weight::None,
                (_, true) if self.followed.is_none() => Weight::Telling,
                _ => usual,
            };
            if !is_shown || weight == Weight::None {
                continue;
            }
            let says = denied.remove(&place).unwrap_or_else(|| self.signature(place));
            if let Some(&first) = alike.get(&says)
                && weight < Weight::Pinned
            {
                let first: &mut ReportedEvent = &mut told[first];
                if acknowledges(event) {
                    // A later acknowledgement is more informative, unless the earlier one caused the failure.
                    if first.weight < Weight::Key {
                        first.place = place;
                    }
                } else {
                    (first.times, first.last) = (first.times + 1, place);
                }
                continue;
            }
            alike.insert(says, told.len());
            told.push(ReportedEvent { first: place, place, weight, times: 1, last: place });
        }
        told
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
        for (place, event) in events.iter().enumerate() {
            let Some(message) = event.message() else { continue };
            if election_of(event).is_some_and(|term| !eventful.contains(&term)) {
                signatures
                    .insert(place, format!("{} {} {:?} since {since}", event.node, message.to, message.lost));
            } else {
                since = place;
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
        for (place, event) in self.events().iter().enumerate().rev() {
            let is_known = known.get(&event.node).is_some_and(|&before| place < before);
            let is_rivals = self.relevant.contains(&self.trace.send_event(place));
            let is_pinned = self.pinned.contains_key(&place);
            past[place] = is_known || is_rivals || is_pinned || matches!(event.deed, EventKind::Network);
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
        let arrivals = events.iter().enumerate().filter_map(|(place, event)| match event.deed {
            EventKind::Received { sent } if past[place] => {
                let is_late = event.at - events[sent].at > LATE;
                (is_late || Some(place) == self.culprit).then_some((sent, place))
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
    fn weight_for_client(&self, place: usize, usual: Weight) -> Weight {
        let Some(Followed { client, since }) = self.followed else { return usual };
        let event = &self.trace.events[self.trace.send_event(place)];
        let ends = [event.node, event.message().map_or(event.node, |message| message.to)];
        match event.deed {
            EventKind::Network | EventKind::Crashed | EventKind::Started(_) => usual,
            _ if place < since => Weight::None,
            EventKind::Sent(_) | EventKind::Called(_) if ends.contains(&client) => Weight::News,
            _ if ends.iter().any(|&node| self.trace.is_client(node)) => Weight::None,
            _ => usual.min(Weight::Routine),
        }
    }

    /// A key that is equal for equivalent events.
    fn signature(&self, place: usize) -> String {
        let event = &self.trace.events[self.trace.send_event(place)];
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
                        return format!("{from} {to} {term} {commit}");
                    }
                }
                _ => {}
            }
        }
        let Line { who, what, .. } = self.trace.line(place);
        format!("{who} {what}")
    }
}

impl Trace {
    /// The saves up to `end` that truncated a log, each with the log's previous last index.
    fn shorter_logs(&self, end: usize) -> BTreeMap<usize, Index> {
        let mut lasts: BTreeMap<usize, Index> = BTreeMap::new();
        let mut shorter = BTreeMap::new();
        for (place, event) in self.events[..end].iter().enumerate() {
            let EventKind::Saved(saved) = &event.deed else { continue };
            let last = saved.covered.index + saved.kept + saved.log.len();
            let before = lasts.insert(event.node, last).unwrap_or(0);
            if last < before {
                shorter.insert(place, before);
            }
        }
        shorter
    }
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
