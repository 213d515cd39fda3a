//! The model solution of the shard server in lab 4. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 4a.3
//! A group executes an operation only if it serves the key's shard when the
//! entry is applied. Each shard has its own data and sessions. A rejection
//! leaves the session alone, because the client will retry.
//!
//! ## 4b.1
//! Freeze makes a group stop serving a shard, if its configuration number is
//! newer. A duplicate gets the same reply, because the first may have been lost.
//!
//! Not safe yet: the reply has no data, so a migration would lose the shard.
//! Task 2 transfers it.
//!
//! ## 4b.2
//! Freeze returns the shard's data together with its sessions, and Install
//! starts from both. Without the sessions, the new group would execute a retry
//! again.
//!
//! ## 4b.3
//! Delete discards a shard's data only if it is frozen with that same
//! configuration number. The number stays, so that a delayed Install has no
//! effect.
//!
//! ## 4d.1
//! A shard votes Yes if no other attempt has locked its keys, and all its
//! conditions hold. Only that vote changes anything: it locks every key that the
//! attempt reads or writes. A duplicate gets the same vote.
//!
//! Not safe yet: gets, puts and appends ignore the locks. Task 2 makes them
//! wait.
//!
//! ## 4d.2
//! A get, put or append is rejected while its key is locked. Even a get must
//! wait, because the attempt may have committed on another shard already.
//!
//! ## 4d.3
//! Resolve releases an attempt's locks, and applies its writes once if it has
//! committed. The shard remembers that the attempt is over, so that a late
//! Prepare locks nothing.
//!
//! ## 4e.1
//! The primary shard records the first proposal for an attempt, and replies with
//! it from then on. An attempt that is older than the client's latest gets
//! Abort.
//!
//! ## 4f.1
//! A frozen shard executes no Prepare, Resolve or Decide. Its data may be at the
//! next group already, where such a change would be missing.
//!
//! ## 4f.2
//! A shard's locks, prepared operations, resolved attempts and decisions migrate
//! with its data. Snapshots include them too.

use std::collections::BTreeMap;

use labrpc::channel::Receiver;
use labrpc::codec::{decode, encode};
use labrpc::sync::Arc;
use serde::{Deserialize, Serialize};

//@ 4d.1 adds
use crate::ShardId;
use crate::replica::{Machine, Replica};
//@ 4e.1 adds
use crate::transactions::DecideArgs;
//@ 4e.4 adds
use crate::transactions::LockHolderArgs;
//@ 4d.3 adds
use crate::transactions::{Decision, ResolveArgs};
//@ 4d.1 adds
use crate::transactions::{Mismatch, Operation, PrepareArgs, Served, TransactionId, Vote};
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

//@ 4a.2 replaces: /// A group's state for one shard. Add the fields that you need.
/// A group's state for one shard.
#[derive(Default, Serialize, Deserialize)]
struct Shard {
    /// The highest configuration number with which the shard was installed or frozen here.
    number: u64,
    //@ 4a.2 adds
    status: Status,
    //@ 4a.3 adds
    store: Store,
}

//@ 4a.2 adds
/// Whether this group serves a shard.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Status {
    #[default]
    Absent,
    Served,
    //@ 4b.1 adds
    Frozen,
}

//@ 4a.3 adds
//@ 4f.2 replaces: /// A shard's data. Each shard is a small lab 3 store, with its own sessions.
/// A shard's data. Migrations and snapshots encode all of it, including the state of transactions.
#[derive(Default, Serialize, Deserialize)]
struct Store {
    data: BTreeMap<String, String>,
    /// The sequence number of each client's last write.
    sessions: BTreeMap<ClientId, u64>,
    //@ 4d.1 adds
    /// The attempts that are in doubt, with their operations. All of their keys are locked.
    prepared: BTreeMap<TransactionId, Vec<Operation>>,
    //@ 4d.3 adds
    /// The highest attempt number that has been resolved here for each client.
    resolved: BTreeMap<ClientId, u64>,
    //@ 4e.1 adds
    /// On a primary shard: each client's latest decision, with its attempt number.
    decisions: BTreeMap<ClientId, (u64, Decision)>,
}

/// A request, as stored in the log.
#[derive(Serialize, Deserialize)]
enum Request {
    Execute(ExecuteArgs),
    Install(InstallArgs),
    Freeze(FreezeArgs),
    Delete(DeleteArgs),
    //@ 4d.1 adds
    Prepare(PrepareArgs),
    //@ 4d.3 adds
    Resolve(ResolveArgs),
    //@ 4e.1 adds
    Decide(DecideArgs),
    //@ 4e.4 adds
    LockHolder(LockHolderArgs),
}

