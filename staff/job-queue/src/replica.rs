//! Replicates the state machine with Raft, so that each operation takes effect exactly once. The same code runs in the
//! simulator and on a real network.

use std::collections::BTreeMap;
use std::time::Duration;

use labraft::{ApplyMsg, Command, Peer, Persister, Raft, RaftHandlers, RaftServer};
use labrpc::channel::{self, Receiver};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::Instant;
use labrpc::{Handlers, Request, rng, thread};
use serde::{Deserialize, Serialize};

use crate::queue::{Machine, Operation, Output};

/// How long a handler waits for its entry. A call over TCP times out after a second.
const WAIT_LIMIT: Duration = Duration::from_millis(500);

/// The log size, in bytes, at which a server takes a snapshot. It is small, so that the test takes some.
const LOG_LIMIT: usize = 500;

/// An operation with its client's ID and sequence number. It is both the request and the log entry.
#[derive(Debug, Serialize, Deserialize)]
struct Submit {
    client: u64,
    number: u64,
    operation: Operation,
}

impl Request for Submit {
    /// `None` sends the client to another server.
    type Reply = Option<Output>;
    const KIND: &'static str = "Submit";
}

/// What a snapshot holds.
#[derive(Default, Serialize, Deserialize)]
struct State {
    machine: Machine,
    /// Each client's last sequence number, and the output that a retry gets.
    sessions: BTreeMap<u64, (u64, Output)>,
}

struct Replica {
    raft: Arc<Raft>,
    state: Mutex<State>,
    progress: Condvar,
}

/// Starts server `me`, and returns the handlers of its Raft and its service.
pub(crate) fn start(peers: Vec<Peer>, me: usize, persister: Persister) -> Handlers {
    let snapshot = persister.snapshot();
    let state = if snapshot.is_empty() { State::default() } else { restore(&snapshot) };
    let (apply, applied) = channel::bounded(0);
    let raft = Raft::make(peers, me, persister.clone(), apply);
    let replica =
        Arc::new(Replica { raft: raft.clone(), state: Mutex::new(state), progress: Condvar::new() });
    let applier = replica.clone();
    thread::spawn(move || applier.apply_all(&applied, &persister));
    raft.handlers().with(move |request: Submit| replica.submit(&request))
}

fn restore(snapshot: &[u8]) -> State {
    decode(snapshot).expect("a replica encoded this snapshot")
}

impl Replica {
    fn submit(&self, request: &Submit) -> Option<Output> {
        self.raft.start(Command(encode(request).into())).ok()?;
        let deadline = Instant::now() + WAIT_LIMIT;
        let mut state = self.state.lock();
        loop {
            // Another leader's entry may take the index, so only the session has the outcome.
            if let Some((number, output)) = state.sessions.get(&request.client)
                && *number == request.number
            {
                return Some(output.clone());
            }
            if self.progress.wait_until(&mut state, deadline).timed_out() {
                return None;
            }
        }
    }

    fn apply_all(&self, applied: &Receiver<ApplyMsg>, persister: &Persister) {
        for message in applied.iter() {
            match message {
                ApplyMsg::Snapshot { snapshot, .. } => *self.state.lock() = restore(&snapshot),
                ApplyMsg::Command { index, command } => {
                    self.apply(decode(&command.0).expect("a handler encoded this command"));
                    if persister.log_bytes() >= LOG_LIMIT {
                        let snapshot = encode(&*self.state.lock());
                        self.raft.snapshot(index, snapshot.into());
                    }
                }
            }
            self.progress.notify_all();
        }
    }

    fn apply(&self, Submit { client, number, operation }: Submit) {
        let mut state = self.state.lock();
        // A retry can be in the log twice.
        if state.sessions.get(&client).is_none_or(|(last, _)| number > *last) {
            let output = state.machine.apply(operation);
            state.sessions.insert(client, (number, output));
        }
    }
}

/// A client, which runs one operation at a time.
pub(crate) struct Client {
    servers: Vec<Peer>,
    leader: usize,
    id: u64,
    number: u64,
}

impl Client {
    pub(crate) fn new(servers: Vec<Peer>) -> Client {
        Client { servers, leader: 0, id: rng::next_u64(), number: 0 }
    }

    /// Tries one server after another, for as long as it takes.
    pub(crate) fn execute(&mut self, operation: Operation) -> Output {
        self.number += 1;
        let request = Submit { client: self.id, number: self.number, operation };
        loop {
            if let Some(Some(output)) = self.servers[self.leader].call(&request) {
                return output;
            }
            self.leader = (self.leader + 1) % self.servers.len();
            thread::sleep(Duration::from_millis(20));
        }
    }
}
