//! The model solution of the client in lab 3. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 3a.1
//! A client has one ID, and gives each operation a new sequence number. It
//! sends that same request to one server after another until one replies Ok,
//! starting with the last leader. It pauses after each full round.
//!
//! ## 3d.2
//! The client sends a swap like any other operation, with one sequence number
//! for all retries. A mismatch is a result, so it returns the value that was
//! found, and does not try again.

use std::time::Duration;

//@ 3a.1 adds
use labrpc::Request;
use labrpc::sync::Mutex;
use labrpc::{rng, thread};

//@ 3d.2 adds
use crate::SwapArgs;
use crate::{ClientId, GetArgs, KvClient, Peer, PutAppendArgs, Write, WrongLeader};

//@ 3a.1 adds
/// How long to wait after every server has failed.
const BACKOFF: Duration = Duration::from_millis(50);

/// A client of the service.
pub struct Client {
    /// All servers. `servers[i].call(&args)` returns the reply, or `None` if the call failed.
    servers: Vec<Peer>,
    //@ 3a.1 adds
    /// Random, so that clients need no coordination to get different IDs.
    id: ClientId,
    /// All mutable state.
    state: Mutex<State>,
}

/// The state that a client keeps from one operation to the next.
#[derive(Debug, Default)]
struct State {
    /// The last known leader.
    leader: usize,
    //@ 3a.1 adds
    /// The sequence number of the latest operation.
    number: u64,
}

#[labrpc::traced]
impl KvClient for Client {
    fn make(servers: Vec<Peer>) -> Client {
        //@ 3a.1 replaces: Client { servers, state: Mutex::default() }
        Client { servers, id: ClientId(rng::next_u64()), state: Mutex::default() }
    }

    //@ 3a.1 adds
    fn get(&self, key: &str) -> String {
        self.call_leader(&GetArgs { key: key.into(), client: self.id, number: self.next_number() })
    }

    //@ 3a.1 adds
    fn put(&self, key: &str, value: &str) {
        self.write(key, Write::Put(value.into()));
    }

    //@ 3a.1 adds
    fn append(&self, key: &str, value: &str) {
        self.write(key, Write::Append(value.into()));
    }

    //@ 3d.2 adds
    fn swap(&self, key: &str, expected: &str, new: &str) -> String {
        let (key, expected, new) = (key.into(), expected.into(), new.into());
        // A mismatch is a result, not a failure: only the caller can compute another value.
        self.call_leader(&SwapArgs { key, expected, new, client: self.id, number: self.next_number() })
    }
}

#[labrpc::traced]
impl Client {
    //@ 3a.1 adds
    /// Executes a put or an append.
    fn write(&self, key: &str, write: Write) {
        let number = self.next_number();
        self.call_leader(&PutAppendArgs { key: key.into(), write, client: self.id, number });
    }

    //@ 3a.1 adds
    /// Returns the sequence number for a new operation.
    fn next_number(&self) -> u64 {
        let mut state = self.state.lock();
        state.number += 1;
        state.number
    }

    //@ 3a.1 adds
    /// Sends the same request until a server replies Ok, so that servers can recognize a retry.
    fn call_leader<T>(&self, args: &impl Request<Reply = Result<T, WrongLeader>>) -> T {
        // Leaders rarely change, so the last one is the best guess.
        let first = self.state.lock().leader;
        loop {
            for offset in 0..self.servers.len() {
                let server = (first + offset) % self.servers.len();
                // A rejection and a missing reply both leave the outcome unknown.
                if let Some(Ok(reply)) = self.servers[server].call(args) {
                    self.state.lock().leader = server;
                    return reply;
                }
            }
            // There is probably an election. Retrying at once would only flood the network.
            thread::sleep(BACKOFF);
        }
    }
}
