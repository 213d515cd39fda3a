//! The reference replica: the server of lab 3, for any state machine.
//!
//! Each entry carries a random tag, by which its handler gets the reply. The index alone would prove nothing, because
//! another leader's entry may take it.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::{rng, thread};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ApplyMsg, Command, Index, Persister, Raft, RaftServer, WrongLeader};

/// How long a handler waits for its entry. A leader that is cut off does not know that it has been replaced.
const PATIENCE: Duration = Duration::from_millis(500);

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
    /// The handlers that wait, by the tags of their entries.
    waiting: Mutex<BTreeMap<u64, Sender<M::Reply>>>,
}

impl<M: Machine> Replica<M> {
    /// Creates the replica and starts its thread.
    pub fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<Replica<M>> {
        let machine = Mutex::new(Self::restore(&persister.snapshot()));
        let replica = Arc::new(Replica { raft, persister, limit, machine, waiting: Mutex::default() });
        let applier = replica.clone();
        thread::spawn(move || applier.apply_all(&applied));
        replica
    }

    /// Puts a request into the log, and returns what the machine has replied to this very entry.
    pub fn submit(&self, request: M::Request) -> Result<M::Reply, WrongLeader> {
        let tag = rng::next_u64();
        let (sender, receiver) = channel::bounded(1);
        // The entry may be applied before `start` returns.
        self.waiting.lock().insert(tag, sender);
        let entry = self.raft.start(Command(encode(&(tag, request)).into())).ok();
        let reply = entry.and_then(|_| receiver.recv_timeout(PATIENCE).ok());
        self.waiting.lock().remove(&tag);
        reply.ok_or(WrongLeader)
    }

    /// Applies what Raft has committed. Runs as long as the server.
    fn apply_all(&self, applied: &Receiver<ApplyMsg>) {
        for message in applied.iter() {
            match message {
                ApplyMsg::Command { index, command } => {
                    let (tag, request): (u64, _) = decode(&command.0).expect("`submit` made the command");
                    let reply = self.machine.lock().apply(request);
                    if let Some(handler) = self.waiting.lock().remove(&tag) {
                        _ = handler.send(reply);
                    }
                    self.make_snapshot_if_due(index);
                }
                ApplyMsg::Snapshot { snapshot, .. } => *self.machine.lock() = Self::restore(&snapshot),
            }
        }
    }

    fn make_snapshot_if_due(&self, index: Index) {
        if self.limit.is_some_and(|limit| self.persister.log_bytes() >= limit) {
            let snapshot = encode(&*self.machine.lock());
            self.raft.snapshot(index, snapshot.into());
        }
    }

    /// Returns the machine that a snapshot holds; a new one without a snapshot.
    fn restore(snapshot: &[u8]) -> M {
        if snapshot.is_empty() { M::default() } else { decode(snapshot).expect("a replica made it") }
    }
}
