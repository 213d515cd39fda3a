//! The model solution of the server in lab 3. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 3a.2
//! A handler encodes its operation, including a get, and submits it to Raft. If
//! Raft refuses, it replies `WrongLeader`. It holds no lock while it calls Raft.
//!
//! ## 3a.3
//! One thread applies each committed operation to the store, in log order, on
//! every server. A handler replies only after the entry at its index has been
//! applied, which can happen even before `start` returns.
//!
//! Not safe yet: another leader's entry may take that index, and a retry is
//! applied twice. Tasks 4 and 5 fix that.
//!
//! ## 3a.4
//! A handler replies Ok only if its own operation has been applied, and not
//! another leader's at the same index. It gives up if the server is deposed, or
//! after a timeout, because an isolated leader never finds out.
//!
//! Not safe yet: a retry is still applied twice. Task 5 detects duplicates.
//!
//! ## 3a.5
//! A retry can be in the log twice, but must take effect once. So each server
//! remembers each client's last sequence number, and skips any operation that is
//! not newer. It decides that when it applies the entry, so that all servers
//! agree, and it still wakes the handler of a skipped entry.
//!
//! ## 3b.1
//! After applying an entry, each server checks whether the log has reached its
//! limit. If so, it gives Raft a snapshot of the store and the sessions, with
//! the index of that entry.
//!
//! Not safe yet: nothing reads a snapshot, so a server can lose its data. Tasks
//! 2 and 3 restore it.
//!
//! ## 3b.2
//! A restarted server restores the store and the sessions from its saved
//! snapshot, before it applies any entry. A new server's snapshot is empty.
//!
//! Not safe yet: a server ignores a snapshot from the leader. Task 3 installs
//! it.
//!
//! ## 3b.3
//! A snapshot from Raft replaces the whole state, including the sessions and the
//! last applied index. Handlers that were waiting must wake up and check again.
//!
//! ## 3c.1
//! A get first asks Raft for a read index, without holding the lock. If there is
//! one, it needs no log entry. Otherwise it goes through the log, as before.
//!
//! Not safe yet: the store may not have reached that index, so the value can be
//! stale. Task 2 waits for it.
//!
//! ## 3c.2
//! A get reads the store only once the service has applied its read index. If
//! that takes too long, it goes through the log instead.
//!
//! ## 3d.1
//! A swap compares and writes in one step, when its entry is applied. The server
//! remembers the reply, so that a duplicate gets the same one, even if the swap
//! has failed.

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
//@ 3d.1 adds
use crate::{SwapArgs, SwapReply};

//@ 3a.4 adds
/// How long a handler waits for its entry before it sends the client to another server.
const WAIT_LIMIT: Duration = Duration::from_millis(500);

//@ 3a.4 adds
/// How often a waiting handler asks whether this server is still the leader.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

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
    //@ 3a.3 adds
    /// Wakes the handlers when `last_applied` advances.
    progress: Condvar,
}

/// The state machine. It is identical on all servers that have applied the same log prefix.
#[derive(Debug, Default, Serialize, Deserialize)]
struct State {
    /// The store.
    data: BTreeMap<String, String>,
    /// The highest index that has been applied.
    last_applied: Index,
    //@ 3a.4 adds
    /// The sequence number of each client's last applied operation. A client runs one at a time.
    sessions: BTreeMap<ClientId, u64>,
    //@ 3d.1 adds
    /// The sequence number of each client's last swap, and its reply: the value that it found.
    swap_replies: BTreeMap<ClientId, (u64, String)>,
}

/// An operation, which is encoded as a command in the log.
#[derive(Debug, Serialize, Deserialize)]
struct Operation {
    client: ClientId,
    number: u64,
    key: String,
    /// `None` for a get.
    write: Option<Write>,
    //@ 3d.1 adds
    /// For a swap: the write takes effect only if the key has this value.
    expected: Option<String>,
}

#[labrpc::traced]
impl KvService for KvServer {
    //@ 3a.2 adds
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<KvServer> {
        //@ 3b.2 removes: let state = Mutex::watched(State::default());
        //@ 3b.2 adds
        // Restore before the thread starts: Raft may deliver the next entry at once.
        let state = Mutex::watched(State::restore(&persister.snapshot()));
        //@ 3a.3 replaces: let server = Arc::new(KvServer { raft, persister, limit, state });
        let server = Arc::new(KvServer { raft, persister, limit, state, progress: Condvar::new() });
        let applier = server.clone();
        thread::spawn(move || applier.apply_all(applied));
        server
    }

