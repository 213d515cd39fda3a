//! A client with a random ID that numbers its requests from 0.
//!
//! It sends each request to the last known leader first, and then to the servers in turn until one
//! succeeds. A retry keeps its number, which lets the servers recognize it.

use std::time::Duration;

use labrpc::sync::Mutex;
use labrpc::{Request, rng, thread};

use crate::{ClientId, GetArgs, KvClient, Peer, PutAppendArgs, Write, WrongLeader};

/// If every server refuses, an election is probably under way.
const ROUND_PAUSE: Duration = Duration::from_millis(50);

/// A client of the service.
pub struct Client {
    id: ClientId,
    servers: Vec<Peer>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The server that completed the last request.
    leader: usize,
    next_number: u64,
}

#[labrpc::traced]
impl KvClient for Client {
    fn make(servers: Vec<Peer>) -> Client {
        Client { id: ClientId(rng::next_u64()), servers, state: Mutex::new(State::default()) }
    }

    fn get(&self, key: &str) -> String {
        let args = GetArgs { key: key.to_owned(), client: self.id, number: self.take_number() };
        self.call_leader(&args)
    }

    fn put(&self, key: &str, value: &str) {
        self.put_append(key, Write::Put(value.to_owned()));
    }

    fn append(&self, key: &str, value: &str) {
        self.put_append(key, Write::Append(value.to_owned()));
    }
}

#[labrpc::traced]
impl Client {
    fn take_number(&self) -> u64 {
        let mut state = self.state.lock();
        let number = state.next_number;
        state.next_number += 1;
        number
    }

    fn put_append(&self, key: &str, write: Write) {
        let args = PutAppendArgs { key: key.to_owned(), write, client: self.id, number: self.take_number() };
        self.call_leader(&args)
    }

    /// Retries `args` until a server completes it.
    fn call_leader<R, T>(&self, args: &R) -> T
    where
        R: Request<Reply = Result<T, WrongLeader>>,
    {
        let first = self.state.lock().leader;
        loop {
            for offset in 0..self.servers.len() {
                let server = (first + offset) % self.servers.len();
                if let Some(Ok(value)) = self.servers[server].call(args) {
                    self.state.lock().leader = server;
                    return value;
                }
            }
            thread::sleep(ROUND_PAUSE);
        }
    }
}
