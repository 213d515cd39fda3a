//! The reference shard server: its state machine, and handlers that send each request through the log.
//!
//! A shard is a small lab 3 store with its own sessions. They migrate with it, so that its next owner can detect a
//! duplicate write.

use std::collections::BTreeMap;

use labrpc::channel::Receiver;
use labrpc::codec::{decode, encode};
use labrpc::sync::Arc;
use serde::{Deserialize, Serialize};

use crate::replica::{Machine, Replica};
use crate::{
    Action, ApplyMsg, ClientId, Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome,
    Persister, Raft, SHARDS, ShardService, Write, WrongLeader, shard_of,
};

/// One server of a group.
pub struct ShardServer {
    replica: Arc<Replica<Group>>,
}

/// The state machine of a group.
#[derive(Default, Serialize, Deserialize)]
struct Group {
    shards: [Shard; SHARDS],
}

/// A group's state for one shard.
#[derive(Default, Serialize, Deserialize)]
struct Shard {
    /// The highest configuration number with which the shard was installed or frozen here. It outlives the data.
    number: u64,
    status: Status,
    store: Store,
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
enum Status {
    #[default]
    Absent,
    Served,
    Frozen,
}

/// The data that migrates with a shard.
#[derive(Default, Serialize, Deserialize)]
struct Store {
    data: BTreeMap<String, String>,
    /// The sequence number of each client's last write. Gets need no deduplication.
    sessions: BTreeMap<ClientId, u64>,
}

/// A request, as stored in the log.
#[derive(Serialize, Deserialize)]
enum Request {
    Execute(ExecuteArgs),
    Install(InstallArgs),
    Freeze(FreezeArgs),
    Delete(DeleteArgs),
}

/// The state machine's reply to a request.
enum Reply {
    Outcome(Outcome),
    Content(Option<Content>),
    Nothing,
}

impl Group {
    fn execute(&mut self, args: ExecuteArgs) -> Outcome {
        let shard = &mut self.shards[shard_of(&args.key)];
        if shard.status != Status::Served {
            return Outcome::NotHere;
        }
        Outcome::Executed(shard.store.execute(args))
    }

    fn install(&mut self, args: InstallArgs) {
        let shard = &mut self.shards[args.shard];
        if args.number > shard.number {
            let store = Store::unpack(&args.content);
            *shard = Shard { number: args.number, status: Status::Served, store };
        }
    }

    fn freeze(&mut self, args: FreezeArgs) -> Option<Content> {
        let shard = &mut self.shards[args.shard];
        if args.number > shard.number && shard.status == Status::Served {
            shard.number = args.number;
            shard.status = Status::Frozen;
        }
        shard.is_frozen_with(args.number).then(|| shard.store.pack())
    }

    fn delete(&mut self, args: DeleteArgs) {
        let shard = &mut self.shards[args.shard];
        if shard.is_frozen_with(args.number) {
            *shard = Shard { number: shard.number, ..Shard::default() };
        }
    }
}

impl Shard {
    fn is_frozen_with(&self, number: u64) -> bool {
        self.status == Status::Frozen && self.number == number
    }
}

impl Store {
    fn execute(&mut self, args: ExecuteArgs) -> String {
        let Action::Write(write) = args.action else {
            return self.data.get(&args.key).cloned().unwrap_or_default();
        };
        if self.sessions.get(&args.client).is_none_or(|&last| last < args.number) {
            self.sessions.insert(args.client, args.number);
            let value = self.data.entry(args.key).or_default();
            match write {
                Write::Put(new) => *value = new,
                Write::Append(more) => value.push_str(&more),
            }
        }
        String::new()
    }

    fn pack(&self) -> Content {
        Content(encode(self).into())
    }

    fn unpack(content: &Content) -> Store {
        if content.0.is_empty() { Store::default() } else { decode(&content.0).expect("`pack` made it") }
    }
}

impl Machine for Group {
    type Request = Request;
    type Reply = Reply;

    fn apply(&mut self, request: Request) -> Reply {
        match request {
            Request::Execute(args) => return Reply::Outcome(self.execute(args)),
            Request::Freeze(args) => return Reply::Content(self.freeze(args)),
            Request::Install(args) => self.install(args),
            Request::Delete(args) => self.delete(args),
        }
        Reply::Nothing
    }
}

impl ShardService for ShardServer {
    fn make(
        raft: Arc<Raft>,
        applied: Receiver<ApplyMsg>,
        persister: Persister,
        limit: Option<usize>,
    ) -> Arc<ShardServer> {
        Arc::new(ShardServer { replica: Replica::make(raft, applied, persister, limit) })
    }

    fn execute(&self, args: ExecuteArgs) -> Result<Outcome, WrongLeader> {
        match self.replica.submit(Request::Execute(args))? {
            Reply::Outcome(outcome) => Ok(outcome),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    fn install(&self, args: InstallArgs) -> Result<(), WrongLeader> {
        self.replica.submit(Request::Install(args)).map(|_| ())
    }

    fn freeze(&self, args: FreezeArgs) -> Result<Option<Content>, WrongLeader> {
        match self.replica.submit(Request::Freeze(args))? {
            Reply::Content(content) => Ok(content),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    fn delete(&self, args: DeleteArgs) -> Result<(), WrongLeader> {
        self.replica.submit(Request::Delete(args)).map(|_| ())
    }
}
