//! A key-value server that sends every operation, including gets, through the Raft log.
//!
//! A handler registers a channel under its entry's log index and waits on it with a timeout. One thread
//! applies the log and notifies those channels. The last reply to each client is cached, and is part of
//! the snapshot, so a retried operation takes effect only once.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::thread;
use serde::{Deserialize, Serialize};

use crate::{
    ApplyMsg, ClientId, Command, GetArgs, GetReply, Index, KvService, Persister, PutAppendArgs,
    PutAppendReply, Raft, RaftServer, Term, Write, WrongLeader,
};

/// A leader that is cut off never commits, so its clients must be sent elsewhere.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(500);

/// One server of the service.
pub struct KvServer {
    raft: Arc<Raft>,
    persister: Persister,
    limit: Option<usize>,
    /// Taken before Raft's lock, never after it.
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    store: Store,
    waiters: BTreeMap<Index, Waiter>,
}

/// A handler that waits for a log index. Dropping this closes the channel, which fails the request.
#[derive(Debug)]
struct Waiter {
    term: Term,
    client: ClientId,
    number: u64,
    notify: Sender<String>,
}

/// The replicated state machine; a snapshot is its encoding.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Store {
    data: BTreeMap<String, String>,
    last_replies: BTreeMap<ClientId, LastReply>,
    last_applied: Index,
}

#[derive(Debug, Serialize, Deserialize)]
struct LastReply {
    number: u64,
    /// Empty for a write.
    value: String,
}

#[derive(Serialize, Deserialize)]
struct Op {
    client: ClientId,
    number: u64,
    key: String,
    /// `None` for a get.
    write: Option<Write>,
}

#[labrpc::traced]
impl Store {
    fn restore(snapshot: &[u8]) -> Store {
        if snapshot.is_empty() {
            return Store::default();
        }
        decode(snapshot).expect("a snapshot is an encoded store")
    }

    fn cached_reply(&self, op: &Op) -> Option<String> {
        let last = self.last_replies.get(&op.client)?;
        (last.number == op.number).then(|| last.value.clone())
    }

    fn execute(&mut self, op: Op) -> String {
        if let Some(value) = self.cached_reply(&op) {
            return value;
        }
        // Numbers start at 0, so only a missing record means that the client is new.
        let is_new = self.last_replies.get(&op.client).is_none_or(|last| op.number > last.number);
        let value = match op.write {
            None => self.data.get(&op.key).cloned().unwrap_or_default(),
            // A delayed copy of a write that has already taken effect.
            Some(_) if !is_new => String::new(),
            Some(Write::Put(value)) => {
                self.data.insert(op.key, value);
                String::new()
            }
            Some(Write::Append(value)) => {
                self.data.entry(op.key).or_default().push_str(&value);
                String::new()
            }
        };
        if is_new {
            self.last_replies.insert(op.client, LastReply { number: op.number, value: value.clone() });
        }
        value
    }
}

#[labrpc::traced]
impl KvService for KvServer {
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<KvServer> {
        let state = State { store: Store::restore(&persister.snapshot()), waiters: BTreeMap::new() };
        let server = Arc::new(KvServer { raft, persister, limit, state: Mutex::watched(state) });
        let applier = Arc::clone(&server);
        thread::spawn(move || applier.applier(applied));
        server
    }

    fn get(&self, args: GetArgs) -> GetReply {
        self.submit(Op { client: args.client, number: args.number, key: args.key, write: None })
    }

    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply {
        let op = Op { client: args.client, number: args.number, key: args.key, write: Some(args.write) };
        self.submit(op).map(|_| ())
    }
}

#[labrpc::traced]
impl KvServer {
    /// Puts `op` into the log and waits for its result.
    fn submit(&self, op: Op) -> Result<String, WrongLeader> {
        let command = Command(encode(&op).into());
        let mut state = self.state.lock();
        if let Some(value) = state.store.cached_reply(&op) {
            return Ok(value);
        }
        // The lock is held across `start`, so the entry cannot be applied before its waiter exists.
        let entry = self.raft.start(command).map_err(|_| WrongLeader)?;
        // With room for the one result, the applier never blocks.
        let (notify, notified) = channel::bounded(1);
        let waiter = Waiter { term: entry.term, client: op.client, number: op.number, notify };
        state.waiters.insert(entry.index, waiter);
        drop(state);

        if let Ok(value) = notified.recv_timeout(REQUEST_TIMEOUT) {
            return Ok(value);
        }
        let mut state = self.state.lock();
        // A request of a later term may have taken over the index.
        if state.waiters.get(&entry.index).is_some_and(|waiter| waiter.term == entry.term) {
            state.waiters.remove(&entry.index);
        }
        Err(WrongLeader)
    }

    fn applier(&self, applied: Receiver<ApplyMsg>) {
        while let Ok(message) = applied.recv() {
            match message {
                ApplyMsg::Command { index, command } => self.apply_command(index, &command),
                ApplyMsg::Snapshot { index, snapshot, .. } => self.apply_snapshot(index, &snapshot),
            }
        }
    }

    fn apply_command(&self, index: Index, command: &Command) {
        let mut state = self.state.lock();
        // Raft starts first, so the snapshot that `make` restored can be ahead of the channel.
        if index <= state.store.last_applied {
            return;
        }
        let op: Op = decode(&command.0).expect("a command is an encoded operation");
        let request = (op.client, op.number);
        let value = state.store.execute(op);
        state.store.last_applied = index;

        // Another leader may have put a different operation at this index.
        let waiter = state.waiters.remove(&index).filter(|waiter| (waiter.client, waiter.number) == request);
        if let Some(waiter) = waiter {
            // This fails only if the handler has just timed out.
            let _ = waiter.notify.try_send(value);
        }

        if self.limit.is_some_and(|limit| self.persister.log_bytes() >= limit) {
            let snapshot = encode(&state.store);
            drop(state);
            self.raft.snapshot(index, snapshot.into());
        }
    }

    fn apply_snapshot(&self, index: Index, snapshot: &[u8]) {
        let mut state = self.state.lock();
        if index <= state.store.last_applied {
            return;
        }
        state.store = Store::restore(snapshot);
        // The covered entries will never arrive one by one, so their clients must retry.
        state.waiters.retain(|&waiting_for, _| waiting_for > index);
    }
}
