//! The reference replica: the server of lab 3, for any state machine.
//!
//! Each entry carries a random tag, which routes the reply to its handler. The index alone would prove nothing,
//! because another leader's entry may replace this one.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::{rng, thread};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ApplyMsg, Command, Index, Persister, Raft, RaftServer, WrongLeader};

/// How long a handler waits for its entry. An isolated leader does not know that it has been replaced.
const PATIENCE: Duration = Duration::from_millis(500);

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
    /// The waiting handlers, keyed by the tags of their entries.
    waiting: Mutex<BTreeMap<u64, Sender<M::Reply>>>,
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
        let machine = Mutex::watched_via_serde(Self::restore(&persister.snapshot()));
        let replica = Arc::new(Replica { raft, persister, limit, machine, waiting: Mutex::default() });
        let applier = replica.clone();
        thread::spawn(move || applier.apply_all(&applied));
        replica
    }

    /// Appends a request to the log, and returns the state machine's reply to that entry.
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

    /// Applies committed commands. Runs for the lifetime of the server.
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

    /// Restores the state machine from a snapshot, or creates a new one if the snapshot is empty.
    fn restore(snapshot: &[u8]) -> M {
        if snapshot.is_empty() { M::default() } else { decode(snapshot).expect("a replica made it") }
    }
}
