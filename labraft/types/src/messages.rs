//! Raft's vocabulary as types: terms, log entries, the messages of Figure 2, and those to the service.
//!
//! Read it alongside Figures 2 and 13 of the Raft paper. The fields have the paper's names.

use std::fmt;

use labrpc::{Bytes, Request};
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A server's ID, starting at 0.
pub type ServerId = usize;

/// A term, Raft's logical clock (5.1). The first election begins term 1; 0 means none yet.
pub type Term = u64;

/// A position in the log. The first entry has index 1; 0 means none.
pub type Index = usize;

/// Identifies a log entry. If two logs contain an entry with the same index and term, they are identical up
/// to and including that entry (5.3, Log Matching Property).
///
/// `<` and `>` compare the index first, so they do not say which log is more up to date (5.4.1). For that, compare
/// the pairs `(term, index)`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct EntryId {
    /// The entry's position in the log; 0 for none.
    pub index: Index,
    /// The term in which a leader created the entry; 0 for none.
    pub term: Term,
}

/// A client's request to the service. The bytes are opaque to Raft. Cheap to clone.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Command(#[serde(with = "as_bytes")] pub Bytes);

/// One entry of the log.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader created the entry.
    pub term: Term,
    /// The command for the service.
    pub command: Command,
}

/// A candidate requests a vote (Figure 2, RequestVote RPC).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestVoteArgs {
    /// The candidate's term.
    pub term: Term,
    /// The candidate that requests the vote.
    pub candidate_id: ServerId,
    /// Index of the candidate's last log entry; 0 if its log is empty (5.4). From 2B on.
    pub last_log_index: Index,
    /// Term of the candidate's last log entry; 0 if its log is empty (5.4). From 2B on.
    pub last_log_term: Term,
}

/// The reply to [`RequestVoteArgs`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestVoteReply {
    /// The voter's current term, which may be higher than the candidate's.
    pub term: Term,
    /// True if the candidate received the vote.
    pub vote_granted: bool,
}

/// A leader replicates log entries; without entries, a heartbeat (Figure 2, AppendEntries RPC).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendEntriesArgs {
    /// The leader's term.
    pub term: Term,
    /// The leader.
    pub leader_id: ServerId,
    /// Index of the entry right before the new ones. From 2B on.
    pub prev_log_index: Index,
    /// Term of the entry at `prev_log_index`. From 2B on.
    pub prev_log_term: Term,
    /// The new entries; empty in a heartbeat.
    pub entries: Vec<Entry>,
    /// The leader's commit index. From 2B on.
    pub leader_commit: Index,
}

/// The reply to [`AppendEntriesArgs`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    /// The follower's current term, which may be higher than the leader's.
    pub term: Term,
    /// True if the follower's log matched at `prev_log_index` and now contains all the new entries.
    pub success: bool,
    /// After a mismatch, an optional hint for where the leader should retry (end of 5.3).
    pub conflict: Option<ConflictHint>,
}

/// Lets a leader backtrack by a whole term, rather than by one entry per message (end of 5.3).
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConflictHint {
    /// The term of the follower's entry at `prev_log_index`; `None` if its log is too short.
    pub term: Option<Term>,
    /// The follower's first index of that term; if its log is too short, the index after its last entry.
    pub index: Index,
}

/// A leader sends its whole snapshot in one piece (Figure 13, InstallSnapshot RPC). From 2D on.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallSnapshotArgs {
    /// The leader's term.
    pub term: Term,
    /// The leader.
    pub leader_id: ServerId,
    /// The last index that the snapshot covers.
    pub last_included_index: Index,
    /// The term of the entry at that index.
    pub last_included_term: Term,
    /// The service's snapshot.
    #[serde(with = "as_bytes")]
    pub snapshot: Bytes,
}

/// The reply to [`InstallSnapshotArgs`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    /// The follower's current term, which may be higher than the leader's.
    pub term: Term,
}

/// A message from a Raft server to the service above it.
#[derive(Clone, PartialEq, Eq)]
pub enum ApplyMsg {
    /// The entry at `index` is committed. Commands arrive in log order, each once. After a snapshot, or a
    /// restart from one, the first command is the one that follows it.
    Command {
        /// The entry's index.
        index: Index,
        /// The entry's command.
        command: Command,
    },
    /// A snapshot taken by another server's service. It replaces this service's state (2D).
    Snapshot {
        /// The last index that the snapshot covers.
        index: Index,
        /// The term of the entry at that index.
        term: Term,
        /// The bytes that the other service passed to `RaftServer::snapshot`.
        snapshot: Bytes,
    },
}

/// The error of `RaftServer::start`: this server is not the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotLeader;

/// The error of `RaftServer::read_index`: the read must go through the log (2E).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoReadIndex;

impl Request for RequestVoteArgs {
    type Reply = RequestVoteReply;
    const KIND: &'static str = "RequestVote";
    labrpc::compile_codec_here!();
}

impl Request for AppendEntriesArgs {
    type Reply = AppendEntriesReply;
    const KIND: &'static str = "AppendEntries";
    labrpc::compile_codec_here!();
}

impl Request for InstallSnapshotArgs {
    type Reply = InstallSnapshotReply;
    const KIND: &'static str = "InstallSnapshot";
    labrpc::compile_codec_here!();
}

/// Serializes bytes as one block rather than as a sequence.
mod as_bytes {
    use super::*;

    pub(super) fn serialize<S: Serializer>(bytes: &Bytes, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        struct BytesVisitor;

        impl Visitor<'_> for BytesVisitor {
            type Value = Bytes;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
                Ok(bytes.into())
            }
        }

        deserializer.deserialize_bytes(BytesVisitor)
    }
}
