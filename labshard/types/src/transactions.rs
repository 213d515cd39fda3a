//! Stages 4D to 4F: transactions across shards, and the requests of two-phase commit.
//!
//! The client is the coordinator, and the shards that a transaction touches are its participants. Each shard votes for
//! itself, even if one group serves several of them.

use std::fmt::{self, Debug, Formatter};
use std::time::Duration;

use kv_types::{ClientId, Write, WrongLeader};
use labrpc::Request;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize};

use crate::config::ShardId;

/// How long a client waits for the same attempt to release a lock before it recovers that attempt (4E).
pub const LOCK_TIMEOUT: Duration = Duration::from_millis(500);

/// One operation of a transaction. It sees the writes of the operations before it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    /// Reads a key.
    Get(String),
    /// Aborts the transaction unless the key has this value. A missing key counts as empty.
    Expect(String, String),
    /// Changes a key.
    Write(String, Write),
}

impl Operation {
    /// The key that the operation reads or writes.
    pub fn key(&self) -> &str {
        let (Operation::Get(key) | Operation::Expect(key, _) | Operation::Write(key, _)) = self;
        key
    }
}

/// A failed [`Operation::Expect`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mismatch {
    /// The key.
    pub key: String,
    /// Its actual value.
    pub value: String,
}

/// Identifies one attempt to commit a transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
pub struct TransactionId {
    /// The coordinator.
    pub client: ClientId,
    /// The attempt number. It is at least 1, and increases with each of the client's attempts.
    pub number: u64,
    /// The participant that records the decision (4E).
    pub primary: ShardId,
}

/// A participant's reply to Prepare.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Vote {
    /// The keys are locked until the attempt is resolved. Carries the values of the shard's gets, in order.
    Yes(Vec<String>),
    /// An `Expect` failed. Nothing was locked.
    No(Mismatch),
    /// This other attempt has locked one of the keys. Nothing was locked.
    Locked(TransactionId),
    /// The shard has already resolved this attempt, or a later one of the same client. Nothing was locked.
    Stale,
}

/// The outcome of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Decision {
    /// All of its writes take effect.
    Commit,
    /// None of them does.
    Abort,
}

/// A group's reply to a request for one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Served<T> {
    /// The group serves the shard, and executed the request.
    Here(T),
    /// The shard is absent or frozen, so this request had no effect.
    NotHere,
}

/// The first phase: the coordinator asks a participant to lock its keys and vote.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrepareArgs {
    /// The attempt.
    pub id: TransactionId,
    /// The participant.
    pub shard: ShardId,
    /// The transaction's operations on that shard, in order.
    pub operations: Vec<Operation>,
    /// Asks the only participant to commit immediately. Only your own client can set this, for a challenge in 4E.
    pub one_phase: bool,
}

/// Between the phases: a client proposes a decision to the attempt's primary shard (4E).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecideArgs {
    /// The attempt.
    pub id: TransactionId,
    /// The decision to record, unless there already is one.
    pub proposal: Decision,
}

/// The second phase: a client tells a participant the decision.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResolveArgs {
    /// The attempt.
    pub id: TransactionId,
    /// The participant.
    pub shard: ShardId,
    /// The decision.
    pub decision: Decision,
}

/// A client asks which attempt has locked a key (4E).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockHolderArgs {
    /// The key.
    pub key: String,
}

impl Request for PrepareArgs {
    type Reply = Result<Served<Vote>, WrongLeader>;
    const KIND: &'static str = "PrepareTxn";
    labrpc::compile_codec_here!();
}

impl Request for DecideArgs {
    type Reply = Result<Served<Decision>, WrongLeader>;
    const KIND: &'static str = "DecideTxn";
    labrpc::compile_codec_here!();
}

impl Request for ResolveArgs {
    type Reply = Result<Served<()>, WrongLeader>;
    const KIND: &'static str = "ResolveTxn";
    labrpc::compile_codec_here!();
}

impl Request for LockHolderArgs {
    type Reply = Result<Option<TransactionId>, WrongLeader>;
    const KIND: &'static str = "LockHolder";
    labrpc::compile_codec_here!();
}

// The formats below appear in traces and reports.

impl Debug for Operation {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Operation::Get(key) => write!(f, "Get({key:?})"),
            Operation::Expect(key, value) => write!(f, "Expect({key:?}, {value:?})"),
            Operation::Write(key, Write::Put(value)) => write!(f, "Put({key:?}, {value:?})"),
            Operation::Write(key, Write::Append(value)) => write!(f, "Append({key:?}, {value:?})"),
        }
    }
}

impl Serialize for TransactionId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Among watched variables, an ID looks as it does in messages.
        if serializer.is_human_readable() && labrpc::watching::is_formatting() {
            return serializer.collect_str(&format_args!("{self:?}"));
        }
        let mut fields = serializer.serialize_struct("TransactionId", 3)?;
        fields.serialize_field("client", &self.client)?;
        fields.serialize_field("number", &self.number)?;
        fields.serialize_field("primary", &self.primary)?;
        fields.end()
    }
}

impl Debug for TransactionId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}/{}", self.client, self.number)
    }
}

impl Debug for PrepareArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let one_phase = if self.one_phase { ", one phase" } else { "" };
        write!(f, "Prepare({:?}, shard {}, {:?}{one_phase})", self.id, self.shard, self.operations)
    }
}

impl Debug for DecideArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Decide({:?}, shard {}, {:?})", self.id, self.id.primary, self.proposal)
    }
}

impl Debug for ResolveArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Resolve({:?}, shard {}, {:?})", self.id, self.shard, self.decision)
    }
}

impl Debug for LockHolderArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "LockHolder({:?})", self.key)
    }
}
