//! The events that concern a check's [`Witness`]: a shard's migrations, some attempts of two-phase commit, or the lock's clients.

use std::collections::{BTreeMap, BTreeSet};

use super::events::{action, start_of};
use super::focus::{coinciding, exchange};
use super::question::{Question, Witness};
use super::reads::Reads;
use super::rows::{changes, located};
use crate::describe::{Line, seconds};
use crate::event::EventKind;
use crate::report::{Level, Row, Section, SectionKind};
use crate::requests::{Action, Attempt, Reply};
use crate::shorten::abridged;
use crate::trace::Trace;
use crate::variables::{Update, Write};

/// The number of rows, unless more are essential.
const ROWS_MAX: usize = 12;

/// The number of changes to the network that are shown: the last ones.
const NETWORK_MAX: usize = 2;

/// The number of events that get a change. Two show an operation that was applied twice.
const CHANGES_MAX: usize = 2;

const REQUEST_WIDTH: usize = 44;
const REPLY_WIDTH: usize = 36;

/// The events of a report, by index.
pub(super) struct Selection {
    title: String,
    pub(super) lines: BTreeMap<usize, Line>,
}

/// Selects the events before the failure.
pub(super) fn select(trace: &Trace, question: Question<'_>, witness: &Witness) -> Selection {
    let end = trace.events.partition_point(|event| event.at <= question.moment.at);
    // The essential events are shown however many others there are.
    let (title, mut essential, others) = match witness {
        Witness::Migrations => {
            let shard = trace.failed_shard;
            let title = shard.map_or("of the configuration log".into(), |shard| format!("of shard {shard}"));
            let is_step = |&event: &usize| {
                appended_line(trace, event).is_some() || shard.is_some_and(|shard| moves(trace, event, shard))
            };
            let steps = (0..end).filter(is_step).chain(faults(trace, 0, end));
            (title, proof_replies(trace, end), steps.collect())
        }
        Witness::Attempts(attempts) => {
            let title = if attempts.len() == 1 { "of this attempt" } else { "of these attempts" };
            (title.into(), BTreeMap::new(), of_attempts(trace, attempts, end))
        }
        Witness::Lock { nodes, calls, .. } => {
            let is_action = |&event: &usize| {
                nodes.contains(&trace.events[event].node)
                    && matches!(
                        trace.events[event].deed,
                        EventKind::Note | EventKind::Fault | EventKind::Crashed | EventKind::Started(2..)
                    )
                    && !trace.sources[event].is_output
            };
            let calls = calls.iter().filter_map(|&call| outcome_of_call(trace, call, end));
            ("of the lock's clients".into(), calls.collect(), (0..end).filter(is_action).collect())
        }
    };
    let mut lines = folded(trace, others, end);
    // A check of lab 4 sees a request or a reply as it is sent.
    let mut last_moment = (0..end).rev().take_while(|&event| trace.events[event].at == question.moment.at);
    let is_sent = |&event: &usize| trace.sent_request(event).is_some() || trace.reply(event).is_some();
    if let Some(event) = last_moment.find(is_sent).filter(|_| question.is_action) {
        essential.entry(event).or_insert_with(|| line(trace, event));
    }
    lines.retain(|event, _| !essential.contains_key(event));
    while lines.len() > ROWS_MAX.saturating_sub(essential.len()) {
        lines.pop_first();
    }
    lines.append(&mut essential);
    Selection { title, lines }
}

/// The line that the configuration store acknowledges at `event`.
fn appended_line(trace: &Trace, event: usize) -> Option<&str> {
    let reply = trace.reply(event)?;
    let request = trace.request(trace.request_id(event)?);
    match (&request.action, reply) {
        _ if request.shard.is_some() || !trace.has_groups() => None,
        (Action::Append(line), Reply::Ok) => Some(line),
        (Action::Swap { expected, new }, Reply::Value(found)) if found == expected => {
            Some(new.strip_prefix(expected).unwrap_or(new))
        }
        _ => None,
    }
}

/// True if `event` acknowledges a migration step of `shard`.
fn moves(trace: &Trace, event: usize, shard: usize) -> bool {
    trace.reply(event).is_some_and(Reply::is_success)
        && trace
            .request_id(event)
            .map(|id| trace.request(id))
            .is_some_and(|request| request.shard == Some(shard) && request.action.configuration().is_some())
}

