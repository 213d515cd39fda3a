//! A log of client requests and server replies, for the checks and tests that need more than the clients' results.

use std::cell::RefCell;
use std::hash::{BuildHasherDefault, DefaultHasher};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use harness_core::{Violation, rule, server_of};
use kv_types::{ClientId, GetArgs, GetReply, PutAppendArgs, PutAppendReply, SwapArgs};
use labcheck::OpId;
use labrpc::{Body, Event, Leg, Message, NodeId, Observer, What};
use raft_types::{AppendEntriesArgs, InstallSnapshotArgs, ServerId, Term};

use crate::history::History;

/// Observes the requests of all clients.
#[derive(Debug)]
pub(crate) struct RequestLog {
    servers: usize,
    seen: RefCell<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Sorted by call ID.
    asked: Vec<SentRequest>,
    /// The requests that servers have received but not yet replied to, in delivery order.
    in_progress: Vec<InProgress>,
    /// The first client node to use each (client ID, sequence number) pair. The order does not matter.
    #[expect(clippy::disallowed_types, reason = "its hasher is fixed")]
    named: std::collections::HashMap<(u64, u64), NodeId, BuildHasherDefault<DefaultHasher>>,
    duplicate_id: Option<DuplicateId>,
    /// The leader of each term, recorded when it sends its first message. A leader is omitted if the leader of a
    /// higher term was observed first.
    leaders: Vec<Leadership>,
}

/// A request that a client has sent.
#[derive(Clone, Debug)]
pub(crate) struct SentRequest {
    pub(crate) client: NodeId,
    pub(crate) server: ServerId,
    pub(crate) kind: &'static str,
    pub(crate) call: u64,
    /// When it was sent.
    pub(crate) at: Duration,
    /// The arguments, if it is a swap.
    pub(crate) swap: Option<Box<SwapArgs>>,
    pub(crate) end: Outcome,
}

/// Two clients that both used this client ID and sequence number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DuplicateId {
    pub(crate) clients: [usize; 2],
    pub(crate) by: ClientId,
    pub(crate) number: u64,
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The client is still waiting for the reply.
    Open,
    /// The call returned without a reply.
    Unanswered,
    /// The server was not the leader.
    Refused,
    /// The server replied `Ok`, with a value for a get or a swap.
    Ok { value: Option<String> },
}

#[derive(Clone, Copy, Debug)]
struct InProgress {
    server: ServerId,
    kind: &'static str,
    call: u64,
    delivery: u64,
}

/// When a server became leader, as inferred from its messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Leadership {
    pub(crate) at: Duration,
    pub(crate) term: Term,
    pub(crate) server: ServerId,
}

impl RequestLog {
    /// An observer for a service with `servers` servers.
    pub(crate) fn new(servers: usize) -> Rc<RequestLog> {
        Rc::new(RequestLog { servers, seen: RefCell::default() })
    }

    /// A client's requests with call IDs in this range.
    pub(crate) fn of_client(&self, client: NodeId, calls: Range<u64>) -> Vec<SentRequest> {
        let all = &self.seen.borrow().asked;
        let first = all.partition_point(|asked| asked.call < calls.start);
        let during = all[first..].iter().take_while(|asked| asked.call < calls.end);
        during.filter(|asked| asked.client == client).cloned().collect()
    }

    /// The requests that a client has sent for an operation.
    pub(crate) fn of_operation(&self, history: &History, id: OpId) -> Vec<SentRequest> {
        let (client, calls) = history.calls_during(id);
        self.of_client(client, calls)
    }

    /// Returns a violation if two clients share a client ID. This would explain any other failure in the run.
    pub(crate) fn check_client_ids(&self) -> Option<Violation> {
        let DuplicateId { clients: [one, other], by, number } = self.seen.borrow().duplicate_id?;
        Some(Violation::new(
            rule::OWN_NUMBER,
            "each client generates a unique ID",
            format!(
                "C{one} and C{other} have the same client ID: both sent sequence number {number} as client \
                 {by:?}.\nThe servers therefore treat one client's operation as a duplicate of the other's."
            ),
        ))
    }

    /// The leader at time `at`; `None` if there was none or its messages cannot be decoded.
    pub(crate) fn leader_at(&self, at: Duration) -> Option<Leadership> {
        self.seen.borrow().leaders.iter().rev().find(|leads| leads.at <= at).copied()
    }

    /// A request's position (oldest first) among the requests of the same kind that its server is handling, and the
    /// number of such requests. `None` if the server is not handling the request.
    pub(crate) fn handler_position(&self, asked: &SentRequest) -> Option<(usize, usize)> {
        let seen = self.seen.borrow();
        let of_kind = |work: &&InProgress| work.server == asked.server && work.kind == asked.kind;
        let place = seen.in_progress.iter().filter(of_kind).position(|work| work.call == asked.call)?;
        Some((place, seen.in_progress.iter().filter(of_kind).count()))
    }