/// The state machine's reply to a request.
enum Reply {
    Outcome(Outcome),
    Content(Option<Content>),
    Nothing,
    //@ 4d.1 adds
    Vote(Served<Vote>),
    //@ 4d.3 adds
    Resolved(Served<()>),
    //@ 4e.1 adds
    Decision(Served<Decision>),
    //@ 4e.4 adds
    LockHolder(Option<TransactionId>),
}

#[labrpc::traced]
impl Group {
    //@ 4a.2 adds
    fn install(&mut self, args: InstallArgs) {
        let shard = &mut self.shards[args.shard];
        // A duplicate would undo every write since the first Install.
        if args.number <= shard.number {
            return;
        }
        shard.number = args.number;
        shard.status = Status::Served;
        //@ 4b.2 adds
        shard.store = match &*args.content.0 {
            [] => Store::default(), // A new shard.
            bytes => decode(bytes).expect("`freeze` encoded this shard"),
        };
    }

    //@ 4a.3 adds
    fn execute(&mut self, args: ExecuteArgs) -> Outcome {
        let shard = &mut self.shards[shard_of(&args.key)];
        // A rejection leaves the session alone, because the client will retry the request.
        if shard.status != Status::Served {
            return Outcome::NotHere;
        }
        //@ 4d.2 adds
        // Even a get must wait: the attempt may have committed on another shard already.
        if shard.store.lock_holder(&args.key).is_some() {
            return Outcome::NotHere;
        }
        Outcome::Executed(shard.store.execute(args))
    }

    //@ 4b.1 adds
    fn freeze(&mut self, args: FreezeArgs) -> Option<Content> {
        let shard = &mut self.shards[args.shard];
        if shard.status == Status::Served && args.number > shard.number {
            shard.number = args.number;
            shard.status = Status::Frozen;
        }
        // A duplicate gets the data again, because the first reply may have been lost.
        let is_frozen = shard.status == Status::Frozen && shard.number == args.number;
        //@ 4b.2 removes: is_frozen.then(Content::default)
        //@ 4b.2 adds
        // The sessions travel with the values, or the new group would execute a retry again.
        is_frozen.then(|| Content(encode(&shard.store).into()))
    }

    //@ 4b.3 adds
    fn delete(&mut self, args: DeleteArgs) {
        let shard = &mut self.shards[args.shard];
        if shard.status == Status::Frozen && shard.number == args.number {
            // The number stays as a tombstone, or a delayed Install would look new.
            shard.status = Status::Absent;
            shard.store = Store::default();
        }
    }

    //@ 4d.1 adds
    //@ 4f.1 replaces: /// Runs `action` on a shard's data, if this group serves the shard.
    /// Runs `action` on a shard's data. A frozen shard must not change: its data may be at the next group.
    fn serve<T>(&mut self, shard: ShardId, action: impl FnOnce(&mut Store) -> T) -> Served<T> {
        let shard = &mut self.shards[shard];
        if shard.status != Status::Served {
            return Served::NotHere;
        }
        Served::Here(action(&mut shard.store))
    }
}

//@ 4a.3 adds
#[labrpc::traced]
impl Store {
    /// Executes a get or a write. Returns the value for a get, and an empty string for a write.
    fn execute(&mut self, args: ExecuteArgs) -> String {
        let Action::Write(write) = args.action else {
            // A get changes nothing, so it needs no session.
            return self.data.get(&args.key).cloned().unwrap_or_default();
        };
        // A lower number is a delayed copy of a write that the client has finished.
        if self.sessions.get(&args.client).is_none_or(|&last| args.number > last) {
            self.sessions.insert(args.client, args.number);
            apply_write(self.data.entry(args.key).or_default(), &write);
        }
        String::new()
    }

    //@ 4d.1 adds
    /// Votes on this shard's part of an attempt. Only a Yes vote changes anything: it locks the keys.
    fn prepare(&mut self, id: TransactionId, operations: Vec<Operation>) -> Vote {
        //@ 4d.3 adds
        // No Resolve is left to release the locks of a Prepare that arrives this late.
        if self.resolved.get(&id.client).is_some_and(|&highest| id.number <= highest) {
            return Vote::Stale;
        }
        // An attempt does not conflict with itself, so a duplicate gets the same vote.
        let mut holders = operations.iter().filter_map(|operation| self.lock_holder(operation.key()));
        if let Some(holder) = holders.find(|&holder| holder != id) {
            return Vote::Locked(holder);
        }
        match self.evaluate(&operations) {
            Ok(values) => {
                self.prepared.insert(id, operations);
                Vote::Yes(values)
            }
            Err(mismatch) => Vote::No(mismatch),
        }
    }

