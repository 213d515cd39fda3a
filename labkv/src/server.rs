//! Your server of the key-value service. You edit this file and `client.rs` in lab 3.
//!
//! Read first: the chapter on your stage in `handouts/`. Replace each `todo!` when you reach its stage. You can
//! change anything here except the signatures that the trait requires. The file may grow into a folder `server/`.
//!
//! Use `thread`, `sync`, `channel`, `time` and `rng` from `labrpc`, never std's.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::Receiver;
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::thread;
use labrpc::time::Instant;
use serde::{Deserialize, Serialize};

use crate::{
    ApplyMsg, ClientId, Command, EntryId, GetArgs, GetReply, Index, KvService, NotLeader, Persister,
    PutAppendArgs, PutAppendReply, Raft, RaftServer, Term, Write, WrongLeader,
};

/// One server of the service.
pub struct KvServer {
    /// The underlying Raft server.
    raft: Arc<Raft>,
    /// Provides the last snapshot and the size of the log. From 3B on.
    persister: Persister,
    /// The log size, in bytes, at which to take a snapshot; `None` disables snapshots. From 3B on.
    limit: Option<usize>,
    /// All mutable state. Reports show its changes, because the mutex is watched.
    state: Mutex<State>,
}

/// The state machine. It is identical on all servers that have applied the same log prefix.
#[derive(Debug, Default, Serialize, Deserialize)]
struct State {
    /// The store.
    data: BTreeMap<String, String>,
    /// The highest index that has been applied.
    last_applied: Index,
}

/// An operation, which is encoded as a command in the log.
#[derive(Debug, Serialize, Deserialize)]
struct Operation {
    client: ClientId,
    number: u64,
    key: String,
    /// `None` for a get.
    write: Option<Write>,
}

#[labrpc::traced]
impl KvService for KvServer {
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<KvServer> {
        let state = State::default(); // 3B: restore the saved snapshot
        let server = Arc::new(KvServer { raft, persister, limit, state: Mutex::watched(state) });
        todo!("3A: start a thread that runs `apply_all`, then return `server`")
    }

    fn get(&self, args: GetArgs) -> GetReply {
        todo!("3A: send the get through the log like a write; reply with the value when it is applied")
    }

    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply {
        todo!("3A: submit the write to Raft as a command; reply `WrongLeader` if Raft rejects it")
    }
}

#[labrpc::traced]
impl KvServer {
    /// Applies committed commands. Runs on its own thread for the lifetime of the server.
    fn apply_all(self: Arc<Self>, applied: Receiver<ApplyMsg>) {
        todo!("3A: apply each command in order, and wake the handler that is waiting for it")
    }

    /// True while a handler should keep waiting for `entry`, which it submitted to Raft at `since`.
    fn may_wait_for(&self, entry: EntryId, since: Instant) -> bool {
        todo!("3A: only while this server is leader in that term, and for a few hundred milliseconds")
    }

    /// Takes a snapshot if the log has grown too large.
    fn make_snapshot_if_due(&self) {
        todo!("3B: when `log_bytes()` has reached `limit`, encode the state and pass it to Raft")
    }
}

#[labrpc::traced]
impl State {
    /// True if the operation is a duplicate, which must not be applied again.
    fn is_repeated(&self, operation: &Operation) -> bool {
        todo!("3A: compare its sequence number with the last one applied for its client")
    }

    /// Restores the state from a saved snapshot.
    fn restore(snapshot: &[u8]) -> State {
        todo!("3B: decode the snapshot; on a new server it is empty, which means an empty state")
    }

    /// Installs a snapshot from another server.
    fn install(&mut self, snapshot: &[u8]) {
        todo!("3B: replace the whole state with the snapshot's")
    }
}
