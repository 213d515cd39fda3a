//! The requests that a group handles: one from clients, and the three migration steps from controllers.

use std::fmt::{self, Debug, Formatter};

use kv_types::{ClientId, Write, WrongLeader};
use labrpc::{Bytes, Request};
use serde::{Deserialize, Serialize};

use crate::config::ShardId;

/// A client reads or changes the value of a key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecuteArgs {
    /// The key.
    pub key: String,
    /// The operation on the key.
    pub action: Action,
    /// The ID of the sending client.
    pub client: ClientId,
    /// The client's sequence number. It increases with each operation, and stays the same on a retry, even at another
    /// group.
    pub number: u64,
}

/// What an operation does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Reads the value.
    Get,
    /// Changes the value.
    Write(Write),
}

/// A group's reply to [`ExecuteArgs`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The operation was executed. The string is the value for a get, and empty for a write.
    Executed(String),
    /// The group does not serve the key's shard, so this request had no effect. The client rereads the configuration
    /// log. From 4D on, this is also the reply while a transaction has locked the key.
    NotHere,
}

/// A shard's data and sessions, in an encoding of your choice. It is empty for a new shard.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content(#[serde(with = "as_command")] pub Bytes);

/// The first step of a migration: the old group stops serving a shard, and returns its data.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FreezeArgs {
    /// The shard.
    pub shard: ShardId,
    /// The number of the configuration that reassigns the shard.
    pub number: u64,
}

/// The second step of a migration, and the only one for a new shard: the new group starts serving it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallArgs {
    /// The shard.
    pub shard: ShardId,
    /// The number of the configuration that reassigns the shard.
    pub number: u64,
    /// The data that the old group returned for Freeze.
    pub content: Content,
}

/// The last step of a migration: the old group deletes its copy.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteArgs {
    /// The shard.
    pub shard: ShardId,
    /// The number of the configuration that reassigns the shard.
    pub number: u64,
}

impl Request for ExecuteArgs {
    type Reply = Result<Outcome, WrongLeader>;
    const KIND: &'static str = "Execute";
    labrpc::compile_codec_here!();
}

impl Request for FreezeArgs {
    type Reply = Result<Option<Content>, WrongLeader>;
    const KIND: &'static str = "FreezeShard";
    labrpc::compile_codec_here!();
}

impl Request for InstallArgs {
    type Reply = Result<(), WrongLeader>;
    const KIND: &'static str = "InstallShard";
    labrpc::compile_codec_here!();
}

impl Request for DeleteArgs {
    type Reply = Result<(), WrongLeader>;
    const KIND: &'static str = "DeleteShard";
    labrpc::compile_codec_here!();
}

// Serde's default handles one byte at a time, which is slow for a large shard. `Command` copies them all at once.
mod as_command {
    use raft_types::{Bytes, Command};
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(bytes: &Bytes, serializer: S) -> Result<S::Ok, S::Error> {
        Command(bytes.clone()).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        Command::deserialize(deserializer).map(|command| command.0)
    }
}

// The formats below appear in traces and reports.

impl Debug for ExecuteArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let ExecuteArgs { key, action, client, number } = self;
        match action {
            Action::Get => write!(f, "Get({key:?})"),
            Action::Write(Write::Put(value)) => write!(f, "Put({key:?}, {value:?})"),
            Action::Write(Write::Append(value)) => write!(f, "Append({key:?}, {value:?})"),
        }?;
        write!(f, ", seq {number} of client {client:?}")
    }
}

impl Debug for Content {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl Debug for FreezeArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Freeze(shard {}, config {})", self.shard, self.number)
    }
}

impl Debug for InstallArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Install(shard {}, config {}, {:?})", self.shard, self.number, self.content)
    }
}

impl Debug for DeleteArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Delete(shard {}, config {})", self.shard, self.number)
    }
}