    //@ 3a.2 adds
    fn get(&self, args: GetArgs) -> GetReply {
        let GetArgs { key, client, number } = args;
        //@ 3c.1 adds
        if let Some(value) = self.read_locally(&key) {
            return Ok(value);
        }
        //@ 3c.1 replaces: // A leader's store may be stale, so a get goes through the log too.
        // Fall back to the log. On a new leader, this also commits the first entry of its term.
        //@ 3d.1 replaces: let operation = Operation { client, number, key, write: None };
        let operation = Operation { client, number, key, write: None, expected: None };
        self.submit(&operation)?;
        //@ 3a.3 removes: todo!("3A: reply with the value")
        //@ 3a.3 adds
        // Later writes may have been applied too. That is fine, since the client is still waiting.
        Ok(self.state.lock().data.get(&operation.key).cloned().unwrap_or_default())
    }

    //@ 3a.2 adds
    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply {
        let PutAppendArgs { key, write, client, number } = args;
        //@ 3d.1 replaces: self.submit(&Operation { client, number, key, write: Some(write) })
        self.submit(&Operation { client, number, key, write: Some(write), expected: None })
    }

    //@ 3d.1 adds
    fn swap(&self, args: SwapArgs) -> SwapReply {
        let SwapArgs { key, expected, new, client, number } = args;
        // The comparison happens when the entry is applied. Until then, the value may change.
        let write = Some(Write::Put(new));
        self.submit(&Operation { client, number, key, write, expected: Some(expected) })?;
        match self.state.lock().swap_replies.get(&client) {
            Some((last, found)) if *last == number => Ok(found.clone()),
            // The client has gone on to another swap, so it is not waiting for this reply.
            _ => Err(WrongLeader),
        }
    }
}

#[labrpc::traced]
impl KvServer {
    //@ 3c.1 adds
    /// Reads a value without a log entry. `None` if the get has to go through the log.
    fn read_locally(&self, key: &str) -> Option<String> {
        // This takes a round trip, so the lock is not held: concurrent gets can share it.
        //@ 3c.2 replaces: self.raft.read_index().ok()?;
        let index = self.raft.read_index().ok()?;
        //@ 3c.2 adds
        let deadline = Instant::now() + WAIT_LIMIT;
        //@ 3c.2 replaces: let state = self.state.lock();
        let mut state = self.state.lock();
        //@ 3c.2 adds
        // The entries up to `index` are committed, but this service may not have applied them.
        while state.last_applied < index {
            if self.progress.wait_until(&mut state, deadline).timed_out() {
                return None;
            }
        }
        Some(state.data.get(key).cloned().unwrap_or_default())
    }

    //@ 3a.2 adds
    /// Submits an operation to Raft. `Ok` means that it has been applied.
    fn submit(&self, operation: &Operation) -> Result<(), WrongLeader> {
        // The lock is not held here: Raft may be waiting for the service at this moment.
        let entry = self.raft.start(Command(encode(operation).into())).map_err(|NotLeader| WrongLeader)?;
        //@ 3a.3 removes: todo!("3A: wait until the entry has been applied")
        //@ 3a.3 adds
        //@ 3a.4 removes: let mut state = self.state.lock();
        //@ 3a.3 adds
        //@ 3a.4 removes: // Check before the first wait: the entry may have been applied already.
        //@ 3a.4 removes: while state.last_applied < entry.index {
        //@ 3a.4 removes:     self.progress.wait(&mut state);
        //@ 3a.4 removes: }
        //@ 3a.3 adds
        //@ 3a.4 removes: Ok(())
        //@ 3a.4 adds
        let since = Instant::now();
        //@ 3a.4 adds
        // `may_wait_for` calls Raft too, so it also runs without the lock.
        while self.may_wait_for(entry, since) {
            let mut state = self.state.lock();
            if state.last_applied >= entry.index {
                break;
            }
            // Nothing wakes a handler on an isolated leader, so the wait needs a timeout.
            self.progress.wait_for(&mut state, CHECK_INTERVAL);
        }
        //@ 3a.4 adds
        // Another leader's entry may have taken the index, so only the session has the outcome.
        let is_applied = self.state.lock().sessions.get(&operation.client) == Some(&operation.number);
        //@ 3a.4 adds
        if is_applied { Ok(()) } else { Err(WrongLeader) }
    }

