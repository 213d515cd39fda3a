//! Unusual behaviour that is evident from a full trace but not from a short list of events.
//!
//! For example: "S2 rejected 4330 requests in a row from S1, all with prev 55@36."
//!
//! An anomaly is reported as an observation, never as the cause of the failure, because the trace does not show a
//! server's memory. Anomalies that a fault could explain are reported only if they occur after the last fault.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::threads::span;
use crate::describe::seconds;
use crate::event::{Event, EventKind, Message, Payload, Term};
use crate::outline::{Entries, Outline};
use crate::server_state::Log;
use crate::server_state::ServerStates;
use crate::trace::Trace;

/// A thread may still send a request shortly after its server has moved on to a higher term.
const STALE_AFTER: Duration = Duration::from_millis(200);

/// The minimum number of stale requests worth reporting.
const STALE_MIN: usize = 3;

/// More rejections of one request than can be in flight at a time.
const REJECTIONS_MIN: usize = 10;

/// Longer than any heartbeat interval in use.
const LONG_SILENCE: Duration = Duration::from_millis(600);

/// The number of heartbeats over which their interval is measured.
const HEARTBEATS: u32 = 200;

const ROUND_TRIP_MIN: Duration = Duration::from_millis(1);

/// Describes, in full sentences, how the servers on `nodes` deviated from Raft up to time `at`. If `is_silence`
/// is set, this includes behaviour that merely delays the cluster.
pub(super) fn anomalies(trace: &Trace, nodes: Range<usize>, at: Duration, is_silence: bool) -> Vec<String> {
    let events = &trace.events[..trace.events.partition_point(|event| event.at <= at)];
    // A test may change the network immediately after it takes a measurement.
    let just_before = at.saturating_sub(Duration::from_nanos(1));
    let earlier = events.iter().filter(|event| event.at <= just_before);
    let since = earlier.filter_map(|event| end_of_fault(trace, event)).max().unwrap_or_default();
    let states = if is_silence { trace.states_at(just_before) } else { None };
    let search = Search { trace, events, since, states };
    let strongest = |find: &dyn Fn(usize) -> Option<Anomaly>| {
        nodes.clone().filter_map(find).max_by_key(|anomaly| anomaly.rank).map(|anomaly| anomaly.text)
    };
    let mut found = vec![
        strongest(&|node| search.unelected_leader(node)),
        strongest(&|node| search.needless_truncation(node)),
    ];
    if is_silence {
        // A follower that receives only stale requests is also neglected, but reporting that would be redundant.
        let stale = strongest(&|node| search.stale_requests(node));
        found.push(stale.or_else(|| strongest(&|node| search.neglected_follower(node))));
        found.push(strongest(&|node| search.unannounced_terms(node)));
        found.push(strongest(&|node| search.repeated_rejection(node)));
        found.push(strongest(&|node| search.frequent_heartbeats(node)));
    }
    found.into_iter().flatten().collect()
}

/// If the event changes the network or disrupts a server, returns the time at which the change is complete.
fn end_of_fault(trace: &Trace, event: &Event) -> Option<Duration> {
    match &event.deed {
        EventKind::Network => Some(event.at),
        _ if !trace.is_server(event.node) => None,
        EventKind::Stalled(stall) => Some(stall.until),
        EventKind::Fault | EventKind::Crashed | EventKind::Started(_) => Some(event.at),
        _ => None,
    }
}

struct Anomaly {
    /// Among anomalies of the same kind, only the highest-ranked is reported.
    rank: u128,
    text: String,
}

struct Search<'a> {
    trace: &'a Trace,
    /// The events up to the failure.
    events: &'a [Event],
    /// When a fault last began or ended.
    since: Duration,
    /// The servers' states at the last moment before the failure.
    states: Option<ServerStates>,
}

impl<'a> Search<'a> {
    fn events_of(&self, node: usize) -> impl Iterator<Item = &'a Event> + use<'a> {
        self.events.iter().filter(move |event| event.node == node)
    }

    fn name(&self, node: usize) -> &str {
        &self.trace.names[node]
    }

    /// The last request that the server sent as leader of a term in which it had not requested any votes.
    fn unelected_leader(&self, node: usize) -> Option<Anomaly> {
        // In a long run, the vote requests may have been dropped from the trace.
        if !self.trace.earlier.at.is_zero() {
            return None;
        }
        let (mut elections, mut found) = (BTreeSet::new(), None);
        for event in self.events_of(node) {
            match request_in(event) {
                Some((_, Outline::Vote { term, .. })) => _ = elections.insert(*term),
                Some((message, request)) if !elections.contains(&request.term()) => {
                    found = Some((event.at, message.kind, request.term()));
                }
                _ => {}
            }
        }
        // A server that never sends RequestVote may be using custom messages for elections.
        let (at, kind, term) = found.filter(|_| !elections.is_empty())?;
        let (name, time) = (self.name(node), seconds(at));
        let text =
            format!("At {time}, {name} sent {kind} with term {term}, in which it had not requested votes.");
        Some(Anomaly { rank: at.as_nanos(), text })
    }

