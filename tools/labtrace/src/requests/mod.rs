//! What the messages between clients and services mean. A lab decodes them, so that no analysis reads their text.

mod index;

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use crate::event::Bytes;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    Get,
    Put(String),
    Append(String),
    Swap {
        expected: String,
        new: String,
    },
    /// Each migration step has its configuration number.
    Freeze(u64),
    Install(u64, Bytes),
    Delete(u64),
    /// A condition, which occurs only in a Prepare.
    Expect(String),
    Prepare {
        attempt: Attempt,
        /// Each with its key.
        operations: Vec<(String, Action)>,
        one_phase: bool,
    },
    Decide(Attempt, Decision),
    Resolve(Attempt, Decision),
    LockHolder,
}

/// An attempt to commit a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Attempt {
    pub client: u64,
    pub number: u64,
}

/// Prints it as `labshard` does, such as `2f6e../1`.
impl Display for Attempt {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let digits = format!("{:x}", self.client);
        let client = if digits.len() > 6 { format!("{}..", &digits[..4]) } else { digits };
        write!(f, "{client}/{}", self.number)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Decision {
    Commit,
    Abort,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Request {
    pub action: Action,
    pub key: Option<String>,
    pub shard: Option<usize>,
    /// The client ID and the sequence number.
    pub session: Option<(u64, u64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    WrongLeader,
    NotHere,
    Value(String),
    ShardData(Bytes),
    /// The vote Yes, with the values of the gets.
    Yes(Vec<String>),
    No,
    /// The vote Locked, or the holder that LockHolder has named.
    Locked(Attempt),
    /// LockHolder has named nobody.
    Unlocked,
    Decided(Decision),
    /// Any other success.
    Ok,
}

#[derive(Clone, Debug)]
pub enum ServiceMessage {
    Request(Request),
    Reply(Reply),
}

/// Identifies a request, with all its retries and duplicates. IDs are in order of the first send.
pub(crate) type RequestId = usize;

#[derive(Clone, Debug)]
pub(crate) struct SentRequest {
    pub(crate) request: Request,
    pub(crate) text: Box<str>,
    pub(crate) client: usize,
    pub(crate) first_sent: Duration,
    last_sent: Duration,
    sends: usize,
    has_reply: bool,
    /// When a server first replied with success.
    served_at: Option<Duration>,
}

/// A client's call that has not returned.
#[derive(Clone, Debug)]
struct OpenCall {
    text: String,
    since: Duration,
    /// How often it has met `NotHere` or a lock, by the text of the reply.
    rejections: BTreeMap<Box<str>, usize>,
    last_rejected: Duration,
}

/// All requests since the start of a run, even if their events have been dropped.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requests {
    pub(crate) list: Vec<SentRequest>,
    ids: BTreeMap<(Box<str>, Request), RequestId>,
    by_call: BTreeMap<u64, RequestId>,
    /// By the serial number of the send event.
    replies: BTreeMap<usize, Reply>,
    /// By node.
    open_calls: BTreeMap<usize, OpenCall>,
}

impl Action {
    /// The value that it may write.
    pub(crate) fn written(&self) -> Option<&str> {
        match self {
            Action::Put(value) | Action::Append(value) | Action::Swap { new: value, .. } => Some(value),
            _ => None,
        }
    }

    /// True for a step of a migration or of two-phase commit.
    pub(crate) fn is_step(&self) -> bool {
        self.attempt().is_some() || self.configuration().is_some()
    }

    /// The attempt, if this is a step of two-phase commit.
    pub(crate) fn attempt(&self) -> Option<Attempt> {
        match *self {
            Action::Prepare { attempt, .. } | Action::Decide(attempt, _) | Action::Resolve(attempt, _) => {
                Some(attempt)
            }
            _ => None,
        }
    }

    /// The configuration number, if this is a migration step.
    pub(crate) fn configuration(&self) -> Option<u64> {
        match self {
            Action::Freeze(number) | Action::Install(number, _) | Action::Delete(number) => Some(*number),
            _ => None,
        }
    }
}

impl Reply {
    pub(crate) fn is_success(&self) -> bool {
        !matches!(self, Reply::WrongLeader | Reply::NotHere)
    }
}

/// The name that the book and `Debug` use for a kind of message, such as `Freeze` for `FreezeShard`.
pub fn message_name(kind: &str) -> &str {
    match kind {
        "FreezeShard" | "InstallShard" | "DeleteShard" => kind.trim_end_matches("Shard"),
        "PrepareTxn" | "DecideTxn" | "ResolveTxn" => kind.trim_end_matches("Txn"),
        _ => kind,
    }
}

/// The same for each word in the simulator's description of a fault, whose own wording is part of a run's hash.
pub fn with_message_names(text: &str) -> String {
    // A thread's name is quoted, as in `'FreezeShard handler'`.
    let rename = |word: &str| match word.strip_prefix('\'') {
        Some(quoted) => format!("'{}", message_name(quoted)),
        None => message_name(word).to_owned(),
    };
    text.split(' ').map(rename).collect::<Vec<_>>().join(" ")
}
