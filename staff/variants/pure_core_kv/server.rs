//! The key-value server: proposes operations, and hands each result to the handler that waits for it.

mod store;

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::thread;

use self::store::{Action, Op, Store};
use crate::{
    ApplyMsg, ClientId, Command, GetArgs, GetReply, Index, KvService, Persister, PutAppendArgs,
    PutAppendReply, Raft, RaftServer, WrongLeader,
};

const COMMIT_TIMEOUT: Duration = Duration::from_millis(500);

pub struct KvServer {
    raft: Arc<Raft>,
    persister: Persister,
    limit: Option<usize>,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    store: Store,
    waiters: BTreeMap<Index, Sender<Applied>>,
}

/// The operation that was applied at some index, and its result.
type Applied = ((ClientId, u64), String);

#[labrpc::traced]
impl KvService for KvServer {
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<KvServer> {
        let mut inner = Inner::default();
        // `pure_core` delivers the snapshot again after a restart, but other designs need not.
        if !persister.snapshot().is_empty() {
            inner.store.load(&persister.snapshot());
        }
        let server = Arc::new(KvServer { raft, persister, limit, inner: Mutex::watched(inner) });
        let applier = server.clone();
        thread::spawn(move || applier.run(applied));
        server
    }

    fn get(&self, args: GetArgs) -> GetReply {
        self.submit(Op { client: args.client, seq: args.number, key: args.key, action: Action::Read })
    }

    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply {
        let action = Action::Write(args.write);
        self.submit(Op { client: args.client, seq: args.number, key: args.key, action }).map(drop)
    }
}

#[labrpc::traced]
impl KvServer {
    fn submit(&self, op: Op) -> Result<String, WrongLeader> {
        // Held across `start`, so that the entry cannot be applied before its waiter is there.
        let mut inner = self.inner.lock();
        let entry = self.raft.start(Command(encode(&op).into())).map_err(|_| WrongLeader)?;
        let (tx, rx) = channel::bounded(1);
        inner.waiters.insert(entry.index, tx);
        drop(inner);
        let result = rx.recv_timeout(COMMIT_TIMEOUT);
        self.inner.lock().waiters.remove(&entry.index);
        match result {
            Ok((id, value)) if id == (op.client, op.seq) => Ok(value),
            _ => Err(WrongLeader),
        }
    }

    fn run(&self, applied: Receiver<ApplyMsg>) {
        for msg in applied {
            match msg {
                ApplyMsg::Command { index, command } => {
                    let op: Op = decode(&command.0).expect("the log holds only operations");
                    let mut inner = self.inner.lock();
                    let result = ((op.client, op.seq), inner.store.execute(op));
                    if let Some(waiter) = inner.waiters.remove(&index) {
                        let _ = waiter.send(result);
                    }
                    if self.limit.is_some_and(|limit| self.persister.log_bytes() >= limit) {
                        self.raft.snapshot(index, inner.store.dump());
                    }
                }
                ApplyMsg::Snapshot { snapshot, .. } => self.inner.lock().store.load(&snapshot),
            }
        }
    }
}
