//! Your replica: the part of your lab 3 server that works for any state machine. The tests never call it directly, so
//! you can change anything here.
//!
//! Read first: the chapter on your stage in `handouts/`.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::{rng, thread};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ApplyMsg, Command, Index, Persister, Raft, RaftServer, WrongLeader};

/// A deterministic state machine: the same requests in the same order produce the same state and replies.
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

#[labrpc::traced]
impl<M: Machine> Replica<M> {
    /// Creates the replica and starts its thread.
    pub fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<Replica<M>> {
        let machine = Mutex::watched_via_serde(M::default()); // 4C: restore the saved snapshot
        let replica = Arc::new(Replica { raft, persister, limit, machine });
        todo!("4A: start a thread that runs `apply_all`, then return `replica`")
    }

    /// Appends a request to the log, and returns the state machine's reply to that entry.
    pub fn submit(&self, request: M::Request) -> Result<M::Reply, WrongLeader> {
        todo!("4A: submit the request with a random tag, and wait for that tag's reply with a timeout")
    }

    /// Applies committed commands. Runs for the lifetime of the server.
    fn apply_all(&self, applied: &Receiver<ApplyMsg>) {
        // 4C: take snapshots, and install those that arrive.
        todo!("4A: apply each command, and send the reply to the handler that is waiting for its tag")
    }

    /// Takes a snapshot at `index` if the log has grown too large.
    fn make_snapshot_if_due(&self, index: Index) {
        todo!("4C: when `log_bytes()` has reached `limit`, encode the machine and pass it to Raft")
    }

    /// Restores the state machine from a snapshot, or creates a new one if the snapshot is empty.
    fn restore(snapshot: &[u8]) -> M {
        todo!("4C: decode the snapshot; on a new server it is empty")
    }
}
