//! A key-value server that identifies a waiting request by (client, sequence number), not by log index.
//!
//! Every operation goes through the log. A request is done once the store has applied its number, whichever
//! entry or snapshot brought it. Within a term a leader never loses an entry, so retries share one proposal.
//! When the term changes, all waiters fail, and their clients try again.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode_shared};
use labrpc::sync::{Arc, Mutex};
use labrpc::thread;
use serde::{Deserialize, Serialize};

use crate::{
    ApplyMsg, ClientId, Command, GetArgs, GetReply, Index, KvService, Persister, PutAppendArgs,
    PutAppendReply, Raft, RaftServer, Term, Write, WrongLeader,
};

/// Raft does not announce a new term, so the server has to ask.
const TERM_POLL: Duration = Duration::from_millis(50);
/// A leader that is cut off never sees the term change, and must still reply to its clients.
const MAX_WAIT: Duration = Duration::from_millis(500);

/// A client and its sequence number.
type RequestId = (ClientId, u64);

/// One server of the service.
pub struct KvServer {
    raft: Arc<Raft>,
    persister: Persister,
    /// The log size, in bytes, at which to take a snapshot.
    limit: Option<usize>,
    /// Never held during a call into Raft, which may be waiting for the disk.
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    store: Store,
    /// The latest term that the service has seen.
    term: Term,
    /// The requests that were proposed since `term` began, and are not applied yet.
    pending: BTreeMap<RequestId, Signal>,
}

/// A channel that carries nothing. Dropping it wakes every handler that waits on a clone of `receiver`.
#[derive(Debug)]
struct Signal {
    _sender: Sender<()>,
    receiver: Receiver<()>,
}

/// The replicated state, which is also the content of a snapshot.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Store {
    data: BTreeMap<String, String>,
    /// Each client's highest applied number. One is enough, as a client runs one operation at a time.
    sessions: BTreeMap<ClientId, u64>,
    last_applied: Index,
}

/// A command in the log.
#[derive(Debug, Serialize, Deserialize)]
struct Operation {
    id: RequestId,
    /// The key and its change; `None` for a get, which only marks a point in the log.
    update: Option<(String, Write)>,
}

#[labrpc::traced]
impl KvService for KvServer {
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<KvServer> {
        let store = Store::restore(&persister.snapshot());
        let state = Mutex::watched(State { store, term: 0, pending: BTreeMap::new() });
        let server = Arc::new(KvServer { raft, persister, limit, state });
        let applier = server.clone();
        thread::spawn(move || applier.apply_all(applied));
        let watcher = server.clone();
        thread::spawn(move || watcher.watch_term());
        server
    }

    fn get(&self, args: GetArgs) -> GetReply {
        self.submit(Operation { id: (args.client, args.number), update: None })?;
        // Any state from the get's entry on was current at some moment while the client waited. Reading it
        // is linearizable, so the sessions need not remember values.
        let state = self.state.lock();
        Ok(state.store.data.get(&args.key).cloned().unwrap_or_default())
    }

    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply {
        self.submit(Operation { id: (args.client, args.number), update: Some((args.key, args.write)) })
    }
}

#[labrpc::traced]
impl KvServer {
    /// Succeeds once this server has applied the operation.
    fn submit(&self, operation: Operation) -> Result<(), WrongLeader> {
        let id = operation.id;
        let status = self.raft.get_state();
        let term = status.0;
        let is_leader = status.1;
        let mut state = self.state.lock();
        state.observe_term(term);
        if state.store.has_applied(id) {
            return Ok(());
        }
        if !is_leader {
            return Err(WrongLeader);
        }
        let is_new = !state.pending.contains_key(&id);
        let done = state.pending.entry(id).or_insert_with(Signal::new).receiver.clone();
        drop(state);

        if is_new && self.raft.start(Command(encode_shared(&operation))).is_err() {
            self.state.lock().pending.remove(&id);
            return Err(WrongLeader);
        }
        // However the wait ends, the store knows the outcome.
        let _ = done.recv_timeout(MAX_WAIT);
        let state = self.state.lock();
        if state.store.has_applied(id) { Ok(()) } else { Err(WrongLeader) }
    }

    fn apply_all(&self, applied: Receiver<ApplyMsg>) {
        while let Ok(message) = applied.recv() {
            match message {
                ApplyMsg::Command { index, command } => self.state.lock().apply(index, &command),
                ApplyMsg::Snapshot { index, snapshot, .. } => self.state.lock().install(index, &snapshot),
            }
            self.snapshot_if_due();
        }
    }

    fn snapshot_if_due(&self) {
        if self.limit.is_some_and(|limit| self.persister.log_bytes() >= limit) {
            let state = self.state.lock();
            let index = state.store.last_applied;
            let snapshot = encode_shared(&state.store);
            drop(state);
            self.raft.snapshot(index, snapshot);
        }
    }

    fn watch_term(&self) {
        loop {
            thread::sleep(TERM_POLL);
            let term = self.raft.get_state().0;
            self.state.lock().observe_term(term);
        }
    }
}

#[labrpc::traced]
impl State {
    /// A new term fails all waiters, because the next leader may overwrite their entries.
    fn observe_term(&mut self, term: Term) {
        if term > self.term {
            self.term = term;
            self.pending.clear();
        }
    }

    fn apply(&mut self, index: Index, command: &Command) {
        // The snapshot read at startup can be ahead of what Raft had already queued.
        if index <= self.store.last_applied {
            return;
        }
        let operation: Operation = decode(&command.0).expect("the service wrote every command");
        let id = operation.id;
        self.store.execute(operation);
        self.store.last_applied = index;
        self.pending.remove(&id);
    }

    fn install(&mut self, index: Index, snapshot: &[u8]) {
        if index > self.store.last_applied {
            self.store = Store::restore(snapshot);
            let store = &self.store;
            self.pending.retain(|id, _| !store.has_applied(*id));
        }
    }
}

#[labrpc::traced]
impl Signal {
    fn new() -> Signal {
        let ends = channel::unbounded();
        Signal { _sender: ends.0, receiver: ends.1 }
    }
}

#[labrpc::traced]
impl Store {
    fn restore(snapshot: &[u8]) -> Store {
        if snapshot.is_empty() {
            return Store::default();
        }
        decode(snapshot).expect("the service wrote every snapshot")
    }

    fn has_applied(&self, (client, number): RequestId) -> bool {
        self.sessions.get(&client).is_some_and(|&latest| latest >= number)
    }

    fn execute(&mut self, operation: Operation) {
        // A retry in a later term can put an operation into the log twice.
        if self.has_applied(operation.id) {
            return;
        }
        self.sessions.insert(operation.id.0, operation.id.1);
        match operation.update {
            Some((key, Write::Put(value))) => {
                self.data.insert(key, value);
            }
            Some((key, Write::Append(value))) => self.data.entry(key).or_default().push_str(&value),
            None => {}
        }
    }
}
