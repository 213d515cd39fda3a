//! An alternative correct service, as a student might write it: one thread owns the store, and each handler registers
//! a channel for its reply.
//!
//! `cargo lab bugs` substitutes this for the student's files and expects it to pass every lab 3 test.

use std::collections::HashMap;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::codec::{decode, encode};
use labrpc::sync::{Arc, Mutex};
use labrpc::thread;
use serde::{Deserialize, Serialize};

use crate::{
    ApplyMsg, ClientId, Command, GetArgs, GetReply, Index, KvService, Persister, PutAppendArgs,
    PutAppendReply, Raft, RaftServer, Write, WrongLeader,
};

/// One server of the service.
pub struct KvServer {
    raft: Arc<Raft>,
    /// The waiting handlers, keyed by log index.
    waiting: Mutex<HashMap<Index, Waiter>>,
}

struct Waiter {
    client: ClientId,
    number: u64,
    answer: Sender<GetReply>,
}

#[derive(Default, Serialize, Deserialize)]
struct Store {
    data: HashMap<String, String>,
    /// The sequence number of each client's last operation.
    done: HashMap<ClientId, u64>,
}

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
        let server = Arc::new(KvServer { raft, waiting: Mutex::default() });
        let own = server.clone();
        thread::spawn(move || own.apply_all(applied, persister, limit));
        server
    }

    fn get(&self, args: GetArgs) -> GetReply {
        self.run(Operation { client: args.client, number: args.number, key: args.key, write: None })
    }

    fn put_append(&self, args: PutAppendArgs) -> PutAppendReply {
        let write = Some(args.write);
        self.run(Operation { client: args.client, number: args.number, key: args.key, write }).map(|_| ())
    }
}

#[labrpc::traced]
impl KvServer {
    fn run(&self, operation: Operation) -> GetReply {
        let mut waiting = self.waiting.lock();
        let Ok(entry) = self.raft.start(Command(encode(&operation).into())) else { return Err(WrongLeader) };
        let (answer, answered) = channel::bounded(1);
        waiting.insert(entry.index, Waiter { client: operation.client, number: operation.number, answer });
        drop(waiting);
        answered.recv_timeout(Duration::from_millis(500)).unwrap_or(Err(WrongLeader))
    }

    fn apply_all(&self, applied: Receiver<ApplyMsg>, persister: Persister, limit: Option<usize>) {
        let saved = persister.snapshot();
        let mut store = if saved.is_empty() { Store::default() } else { decode(&saved).unwrap() };
        for message in applied.iter() {
            match message {
                ApplyMsg::Command { index, command } => {
                    let operation: Operation = decode(&command.0).unwrap();
                    let (client, number) = (operation.client, operation.number);
                    let value = store.execute(operation);
                    if limit.is_some_and(|limit| persister.log_bytes() >= limit) {
                        self.raft.snapshot(index, encode(&store).into());
                    }
                    if let Some(waiter) = self.waiting.lock().remove(&index) {
                        let is_it = waiter.client == client && waiter.number == number;
                        // The handler may have timed out.
                        let _ = waiter.answer.send(if is_it { Ok(value) } else { Err(WrongLeader) });
                    }
                }
                ApplyMsg::Snapshot { snapshot, index, .. } => {
                    store = decode(&snapshot).unwrap();
                    // Dropping a waiter makes its client try another server.
                    self.waiting.lock().retain(|&waits_at, _| waits_at > index);
                }
            }
        }
    }
}

#[labrpc::traced]
impl Store {
    fn execute(&mut self, operation: Operation) -> String {
        let value = self.data.entry(operation.key).or_default();
        let last = self.done.entry(operation.client).or_default();
        let is_new = *last < operation.number;
        *last = (*last).max(operation.number);
        match operation.write {
            _ if !is_new => {}
            Some(Write::Put(new)) => *value = new,
            Some(Write::Append(new)) => value.push_str(&new),
            None => {}
        }
        value.clone()
    }
}