    /// The last save that truncated the log at the end of the latest AppendEntries, despite there being no conflict.
    fn needless_truncation(&self, node: usize) -> Option<Anomaly> {
        let (mut log, mut latest, mut found) = (Log::default(), None, None);
        let mut is_first_save = false;
        for event in self.events_of(node) {
            match &event.deed {
                // A save between the two is a test's, which replaces the server's disk.
                EventKind::Crashed | EventKind::Started(_) => (latest, is_first_save) = (None, true),
                EventKind::Received { sent } => {
                    latest = request_in(&self.events[*sent]).map(|(_, request)| request);
                }
                EventKind::Saved(saved) => {
                    let (before, after) = (log.last(), saved.last_index());
                    if let Some(Outline::Append { entries, .. }) = latest
                        && after < before
                        && entries.last().index == after
                        && agrees(&log, entries)
                    {
                        found = Some((event.at, before, entries, is_first_save));
                    }
                    log.save(saved);
                    is_first_save = false;
                }
                _ => {}
            }
        }
        let (at, before, entries, is_first_save) = found?;
        let (name, time, first) = (self.name(node), seconds(at), entries.last().index.saturating_add(1));
        let lost =
            if first == before { format!("entry {first}") } else { format!("entries {first} to {before}") };
        let request = if entries.is_empty() { "a heartbeat" } else { "an AppendEntries request" };
        let mut text = format!(
            "At {time}, {name} saved its log without {lost}, after {request} that did not conflict \
             with it."
        );
        if is_first_save {
            // The trace does not show whether the server had loaded the entries.
            text.push_str(" This was also its first save since it restarted.");
        }
        Some(Anomaly { rank: at.as_nanos(), text })
    }

    /// The requests that the server sent long after it had revealed a higher term.
    fn stale_requests(&self, node: usize) -> Option<Anomaly> {
        // The terms of the current incarnation in ascending order, each with the time at which it was revealed.
        let mut terms: Vec<(Term, Duration)> = Vec::new();
        let (mut count, mut last) = (0, None);
        for event in self.events_of(node) {
            if matches!(event.deed, EventKind::Started(_)) {
                terms.clear();
            }
            let Some(term) = term_in(event) else { continue };
            let higher = &terms[terms.partition_point(|&(known, _)| known <= term)..];
            if let (Some((message, _)), Some(&(_, left))) = (request_in(event), higher.first())
                && event.at > left.max(self.since) + STALE_AFTER
            {
                count += 1;
                last = higher.last().map(|&(current, _)| (event.at, message, term, current));
            }
            if terms.last().is_none_or(|&(known, _)| known < term) {
                terms.push((term, event.at));
            }
        }
        let (at, Message { kind, to, .. }, term, current) = last.filter(|_| count >= STALE_MIN)?;
        let (name, to, time) = (self.name(node), self.name(*to), seconds(at));
        let text = format!(
            "{name} sent {count} requests with a term that it had left more than {STALE_AFTER:?} earlier. At \
             {time}, it sent {to} {kind} with term {term} while it was in term {current}."
        );
        Some(Anomaly { rank: count as u128, text })
    }

    /// The longest period in which the server, as leader, sent no current-term request to a reachable follower. The
    /// period must end with the server acting as leader, which proves that it had not stepped down.
    fn neglected_follower(&self, node: usize) -> Option<Anomaly> {
        if !self.trace.voters.is_empty() {
            return None;
        }
        let followers = self.reachable_from(node)?;
        let (mut led, mut longest) = (None, None);
        let mut contacted: BTreeMap<usize, Duration> = BTreeMap::new();
        for event in self.events_of(node) {
            let (term, to) = match (&event.deed, request_in(event)) {
                (_, Some((message, request))) if request.is_leaders() => (request.term(), Some(message.to)),
                (EventKind::Took(entry), _) if led == Some(entry.term) => (entry.term, None),
                _ => continue,
            };
            if led < Some(term) {
                led = Some(term);
                contacted = followers.iter().map(|&follower| (follower, event.at)).collect();
            }
            if led != Some(term) {
                continue;
            }
            for (&follower, last) in &mut contacted {
                let from = self.since.max(*last);
                longest = longest.max(Some((event.at.saturating_sub(from), from, follower, term)));
                if to == Some(follower) {
                    *last = event.at;
                }
            }
        }
        let (silence, from, follower, term) = longest.filter(|&(silence, ..)| silence > LONG_SILENCE)?;
        let (name, follower) = (self.name(node), self.name(follower));
        let text = format!(
            "{name}, leader of term {term}, sent {follower} no request with that term, not even a heartbeat, \
             for {:.1} s from {}.",
            silence.as_secs_f64(),
            seconds(from)
        );
        Some(Anomaly { rank: silence.as_nanos(), text })
    }