    //@ 4d.1 adds
    /// Runs operations on copies of their values, and returns the values of the gets.
    fn evaluate(&self, operations: &[Operation]) -> Result<Vec<String>, Mismatch> {
        let (mut copies, mut values) = (BTreeMap::new(), Vec::new());
        for operation in operations {
            let key = operation.key();
            // Each operation sees the writes before it.
            let value = copies.entry(key).or_insert_with(|| self.data.get(key).cloned().unwrap_or_default());
            match operation {
                Operation::Get(_) => values.push(value.clone()),
                Operation::Expect(_, expected) if value == expected => {}
                Operation::Expect(..) => return Err(Mismatch { key: key.into(), value: value.clone() }),
                Operation::Write(_, write) => apply_write(value, write),
            }
        }
        Ok(values)
    }

    //@ 4d.1 adds
    /// The attempt that has locked a key. Reading a key locks it too, which rules out write skew.
    fn lock_holder(&self, key: &str) -> Option<TransactionId> {
        let uses_key = |operations: &[Operation]| operations.iter().any(|operation| operation.key() == key);
        self.prepared.iter().find(|(_, operations)| uses_key(operations)).map(|(&id, _)| id)
    }

    //@ 4d.3 adds
    /// Releases an attempt's locks, and applies its writes if it has committed.
    fn resolve(&mut self, id: TransactionId, decision: Decision) {
        // Record it even without a Prepare, which may still be on its way. A late Resolve must not lower it.
        let highest = self.resolved.entry(id.client).or_default();
        *highest = id.number.max(*highest);
        // A duplicate finds nothing to remove, so the writes are applied only once.
        let Some(operations) = self.prepared.remove(&id) else { return };
        if decision == Decision::Commit {
            for operation in operations {
                if let Operation::Write(key, write) = operation {
                    apply_write(self.data.entry(key).or_default(), &write);
                }
            }
        }
    }

    //@ 4e.1 adds
    /// On the primary shard: records the first proposal for an attempt, and returns the decision.
    fn decide(&mut self, id: TransactionId, proposal: Decision) -> Decision {
        match self.decisions.get(&id.client) {
            Some(&(number, decision)) if number == id.number => decision,
            // The client has moved on. Had this attempt committed, every participant would have resolved it.
            Some(&(number, _)) if number > id.number => Decision::Abort,
            _ => {
                self.decisions.insert(id.client, (id.number, proposal));
                proposal
            }
        }
    }
}

//@ 4a.3 adds
/// Applies a put or an append to a value.
#[labrpc::traced]
fn apply_write(value: &mut String, write: &Write) {
    match write {
        Write::Put(new) => value.clone_from(new),
        Write::Append(more) => value.push_str(more),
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
            //@ 4d.1 adds
            Request::Prepare(PrepareArgs { id, shard, operations, .. }) => {
                return Reply::Vote(self.serve(shard, |store| store.prepare(id, operations)));
            }
            //@ 4d.3 adds
            Request::Resolve(ResolveArgs { id, shard, decision }) => {
                return Reply::Resolved(self.serve(shard, |store| store.resolve(id, decision)));
            }
            //@ 4e.1 adds
            Request::Decide(DecideArgs { id, proposal }) => {
                return Reply::Decision(self.serve(id.primary, |store| store.decide(id, proposal)));
            }
            //@ 4e.4 adds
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

    //@ 4d.1 adds
    fn prepare(&self, args: PrepareArgs) -> Result<Served<Vote>, WrongLeader> {
        match self.replica.submit(Request::Prepare(args))? {
            Reply::Vote(vote) => Ok(vote),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    //@ 4d.3 adds
    fn resolve(&self, args: ResolveArgs) -> Result<Served<()>, WrongLeader> {
        match self.replica.submit(Request::Resolve(args))? {
            Reply::Resolved(served) => Ok(served),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    //@ 4e.1 adds
    fn decide(&self, args: DecideArgs) -> Result<Served<Decision>, WrongLeader> {
        match self.replica.submit(Request::Decide(args))? {
            Reply::Decision(decision) => Ok(decision),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }

    //@ 4e.4 adds
    fn lock_holder(&self, args: LockHolderArgs) -> Result<Option<TransactionId>, WrongLeader> {
        match self.replica.submit(Request::LockHolder(args))? {
            Reply::LockHolder(holder) => Ok(holder),
            _ => unreachable!("`submit` returned another entry's reply"),
        }
    }
}
