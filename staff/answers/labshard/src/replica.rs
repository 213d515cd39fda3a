//! The model solution of the replica in lab 4. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 4a.2
//! `Replica` submits a request to Raft, and returns the state machine's reply to
//! that very entry, or gives up after a timeout. Its first use is Install, which
//! makes a group serve a shard, unless it is a duplicate.
//!
//! ## 4c.3
//! A replica takes a snapshot of its whole state machine when the log reaches
//! its limit. It restores that state after a restart, and when Raft delivers a
//! snapshot.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::{rng, thread};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ApplyMsg, Command, Index, Persister, Raft, RaftServer, WrongLeader};

//@ 4a.2 adds
/// How long a handler waits for its entry. An isolated leader never learns that it was deposed.
const WAIT_LIMIT: Duration = Duration::from_millis(500);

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
    //@ 4a.2 adds
    /// The waiting handlers, by the tags of their entries.
    waiting: Mutex<BTreeMap<u64, Sender<M::Reply>>>,
}

#[labrpc::traced]
impl<M: Machine> Replica<M> {
    //@ 4a.2 adds
    /// Creates the replica and starts its thread.
    pub fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<Replica<M>> {
        //@ 4c.3 replaces: let machine = Mutex::watched_via_serde(M::default());
        let machine = Mutex::watched_via_serde(Self::restore(&persister.snapshot()));
        let replica = Arc::new(Replica { raft, persister, limit, machine, waiting: Mutex::default() });
        let applier = replica.clone();
        thread::spawn(move || applier.apply_all(&applied));
        replica
    }

    //@ 4a.2 adds
    /// Appends a request to the log, and returns the state machine's reply to that entry.
    pub fn submit(&self, request: M::Request) -> Result<M::Reply, WrongLeader> {
        // The index would not identify the entry: another leader's may take its place.
        let tag = rng::next_u64();
        // With room for the reply, `apply_all` never waits for this handler.
        let (sender, receiver) = channel::bounded(1);
        // Register first, because the entry may be applied before `start` returns.
        self.waiting.lock().insert(tag, sender);
        let reply = match self.raft.start(Command(encode(&(tag, request)).into())) {
            Ok(_) => receiver.recv_timeout(WAIT_LIMIT).map_err(|_| WrongLeader),
            Err(_) => Err(WrongLeader),
        };
        self.waiting.lock().remove(&tag);
        reply
    }

    //@ 4a.2 adds
    /// Applies committed commands. Runs for the lifetime of the server.
    fn apply_all(&self, applied: &Receiver<ApplyMsg>) {
        for message in applied.iter() {
            match message {
                //@ 4c.3 replaces: ApplyMsg::Command { command, .. } => {
                ApplyMsg::Command { index, command } => {
                    let (tag, request): (u64, _) = decode(&command.0).expect("`submit` encoded this command");
                    let reply = self.machine.lock().apply(request);
                    // Only the server that submitted the entry has a handler, which may have given up.
                    if let Some(handler) = self.waiting.lock().remove(&tag) {
                        _ = handler.send(reply);
                    }
                    //@ 4c.3 adds
                    // Gets and rejected requests fill the log too.
                    self.make_snapshot_if_due(index);
                }
                //@ 4c.3 replaces: ApplyMsg::Snapshot { .. } => {}
                ApplyMsg::Snapshot { snapshot, .. } => *self.machine.lock() = Self::restore(&snapshot),
            }
        }
    }

    //@ 4c.3 adds
    /// Takes a snapshot at `index` if the log has grown too large.
    fn make_snapshot_if_due(&self, index: Index) {
        if self.limit.is_some_and(|limit| self.persister.log_bytes() >= limit) {
            // Only this thread changes the machine, so it is still at `index`.
            let snapshot = encode(&*self.machine.lock());
            self.raft.snapshot(index, snapshot.into());
        }
    }

    //@ 4c.3 adds
    /// Restores the state machine from a snapshot, or creates a new one if the snapshot is empty.
    fn restore(snapshot: &[u8]) -> M {
        if snapshot.is_empty() {
            return M::default();
        }
        decode(snapshot).expect("a replica encoded this snapshot")
    }
}