    /// The follower whose latest replies all reject the same position in this leader's log.
    fn repeated_rejection(&self, node: usize) -> Option<Anomaly> {
        let mut runs = BTreeMap::new();
        for event in self.events_of(node).filter(|event| event.at >= self.since) {
            let EventKind::Received { sent } = event.deed else { continue };
            let reply = &self.events[sent];
            let Some(Message { said: Payload::Reply { to, term, is_positive, .. }, .. }) = reply.message()
            else {
                continue;
            };
            let before = runs.remove(&reply.node);
            if let Outline::Append { entries, .. } = &**to
                && !is_positive
                && *term == to.term()
            {
                let count = before.filter(|&(_, at)| at == entries.previous).map_or(0, |(count, _)| count);
                runs.insert(reply.node, (count + 1, entries.previous));
            }
        }
        let (follower, (count, previous)) = runs.into_iter().find(|(_, run)| run.0 >= REJECTIONS_MIN)?;
        let (name, follower) = (self.name(node), self.name(follower));
        let text =
            format!("{follower} rejected {count} requests in a row from {name}, all with prev {previous}.");
        Some(Anomaly { rank: count as u128, text })
    }

    /// The interval of the server's last heartbeats to one follower, if they follow each other faster than any reply can arrive.
    fn frequent_heartbeats(&self, node: usize) -> Option<Anomaly> {
        let mut heartbeats = self.events.iter().rev().filter_map(|event| match request_in(event)? {
            (message, Outline::Append { entries, .. }) if event.node == node && entries.is_empty() => {
                Some((message.to, event.at))
            }
            _ => None,
        });
        let (follower, last) = heartbeats.next()?;
        let (_, first) = heartbeats.filter(|(to, _)| *to == follower).nth(HEARTBEATS as usize - 1)?;
        let interval = (last - first) / HEARTBEATS;
        let text =
            format!("{} sent {} a heartbeat every {}.", self.name(node), self.name(follower), span(interval));
        (interval < ROUND_TRIP_MIN).then_some(Anomaly { rank: last.as_nanos(), text })
    }

    /// The peers of a server that were up and not partitioned from it just before the failure.
    fn reachable_from(&self, node: usize) -> Option<Vec<usize>> {
        let states = self.states.as_ref()?;
        let cut_off_from = states.get(node)?.known.cut_off_from;
        let peers = self.trace.group_of(node).map_or(1..self.trace.servers + 1, |group| group.nodes());
        let is_reachable = |&(number, peer): &(usize, usize)| {
            let is_up = states.get(peer).is_some_and(|state| state.known.is_up);
            peer != node && is_up && cut_off_from & (1 << (number % 32)) == 0
        };
        Some(peers.enumerate().filter(is_reachable).map(|(_, peer)| peer).collect())
    }

    /// The terms that the server has gone through since it last exchanged a message with another server.
    fn unannounced_terms(&self, node: usize) -> Option<Anomaly> {
        let (mut first, mut last) = (None, 0);
        for event in self.events_of(node).filter(|event| event.at >= self.since) {
            let peer = match &event.deed {
                EventKind::Sent(message) => Some(message.to),
                EventKind::Received { sent } => Some(self.events[*sent].node),
                _ => None,
            };
            if peer.is_some_and(|peer| self.trace.is_server(peer)) {
                first = None;
            } else if let Some(term) = term_in(event) {
                first.get_or_insert((event.at, term));
                last = term;
            }
        }
        // The requests for the latest term may be about to be sent.
        let (at, first) = first.filter(|&(_, first)| last.saturating_sub(first) > 1)?;
        let (name, time) = (self.name(node), seconds(at));
        let text = format!(
            "Since {time}, {name}'s term has risen from {first} to {last} without any message to or from \
             another server."
        );
        Some(Anomaly { rank: (last - first).into(), text })
    }
}

/// The request that an event sends, if it is one of the paper's RPCs.
fn request_in(event: &Event) -> Option<(&Message, &Outline)> {
    let message = event.message()?;
    match &message.said {
        Payload::Request(request) => Some((message, request)),
        _ => None,
    }
}

/// The term that a server reveals with an event.
pub(super) fn term_in(event: &Event) -> Option<Term> {
    match &event.deed {
        EventKind::Sent(Message { said: Payload::Request(request), .. }) => Some(request.term()),
        EventKind::Sent(Message { said: Payload::Reply { term, .. }, .. })
        | EventKind::State { term, .. } => Some(*term),
        EventKind::Saved(saved) => Some(saved.term),
        EventKind::Took(entry) => Some(entry.term),
        _ => None,
    }
}

/// True if the log is known to contain these entries and their predecessor.
fn agrees(log: &Log, entries: &Entries) -> bool {
    let mut all = std::iter::once(entries.previous).chain(entries.ids());
    all.all(|entry| entry.index <= log.covered || log.terms.get(&entry.index) == Some(&entry.term))
}
