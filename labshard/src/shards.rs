//! Your shard server. You write its state machine, which is sequential code. The handlers at the end send each
//! request through the log.
//!
//! Read first: the chapter on your stage in `handouts/`.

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

/// A group's state for one shard. Add the fields that you need.
#[derive(Default, Serialize, Deserialize)]
struct Shard {
    /// The highest configuration number with which the shard was installed or frozen here.
    number: u64,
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

#[labrpc::traced]
impl Group {
    fn install(&mut self, args: InstallArgs) {
        // 4B: a migrated shard starts from `args.content`.
        todo!("4A: start serving the shard, if the configuration number is higher than the shard's")
    }

    fn execute(&mut self, args: ExecuteArgs) -> Outcome {
        todo!("4A: `NotHere` unless the key's shard is served; otherwise as in lab 3, with deduplication")
    }

    fn freeze(&mut self, args: FreezeArgs) -> Option<Content> {
        todo!("4B: stop serving the shard, and return everything that its next owner needs")
    }

    fn delete(&mut self, args: DeleteArgs) {
        todo!("4B: delete the data if frozen with this configuration number, but keep the number")
    }
}

#[labrpc::traced]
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

#[labrpc::traced]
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
