//! Your server of a group. You write its state machine, which is plain code without threads. The handlers at the end
//! put each request into the log.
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

/// What a group knows of a shard. Add what you need.
#[derive(Default, Serialize, Deserialize)]
struct Shard {
    /// The highest number with which it was installed or frozen here.
    number: u64,
}

/// A request, as the log holds it.
#[derive(Serialize, Deserialize)]
enum Request {
    Execute(ExecuteArgs),
    Install(InstallArgs),
    Freeze(FreezeArgs),
    Delete(DeleteArgs),
}

/// What the state machine replies to a request.
enum Reply {
    Outcome(Outcome),
    Content(Option<Content>),
    Nothing,
}

impl Group {
    fn install(&mut self, args: InstallArgs) {
        // 4B: a shard that has moved begins with `args.content`.
        todo!("4A: serve the shard from now on, if the request's number is higher than the shard's")
    }

    fn execute(&mut self, args: ExecuteArgs) -> Outcome {
        todo!("4A: `NotHere` unless the key's shard is served; otherwise as in lab 3, each write once")
    }

    fn freeze(&mut self, args: FreezeArgs) -> Option<Content> {
        todo!("4B: stop serving the shard, and return everything that its next group needs")
    }

    fn delete(&mut self, args: DeleteArgs) {
        todo!("4B: drop the content if the shard is frozen with this number, but keep the number")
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
            _ => unreachable!("`submit` has returned the reply to another entry"),
        }
    }

    fn install(&self, args: InstallArgs) -> Result<(), WrongLeader> {
        self.replica.submit(Request::Install(args)).map(|_| ())
    }

    fn freeze(&self, args: FreezeArgs) -> Result<Option<Content>, WrongLeader> {
        match self.replica.submit(Request::Freeze(args))? {
            Reply::Content(content) => Ok(content),
            _ => unreachable!("`submit` has returned the reply to another entry"),
        }
    }

    fn delete(&self, args: DeleteArgs) -> Result<(), WrongLeader> {
        self.replica.submit(Request::Delete(args)).map(|_| ())
    }
}
