//! The client for the service in `server.rs`. It is identical to the reference client.
//!
//! An operation keeps its sequence number across retries, so that servers can detect duplicates. The client tries the
//! last known leader first.

use std::time::Duration;

use labrpc::sync::Mutex;
use labrpc::{Request, rng, thread};

use crate::{ClientId, GetArgs, KvClient, Peer, PutAppendArgs, Write, WrongLeader};

/// The delay after every server has been tried. Most elections take longer.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// A client of the service.
pub struct Client {
    servers: Vec<Peer>,
    id: ClientId,
    state: Mutex<State>,
}

/// The state that a client keeps from one operation to the next.
struct State {
    /// The last known leader.
    leader: usize,
    /// The sequence number of the last operation.
    number: u64,
}

#[labrpc::traced]
impl KvClient for Client {
    fn make(servers: Vec<Peer>) -> Client {
        let id = ClientId(rng::next_u64());
        Client { servers, id, state: Mutex::new(State { leader: 0, number: 0 }) }
    }

    fn get(&self, key: &str) -> String {
        let number = self.next_number();
        self.ask(&GetArgs { key: key.into(), client: self.id, number })
    }

    fn put(&self, key: &str, value: &str) {
        self.write(key, Write::Put(value.into()));
    }

    fn append(&self, key: &str, value: &str) {
        self.write(key, Write::Append(value.into()));
    }
}

#[labrpc::traced]
impl Client {
    fn write(&self, key: &str, write: Write) {
        let number = self.next_number();
        self.ask(&PutAppendArgs { key: key.into(), write, client: self.id, number });
    }

    fn next_number(&self) -> u64 {
        let mut state = self.state.lock();
        state.number += 1;
        state.number
    }

    /// Sends the same request to each server in turn until one executes it. A lost reply proves nothing, so the
    /// client treats it like a rejection and tries the next server.
    fn ask<T, R: Request<Reply = Result<T, WrongLeader>>>(&self, request: &R) -> T {
        let mut server = self.state.lock().leader;
        for attempt in 1.. {
            if let Some(Ok(answer)) = self.servers[server].call(request) {
                self.state.lock().leader = server;
                return answer;
            }
            server = (server + 1) % self.servers.len();
            if attempt % self.servers.len() == 0 {
                thread::sleep(RETRY_INTERVAL);
            }
        }
        unreachable!("a client never gives up")
    }
}