/// The crashes and restarts, and the pauses of clients, between two indexes, and the last changes to the network.
fn faults(trace: &Trace, start: usize, end: usize) -> Vec<usize> {
    let mut faults = Vec::new();
    let mut network = 0;
    for (index, event) in trace.events[..end].iter().enumerate().skip(start).rev() {
        match event.deed {
            EventKind::Crashed | EventKind::Started(2..) => faults.push(index),
            EventKind::Fault if trace.is_client(event.node) => faults.push(index),
            EventKind::Network if network < NETWORK_MAX => {
                network += 1;
                faults.push(index);
            }
            _ => {}
        }
    }
    faults
}

/// The replies that have acknowledged the operations of a checker's proof, with the numbers of those.
fn proof_replies(trace: &Trace, end: usize) -> BTreeMap<usize, Line> {
    let mut replies = BTreeMap::new();
    let mut running = BTreeMap::new();
    for (index, event) in trace.events[..end].iter().enumerate() {
        if let EventKind::Called(call) = &event.deed {
            running.insert(event.node, call.operation);
        }
        let Some(operation) = event.message().and_then(|message| running.get(&message.to)) else { continue };
        let is_executed = trace.reply(index).is_some_and(Reply::is_success)
            && trace.request_id(index).is_some_and(|id| trace.request(id).shard.is_some());
        if is_executed && trace.proof.contains(operation) {
            let mut line = line(trace, index);
            line.end += &format!(", #{operation}");
            replies.insert(index, line);
        }
    }
    replies
}

/// The replies about some attempts, and the migrations and faults that have affected those since.
fn of_attempts(trace: &Trace, attempts: &[Attempt], end: usize) -> BTreeSet<usize> {
    let mut events = BTreeSet::new();
    let mut shards = BTreeSet::new();
    let mut nodes = BTreeSet::new();
    for event in 0..end {
        let Some(reply) = trace.reply(event).filter(|reply| **reply != Reply::WrongLeader) else { continue };
        let Some(sent) = trace.request_id(event).map(|id| &trace.requests.list[id]) else { continue };
        if sent.request.action.attempt().is_some_and(|attempt| attempts.contains(&attempt)) {
            events.insert(event);
            shards.extend(sent.request.shard);
            nodes.extend(trace.events[event].message().map(|reply| reply.to));
        } else if matches!(reply, Reply::Locked(holder) if attempts.contains(holder))
            || shards.iter().any(|&shard| moves(trace, event, shard))
        {
            events.insert(event);
        }
    }
    for fault in faults(trace, events.first().copied().unwrap_or(end), end) {
        let node = trace.events[fault].node;
        if trace.is_server(node) || nodes.contains(&node) {
            events.insert(fault);
        }
    }
    events
}

/// The event at which a call got its reply, or else that at which it was sent.
fn outcome_of_call(trace: &Trace, call: u64, end: usize) -> Option<(usize, Line)> {
    let is_own = |&event: &usize| {
        trace.events[trace.send_event(event)].message().is_some_and(|message| message.call == call)
    };
    let send = (0..end).find(is_own)?;
    let is_receipt = |&event: &usize| {
        trace.events[event].node == trace.events[send].node
            && matches!(trace.events[event].deed, EventKind::Received { .. })
    };
    let Some(receipt) = (send..end).filter(is_own).find(is_receipt) else {
        return Some((send, line(trace, send)));
    };
    let first_sent = trace.requests.list[trace.request_id(send)?].first_sent;
    let what = line(trace, trace.send_event(receipt)).what;
    Some((receipt, Line { what, end: format!(", sent at {}", seconds(first_sent)), ..trace.line(receipt) }))
}

/// An event's line. A reply names its request. Diagrams label an event with the word in backticks.
fn line(trace: &Trace, event: usize) -> Line {
    let mut line = trace.line(event);
    let Some((reply, id)) = trace.reply(event).zip(trace.request_id(event)) else { return line };
    let sent = &trace.requests.list[id];
    let message = trace.events[event].message();
    // The test sends its own requests from a node that it may have named after the configuration store.
    let receiver = message.map(|reply| reply.to).filter(|node| trace.execution.nodes.contains(node));
    let client = receiver.map_or("test", |node| &trace.names[node]);
    let appended = appended_line(trace, event);
    line.who = match appended {
        Some(_) => client.into(),
        None => format!("{} -> {client}", trace.names[trace.events[event].node]),
    };
    let request = abridged(&sent.text, REQUEST_WIDTH);
    let text = abridged(&trace.events[event].text, REPLY_WIDTH);
    line.what = match (appended, reply) {
        (Some(appended), _) => format!("appends `{}`", appended.trim_end().escape_debug()),
        (_, Reply::Yes(values)) if values.is_empty() => format!("`Yes` to {request}"),
        (_, Reply::Yes(values)) => {
            format!("`Yes` with {} to {request}", abridged(&format!("{values:?}"), REPLY_WIDTH))
        }
        (_, Reply::Decided(decision)) => format!("`{decision:?}` to {request}"),
        (_, Reply::Ok) if matches!(sent.request.action, Action::Resolve(..)) => format!("Ok to {request}"),
        // Each retry of a transaction is another request, but meets the same lock.
        (_, Reply::Locked(_)) => format!("{text} on shard {}", sent.request.shard.unwrap_or_default()),
        _ => format!("{text} to {request}"),
    };
    if message.is_some_and(|message| message.lost.is_some()) {
        line.end = ", lost".into();
    }
    line
}

