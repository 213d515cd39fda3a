//! The contract of a participant in two-phase commit.
//!
//! Readers may share a lock or not. Locking too much is harmless, and has its own checkpoints in 4D, so any unresolved attempt
//! on a shard may be the reason for a rejection there.

use std::collections::BTreeMap;

use shard_types::transactions::{
    DecideArgs, Decision, Mismatch, Operation, PrepareArgs, ResolveArgs, TransactionId, Vote,
};
use shard_types::{ClientId, ShardId, shard_of};

use super::contract::Groups;
use super::messages::Reply;

#[derive(Clone, Default, PartialEq)]
pub(super) struct Transactions {
    /// The attempts on which a shard has voted, until it resolves them.
    unresolved: BTreeMap<(ShardId, TransactionId), Attempt>,
    /// The number of each client's latest resolved attempt on a shard.
    resolved: BTreeMap<(ShardId, ClientId), u64>,
    decisions: BTreeMap<TransactionId, Decision>,
    /// The number of each client's latest attempt.
    latest: BTreeMap<ClientId, u64>,
}

#[derive(Clone, PartialEq)]
struct Attempt {
    /// A duplicate Prepare may get this vote again.
    vote: Vote,
    /// Empty unless the vote is Yes.
    locked: Vec<Operation>,
}

fn is_write(operation: &Operation) -> bool {
    matches!(operation, Operation::Write(..))
}

impl Transactions {
    pub(super) fn has_moved_on(&self, id: TransactionId) -> bool {
        self.latest.get(&id.client).is_some_and(|&latest| latest > id.number)
    }

    pub(super) fn note_attempt(&mut self, id: TransactionId) {
        let latest = self.latest.entry(id.client).or_default();
        *latest = id.number.max(*latest);
    }

    pub(super) fn possible_holders(&self, shard: ShardId) -> Vec<TransactionId> {
        self.unresolved.keys().filter(|(on, _)| *on == shard).map(|&(_, id)| id).collect()
    }

    /// True if a lock forbids reading `key`, or with `for_write`, writing it.
    pub(super) fn is_locked(&self, key: &str, for_write: bool) -> bool {
        let mut held = self.unresolved.values().flat_map(|attempt| &attempt.locked);
        held.any(|operation| operation.key() == key && (for_write || is_write(operation)))
    }

    pub(super) fn kinds_in(&self, shard: ShardId) -> Vec<&'static str> {
        let mut kinds = Vec::new();
        for id in self.possible_holders(shard) {
            let locked = &self.unresolved[&(shard, id)].locked;
            for operation in locked {
                kinds.push(match operation {
                    Operation::Get(_) => "a get's lock",
                    Operation::Expect(..) => "an Expect's lock",
                    Operation::Write(..) => "a prepared write",
                });
            }
            if !locked.is_empty() && !locked.iter().any(is_write) {
                kinds.push("an attempt that only reads");
            }
        }
        if self.resolved.keys().any(|&(on, _)| on == shard) {
            kinds.push("a resolved attempt");
        }
        for (&id, &decision) in &self.decisions {
            if id.primary == shard && !self.has_moved_on(id) {
                kinds.push(if decision == Decision::Commit {
                    "a decision to commit"
                } else {
                    "a decision to abort"
                });
            }
        }
        kinds
    }
}

impl Groups {
    pub(super) fn prepare(mut self, args: &PrepareArgs) -> Vec<(Reply, Groups)> {
        let id = args.id;
        let mut votes: Vec<Vote> = self.evaluate(&args.operations).into_iter().collect();
        votes.extend(self.transactions.possible_holders(args.shard).into_iter().map(Vote::Locked));
        if self.transactions.resolved.get(&(args.shard, id.client)).is_some_and(|&last| last >= id.number) {
            // A server may look for a conflict or a mismatch first, because those lock nothing either.
            votes.retain(|vote| !matches!(vote, Vote::Yes(_)));
            votes.insert(0, Vote::Stale);
            return votes.into_iter().map(|vote| (Reply::Vote(vote), self.clone())).collect();
        }
        self.transactions.note_attempt(id);
        if let Some(earlier) = self.transactions.unresolved.get(&(args.shard, id)) {
            if matches!(earlier.vote, Vote::Yes(_)) {
                let votes = [earlier.vote.clone(), Vote::Locked(id)];
                return votes.map(|vote| (Reply::Vote(vote), self.clone())).into();
            }
            votes.push(earlier.vote.clone());
        }
        let mut outcomes = Vec::new();
        for vote in votes {
            let locked = if matches!(vote, Vote::Yes(_)) { args.operations.clone() } else { Vec::new() };
            let mut after = self.clone();
            after.transactions.unresolved.insert((args.shard, id), Attempt { vote: vote.clone(), locked });
            outcomes.push((Reply::Vote(vote), after));
        }
        outcomes
    }

    /// The vote Yes or No on these operations, unless a lock forbids it.
    fn evaluate(&self, operations: &[Operation]) -> Option<Vote> {
        let mut store = self.store.clone();
        let mut values = Vec::new();
        for operation in operations {
            let value = store.value(operation.key());
            match operation {
                Operation::Get(_) => values.push(value),
                Operation::Expect(_, expected) if *expected == value => {}
                Operation::Expect(key, _) if self.transactions.is_locked(key, false) => return None,
                Operation::Expect(key, _) => return Some(Vote::No(Mismatch { key: key.clone(), value })),
                Operation::Write(key, write) => store.apply(key, write),
            }
        }
        let conflicts =
            |operation: &Operation| self.transactions.is_locked(operation.key(), is_write(operation));
        if operations.iter().any(conflicts) { None } else { Some(Vote::Yes(values)) }
    }

    pub(super) fn decide(mut self, args: &DecideArgs) -> Vec<(Reply, Groups)> {
        let decision = *self.transactions.decisions.entry(args.id).or_insert(args.proposal);
        // The primary shard knows the decision, so it need not wait for its Resolve.
        let resolved = self.clone().resolve(&ResolveArgs { id: args.id, shard: args.id.primary, decision });
        vec![(Reply::Decision(decision), self), (Reply::Decision(decision), resolved)]
    }

    pub(super) fn resolve(mut self, args: &ResolveArgs) -> Groups {
        let last = self.transactions.resolved.entry((args.shard, args.id.client)).or_default();
        *last = args.id.number.max(*last);
        if let Some(attempt) = self.transactions.unresolved.remove(&(args.shard, args.id))
            && args.decision == Decision::Commit
        {
            for operation in &attempt.locked {
                if let Operation::Write(key, write) = operation {
                    self.store.apply(key, write);
                }
            }
        }
        self
    }

    pub(super) fn lock_holder(self, key: &str) -> Vec<(Reply, Groups)> {
        let mut outcomes = Vec::new();
        for holder in self.transactions.possible_holders(shard_of(key)) {
            outcomes.push((Reply::Holder(Some(holder)), self.clone()));
        }
        if !self.transactions.is_locked(key, true) {
            outcomes.push((Reply::Holder(None), self));
        }
        outcomes
    }
}
