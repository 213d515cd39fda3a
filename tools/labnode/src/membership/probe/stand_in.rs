//! A minimal service that is known to skip configuration entries, so that a trial with it tests Raft alone.
//!
//! It keeps no sessions and serves reads locally. That suffices for the trial, which puts each key only once.

use std::collections::BTreeMap;
use std::time::Duration;

use labkv::{
    ApplyMsg, Command, GetArgs, GetReply, Index, KvService, Persister, PutAppendArgs, PutAppendReply, Raft,
    RaftServer, Write, WrongLeader,
};
use labrpc::channel::Receiver;
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::thread;

/// How long a write waits to be applied.
const WRITE_TIME: Duration = Duration::from_secs(1);

/// One server of the service.
pub(super) struct StandIn {
    raft: Arc<Raft>,
    /// The last applied index, and the data.
    state: Mutex<(Index, BTreeMap<String, String>)>,
    applied: Condvar,
}

impl KvService for StandIn {
    fn make(
        raft: Arc<Raft>,
        messages: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<StandIn> {
        let service = Arc::new(StandIn { raft, state: Mutex::default(), applied: Condvar::new() });
        if !persister.snapshot().is_empty() {
            service.restore(&persister.snapshot());
        }
        let applier = service.clone();
        thread::spawn(move || {
            for message in messages.iter() {
                applier.apply(message);
                if limit.is_some_and(|limit| persister.log_bytes() >= limit) {
                    let state = applier.state.lock().clone();
                    applier.raft.snapshot(state.0, encode(&state).into());
                }
            }
        });
        service
    }

    fn get(&self, args: GetArgs) -> GetReply {
        Ok(self.state.lock().1.get(&args.key).cloned().unwrap_or_default())
    }

    fn put_append(&self, PutAppendArgs { key, write, .. }: PutAppendArgs) -> PutAppendReply {
        let (Write::Put(value) | Write::Append(value)) = write;
        let entry = self.raft.start(Command(encode(&(&key, value)).into())).map_err(|_| WrongLeader)?;
        let mut state = self.state.lock();
        self.applied.wait_while_for(&mut state, |state| state.0 < entry.index, WRITE_TIME);
        if state.0 >= entry.index && state.1.contains_key(&key) { Ok(()) } else { Err(WrongLeader) }
    }
}

impl StandIn {
    fn apply(&self, message: ApplyMsg) {
        match message {
            ApplyMsg::Command { index, command } => {
                let mut state = self.state.lock();
                state.0 = index;
                if command.configuration().is_none() {
                    let (key, value) =
                        decode(&command.0).expect("Raft delivers the commands that it was given");
                    state.1.insert(key, value);
                }
            }
            ApplyMsg::Snapshot { snapshot, .. } => self.restore(&snapshot),
        }
        self.applied.notify_all();
    }

    fn restore(&self, snapshot: &[u8]) {
        *self.state.lock() = decode(snapshot).expect("Raft delivers a snapshot without its configuration");
    }
}
