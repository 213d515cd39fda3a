//! Records the requests of a trace, and looks them up by event.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{OpenCall, Reply, Request, RequestId, Requests, SentRequest, ServiceMessage};
use crate::event::{Direction, Event, EventKind};
use crate::shorten::abridged;
use crate::trace::{Trace, Writer};

/// A client that has retried a request for this long is stuck.
const STUCK_AFTER: Duration = Duration::from_secs(20);

/// So is one whose call is still being rejected after this long. A transaction sends new requests for each attempt.
const STARVED_AFTER: Duration = Duration::from_secs(10);

impl Requests {
    /// Follows the calls of clients.
    pub(crate) fn note(&mut self, event: &Event) {
        match event.deed {
            EventKind::Called(_) => {
                let text = event.text.to_string();
                let since = event.at;
                self.open_calls.insert(
                    event.node,
                    OpenCall { text, since, rejections: BTreeMap::new(), last_rejected: since },
                );
            }
            EventKind::Returned { .. } | EventKind::Crashed => _ = self.open_calls.remove(&event.node),
            _ => {}
        }
    }
}

impl Writer {
    /// Records the meaning of the message that the last event has sent.
    pub fn decoded(&mut self, decoded: ServiceMessage) {
        let serial = self.added() - 1;
        let Trace { events, requests: Requests { list, ids, by_call, replies, open_calls }, .. } =
            &mut self.trace;
        let Some((event, message)) = events.last().and_then(|event| Some((event, event.message()?))) else {
            return;
        };
        match decoded {
            ServiceMessage::Request(request) => {
                let id = *ids.entry((event.text.clone(), request)).or_insert_with_key(|(text, request)| {
                    list.push(SentRequest {
                        request: request.clone(),
                        text: text.clone(),
                        client: event.node,
                        first_sent: event.at,
                        last_sent: event.at,
                        sends: 0,
                        has_reply: false,
                        served_at: None,
                    });
                    list.len() - 1
                });
                (list[id].last_sent, list[id].sends) = (event.at, list[id].sends + 1);
                by_call.insert(message.call, id);
            }
            ServiceMessage::Reply(reply) => {
                if let Some(&id) = by_call.get(&message.call) {
                    list[id].has_reply = true;
                    if reply.is_success() {
                        list[id].served_at.get_or_insert(event.at);
                    }
                    if let Some(call) = open_calls.get_mut(&list[id].client)
                        && matches!(reply, Reply::NotHere | Reply::Locked(_))
                    {
                        *call.rejections.entry(event.text.clone()).or_default() += 1;
                        call.last_rejected = event.at;
                    }
                    replies.insert(serial, reply);
                }
            }
        }
    }
}

impl Trace {
    /// The request that the message of an event carries, or replies to.
    pub(crate) fn request_id(&self, event: usize) -> Option<RequestId> {
        self.requests.by_call.get(&self.events[self.send_event(event)].message()?.call).copied()
    }

    pub(crate) fn request(&self, id: RequestId) -> &Request {
        &self.requests.list[id].request
    }

    /// The request that an event sends.
    pub(crate) fn sent_request(&self, event: usize) -> Option<RequestId> {
        self.events[event].message().filter(|message| message.way == Direction::Request)?;
        self.request_id(event)
    }

    /// The reply that an event sends.
    pub(crate) fn reply(&self, event: usize) -> Option<&Reply> {
        self.requests.replies.get(&self.sources.get(event)?.serial)
    }

    /// Another request with the same client ID and a higher sequence number, which was served while its client kept
    /// sending the request `id` without any success.
    pub(crate) fn overtaking_request(&self, id: RequestId) -> Option<RequestId> {
        let stuck = &self.requests.list[id];
        let (client, number) = stuck.request.session?;
        if stuck.served_at.is_some() {
            return None;
        }
        self.requests.list.iter().position(|other| {
            other.client == stuck.client
                && other.request.session.is_some_and(|session| session.0 == client && session.1 > number)
                && other.served_at.is_some_and(|at| stuck.first_sent < at && at < stuck.last_sent)
        })
    }

    /// Describes the oldest call or request that a client is still retrying in vain at time `at`, and makes that client the
    /// subject of the report.
    pub fn involve_stuck_client(&mut self, at: Duration) -> Option<String> {
        self.involve_starved_call(at).or_else(|| self.involve_unserved_request(at))
    }

    fn involve_starved_call(&mut self, at: Duration) -> Option<String> {
        let is_starved = |call: &OpenCall| {
            call.since + STARVED_AFTER <= call.last_rejected && at <= call.last_rejected + STUCK_AFTER / 4
        };
        let starved = self.requests.open_calls.iter().filter(|(_, call)| is_starved(call));
        let (&client, call) = starved.min_by_key(|(_, call)| call.since)?;
        let (reply, count) = call.rejections.iter().max_by_key(|(_, count)| **count)?;
        self.involved.nodes = vec![client];
        let name = &self.names[client];
        Some(format!(
            "{name} {} has not returned after {} s.\nIts most frequent rejection is {reply}, which {name} got {count} times.",
            abridged(&call.text, 120),
            (at - call.since).as_secs(),
        ))
    }

    fn involve_unserved_request(&mut self, at: Duration) -> Option<String> {
        let SentRequest { text, client, first_sent, sends, .. } = self.requests.list.iter().find(|sent| {
            // A test may be dropping the other requests on purpose.
            sent.has_reply
                && sent.served_at.is_none()
                && sent.first_sent + STUCK_AFTER <= sent.last_sent
                && at <= sent.last_sent + STUCK_AFTER / 4
        })?;
        self.involved.nodes = vec![*client];
        let (name, span) = (&self.names[*client], (at - *first_sent).as_secs());
        Some(format!("{name} has sent {text} {sends} times in {span} s, without success."))
    }
}
