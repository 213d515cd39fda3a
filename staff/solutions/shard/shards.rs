//! The reference shard server: its state machine, and handlers that send each request through the log.
//!
//! A shard is a small lab 3 store with its own sessions. They migrate with it, so that its next owner can detect a
//! duplicate write. So do its locks and decisions, which is why two-phase commit can ignore migrations.

use std::collections::BTreeMap;

use labrpc::channel::Receiver;
use labrpc::codec::{decode, encode};
use labrpc::sync::Arc;
use serde::{Deserialize, Serialize};

use crate::replica::{Machine, Replica};
use crate::transactions::{
    DecideArgs, Decision, LockHolderArgs, Mismatch, Operation, PrepareArgs, ResolveArgs, Served,
    TransactionId, Vote,
};
use crate::{
    Action, ApplyMsg, ClientId, Content, DeleteArgs, ExecuteArgs, FreezeArgs, InstallArgs, Outcome,
    Persister, Raft, SHARDS, ShardId, ShardService, Write, WrongLeader, shard_of,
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
    /// The attempts that are in doubt. Their keys are locked.
    prepared: BTreeMap<TransactionId, Vec<Operation>>,
    /// The number of each client's latest resolved attempt.
    resolved: BTreeMap<ClientId, u64>,
    /// Each client's latest decided attempt, among those whose primary this shard is.
    decisions: BTreeMap<ClientId, (u64, Decision)>,
}

/// A request, as stored in the log.
#[derive(Serialize, Deserialize)]
enum Request {
    Execute(ExecuteArgs),
    Install(InstallArgs),
    Freeze(FreezeArgs),
    Delete(DeleteArgs),
    Prepare(PrepareArgs),
    Resolve(ResolveArgs),
    Decide(DecideArgs),
    LockHolder(LockHolderArgs),
}

/// The state machine's reply to a request.
enum Reply {
    Outcome(Outcome),
    Content(Option<Content>),
    Nothing,
    Vote(Served<Vote>),
    Resolved(Served<()>),
    Decision(Served<Decision>),
    LockHolder(Option<TransactionId>),
}

#[labrpc::traced]
impl Group {
    fn execute(&mut self, args: ExecuteArgs) -> Outcome {
        let shard = &mut self.shards[shard_of(&args.key)];
        if shard.status != Status::Served {
            return Outcome::NotHere;
        }
        if shard.store.lock_holder(&args.key).is_some() {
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

    /// Runs `action` on a shard's store, if the shard is served.
    fn serve<T>(&mut self, shard: ShardId, action: impl FnOnce(&mut Store) -> T) -> Served<T> {
        match &mut self.shards[shard] {
            Shard { status: Status::Served, store, .. } => Served::Here(action(store)),
            _ => Served::NotHere,
        }
    }
}

#[labrpc::traced]
impl Shard {
    fn is_frozen_with(&self, number: u64) -> bool {
        self.status == Status::Frozen && self.number == number
    }
}

#[labrpc::traced]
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

/// A shard as a participant in two-phase commit.
#[labrpc::traced]
impl Store {
    fn prepare(&mut self, PrepareArgs { id, operations, .. }: PrepareArgs) -> Vote {
        if self.resolved.get(&id.client).is_some_and(|&latest| latest >= id.number) {
            return Vote::Stale;
        }
        let mut holders = operations.iter().filter_map(|operation| self.lock_holder(operation.key()));
        if let Some(holder) = holders.find(|&holder| holder != id) {
            return Vote::Locked(holder);
        }
        // Locked values cannot change, so a duplicate gets the same vote.
        match run(&operations, &mut self.copy_for(&operations)) {
            Ok(values) => {
                self.prepared.insert(id, operations);
                Vote::Yes(values)
            }
            Err(mismatch) => Vote::No(mismatch),
        }
    }

    fn resolve(&mut self, ResolveArgs { id, decision, .. }: ResolveArgs) {
        let latest = self.resolved.entry(id.client).or_default();
        *latest = id.number.max(*latest);
        if let Some(operations) = self.prepared.remove(&id)
            && decision == Decision::Commit
        {
            // The coordinator already has the values, from the vote.
            _ = run(&operations, &mut self.data);
        }
    }

    fn decide(&mut self, DecideArgs { id, proposal }: DecideArgs) -> Decision {
        match self.decisions.get(&id.client) {
            Some(&(number, decision)) if number == id.number => decision,
            // The client has moved on, so every participant has resolved this attempt, and will ignore the reply.
            Some(&(number, _)) if number > id.number => Decision::Abort,
            _ => {
                self.decisions.insert(id.client, (id.number, proposal));
                proposal
            }
        }
    }

    fn lock_holder(&self, key: &str) -> Option<TransactionId> {
        let locks = |operations: &[Operation]| operations.iter().any(|operation| operation.key() == key);
        self.prepared.iter().find(|(_, operations)| locks(operations)).map(|(&id, _)| id)
    }

    /// A copy of the values that these operations use.
    fn copy_for(&self, operations: &[Operation]) -> BTreeMap<String, String> {
        let entries = operations.iter().filter_map(|operation| self.data.get_key_value(operation.key()));
        entries.map(|(key, value)| (key.clone(), value.clone())).collect()
    }
}

/// Runs operations on `data`, and returns the values of the gets.
#[labrpc::traced]
fn run(operations: &[Operation], data: &mut BTreeMap<String, String>) -> Result<Vec<String>, Mismatch> {
    let mut values = Vec::new();
    for operation in operations {
        let value = data.get(operation.key()).cloned().unwrap_or_default();
        match operation.clone() {
            Operation::Get(_) => values.push(value),
            Operation::Expect(key, expected) if value != expected => return Err(Mismatch { key, value }),
            Operation::Expect(..) => {}
            Operation::Write(key, Write::Put(new)) => _ = data.insert(key, new),
            Operation::Write(key, Write::Append(more)) => _ = data.insert(key, value + &more),
        }
    }
    Ok(values)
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
            Request::Prepare(args) => {
                return Reply::Vote(self.serve(args.shard, |store| store.prepare(args)));
            }
            Request::Resolve(args) => {
                return Reply::Resolved(self.serve(args.shard, |store| store.resolve(args)));
            }
            Request::Decide(args) => {
                return Reply::Decision(self.serve(args.id.primary, |store| store.decide(args)));
            }
            Request::LockHolder(LockHolderArgs { key }) => {
                return Reply::LockHolder(self.shards[shard_of(&key)].store.lock_holder(&key));
            }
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

    fn prepare(&self, args: PrepareArgs) -> Result<Served<Vote>, WrongLeader> {
        match self.replica.submit(Request::Prepare(args))? {
            Reply::Vote(vote) => Ok(vote),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    fn resolve(&self, args: ResolveArgs) -> Result<Served<()>, WrongLeader> {
        match self.replica.submit(Request::Resolve(args))? {
            Reply::Resolved(served) => Ok(served),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    fn decide(&self, args: DecideArgs) -> Result<Served<Decision>, WrongLeader> {
        match self.replica.submit(Request::Decide(args))? {
            Reply::Decision(decision) => Ok(decision),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    fn lock_holder(&self, args: LockHolderArgs) -> Result<Option<TransactionId>, WrongLeader> {
        match self.replica.submit(Request::LockHolder(args))? {
            Reply::LockHolder(holder) => Ok(holder),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }
}