    /// The number of client requests that the server is handling.
    pub(crate) fn handling(&self, server: ServerId) -> usize {
        self.seen.borrow().in_progress.iter().filter(|work| work.server == server).count()
    }

    fn is_server(&self, node: NodeId) -> bool {
        node != NodeId::TESTER && server_of(node) < self.servers
    }

    fn is_client(&self, node: NodeId) -> bool {
        node != NodeId::TESTER && !self.is_server(node)
    }

    fn sent(&self, message: &Message<'_>, at: Duration) {
        let mut seen = self.seen.borrow_mut();
        let sender = message.from.node;
        match message.leg {
            Leg::Request if self.is_server(sender) => {
                let server = server_of(sender);
                if let Some(term) = message.body.and_then(term_of_leader)
                    && seen.leaders.last().is_none_or(|last| last.term < term)
                {
                    seen.leaders.push(Leadership { at, term, server });
                }
            }
            Leg::Request if self.is_client(sender) && self.is_server(message.to) => {
                if let Some((by, number)) = message.body.and_then(name_of) {
                    let first = *seen.named.entry((by.0, number)).or_insert(sender);
                    if first != sender {
                        let clients = [first.min(sender), first.max(sender)];
                        let clients = clients.map(|client| server_of(client) - self.servers);
                        seen.duplicate_id.get_or_insert(DuplicateId { clients, by, number });
                    }
                }
                seen.asked.push(SentRequest {
                    client: sender,
                    server: server_of(message.to),
                    kind: message.kind,
                    call: message.call,
                    at,
                    swap: message.body.and_then(|body| body.as_any().downcast_ref()).cloned().map(Box::new),
                    end: Outcome::Open,
                });
            }
            Leg::Reply if self.is_client(message.to) => {
                seen.in_progress.retain(|work| work.delivery != message.delivery);
            }
            _ => {}
        }
    }

    fn delivered(&self, message: &Message<'_>) {
        let Message { kind, call, delivery, .. } = *message;
        match message.leg {
            Leg::Request if self.is_client(message.from.node) => {
                let server = server_of(message.to);
                self.seen.borrow_mut().in_progress.push(InProgress { server, kind, call, delivery });
            }
            Leg::Reply if self.is_client(message.to) => {
                if let Some(end) = message.body.and_then(end_of) {
                    self.seen.borrow_mut().end(call, end);
                }
            }
            _ => {}
        }
    }
}

impl State {
    /// The request with this call ID.
    fn asked(&mut self, call: u64) -> Option<&mut SentRequest> {
        // Call IDs are distinct, so the request is at most this far from the end. Most calls are recent.
        let distance = self.asked.last()?.call.checked_sub(call)?;
        let first = (self.asked.len() - 1).saturating_sub(distance as usize);
        let place = self.asked[first..].binary_search_by_key(&call, |asked| asked.call).ok()?;
        self.asked.get_mut(first + place)
    }

    fn end(&mut self, call: u64, end: Outcome) {
        if let Some(asked) = self.asked(call) {
            asked.end = end;
        }
    }
}

impl Observer for RequestLog {
    fn observe(&self, event: &Event<'_>) {
        match event.what {
            What::Sent(message) => self.sent(message, event.at),
            What::Delivered(message) => self.delivered(message),
            What::Unanswered { call, .. } => self.seen.borrow_mut().end(*call, Outcome::Unanswered),
            What::NodeCrashed { node, .. } if self.is_server(*node) => {
                let server = server_of(*node);
                self.seen.borrow_mut().in_progress.retain(|work| work.server != server);
            }
            _ => {}
        }
    }
}

fn term_of_leader(body: &dyn Body) -> Option<Term> {
    let body = body.as_any();
    let append = body.downcast_ref::<AppendEntriesArgs>().map(|args| args.term);
    append.or_else(|| body.downcast_ref::<InstallSnapshotArgs>().map(|args| args.term))
}

/// The client ID and sequence number of a request.
fn name_of(body: &dyn Body) -> Option<(ClientId, u64)> {
    let body = body.as_any();
    let get = body.downcast_ref::<GetArgs>().map(|args| (args.client, args.number));
    let write = || body.downcast_ref::<PutAppendArgs>().map(|args| (args.client, args.number));
    get.or_else(write).or_else(|| body.downcast_ref::<SwapArgs>().map(|args| (args.client, args.number)))
}

fn end_of(body: &dyn Body) -> Option<Outcome> {
    let body = body.as_any();
    // `SwapReply` and `GetReply` are the same type.
    let value = match (body.downcast_ref::<GetReply>(), body.downcast_ref::<PutAppendReply>()) {
        (Some(Ok(value)), _) => Some(value.clone()),
        (_, Some(Ok(()))) => None,
        (None, None) => return None,
        _ => return Some(Outcome::Refused),
    };
    Some(Outcome::Ok { value })
}
