//! The model solution of the client in lab 4. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 4a.5
//! The client sends an operation to the shard's owner in its cached
//! configuration. After `NotHere` or silence, it rereads the configuration and
//! retries, with the same sequence number.
//!
//! ## 4d.4
//! The client prepares each shard in turn, commits only if all vote Yes, and
//! sends the decision to every shard that it has asked. After a conflict, it
//! holds no locks, pauses for a random time, and starts a new attempt.
//!
//! ## 4e.2
//! After all Yes votes, the coordinator proposes Commit to the primary shard. It
//! then resolves with the decision that it gets back, which may be Abort.
//!
//! ## 4e.3
//! Once another attempt has blocked a transaction for too long, the client
//! proposes Abort to that attempt's primary shard. It then resolves the locked
//! shard with the decision that it gets back, which may be Commit.
//!
//! ## 4e.4
//! A get, put or append that is rejected asks which attempt has locked its key.
//! It recovers that attempt after the same timeout as a transaction does.
//!
//! ## 4f.3
//! Each retry of a Prepare, Resolve or Decide looks up the shard's owner again.
//! Neither silence nor `NotHere` counts as a reply.

//@ 4d.4 adds
use std::collections::BTreeMap;
//@ 4d.4 adds
use std::time::Duration;

//@ 4a.5 adds
use labrpc::Request;
use labrpc::sync::Mutex;
//@ 4e.3 adds
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::remote::{RETRY_INTERVAL, Remote};
//@ 4e.2 adds
use crate::transactions::DecideArgs;
//@ 4e.3 adds
use crate::transactions::LOCK_TIMEOUT;
//@ 4e.4 adds
use crate::transactions::LockHolderArgs;
//@ 4d.4 adds
use crate::transactions::{
    Decision, Mismatch, Operation, PrepareArgs, ResolveArgs, Served, TransactionId, Vote,
};
use crate::{Action, ClientId, Config, Directory, ExecuteArgs, Outcome, Peer, ShardClient, Write, shard_of};
//@ 4a.5 adds
use crate::{ShardId, WrongLeader};

//@ 4d.4 adds
/// The longest pause after a conflict. The pause is random, so that the same attempts do not collide again.
const BACKOFF_MAX: Duration = Duration::from_millis(60);

/// A client of the sharded store.
pub struct Client {
    remote: Remote,
    id: ClientId,
    state: Mutex<State>,
}

/// The state that a client keeps from one operation to the next.
#[derive(Default)]
struct State {
    /// The cached configuration.
    config: Option<Config>,
    /// The sequence number of the last operation.
    number: u64,
    //@ 4d.4 adds
    /// The number of the last attempt.
    attempt: u64,
}

//@ 4d.4 adds
/// A transaction's operations, by participant.
type Parts = BTreeMap<ShardId, Vec<Operation>>;

//@ 4d.4 adds
/// The values of a transaction's gets, by participant.
type Values = BTreeMap<ShardId, Vec<String>>;

//@ 4d.4 adds
/// Why an attempt has aborted.
enum Aborted {
    /// An `Expect` has failed.
    Mismatch(Mismatch),
    //@ 4e.3 replaces: /// Another attempt has locked a key.
    /// This other attempt has locked a key of this shard.
    //@ 4e.3 replaces: Locked,
    Locked(TransactionId, ShardId),
    /// Another client has ended the attempt.
    Stale,
}

//@ 4e.3 adds
/// When each attempt first blocked the current call.
type BlockedSince = BTreeMap<TransactionId, Instant>;

#[labrpc::traced]
impl ShardClient for Client {
    fn make(store: Vec<Peer>, groups: Directory) -> Client {
        Client { remote: Remote::new(store, groups), id: ClientId(rng::next_u64()), state: Mutex::default() }
    }

    fn get(&self, key: &str) -> String {
        self.execute(key, Action::Get)
    }

    fn put(&self, key: &str, value: &str) {
        self.execute(key, Action::Write(Write::Put(value.into())));
    }

    fn append(&self, key: &str, value: &str) {
        self.execute(key, Action::Write(Write::Append(value.into())));
    }

    //@ 4d.4 adds
    fn transact(&self, operations: &[Operation]) -> Result<Vec<String>, Mismatch> {
        let mut parts = Parts::new();
        for operation in operations {
            parts.entry(shard_of(operation.key())).or_default().push(operation.clone());
        }
        let Some(&primary) = parts.keys().next() else { return Ok(Vec::new()) };
        //@ 4e.3 adds
        // This is outside the loop, so that the timers keep running across retries.
        let mut blocked_since = BlockedSince::new();
        loop {
            match self.attempt(self.next_id(primary), &parts) {
                Ok(values) => return Ok(in_order(operations, values)),
                Err(Aborted::Mismatch(mismatch)) => return Err(mismatch),
                //@ 4e.3 removes: Err(Aborted::Locked) => {}
                //@ 4e.3 adds
                Err(Aborted::Locked(holder, shard)) => {
                    self.recover_if_overdue(holder, shard, &mut blocked_since);
                }
                Err(Aborted::Stale) => {}
            }
            // The client holds no locks while it waits, so transactions cannot deadlock.
            thread::sleep(rng::duration(Duration::ZERO..BACKOFF_MAX));
        }
    }
}

