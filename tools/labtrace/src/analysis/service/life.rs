//! The life of a request as rows of a report: its sends, entries, applies with their changes, and replies.

use std::collections::{BTreeMap, BTreeSet};

use crate::analysis::focus::exchange;
use crate::analysis::reads::Reads;
use crate::analysis::replicas::{Delivery, Input, Replicas};
use crate::analysis::rows::changes;
use crate::describe::{Line, seconds};
use crate::event::{EntryId, EventKind};
use crate::report::{Row, Section, SectionKind};
use crate::requests::{Reply, RequestId};
use crate::variables::{Write, abridged};

/// The number of changed fields that are shown for one apply.
const FIELDS_MAX: usize = 2;

/// The number of rows for attempts that led to no entry.
const FUTILE_MAX: usize = 3;

const REPLY_WIDTH: usize = 32;

/// What a life shows.
#[derive(Default)]
pub(in crate::analysis) struct Life {
    /// The number of events up to the failure.
    pub(super) end: usize,
    pub(super) request: Option<RequestId>,
    /// The first abnormal event.
    pub(super) abnormal: Option<usize>,
    /// Further deliveries and replies, of any request.
    pub(super) related: BTreeSet<usize>,
    /// The watched text of the key whose value is in question.
    pub(super) key: Option<String>,
    /// That of the value which the rejected reply has returned.
    pub(super) value: Option<String>,
}

/// One send of the request, or a duplicate of it.
#[derive(Clone, Copy)]
struct Attempt {
    send: usize,
    arrival: Option<usize>,
    entry: Option<EntryId>,
    /// The delivery at the entry's index, on the same server.
    delivery: Option<usize>,
    reply: Option<usize>,
}

impl Life {
    pub(in crate::analysis) fn section(&self, replicas: &Replicas<'_>, reads: &Reads<'_>) -> Section {
        let trace = replicas.trace;
        let mut events = BTreeSet::from_iter(self.related.iter().copied().chain(self.abnormal));
        let attempts = self.attempts(replicas);
        let is_effective = |attempt: &&Attempt| {
            attempt.entry.is_some()
                || attempt.reply.is_some_and(|reply| {
                    events.contains(&reply) || trace.reply(reply).is_some_and(Reply::is_success)
                })
        };
        let (effective, futile): (Vec<&Attempt>, _) = attempts.iter().partition(is_effective);
        let is_named = |attempt: &Attempt| {
            [attempt.delivery, attempt.reply].into_iter().flatten().any(|event| events.contains(&event))
        };
        let shown = Vec::from_iter(
            effective
                .iter()
                .enumerate()
                .filter(|(number, attempt)| *number == 0 || effective.len() <= 3 || is_named(attempt))
                .map(|(_, attempt)| *attempt),
        );
        // The search for a leader says nothing about a wrong result.
        let mut blocks = folded(replicas, if self.abnormal.is_none() { &futile } else { &[] });
        for Attempt { send, arrival, entry, delivery, reply } in &shown {
            let event = arrival.unwrap_or(*send);
            let what = entry.map_or("arrives".into(), |entry| format!("arrives, and becomes entry {entry}"));
            blocks
                .insert(event, (Line { what, at: trace.events[event].at, ..trace.line(*send) }, Vec::new()));
            events.extend(delivery.iter().chain(reply));
        }
        if let Some(last) = self.abnormal.and_then(|event| replicas.before(event)) {
            // The state has passed through these since the first event that is shown.
            let start = replicas.since_start(last).last();
            let installed = replicas.since_start(last).find(|delivery| delivery.input == Input::Snapshot);
            for copy in start.into_iter().chain(installed) {
                if events.first().is_some_and(|&first| first < copy.event) {
                    events.insert(copy.event);
                }
            }
        }
        blocks.extend(events.into_iter().map(|event| (event, self.block(replicas, reads, event))));
        let rows = blocks.into_iter().flat_map(|(event, (line, changes))| {
            let line = Line { is_marked: Some(event) == self.abnormal, ..line };
            [vec![Row::Event { index: Some(event), line }], changes].concat()
        });
        let mut title = self
            .request
            .map_or("before the failure".into(), |id| format!("of {}", trace.requests.list[id].text));
        title.extend(
            (shown.len() < effective.len() || (self.abnormal.is_some() && !futile.is_empty()))
                .then(|| format!("; {} of {} attempts", shown.len(), attempts.len())),
        );
        title.extend(self.abnormal.map(|_| "; > marks the unexpected one"));
        Section::new(SectionKind::Events, title, rows.collect())
    }

    fn attempts(&self, replicas: &Replicas<'_>) -> Vec<Attempt> {
        let trace = replicas.trace;
        // By arrival, or by send until there is one.
        let mut attempts = BTreeMap::new();
        for event in
            (0..self.end).filter(|&event| self.request.is_some() && trace.request_id(event) == self.request)
        {
            let attempt = Attempt {
                send: trace.send_event(event),
                arrival: None,
                entry: None,
                delivery: None,
                reply: None,
            };
            match trace.events[event].deed {
                EventKind::Received { sent } if trace.sent_request(sent).is_some() => {
                    let entry = replicas.proposals.entries.get(&event).copied();
                    let delivery = entry
                        .and_then(|entry| replicas.next_at(event, entry.index))
                        .map(|next| next.event)
                        .filter(|&next| next < self.end);
                    attempts.remove(&sent);
                    attempts.insert(event, Attempt { arrival: Some(event), entry, delivery, ..attempt });
                }
                _ if trace.sent_request(event).is_some() => _ = attempts.insert(event, attempt),
                _ => {
                    if let Some(attempt) =
                        exchange(trace, event).and_then(|exchange| attempts.get_mut(&exchange.arrival))
                    {
                        attempt.reply = Some(event);
                    }
                }
            }
        }
        attempts.into_values().collect()
    }

