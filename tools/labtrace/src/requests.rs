//! What the messages between clients and services mean. A lab decodes them, so that no analysis reads their text.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::event::{Bytes, Direction};
use crate::trace::{Trace, Writer};

/// A client that has retried a request for this long is stuck.
const STUCK_AFTER: Duration = Duration::from_secs(20);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    Get,
    Put(String),
    Append(String),
    Swap {
        expected: String,
        new: String,
    },
    /// Each migration step has its configuration number.
    Freeze(u64),
    Install(u64, Bytes),
    Delete(u64),
    /// Any step of two-phase commit.
    Transaction,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Request {
    pub action: Action,
    pub key: Option<String>,
    pub shard: Option<usize>,
    /// The client ID and the sequence number.
    pub session: Option<(u64, u64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    WrongLeader,
    NotHere,
    Value(String),
    ShardData(Bytes),
    /// Any other success.
    Ok,
}

#[derive(Clone, Debug)]
pub enum ServiceMessage {
    Request(Request),
    Reply(Reply),
}

/// Identifies a request, with all its retries and duplicates. IDs are in order of the first send.
pub(crate) type RequestId = usize;

#[derive(Clone, Debug)]
pub(crate) struct SentRequest {
    pub(crate) request: Request,
    pub(crate) text: Box<str>,
    pub(crate) client: usize,
    first_sent: Duration,
    last_sent: Duration,
    sends: usize,
    has_reply: bool,
    is_served: bool,
}

/// All requests since the start of a run, even if their events have been dropped.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requests {
    pub(crate) list: Vec<SentRequest>,
    ids: BTreeMap<(Box<str>, Request), RequestId>,
    by_call: BTreeMap<u64, RequestId>,
    /// By the serial number of the send event.
    replies: BTreeMap<usize, Reply>,
}

impl Action {
    /// The value that it may write.
    pub(crate) fn written(&self) -> Option<&str> {
        match self {
            Action::Put(value) | Action::Append(value) | Action::Swap { new: value, .. } => Some(value),
            _ => None,
        }
    }

    /// The configuration number, if this is a migration step.
    pub(crate) fn configuration(&self) -> Option<u64> {
        match self {
            Action::Freeze(number) | Action::Install(number, _) | Action::Delete(number) => Some(*number),
            _ => None,
        }
    }
}

impl Reply {
    pub(crate) fn is_success(&self) -> bool {
        !matches!(self, Reply::WrongLeader | Reply::NotHere)
    }
}

#[doc(hidden)]
impl Writer {
    /// Records the meaning of the message that the last event has sent.
    pub fn decoded(&mut self, decoded: ServiceMessage) {
        let serial = self.added() - 1;
        let Trace { events, requests: Requests { list, ids, by_call, replies }, .. } = &mut self.trace;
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
                        is_served: false,
                    });
                    list.len() - 1
                });
                (list[id].last_sent, list[id].sends) = (event.at, list[id].sends + 1);
                by_call.insert(message.call, id);
            }
            ServiceMessage::Reply(reply) => {
                if let Some(&id) = by_call.get(&message.call) {
                    list[id].has_reply = true;
                    list[id].is_served |= reply.is_success();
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

    /// Describes the oldest request that a client is still retrying in vain at time `at`, and makes that client the
    /// subject of the report.
    #[doc(hidden)]
    pub fn involve_stuck_client(&mut self, at: Duration) -> Option<String> {
        let SentRequest { text, client, first_sent, sends, .. } = self.requests.list.iter().find(|sent| {
            // A test may be dropping the other requests on purpose.
            sent.has_reply
                && !sent.is_served
                && sent.first_sent + STUCK_AFTER <= sent.last_sent
                && at <= sent.last_sent + STUCK_AFTER / 4
        })?;
        self.involved.nodes = vec![*client];
        let (name, span) = (&self.names[*client], (at - *first_sent).as_secs());
        Some(format!("{name} has sent {text} {sends} times in {span} s, without success."))
    }
}
