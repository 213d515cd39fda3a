//! Finds what a failure concerns: a group's events, a rival leader, a client's request, or the last crash.

use std::time::Duration;

use crate::event::{Direction, Event, EventKind, Payload, Term};
use crate::groups::Group;
use crate::trace::Trace;

/// Servers that crash or restart within this time of each other share a line.
const TOGETHER: Duration = Duration::from_millis(1);

/// A client's request and a server's reply, by index in the trace.
#[derive(Clone, Copy)]
pub(super) struct Exchange {
    pub(super) request: usize,
    pub(super) arrival: usize,
    pub(super) reply: usize,
}

/// The operation that a report follows.
#[derive(Clone, Copy)]
pub(super) struct Followed {
    pub(super) client: usize,
    /// The index of its invocation, or 0 if the trace has none.
    pub(super) since: usize,
}

/// True if an event occurs within the group, between the group and a client, or in the group's part of the
/// network.
pub(super) fn concerns(trace: &Trace, group: Group, index: usize) -> bool {
    let event = &trace.events[trace.send_event(index)];
    match &event.deed {
        EventKind::Network => trace.group_named_in(&event.text).is_none_or(|named| named == group),
        EventKind::Sent(message) => {
            let mut groups =
                [event.node, message.to].into_iter().filter_map(|node| trace.group_of(node)).peekable();
            groups.peek().is_some() && groups.all(|other| other == group)
        }
        _ => group.has(event.node),
    }
}

/// The event at which a node first acts as the leader of a term.
pub(super) fn first_act_as_leader(trace: &Trace, node: usize, term: Term) -> Option<usize> {
    trace.events.iter().position(|event| {
        event.node == node
            && match &event.deed {
                EventKind::Sent(message) => matches!(&message.said, Payload::Request(request)
                    if request.is_leaders() && request.term() == term),
                EventKind::Took(entry) => entry.term == term,
                EventKind::State { term: stated, is_leader: true } => *stated == term,
                _ => false,
            }
    })
}

/// The exchange, if the event at `reply` sends a reply to a client.
pub(super) fn exchange(trace: &Trace, reply: usize) -> Option<Exchange> {
    let message = trace.events.get(reply)?.message().filter(|message| trace.is_client(message.to))?;
    let (Direction::Reply { to: Some(arrival) }, Payload::Other) = (message.way, &message.said) else {
        return None;
    };
    Some(Exchange { request: trace.events[arrival].sending()?, arrival, reply })
}

/// The exchange, if the event at `index` is a reply to a client that itself caused the failure at time `at`.
pub(super) fn failed_exchange(trace: &Trace, index: usize, at: Duration) -> Option<Exchange> {
    exchange(trace, index).filter(|_| trace.events[index].at == at)
}

/// The operation in progress, if the event at `index` is a client's.
pub(super) fn operation_at(trace: &Trace, index: usize) -> Option<Followed> {
    let client = Some(trace.events[index].node).filter(|&node| trace.is_client(node))?;
    let is_call = |event: &Event| event.node == client && matches!(event.deed, EventKind::Called(_));
    Some(Followed { client, since: trace.events[..=index].iter().rposition(is_call).unwrap_or(0) })
}

/// The last crash before index `end` on any matching node, followed by that node's restart if there was one.
pub(super) fn last_outage(trace: &Trace, end: usize, is_meant: impl Fn(usize) -> bool) -> Vec<usize> {
    let events = &trace.events[..end];
    let is_crash = |event: &Event| matches!(event.deed, EventKind::Crashed) && is_meant(event.node);
    let Some(crash) = events.iter().rposition(is_crash) else { return Vec::new() };
    let restart = (crash..end).find(|&index| {
        events[index].node == events[crash].node && matches!(events[index].deed, EventKind::Started(_))
    });
    std::iter::once(crash).chain(restart).collect()
}

/// The crashes or restarts before index `end` that coincide with the one at `index`, on other servers of its group.
pub(super) fn coinciding(trace: &Trace, index: usize, end: usize) -> Vec<usize> {
    let event = &trace.events[index];
    let is_alike = |other: &Event| {
        matches!(
            (&event.deed, &other.deed),
            (EventKind::Crashed, EventKind::Crashed) | (EventKind::Started(_), EventKind::Started(2..))
        ) && other.node != event.node
            && trace.is_server(other.node)
            && trace.group_of(other.node) == trace.group_of(event.node)
    };
    let first = trace.events.partition_point(|other| other.at + TOGETHER < event.at);
    let near = (first..end).take_while(|&other| trace.events[other].at <= event.at + TOGETHER);
    near.filter(|&other| is_alike(&trace.events[other])).collect()
}