    /// The line of a reply or a delivery, and the changes below it.
    fn block(&self, replicas: &Replicas<'_>, reads: &Reads<'_>, event: usize) -> (Line, Vec<Row>) {
        let (trace, line) = (replicas.trace, replicas.trace.line(event));
        let other =
            |id: Option<RequestId>| id.filter(|_| id != self.request).map(|id| &trace.requests.list[id].text);
        let Some(delivery @ Delivery { index, input, .. }) = replicas.deliveries.get(&event) else {
            if trace.sent_request(event).is_some() {
                return (line, Vec::new());
            }
            let mut what = abridged(&trace.events[event].text, REPLY_WIDTH);
            what.extend(other(trace.request_id(event)).map(|request| format!(" to {request}")));
            what.extend(
                trace.events[event].message().and_then(|reply| reply.lost.as_ref()).map(|_| ", lost"),
            );
            return (Line { what, ..line }, Vec::new());
        };
        let what = match input {
            Input::Start if *index == 0 => "restarts".into(),
            Input::Start => format!("restarts, with a snapshot up to entry {index}"),
            Input::Snapshot => format!("installs a snapshot up to entry {index}"),
            Input::Entry(None) => format!("applies entry {index}, whose request is unknown"),
            Input::Entry(id) => other(*id).map_or(format!("applies it as entry {index}"), |request| {
                format!("applies entry {index}, {request}")
            }),
        };
        let mut effects = Vec::from_iter(replicas.effects(delivery));
        let is_idle =
            effects.is_empty() && delivery.is_exact && *input != Input::Start && replicas.has_effects();
        // The elements that the request itself writes come first.
        let own = self
            .related
            .iter()
            .filter_map(|event| replicas.deliveries.get(event))
            .filter(|own| own.request() == self.request);
        let elements = BTreeSet::from_iter(
            own.flat_map(|own| replicas.effects(own))
                .flat_map(|(_, writes)| writes)
                .map(|write| (&write.field, &write.key)),
        );
        let is_of_key = |write: &Write| self.key.is_some() && write.key.as_deref() == self.key.as_deref();
        let involved = |writes: &[Write]| {
            let is_own = |write: &Write| elements.contains(&(&write.field, &write.key));
            writes.iter().position(is_of_key).or_else(|| writes.iter().position(is_own))
        };
        // These are the writes that a reply can come from.
        let key = self.request.and_then(|id| trace.request(id).key.as_ref()).map(|key| format!("{key:?}"));
        let is_value = |write: &Write| {
            let has_reply =
                write.new.as_ref().zip(self.value.as_ref()).is_some_and(|(new, value)| new.contains(value));
            is_of_key(write) || has_reply || (key.is_some() && write.key.as_deref() == key.as_deref())
        };
        let is_entry = matches!(input, Input::Entry(_));
        let mut left_out: usize = effects.iter().map(|(_, writes)| writes.len()).sum();
        effects.retain(|(_, writes)| !reads.shows(writes));
        let mut order: Vec<usize> = (0..effects.len()).collect();
        order.sort_by_key(|&index| {
            let (update, writes) = effects[index];
            (!writes.iter().any(is_value), !reads.has_read(update, writes), involved(writes).is_none())
        });
        order.truncate(if is_entry { FIELDS_MAX } else { 0 });
        order.sort_unstable();
        let mut rows = Vec::new();
        for (update, writes) in order.into_iter().map(|index| effects[index]) {
            let shown = involved(writes).map_or(writes, |index| &writes[index..=index]);
            left_out -= shown.len();
            rows.extend(changes(trace, update, &[shown]));
        }
        let end = match left_out {
            _ if is_idle => ": no effect".into(),
            1 if is_entry => " (1 write not shown)".into(),
            2.. if is_entry => format!(" ({left_out} writes not shown)"),
            _ => String::new(),
        };
        (Line { what, end, ..line }, rows)
    }
}

/// One line for the attempts that had the same server and the same outcome.
fn folded(replicas: &Replicas<'_>, attempts: &[&Attempt]) -> BTreeMap<usize, (Line, Vec<Row>)> {
    let (trace, mut alike) = (replicas.trace, BTreeMap::<_, Vec<usize>>::new());
    for Attempt { send, arrival, reply, .. } in attempts {
        let outcome = reply.map_or(
            if arrival.is_some() { "gets no reply".into() } else { "does not arrive".into() },
            |reply| format!("gets {}", trace.events[reply].text),
        );
        alike
            .entry((trace.events[*send].message().map(|message| message.to), outcome))
            .or_default()
            .push(*send);
    }
    let mut alike = Vec::from_iter(alike);
    alike.sort_by_key(|(_, sends)| sends.len());
    let block = |((_, what), sends): ((_, String), Vec<usize>)| {
        let end = match sends[..] {
            [_, .., last] => format!(" ({} times, last at {})", sends.len(), seconds(trace.events[last].at)),
            _ => String::new(),
        };
        (sends[0], (Line { what, end, ..trace.line(sends[0]) }, Vec::new()))
    };
    alike.into_iter().rev().take(FUTILE_MAX).map(block).collect()
}
