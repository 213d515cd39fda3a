//! The messages of lab 4's migrations and commits, as a trigger names them.

use std::fmt::{self, Display, Formatter};

use serde::{Deserialize, Serialize};

use crate::nodes::Target;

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
