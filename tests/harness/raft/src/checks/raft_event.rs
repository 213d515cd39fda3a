//! The Raft-level events that checks receive.

use harness_core::Incarnation;
use raft_types::{ApplyMsg, Bytes, Command, Configuration, EntryId, Index, SavedState, ServerId, Term};

use crate::message::{RaftReply, RaftRequest};

/// An event passed to the checks.
#[derive(Debug)]
pub(crate) enum RaftEvent<'a> {
    RequestLeft {
        from: Incarnation,
        /// `None` if the receiver is not a server of this cluster.
        to: Option<ServerId>,
        request: &'a RaftRequest,
    },
    RequestDelivered {
        to: Incarnation,
        request: &'a RaftRequest,
        delivery: u64,
    },
    ReplyLeft {
        from: Incarnation,
        asker: ServerId,
        request: &'a RaftRequest,
        reply: &'a RaftReply,
        delivery: u64,
    },
    ReplyDelivered {
        from: Incarnation,
        to: Incarnation,
        request: &'a RaftRequest,
        reply: &'a RaftReply,
    },
    /// `get_state` has returned.
    State {
        of: Incarnation,
        term: Term,
        is_leader: bool,
    },
    /// A `get_state` call that ran concurrently with other calls reported that the server is leader.
    Claimed {
        of: Incarnation,
        term: Term,
    },
    /// `start` has returned.
    Started {
        of: Incarnation,
        started: EntryId,
        command: &'a Command,
    },
    /// `read_index` has returned this index. Before the call, services had received entries up to `received`.
    ReadIndex {
        of: Incarnation,
        received: Index,
        index: Index,
    },
    /// A server has started a new incarnation from the state on its disk.
    Booted {
        incarnation: Incarnation,
    },
    /// An incarnation has ended.
    Crashed {
        incarnation: Incarnation,
    },
    /// A save is durable, along with its new snapshot, if any. The first `kept` entries of the saved log were already
    /// on disk.
    Saved {
        by: Incarnation,
        state: &'a SavedState,
        kept: usize,
        snapshot: Option<&'a Bytes>,
    },
    /// A service has received this message.
    Applied {
        by: Incarnation,
        message: &'a ApplyMsg,
    },
    /// A server has saved or sent a snapshot up to `last`, with this configuration attached. All other events have the
    /// snapshot without it.
    Attached {
        by: ServerId,
        /// "saved" or "sent".
        how: &'static str,
        last: EntryId,
        configuration: Option<Configuration>,
    },
    /// A service is calling `snapshot`. `by` is `None` for a service under test, whose calls are not observed.
    Snapshotted {
        by: Option<Incarnation>,
        index: Index,
        snapshot: &'a Bytes,
    },
}

impl RaftEvent<'_> {
    /// The server at which a message leaves or is delivered; `None` for other events.
    pub(crate) fn endpoint(&self) -> Option<ServerId> {
        match self {
            RaftEvent::RequestLeft { from, .. } | RaftEvent::ReplyLeft { from, .. } => Some(from.server),
            RaftEvent::RequestDelivered { to, .. } | RaftEvent::ReplyDelivered { to, .. } => Some(to.server),
            _ => None,
        }
    }
}
