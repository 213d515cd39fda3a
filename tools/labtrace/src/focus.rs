//! Finds what a failure concerns: a group's events, a rival leader, a client's request, or the last crash.

use std::time::Duration;

use crate::event::{Direction, Event, EventKind, Payload, Term};
use crate::groups::Group;
use crate::trace::Trace;

/// Servers that crash or restart within this time of each other share a line.
const TOGETHER: Duration = Duration::from_millis(1);

/// A client's request and a server's reply, by index in the trace.
#[derive(Clone, Copy)]
pub(crate) struct Exchange {
    pub(crate) request: usize,
    pub(crate) arrival: usize,
    pub(crate) reply: usize,
}

/// The operation that a report follows.
#[derive(Clone, Copy)]
pub(crate) struct Followed {
    pub(crate) client: usize,
    /// The index of its invocation, or 0 if the trace has none.
    pub(crate) since: usize,
}

impl Trace {
    pub(crate) fn is_client(&self, node: usize) -> bool {
        node > self.servers
    }

    /// True if an event occurs within the group, between the group and a client, or in the group's part of the
    /// network.
    pub(crate) fn concerns(&self, group: Group, place: usize) -> bool {
        let event = &self.events[self.send_event(place)];
        match &event.deed {
            EventKind::Network => self.group_named_in(&event.text).is_none_or(|named| named == group),
            EventKind::Sent(message) => {
                let mut groups =
                    [event.node, message.to].into_iter().filter_map(|node| self.group_of(node)).peekable();
                groups.peek().is_some() && groups.all(|other| other == group)
            }
            _ => group.has(event.node),
        }
    }

    /// The event at which a node first acts as the leader of a term.
    pub(crate) fn first_act_as_leader(&self, node: usize, term: Term) -> Option<usize> {
        self.events.iter().position(|event| {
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
    pub(crate) fn exchange(&self, reply: usize) -> Option<Exchange> {
        let message = self.events.get(reply)?.message().filter(|message| self.is_client(message.to))?;
        let (Direction::Reply { to: Some(arrival) }, Payload::Other) = (message.way, &message.said) else {
            return None;
        };
        Some(Exchange { request: self.events[arrival].sending()?, arrival, reply })
    }

    /// The exchange, if the event at `place` is a reply to a client that itself caused the failure at time `at`.
    pub(crate) fn failed_exchange(&self, place: usize, at: Duration) -> Option<Exchange> {
        self.exchange(place).filter(|_| self.events[place].at == at)
    }

    /// The operation in progress, if the event at `place` is a client's.
    pub(crate) fn operation_at(&self, place: usize) -> Option<Followed> {
        let client = Some(self.events[place].node).filter(|&node| self.is_client(node))?;
        let is_call = |event: &Event| event.node == client && matches!(event.deed, EventKind::Called(_));
        Some(Followed { client, since: self.events[..=place].iter().rposition(is_call).unwrap_or(0) })
    }

    /// The last crash before index `end` on any matching node, followed by that node's restart if there was one.
    pub(crate) fn last_outage(&self, end: usize, is_meant: impl Fn(usize) -> bool) -> Vec<usize> {
        let events = &self.events[..end];
        let is_crash = |event: &Event| matches!(event.deed, EventKind::Crashed) && is_meant(event.node);
        let Some(crash) = events.iter().rposition(is_crash) else { return Vec::new() };
        let restart = (crash..end).find(|&place| {
            events[place].node == events[crash].node && matches!(events[place].deed, EventKind::Started(_))
        });
        std::iter::once(crash).chain(restart).collect()
    }

    /// The crashes or restarts before index `end` that coincide with the one at `place`, on other servers of its group.
    pub(crate) fn coinciding(&self, place: usize, end: usize) -> Vec<usize> {
        let event = &self.events[place];
        let is_alike = |other: &Event| {
            matches!(
                (&event.deed, &other.deed),
                (EventKind::Crashed, EventKind::Crashed) | (EventKind::Started(_), EventKind::Started(2..))
            ) && other.node != event.node
                && self.is_server(other.node)
                && self.group_of(other.node) == self.group_of(event.node)
        };
        let first = self.events.partition_point(|other| other.at + TOGETHER < event.at);
        let near = (first..end).take_while(|&other| self.events[other].at <= event.at + TOGETHER);
        near.filter(|&other| is_alike(&self.events[other])).collect()
    }
}
