//! Counts the requests of a client or a controller whose call does not return, by their outcomes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::describe::seconds;
use crate::event::{Event, EventKind};
use crate::report::{Row, Section, SectionKind};
use crate::requests::{Reply, RequestId};
use crate::shorten::abridged;
use crate::trace::Trace;

/// The number of rows about requests to a service: the most frequent ones.
const ROWS_MAX: usize = 3;

const REQUEST_WIDTH: usize = 36;

/// Calls of one kind that have had the same outcome.
#[derive(Default)]
struct Tally {
    requests: BTreeSet<RequestId>,
    servers: BTreeSet<usize>,
    count: usize,
    last: Duration,
}

/// The section for the call that the client on `node` is making at time `at`.
pub(super) fn retries(trace: &Trace, node: usize, at: Duration) -> Option<Section> {
    let since = start_of_call(trace, node, at)?;
    let mut tallies = BTreeMap::<_, Tally>::new();
    let mut is_misdirected = false;
    for (index, event) in trace.events.iter().enumerate() {
        if event.node != node || !(since..=at).contains(&event.at) {
            continue;
        }
        let sent = &trace.events[trace.send_event(index)];
        let Some((message, id)) = sent.message().zip(trace.request_id(index)) else { continue };
        let (server, outcome) = match (&event.deed, trace.reply(trace.send_event(index))) {
            (EventKind::Unanswered { .. }, _) => (message.to, "no reply"),
            (EventKind::Received { .. }, Some(Reply::Value(_) | Reply::ShardData(_))) => (sent.node, "Ok"),
            (EventKind::Received { .. }, Some(Reply::Yes(_))) => (sent.node, "Yes"),
            (EventKind::Received { .. }, Some(_)) => (sent.node, &*sent.text),
            _ => continue,
        };
        is_misdirected |= trace.reply(trace.send_event(index)).is_none_or(|reply| *reply == Reply::NotHere);
        let request = trace.request(id);
        let key =
            (request.shard, message.kind, request.action.configuration(), trace.first_peer(server), outcome);
        let tally = tallies.entry(key).or_default();
        tally.requests.insert(id);
        tally.servers.insert(server);
        tally.count += 1;
        tally.last = event.at;
    }
    let name = &trace.names[node];
    // In lab 4, only the requests to the configuration store have no shard.
    let (reads, mut tallies): (Vec<_>, Vec<_>) =
        tallies.into_iter().partition(|((shard, ..), _)| shard.is_none() && trace.has_groups());
    let mut rows = Vec::new();
    if reads.is_empty() && is_misdirected && trace.has_groups() {
        rows.push(Row::Sentence {
            indent: 0,
            text: format!("{name} has not read the configuration log since."),
        });
    }
    // Only what the client is still retrying explains the wait.
    tallies.retain(|(_, tally)| tally.last >= since + (at - since) / 2);
    tallies.sort_by_key(|(_, tally)| Reverse(tally.count));
    tallies.truncate(ROWS_MAX);
    tallies.extend(reads.into_iter().max_by_key(|(_, tally)| tally.last));
    for ((shard, kind, _, _, outcome), tally) in tallies {
        let request = match (tally.requests.first(), shard) {
            (Some(&id), _) if tally.requests.len() == 1 => {
                abridged(&trace.requests.list[id].text, REQUEST_WIDTH)
            }
            (_, Some(shard)) => format!("{kind} for shard {shard}"),
            (_, None) if trace.has_groups() => format!("{kind} of the configuration log"),
            (_, None) => kind.into(),
        };
        let servers: Vec<&str> = tally.servers.iter().map(|&server| &*trace.names[server]).collect();
        let when = match tally.count {
            1 => "at".into(),
            count => format!("{count} times, last at"),
        };
        let text = format!("{request}: {outcome} from {}, {when} {}", servers.join(" "), seconds(tally.last));
        rows.push(Row::Sentence { indent: 0, text });
    }
    Some(Section::new(SectionKind::Context, format!("{name}'s requests since {}", seconds(since)), rows))
}

/// When the pending call on `node` began, or else the time from which the trace has its events.
fn start_of_call(trace: &Trace, node: usize, at: Duration) -> Option<Duration> {
    let is_invocation =
        |event: &&Event| event.node == node && event.at <= at && matches!(event.deed, EventKind::Called(_));
    let invoked = trace.events.iter().rfind(is_invocation).map(|event| event.at);
    let mut callers = trace.execution.threads.iter().filter(|thread| thread.spawned_at.is_none());
    let began = callers.rfind(|thread| thread.node == node && thread.began <= at).map(|thread| thread.began);
    Some(invoked.max(began)?.max(trace.events.first()?.at))
}