/// The lines of `events`. Simultaneous crashes share one, and so do equal replies.
fn folded(trace: &Trace, events: BTreeSet<usize>, end: usize) -> BTreeMap<usize, Line> {
    let mut lines = BTreeMap::new();
    let mut alike = BTreeMap::<_, Vec<usize>>::new();
    let mut merged = BTreeSet::new();
    for event in events {
        if merged.contains(&event) {
            continue;
        }
        let mut line = line(trace, event);
        if let Some(message) = trace.events[event].message() {
            let group = trace.first_peer(trace.events[event].node);
            let same = alike.entry((group, message.to, line.what.clone())).or_default();
            same.push(event);
            if same.len() > 1 {
                continue;
            }
        }
        let others = coinciding(trace, event, end);
        if !others.is_empty() {
            let names: Vec<&str> =
                others.iter().map(|&other| &*trace.names[trace.events[other].node]).collect();
            line.end = format!(" (also {})", names.join(", "));
            merged.extend(others);
        }
        lines.insert(event, line);
    }
    for same in alike.values() {
        if let [first, .., last] = same[..]
            && let Some(line) = lines.get_mut(&first)
        {
            line.end += &format!(" ({} times, last at {})", same.len(), seconds(trace.events[last].at));
        }
    }
    lines
}

impl Selection {
    /// The section, with some changes below their events. In code that is not traced, the last reply to a client also gets
    /// its source line.
    pub(super) fn section(self, trace: &Trace, reads: &Reads<'_>) -> Section {
        let reply = self.lines.keys().copied().rfind(|&index| exchange(trace, index).is_some());
        let mut best = self.changes(trace, reads, reply);
        while best.len() > CHANGES_MAX {
            best.pop_first();
        }
        let mut rows = Vec::new();
        for (index, line) in self.lines {
            rows.push(Row::Event { index: Some(index), line });
            if let Some(line) = trace.line_of(index).filter(|_| Some(index) == reply && !trace.is_traced()) {
                rows.push(located(trace, Level::Nested, action(trace, index), line).into());
            } else if let Some(&(update, writes)) = best.get(&index) {
                rows.extend(changes(trace, update, &[writes]));
            }
        }
        Section::new(SectionKind::Events, self.title, rows)
    }

    /// For each event that has changed a service's variables, the change that says most.
    fn changes<'a>(
        &self,
        trace: &'a Trace,
        reads: &Reads<'_>,
        reply: Option<usize>,
    ) -> BTreeMap<usize, (&'a Update, &'a [Write])> {
        // A change belongs to a reply if both were caused by applying the same entry.
        let mut by_cause = BTreeMap::new();
        for &index in self.lines.keys() {
            let entry = exchange(trace, index).and(trace.index_of(trace.origin(index).cause));
            by_cause.entry(entry.unwrap_or(index)).or_insert(index);
        }
        let mut best: BTreeMap<usize, (&Update, &[Write])> = BTreeMap::new();
        let is_services =
            |update: &&Update| trace.is_server(update.node) && !update.writes[0].field.is_rafts();
        for update in trace.updates.iter().filter(is_services) {
            let cause = update.cause.or_else(|| start_of(trace, update));
            let Some(&index) = cause.and_then(|cause| by_cause.get(&cause)) else { continue };
            if update.is_initial && reply.is_none_or(|reply| trace.events[reply].node != update.node) {
                continue;
            }
            for writes in update.by_field() {
                if reads.admits(update, writes) && (!update.is_initial || is_data(writes)) {
                    let known = best.entry(index).or_insert((update, writes));
                    if is_data(writes) && !is_data(known.1) {
                        *known = (update, writes);
                    }
                }
            }
        }
        best
    }
}

/// True for a change to the store, whose keys are strings.
fn is_data(writes: &[Write]) -> bool {
    writes.iter().any(|write| write.key.as_ref().is_some_and(|key| key.starts_with('"')))
}
