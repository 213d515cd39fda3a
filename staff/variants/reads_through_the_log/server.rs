//! An alternative correct service: gets go through the log like writes, and every handler wakes after each operation
//! to check whether that operation was its own.
//!
//! `cargo lab bugs` substitutes this for the student's files and expects it to pass every lab 3 test.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::Receiver;
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::thread;
use serde::{Deserialize, Serialize};

use crate::{
    ApplyMsg, ClientId, Command, GetArgs, GetReply, Index, KvService, Persister, PutAppendArgs,
    PutAppendReply, Raft, RaftServer, Write, WrongLeader,
};

/// How often a waiting handler checks that this server is still the leader.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

/// The number of checks after which a handler gives up, so that its client tries another server. An isolated leader
/// does not know that it has been replaced.
const LOOKS_MAX: u32 = 10;

/// One server of the service.
pub struct KvServer {
    raft: Arc<Raft>,
    persister: Persister,
    limit: Option<usize>,
    state: Mutex<State>,
    /// Notified after each operation.
    applied: Condvar,
}

/// The state machine. A snapshot contains all of it.
#[derive(Default, Serialize, Deserialize)]
struct State {
    /// The index of the last command that was applied.
    last_applied: Index,
    data: BTreeMap<String, String>,
    sessions: BTreeMap<ClientId, Session>,
}

/// A client's last operation.
#[derive(Serialize, Deserialize)]
struct Session {
    number: u64,
    /// The value for a get; empty for a write.
    reply: String,
}

/// An operation, as stored in the log.
#[derive(Serialize, Deserialize)]
struct Operation {
    client: ClientId,
    number: u64,
    key: String,
    action: Action,
}

#[derive(Serialize, Deserialize)]
enum Action {
    Get,
    Write(Write),
}

#[labrpc::traced]
impl KvService for KvServer {
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<KvServer> {
        let state = Mutex::new(State::restore(&persister.snapshot()));
        let server = Arc::new(KvServer { raft, persister, limit, state, applied: Condvar::new() });
        let applier = server.clone();
        let thread = thread::Builder::new().name("service");
        thread.spawn(move || applier.apply_all(&applied)).expect("a thread can be started");
        server
    }

    fn get(&self, args: GetArgs) -> GetReply {
        let GetArgs { key, client, number } = args;
        self.submit(&Operation { client, number, key, action: Action::Get })
    }

    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply {
        let PutAppendArgs { key, write, client, number } = args;
        self.submit(&Operation { client, number, key, action: Action::Write(write) }).map(|_| ())
    }
}

#[labrpc::traced]
impl KvServer {
    /// Submits an operation, waits until it is executed, and returns its reply. Gets also go through the log, which
    /// ensures that they see every write that completed before they began.
    fn submit(&self, operation: &Operation) -> Result<String, WrongLeader> {
        if let Some(reply) = self.state.lock().reply_to(operation) {
            return Ok(reply);
        }
        // No lock is held here: the applier thread needs it, and Raft may be waiting for that thread.
        let entry = self.raft.start(Command(encode(operation).into())).map_err(|_| WrongLeader)?;
        for _ in 0..LOOKS_MAX {
            let mut state = self.state.lock();
            let is_behind = |state: &mut State| state.last_applied < entry.index;
            let is_pending = self.applied.wait_while_for(&mut state, is_behind, LOOK_INTERVAL).timed_out();
            // The index alone proves nothing: another leader's entry may have replaced ours. Check the session.
            if let Some(reply) = state.reply_to(operation) {
                return Ok(reply);
            }
            drop(state);
            if !is_pending || self.raft.get_state() != (entry.term, true) {
                return Err(WrongLeader);
            }
        }
        Err(WrongLeader)
    }

    /// Applies committed operations, and takes a snapshot when the log has grown too large. Runs for the lifetime of
    /// the server.
    fn apply_all(&self, messages: &Receiver<ApplyMsg>) {
        for message in messages.iter() {
            let mut state = self.state.lock();
            match message {
                ApplyMsg::Command { index, command } => {
                    let operation = decode(&command.0).expect("the log holds operations only");
                    state.apply(index, operation);
                }
                ApplyMsg::Snapshot { index, snapshot, .. } => {
                    assert!(index >= state.last_applied, "a snapshot never takes the service back");
                    *state = State::restore(&snapshot);
                    assert!(index == state.last_applied, "a snapshot ends at its index");
                }
            }
            self.applied.notify_all();
            let snapshot = self.is_log_too_long().then(|| (state.last_applied, encode(&*state)));
            drop(state);
            if let Some((index, bytes)) = snapshot {
                self.raft.snapshot(index, bytes.into());
            }
        }
    }

    fn is_log_too_long(&self) -> bool {
        self.limit.is_some_and(|limit| self.persister.log_bytes() >= limit)
    }
}

#[labrpc::traced]
impl State {
    /// Restores the state from a snapshot, or creates an empty store if there is none.
    fn restore(snapshot: &[u8]) -> State {
        if snapshot.is_empty() {
            return State::default();
        }
        decode(snapshot).expect("the service itself made the snapshot")
    }

    /// Applies an operation, unless it is a duplicate.
    fn apply(&mut self, index: Index, operation: Operation) {
        assert!(index == self.last_applied + 1, "Raft hands over every command once, in order");
        self.last_applied = index;
        let Operation { client, number, key, action } = operation;
        if self.sessions.get(&client).is_some_and(|session| session.number >= number) {
            return;
        }
        let reply = match action {
            Action::Get => self.data.get(&key).cloned().unwrap_or_default(),
            Action::Write(write) => {
                let value = self.data.entry(key).or_default();
                match write {
                    Write::Put(new) => *value = new,
                    Write::Append(more) => value.push_str(&more),
                }
                String::new()
            }
        };
        self.sessions.insert(client, Session { number, reply });
    }

    /// Returns the cached reply if this is the client's most recently applied operation.
    fn reply_to(&self, operation: &Operation) -> Option<String> {
        let session = self.sessions.get(&operation.client)?;
        (session.number == operation.number).then(|| session.reply.clone())
    }
}
