//! The parts of a scenario that only lab 4 has: its stage, its first configuration, and the messages of its protocols.

use std::fmt::{self, Display, Formatter};

use serde::{Deserialize, Serialize};

use crate::nodes::{GROUPS, Target};

/// The number of shards. `labshard` says so too, but is not always built.
pub(crate) const SHARDS: usize = 8;

/// The kinds of request that a trigger can name. The last two append to the configuration log.
pub(crate) const KINDS: [&str; 10] = [
    "Execute",
    "Freeze",
    "Install",
    "Delete",
    "Prepare",
    "Decide",
    "Resolve",
    "LockHolder",
    "PutAppend",
    "Swap",
];

/// The stage whose checks apply, and whose faults the code must survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ShardStage {
    /// 4B: one controller migrates shards.
    Migrations,
    /// 4C: controllers crash and compete, and servers take snapshots.
    Controllers,
    /// 4D: clients coordinate transactions.
    Transactions,
    /// 4E: clients crash.
    Recovery,
    /// 4F: shards migrate during transactions.
    MovingTransactions,
}

impl ShardStage {
    /// The stage with this ID.
    pub(crate) fn named(word: &str) -> Option<ShardStage> {
        use ShardStage::{Controllers, Migrations, MovingTransactions, Recovery, Transactions};
        let all = [Migrations, Controllers, Transactions, Recovery, MovingTransactions];
        all.into_iter().find(|stage| stage.to_string().eq_ignore_ascii_case(word))
    }

    pub(crate) fn has_migrations(self) -> bool {
        !matches!(self, ShardStage::Transactions | ShardStage::Recovery)
    }
}

impl Display for ShardStage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(["4B", "4C", "4D", "4E", "4F"][*self as usize])
    }
}

/// The settings of a sharded store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sharding {
    /// The stage.
    pub stage: ShardStage,
    /// The letter of each shard's first owner.
    pub owners: String,
}

/// The first configuration that divides the shards evenly among this many groups.
pub(crate) fn even_owners(groups: usize) -> String {
    (0..SHARDS).map(|shard| GROUPS[shard * groups / SHARDS]).collect()
}

/// A message of a migration or a commit. It does not name a server or count retries, so it suits any design: a request
/// matches if it goes to a leader, and a reply unless it is `WrongLeader` or `NotHere`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProtocolMessage {
    /// The client or the controller that makes the call.
    pub(crate) caller: Target,
    /// An index into [`KINDS`].
    pub(crate) kind: usize,
    pub(crate) is_reply: bool,
    /// `None` matches any.
    pub(crate) shard: Option<usize>,
}

impl ProtocolMessage {
    pub(crate) fn matches(self, sent: ProtocolMessage) -> bool {
        ProtocolMessage { shard: self.shard.or(sent.shard), ..self } == sent
    }

    /// Such as `Freeze reply for shard 7`.
    pub(crate) fn name(self) -> String {
        let reply = if self.is_reply { " reply" } else { "" };
        let shard = self.shard.map_or(String::new(), |shard| format!(" for shard {shard}"));
        format!("{}{reply}{shard}", KINDS[self.kind])
    }
}

/// Prints the trigger that waits for it.
impl Display for ProtocolMessage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.is_reply {
            true => write!(f, "before {} receives {}", self.caller, self.name()),
            false => write!(f, "after {} sends {}", self.caller, self.name()),
        }
    }
}
