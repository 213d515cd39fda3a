//! The messages that a group answers: one from clients, and the three steps of a move from controllers.

use std::fmt::{self, Debug, Formatter};

use labkv::{ClientId, Write, WrongLeader};
use labrpc::{Bytes, Request};
use serde::{Deserialize, Serialize};

use crate::config::ShardId;

/// A client reads or changes the value of a key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecuteArgs {
    /// The key.
    pub key: String,
    /// What to do with it.
    pub action: Action,
    /// The client that asks.
    pub client: ClientId,
    /// The operation's number among those of this client. It grows with each operation, and stays the same when a
    /// request is sent again, to whichever group.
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

/// A group's answer to [`ExecuteArgs`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The operation has been executed. The text is the value for a get, and empty for a write.
    Executed(String),
    /// The group does not serve the key's shard, so this request had no effect. The client reads the list again.
    NotHere,
}

/// Everything that moves with a shard, encoded as your server likes. It is empty for a new shard.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content(pub Bytes);

/// The first step of a move: the old group stops serving a shard, and returns its content.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FreezeArgs {
    /// The shard.
    pub shard: ShardId,
    /// The number of the configuration that moves it.
    pub number: u64,
}

/// The second step of a move, and the only one for a new shard: the new group begins to serve it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallArgs {
    /// The shard.
    pub shard: ShardId,
    /// The number of the configuration that moves it.
    pub number: u64,
    /// What the old group has answered to Freeze.
    pub content: Content,
}

/// The last step of a move: the old group drops its copy.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteArgs {
    /// The shard.
    pub shard: ShardId,
    /// The number of the configuration that moves it.
    pub number: u64,
}

impl Request for ExecuteArgs {
    type Reply = Result<Outcome, WrongLeader>;
    const KIND: &'static str = "Execute";
}

impl Request for FreezeArgs {
    type Reply = Result<Option<Content>, WrongLeader>;
    const KIND: &'static str = "FreezeShard";
}

impl Request for InstallArgs {
    type Reply = Result<(), WrongLeader>;
    const KIND: &'static str = "InstallShard";
}

impl Request for DeleteArgs {
    type Reply = Result<(), WrongLeader>;
    const KIND: &'static str = "DeleteShard";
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
        write!(f, ", no. {number} of client {client:?}")
    }
}

impl Debug for Content {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl Debug for FreezeArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Freeze(shard {}, no. {})", self.shard, self.number)
    }
}

impl Debug for InstallArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Install(shard {}, no. {}, {:?})", self.shard, self.number, self.content)
    }
}

impl Debug for DeleteArgs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Delete(shard {}, no. {})", self.shard, self.number)
    }
}