    //@ 3a.3 adds
    /// Applies committed commands. Runs on its own thread for the lifetime of the server.
    fn apply_all(self: Arc<Self>, applied: Receiver<ApplyMsg>) {
        for message in applied.iter() {
            match message {
                //@ 2f.8 adds
                // A configuration is meant for Raft. The service only counts its index.
                ApplyMsg::Command { index, command } if command.configuration().is_some() => {
                    self.state.lock().last_applied = index;
                }
                ApplyMsg::Command { index, command } => {
                    let operation = decode(&command.0).expect("a handler encoded this command");
                    self.state.lock().apply(index, operation);
                }
                //@ 3b.3 replaces: ApplyMsg::Snapshot { .. } => {}
                ApplyMsg::Snapshot { snapshot, .. } => self.state.lock().install(&snapshot),
            }
            // Handlers check the state for themselves, so this thread never waits for one.
            self.progress.notify_all();
            //@ 3b.1 adds
            // This thread sees every entry, even on a follower, and nothing can overtake it.
            self.make_snapshot_if_due();
        }
    }

    //@ 3a.4 adds
    /// True while a handler should keep waiting for `entry`, which it submitted to Raft at `since`.
    fn may_wait_for(&self, entry: EntryId, since: Instant) -> bool {
        let (term, is_leader): (Term, bool) = self.raft.get_state();
        // An isolated leader never learns that it was deposed, so there is also a time limit.
        is_leader && term == entry.term && since.elapsed() < WAIT_LIMIT
    }

    //@ 3b.1 adds
    /// Takes a snapshot if the log has grown too large.
    fn make_snapshot_if_due(&self) {
        if self.limit.is_some_and(|limit| self.persister.log_bytes() >= limit) {
            let state = self.state.lock();
            // Encode the sessions too, or a restored server would execute a retry again.
            let (index, snapshot) = (state.last_applied, encode(&*state));
            // The disk write is slow, and the handlers need the lock.
            drop(state);
            self.raft.snapshot(index, snapshot.into());
        }
    }
}

#[labrpc::traced]
impl State {
    //@ 3a.3 adds
    /// Applies the entry at `index`. The effect depends only on the state and the operation.
    fn apply(&mut self, index: Index, operation: Operation) {
        self.last_applied = index;
        //@ 3a.5 adds
        // A retry can be in the log twice. Checking here makes all servers skip the same entries.
        if self.is_repeated(&operation) {
            return;
        }
        //@ 3a.4 adds
        self.sessions.insert(operation.client, operation.number);
        //@ 3d.1 adds
        if let Some(expected) = operation.expected {
            let found = self.data.get(&operation.key).cloned().unwrap_or_default();
            let is_match = found == expected;
            // A duplicate gets this reply again, even if the swap has failed.
            self.swap_replies.insert(operation.client, (operation.number, found));
            if !is_match {
                return;
            }
        }
        match operation.write {
            Some(Write::Put(value)) => *self.data.entry(operation.key).or_default() = value,
            Some(Write::Append(value)) => self.data.entry(operation.key).or_default().push_str(&value),
            // The handler of a get reads the value itself.
            None => {}
        }
    }

    //@ 3a.5 adds
    /// True if the operation is a duplicate, which must not be applied again.
    fn is_repeated(&self, operation: &Operation) -> bool {
        // A lower number is a delayed copy of an operation that the client has finished.
        self.sessions.get(&operation.client).is_some_and(|&last| operation.number <= last)
    }

    //@ 3b.2 adds
    /// Restores the state from a saved snapshot.
    fn restore(snapshot: &[u8]) -> State {
        // A new server has no snapshot yet.
        if snapshot.is_empty() {
            return State::default();
        }
        decode(snapshot).expect("a server encoded this snapshot")
    }

    //@ 3b.3 adds
    /// Installs a snapshot from another server.
    fn install(&mut self, snapshot: &[u8]) {
        // The snapshot is ahead of this server, so none of the old state is worth keeping.
        // Waiting handlers find their outcomes in the new sessions.
        *self = State::restore(snapshot);
    }
}
