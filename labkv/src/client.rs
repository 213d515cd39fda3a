//! Your client of the key-value service. You edit this file and `server.rs` in lab 3.
//!
//! Read first: the chapter on 3A in `handouts/`. The file may grow into a folder `client/`.
//!
//! Use `thread`, `sync`, `channel`, `time` and `rng` from `labrpc`, never std's.

use std::time::Duration;

use labrpc::sync::Mutex;
use labrpc::{rng, thread};

use crate::{ClientId, GetArgs, KvClient, Peer, PutAppendArgs, Write, WrongLeader};

/// A client of the service.
pub struct Client {
    /// All servers. `servers[i].call(&args)` returns the reply, or `None` if the call failed.
    servers: Vec<Peer>,
    /// All mutable state.
    state: Mutex<State>,
}

/// The state that a client keeps from one operation to the next.
#[derive(Debug, Default)]
struct State {
    /// The last known leader.
    leader: usize,
}

#[labrpc::traced]
impl KvClient for Client {
    fn make(servers: Vec<Peer>) -> Client {
        Client { servers, state: Mutex::default() }
    }

    fn get(&self, key: &str) -> String {
        todo!("3A: try each server in turn until one replies with the value")
    }

    fn put(&self, key: &str, value: &str) {
        todo!("3A: like `append`, but with `Write::Put`")
    }

    fn append(&self, key: &str, value: &str) {
        todo!("3A: try each server in turn until one succeeds; keep the same sequence number")
    }
}
