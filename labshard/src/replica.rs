//! Your replica: the part of your lab 3 server that works for any state machine. The tests never call it, so you can
//! change everything here.
//!
//! Read first: the chapter on your stage in `handouts/`.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::{rng, thread};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ApplyMsg, Command, Index, Persister, Raft, RaftServer, WrongLeader};

/// A state machine: the same requests in the same order lead to the same state and the same replies.
pub trait Machine: Default + Serialize + DeserializeOwned + Send + 'static {
    type Request: Serialize + DeserializeOwned;
    type Reply: Send;

    fn apply(&mut self, request: Self::Request) -> Self::Reply;
}

/// One server's copy of a state machine.
pub struct Replica<M: Machine> {
    raft: Arc<Raft>,
    persister: Persister,
    limit: Option<usize>,
    machine: Mutex<M>,
}

impl<M: Machine> Replica<M> {
    /// Creates the replica and starts its thread.
    pub fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<Replica<M>> {
        let machine = Mutex::new(M::default()); // 4C: the machine in the saved snapshot
        let replica = Arc::new(Replica { raft, persister, limit, machine });
        todo!("4A: start a thread that runs `apply_all`, then return `replica`")
    }

    /// Puts a request into the log, and returns what the machine has replied to this very entry.
    pub fn submit(&self, request: M::Request) -> Result<M::Reply, WrongLeader> {
        todo!("4A: give Raft the request with a random tag, and wait a while for the reply to that tag")
    }

    /// Applies what Raft has committed. Runs as long as the server.
    fn apply_all(&self, applied: &Receiver<ApplyMsg>) {
        // 4C: make snapshots, and take over those that arrive.
        todo!("4A: apply each command to the machine, and pass the reply to whoever waits for its tag")
    }

    /// Makes a snapshot up to `index` if the log has become too long.
    fn make_snapshot_if_due(&self, index: Index) {
        todo!("4C: when `log_bytes()` has reached `limit`, encode the machine and give it to Raft")
    }

    /// Returns the machine that a snapshot holds; a new one without a snapshot.
    fn restore(snapshot: &[u8]) -> M {
        todo!("4C: decode the snapshot; on a new server it is empty")
    }
}
