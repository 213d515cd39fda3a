//! The client for the service in `server.rs`.

use std::time::Duration;

use labrpc::sync::Mutex;
use labrpc::{rng, thread, Request};

use crate::{ClientId, GetArgs, KvClient, Peer, PutAppendArgs, Write, WrongLeader};

/// A client of the service.
pub struct Client {
    servers: Vec<Peer>,
    name: ClientId,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    leader: usize,
    number: u64,
}

#[labrpc::traced]
impl KvClient for Client {
    fn make(servers: Vec<Peer>) -> Client {
        Client { servers, name: ClientId(rng::next_u64()), state: Mutex::default() }
    }

    fn get(&self, key: &str) -> String {
        self.run(|client, number| GetArgs { key: key.into(), client, number })
    }

    fn put(&self, key: &str, value: &str) {
        let write = Write::Put(value.into());
        self.run(|client, number| PutAppendArgs { key: key.into(), write: write.clone(), client, number })
    }

    fn append(&self, key: &str, value: &str) {
        let write = Write::Append(value.into());
        self.run(|client, number| PutAppendArgs { key: key.into(), write: write.clone(), client, number })
    }
}

#[labrpc::traced]
impl Client {
    fn run<R: Request<Reply = Result<T, WrongLeader>>, T>(&self, make: impl Fn(ClientId, u64) -> R) -> T {
        let mut state = self.state.lock();
        state.number += 1;
        let request = make(self.name, state.number);
        loop {
            for _ in 0..self.servers.len() {
                if let Some(Ok(value)) = self.servers[state.leader].call(&request) {
                    return value;
                }
                state.leader = (state.leader + 1) % self.servers.len();
            }
            thread::sleep(Duration::from_millis(30));
        }
    }
}
