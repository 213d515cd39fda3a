//! The paper's RPCs, as exchanged between servers.

use labrpc::{Body, Request};
use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, Configuration, InstallSnapshotArgs, InstallSnapshotReply,
    RequestVoteArgs, RequestVoteReply, Term,
};

/// A request between servers.
#[derive(Clone, Debug)]
pub enum RaftRequest {
    /// RequestVote.
    Vote(RequestVoteArgs),
    /// AppendEntries.
    Append(AppendEntriesArgs),
    /// InstallSnapshot, with only the service's part of the snapshot.
    Snapshot(InstallSnapshotArgs),
}

/// The reply to a request.
#[derive(Clone, Debug)]
pub enum RaftReply {
    /// A reply to RequestVote.
    Vote(RequestVoteReply),
    /// A reply to AppendEntries.
    Append(AppendEntriesReply),
    /// A reply to InstallSnapshot.
    Snapshot(InstallSnapshotReply),
}

impl RaftRequest {
    /// Decodes a request body; `None` if it is not one of the standard messages between servers.
    pub(crate) fn of(body: &dyn Body) -> Option<RaftRequest> {
        let body = body.as_any();
        if let Some(args) = body.downcast_ref::<AppendEntriesArgs>() {
            return Some(RaftRequest::Append(args.clone()));
        }
        if let Some(args) = body.downcast_ref::<RequestVoteArgs>() {
            return Some(RaftRequest::Vote(args.clone()));
        }
        body.downcast_ref::<InstallSnapshotArgs>().map(RaftRequest::of_snapshot)
    }

    /// Detaches the configuration, which a server that supports membership changes may attach in any stage.
    pub(crate) fn of_snapshot(args: &InstallSnapshotArgs) -> RaftRequest {
        RaftRequest::Snapshot(InstallSnapshotArgs {
            snapshot: Configuration::detach(&args.snapshot),
            ..*args
        })
    }

    /// The name of the RPC.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            RaftRequest::Vote(_) => RequestVoteArgs::KIND,
            RaftRequest::Append(_) => AppendEntriesArgs::KIND,
            RaftRequest::Snapshot(_) => InstallSnapshotArgs::KIND,
        }
    }

    /// The sender's term.
    #[inline]
    pub fn term(&self) -> Term {
        match self {
            RaftRequest::Vote(args) => args.term,
            RaftRequest::Append(args) => args.term,
            RaftRequest::Snapshot(args) => args.term,
        }
    }

    /// True for the requests that only a leader sends.
    #[inline]
    pub fn is_leaders(&self) -> bool {
        matches!(self, RaftRequest::Append(_) | RaftRequest::Snapshot(_))
    }
}

impl RaftReply {
    /// Decodes a reply body; `None` in the same cases as [`RaftRequest::of`].
    pub(crate) fn of(body: &dyn Body) -> Option<RaftReply> {
        let body = body.as_any();
        if let Some(reply) = body.downcast_ref::<AppendEntriesReply>() {
            return Some(RaftReply::Append(reply.clone()));
        }
        if let Some(reply) = body.downcast_ref::<RequestVoteReply>() {
            return Some(RaftReply::Vote(reply.clone()));
        }
        body.downcast_ref::<InstallSnapshotReply>().map(|reply| RaftReply::Snapshot(reply.clone()))
    }

    /// The replying server's term.
    pub fn term(&self) -> Term {
        match self {
            RaftReply::Vote(reply) => reply.term,
            RaftReply::Append(reply) => reply.term,
            RaftReply::Snapshot(reply) => reply.term,
        }
    }

    /// True for a granted vote.
    #[inline]
    pub fn grants_vote(&self) -> bool {
        matches!(self, RaftReply::Vote(reply) if reply.vote_granted)
    }

    /// True if the reply grants a vote or accepts entries.
    #[inline]
    pub fn is_positive(&self) -> bool {
        match self {
            RaftReply::Vote(reply) => reply.vote_granted,
            RaftReply::Append(reply) => reply.success,
            RaftReply::Snapshot(_) => false,
        }
    }
}
