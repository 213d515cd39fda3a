//! Lab 3's requests, contract and clients, for the model-based test.

use std::fmt::{self, Debug, Formatter};

use harness_core::node_of;
use kv_types::{GetArgs, PutAppendArgs, SwapArgs, Write, WrongLeader};
use labrpc::{Peer, Stream};

use super::{FIRST_GROUP, Group, Model, SequentialClient, Store, Workload, draw_write};
use crate::script::requests::write_of;
use crate::{get_of, put_of, swap_of};

const KEYS: [&str; 3] = ["x", "y", "z"];
const CLIENTS: usize = 6;

/// Client IDs.
const FIRST_CLIENT: u64 = 0xc1;
const AUDITOR: u64 = 0xce;
const FILLER: u64 = 0xcf;

/// A request of lab 3.
#[derive(Clone, PartialEq)]
pub enum Request {
    Get(GetArgs),
    Write(PutAppendArgs),
    Swap(SwapArgs),
}

/// A reply of lab 3.
#[derive(Clone, PartialEq)]
pub enum Reply {
    Value(String),
    Done,
}

impl Model for Store {
    type Request = Request;
    type Reply = Reply;

    fn call(request: &Request) -> Option<Result<Reply, WrongLeader>> {
        let server = Peer::simulated(node_of(0));
        Some(match request {
            Request::Get(args) => server.call(args)?.map(Reply::Value),
            Request::Write(args) => server.call(args)?.map(|()| Reply::Done),
            Request::Swap(args) => server.call(args)?.map(Reply::Value),
        })
    }

    fn is_stale(&self, _: Group, request: &Request) -> bool {
        match request {
            Request::Get(args) => self.has_moved_on(args.client, args.number),
            Request::Write(args) => self.has_moved_on(args.client, args.number),
            Request::Swap(args) => self.has_moved_on(args.client, args.number),
        }
    }

    fn outcomes(&self, _: Group, request: &Request) -> Vec<(Reply, Store)> {
        let mut after = self.clone();
        match request {
            Request::Get(args) => {
                let values = after.get(args.client, args.number, &args.key);
                values.into_iter().map(|value| (Reply::Value(value), after.clone())).collect()
            }
            Request::Write(args) => {
                after.write(args.client, args.number, &args.key, &args.write);
                vec![(Reply::Done, after)]
            }
            Request::Swap(args) => vec![(Reply::Value(after.swap(args)), after)],
        }
    }

    fn kind_of(request: &Request) -> &'static str {
        match request {
            Request::Get(_) => "get",
            Request::Write(PutAppendArgs { write: Write::Put(_), .. }) => "put",
            Request::Write(_) => "append",
            Request::Swap(_) => "swap",
        }
    }

    fn kinds_of_state(&self, _: Group) -> Vec<&'static str> {
        KEYS.iter().flat_map(|key| self.kinds_at(key)).collect()
    }
}

/// The workload of 3B and 3D.
#[derive(Default)]
pub struct KvWorkload {
    has_swaps: bool,
    clients: [SequentialClient<Request>; CLIENTS],
    audits: u64,
    fillers: u64,
}

/// A step of [`KvWorkload`].
pub enum Step {
    /// A client begins an operation. If it is still waiting for its last one, it retries that instead.
    Begin {
        client: usize,
        key: &'static str,
        operation: Operation,
    },
    /// A client retries, as if the reply had been lost.
    Retry(usize),
    Audit(&'static str),
}

/// What a client does with a key.
pub enum Operation {
    Get,
    Write(Write),
    /// Expects the current value if `is_informed`, and otherwise an empty one.
    Swap {
        is_informed: bool,
        new: String,
    },
}

impl KvWorkload {
    /// Clients that also swap, as in 3D.
    pub fn with_swaps() -> KvWorkload {
        KvWorkload { has_swaps: true, ..KvWorkload::default() }
    }
}

impl Operation {
    fn request(&self, id: u64, number: u64, key: &str, store: &Store) -> Request {
        match self {
            Operation::Get => Request::Get(get_of(id, number, key)),
            Operation::Write(write) => Request::Write(write_of(id, number, key, write.clone())),
            Operation::Swap { is_informed, new } => {
                let expected = if *is_informed { store.value(key) } else { String::new() };
                Request::Swap(swap_of(id, number, key, &expected, new))
            }
        }
    }
}

impl Workload<Store> for KvWorkload {
    type Step = Step;

    fn draw(&self, random: &mut Stream, token: &str) -> Step {
        let client = random.below(CLIENTS as u64) as usize;
        let key = KEYS[random.below(KEYS.len() as u64) as usize];
        let operation = match random.below(if self.has_swaps { 15 } else { 10 }) {
            0..2 => return Step::Retry(client),
            2..5 => Operation::Get,
            5..10 => Operation::Write(draw_write(random, token)),
            _ => {
                let new = if random.chance(0.25) { "" } else { token };
                Operation::Swap { is_informed: random.chance(0.5), new: new.into() }
            }
        };
        Step::Begin { client, key, operation }
    }

    fn retries(&self) -> Vec<Step> {
        (0..CLIENTS).map(Step::Retry).collect()
    }

    fn audit(&self) -> Vec<Step> {
        let mut steps = Vec::from(KEYS.map(Step::Audit));
        steps.extend(self.retries());
        steps.extend(KEYS.map(Step::Audit));
        steps
    }

    fn request(&mut self, step: &Step, _: Group, store: &Store) -> Option<(Group, Request)> {
        let request = match step {
            Step::Begin { client, key, operation } => {
                let id = FIRST_CLIENT + *client as u64;
                self.clients[*client].begin(|number| operation.request(id, number, key, store))
            }
            Step::Retry(client) => self.clients[*client].retry()?,
            Step::Audit(key) => {
                self.audits += 1;
                Request::Get(get_of(AUDITOR, self.audits, key))
            }
        };
        Some((FIRST_GROUP, request))
    }

    fn receive(&mut self, request: &Request, _: &Reply) {
        for client in &mut self.clients {
            client.complete(request);
        }
    }

    fn filler(&mut self, _: Group, value: &str) -> Option<Request> {
        self.fillers += 1;
        Some(Request::Write(put_of(FILLER, self.fillers, "busy", value)))
    }

    fn filler_get(&mut self, _: Group, prefix: &str) -> Option<Request> {
        self.fillers += 1;
        Some(Request::Get(get_of(FILLER, self.fillers, prefix)))
    }
}

impl Debug for Request {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Request::Get(args) => args.fmt(f),
            Request::Write(args) => args.fmt(f),
            Request::Swap(args) => args.fmt(f),
        }
    }
}

impl Debug for Reply {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Reply::Value(value) => value.fmt(f),
            Reply::Done => f.write_str("Ok"),
        }
    }
}
