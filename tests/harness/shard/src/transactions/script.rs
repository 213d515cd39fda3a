//! Builds operations and requests, and checks one real server as a participant.

use std::fmt::Debug;

use harness_core::rule::{self, Rule};
use labrpc::Request;
use shard_types::transactions::{
    DecideArgs, Decision, Operation, PrepareArgs, ResolveArgs, Served, TransactionId, Vote,
};
use shard_types::{ClientId, ExecuteArgs, Outcome, ShardId, Write, WrongLeader, shard_of};

use super::checks::served_value;
use crate::{GroupScript, append_to};

/// The ID of the client that checks whether keys are locked.
const PROBER: u64 = 0xcc;

/// A get in a transaction.
pub fn get(key: &str) -> Operation {
    Operation::Get(key.into())
}

/// A condition in a transaction.
pub fn expect(key: &str, value: &str) -> Operation {
    Operation::Expect(key.into(), value.into())
}

/// A put in a transaction.
pub fn put(key: &str, value: &str) -> Operation {
    Operation::Write(key.into(), Write::Put(value.into()))
}

/// An append in a transaction.
pub fn append(key: &str, value: &str) -> Operation {
    Operation::Write(key.into(), Write::Append(value.into()))
}

/// An attempt of a scripted client, whose primary is shard 1.
pub fn attempt_of(client: u64, number: u64) -> TransactionId {
    TransactionId { client: ClientId(client), number, primary: 1 }
}

/// A Prepare for the shard of the operations' keys.
pub fn prepare_of(id: TransactionId, operations: &[Operation]) -> PrepareArgs {
    PrepareArgs {
        id,
        shard: shard_of(operations[0].key()),
        operations: operations.to_vec(),
        one_phase: false,
    }
}

impl GroupScript<'_> {
    /// Runs a request on a shard that S0 must serve. `story` describes the preceding events.
    pub fn served<T: Clone + 'static, R>(&self, args: &R, story: &str) -> T
    where
        R: Request<Reply = Result<Served<T>, WrongLeader>> + Clone + Debug,
    {
        self.insist(args, &format!("{args:?}"), story, served_value)
    }

    /// Checks the reply to a request on a shard that S0 must serve.
    pub fn check_reply<T: Clone + PartialEq + Debug + 'static, R>(
        &self,
        args: &R,
        expected: T,
        rule: Rule,
        story: &str,
    ) where
        R: Request<Reply = Result<Served<T>, WrongLeader>> + Clone + Debug,
    {
        let reply = self.served(args, story);
        let seen = self.with_role(format!("{story}; now S0 replies {reply:?} to {args:?}"));
        self.raft.expect(rule, format!("the reply {expected:?}"), reply == expected, seen);
    }

    /// Checks that S0 rejects a request because it does not serve the shard.
    pub fn check_rejected<T: Clone + PartialEq + Debug + 'static, R>(&self, args: &R, story: &str)
    where
        R: Request<Reply = Result<Served<T>, WrongLeader>> + Clone + Debug,
    {
        let reply = self.ask(args);
        let seen = format!("{story}, but S0 replied {reply:?} to {args:?}");
        self.raft.expect(rule::ONE_OWNER, "the reply `NotHere`", reply == Served::NotHere, seen);
    }

    /// Prepares operations on free keys, and checks the values of their gets.
    pub fn prepare(&self, id: TransactionId, operations: &[Operation], values: &[&str]) {
        let yes = Vote::Yes(values.iter().map(|&value| value.into()).collect());
        self.check_reply(
            &prepare_of(id, operations),
            yes,
            rule::VOTE_IS_EVALUATED,
            "no other attempt holds these keys",
        );
    }

    /// Resolves an attempt on a shard.
    pub fn resolve(&self, id: TransactionId, shard: ShardId, decision: Decision) {
        self.served(&ResolveArgs { id, shard, decision }, "the shard was installed");
    }

    /// Checks that an attempt's keys are no longer locked.
    pub fn check_unlocked(&self, keys: &[&str], story: &str) {
        for key in keys {
            // An empty append needs exclusive access, and changes nothing.
            let write = ExecuteArgs {
                key: (*key).into(),
                ..append_to(0, "", PROBER, self.raft.world().calls_made())
            };
            let seen =
                self.with_role(format!("{story}, but S0 still rejects a write to {key:?} with `NotHere`"));
            self.raft.expect(
                rule::RESOLVE_UNLOCKS,
                "the key is free",
                self.ask(&write) != Outcome::NotHere,
                seen,
            );
        }
    }

    /// Proposes a decision, and checks the reply.
    pub fn check_decision(
        &self,
        id: TransactionId,
        proposal: Decision,
        expected: Decision,
        rule: Rule,
        story: &str,
    ) {
        self.check_reply(&DecideArgs { id, proposal }, expected, rule, story);
    }
}