#[labrpc::traced]
impl Client {
    //@ 4a.5 adds
    /// Sends an operation to the key's group, and returns the result.
    fn execute(&self, key: &str, action: Action) -> String {
        // The request is built once: an earlier copy may have been executed, even by another group.
        let args = ExecuteArgs { key: key.into(), action, client: self.id, number: self.next_number() };
        let shard = shard_of(key);
        //@ 4e.4 adds
        let mut blocked_since = BlockedSince::new();
        loop {
            let outcome = self.ask_owner(shard, &args);
            if let Some(Outcome::Executed(value)) = outcome {
                return value;
            }
            //@ 4e.4 adds
            // `NotHere` may also mean that the key is locked, perhaps by a client that has crashed.
            if outcome == Some(Outcome::NotHere)
                && let Some(Some(holder)) = self.ask_owner(shard, &LockHolderArgs { key: key.into() })
            {
                self.recover_if_overdue(holder, shard, &mut blocked_since);
            }
            // Also after silence: the group may have handed off its shards, and been shut down.
            self.refresh_config();
        }
    }

    //@ 4a.5 adds
    /// Returns the sequence number for a new operation.
    fn next_number(&self) -> u64 {
        let mut state = self.state.lock();
        state.number += 1;
        state.number
    }

    //@ 4a.5 adds
    /// Sends a request to the shard's owner in the cached configuration. `None` if there is no reply.
    fn ask_owner<T>(&self, shard: ShardId, args: &impl Request<Reply = Result<T, WrongLeader>>) -> Option<T> {
        let config = self.state.lock().config?;
        self.remote.ask(config.owners[shard], args)
    }

    //@ 4a.5 adds
    /// Rereads the configuration log before a retry.
    fn refresh_config(&self) {
        // A configuration that is not done counts too, because some of its shards may have arrived.
        let newest = self.remote.list().newest();
        let is_unchanged = self.state.lock().config == newest;
        if is_unchanged {
            // The same group will be asked again, so give it some time.
            thread::sleep(RETRY_INTERVAL);
        }
        self.state.lock().config = newest;
    }

    //@ 4d.4 adds
    /// Returns the ID for a new attempt.
    fn next_id(&self, primary: ShardId) -> TransactionId {
        let mut state = self.state.lock();
        state.attempt += 1;
        TransactionId { client: self.id, number: state.attempt, primary }
    }

    //@ 4d.4 adds
    /// Runs two-phase commit once. When it returns, the attempt holds no locks.
    fn attempt(&self, id: TransactionId, parts: &Parts) -> Result<Values, Aborted> {
        let mut asked = Vec::new();
        //@ 4e.2 replaces: let result = self.collect_votes(id, parts, &mut asked);
        let mut result = self.collect_votes(id, parts, &mut asked);
        //@ 4e.2 adds
        // Commit is only a proposal: a recovery may have proposed Abort first.
        if result.is_ok() && self.decide(id, Decision::Commit) == Decision::Abort {
            result = Err(Aborted::Stale);
        }
        let decision = if result.is_ok() { Decision::Commit } else { Decision::Abort };
        // Whatever a shard has voted, a delayed duplicate of its Prepare could still lock the keys.
        for shard in asked {
            self.send(shard, &ResolveArgs { id, shard, decision });
        }
        result
    }

    //@ 4d.4 adds
    /// Prepares the participants in turn, until a vote is not Yes. Adds each one that it asks to `asked`.
    fn collect_votes(
        &self,
        id: TransactionId,
        parts: &Parts,
        asked: &mut Vec<ShardId>,
    ) -> Result<Values, Aborted> {
        let mut values = Values::new();
        for (&shard, operations) in parts {
            asked.push(shard);
            let args = PrepareArgs { id, shard, operations: operations.clone(), one_phase: false };
            match self.send(shard, &args) {
                Vote::Yes(read) => values.insert(shard, read),
                Vote::No(mismatch) => return Err(Aborted::Mismatch(mismatch)),
                //@ 4e.3 replaces: Vote::Locked(_) => return Err(Aborted::Locked),
                Vote::Locked(holder) => return Err(Aborted::Locked(holder, shard)),
                Vote::Stale => return Err(Aborted::Stale),
            };
        }
        Ok(values)
    }

    //@ 4e.2 adds
    /// Sends a proposal to an attempt's primary shard, and returns the decision.
    fn decide(&self, id: TransactionId, proposal: Decision) -> Decision {
        // There is no giving up: the proposal may have been recorded although its reply was lost.
        self.send(id.primary, &DecideArgs { id, proposal })
    }

    //@ 4e.3 adds
    /// Releases the locks of another attempt on `shard`, once it has blocked this call for too long.
    fn recover_if_overdue(&self, holder: TransactionId, shard: ShardId, blocked_since: &mut BlockedSince) {
        let since = *blocked_since.entry(holder).or_insert_with(Instant::now);
        if since.elapsed() >= LOCK_TIMEOUT {
            // This is safe even if the coordinator is alive, because only the first proposal counts.
            let decision = self.decide(holder, Decision::Abort);
            self.send(shard, &ResolveArgs { id: holder, shard, decision });
        }
    }

    //@ 4d.4 adds
    //@ 4f.3 replaces: /// Retries a request until the shard's owner has executed it.
    /// Retries a request until the shard's owner has executed it. Each retry looks up the owner again.
    fn send<T>(&self, shard: ShardId, args: &impl Request<Reply = Result<Served<T>, WrongLeader>>) -> T {
        loop {
            // Neither silence nor `NotHere` is a vote, a decision or an acknowledgement.
            if let Some(Served::Here(reply)) = self.ask_owner(shard, args) {
                return reply;
            }
            self.refresh_config();
        }
    }
}

//@ 4d.4 adds
/// Puts the participants' values into the order of the transaction's gets.
#[labrpc::traced]
fn in_order(operations: &[Operation], mut values: Values) -> Vec<String> {
    let mut ordered = Vec::new();
    for operation in operations {
        if let Operation::Get(key) = operation {
            // A shard returns its values in the order of its own gets.
            let read = values.get_mut(&shard_of(key)).expect("every participant has voted Yes");
            ordered.push(read.remove(0));
        }
    }
    ordered
}
