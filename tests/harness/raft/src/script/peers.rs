//! Scripted peers: the requests they receive and how they reply.

use std::time::Duration;

use harness_core::limits::ANSWER_WITHIN;
use harness_core::node_of;
use labrpc::sync::{Arc, Mutex};
use labrpc::{Handlers, World};
use raft_types::{
    AppendEntriesArgs, AppendEntriesReply, Configuration, InstallSnapshotArgs, InstallSnapshotReply,
    RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

use super::messages::FollowerLog;
use crate::message::RaftRequest;

/// A request from S0 that has reached a scripted peer.
#[derive(Clone, Debug)]
pub struct Arrived {
    /// When it arrived, in virtual time.
    pub at: Duration,
    /// The peer that received it.
    pub peer: ServerId,
    /// The request.
    pub request: RaftRequest,
}

impl Arrived {
    /// True for a vote request in a term above `term`.
    pub fn is_candidacy_after(&self, term: Term) -> bool {
        matches!(&self.request, RaftRequest::Vote(args) if args.term > term)
    }
}

/// The state that the scripted peers share.
pub(super) struct Peers {
    pub(super) arrived: Vec<Arrived>,
    pub(super) vote: Box<AnswerVote>,
    pub(super) append: Box<AnswerAppend>,
    /// The logs of S1, S2 and so on, while they respond like correct followers.
    pub(super) logs: Option<Arc<Mutex<Vec<FollowerLog>>>>,
    /// By how much the term in a reply to InstallSnapshot exceeds that of the request.
    pub(super) snapshot_terms_ahead: Term,
    /// The peers reject an InstallSnapshot with a lower term.
    pub(super) snapshot_term: Term,
    /// What was attached to the last snapshot that arrived.
    pub(super) snapshot_configuration: Option<Configuration>,
}

type AnswerVote = dyn Fn(ServerId, &RequestVoteArgs) -> RequestVoteReply + Send;
type AnswerAppend = dyn FnMut(ServerId, &AppendEntriesArgs) -> AppendEntriesReply + Send;

impl Default for Peers {
    /// Peers that deny votes and accept every leader.
    fn default() -> Peers {
        Peers {
            arrived: Vec::new(),
            snapshot_configuration: None,
            vote: Box::new(|_, args| RequestVoteReply { term: args.term, vote_granted: false }),
            append: Box::new(|_, args| AppendEntriesReply { term: args.term, success: true, conflict: None }),
            logs: None,
            snapshot_terms_ahead: 0,
            snapshot_term: 0,
        }
    }
}

/// Starts a peer that records every request and replies using the handlers in `peers`.
pub(super) fn start_peer(world: &World, peer: ServerId, peers: &Arc<Mutex<Peers>>) {
    let (votes, appends, snapshots) = (peers.clone(), peers.clone(), peers.clone());
    let (clock, also, too) = (world.clone(), world.clone(), world.clone());
    let started = world.start(node_of(peer), ANSWER_WITHIN, move || {
        Handlers::new()
            .with(move |args: RequestVoteArgs| {
                let mut peers = votes.lock();
                let request = RaftRequest::Vote(args.clone());
                peers.arrived.push(Arrived { at: clock.now(), peer, request });
                (peers.vote)(peer, &args)
            })
            .with(move |args: AppendEntriesArgs| {
                let mut peers = appends.lock();
                let request = RaftRequest::Append(args.clone());
                peers.arrived.push(Arrived { at: also.now(), peer, request });
                (peers.append)(peer, &args)
            })
            .with(move |args: InstallSnapshotArgs| {
                let mut peers = snapshots.lock();
                peers.snapshot_configuration = Configuration::attached_to(&args.snapshot);
                let request = RaftRequest::of_snapshot(&args);
                peers.arrived.push(Arrived { at: too.now(), peer, request });
                if args.term < peers.snapshot_term {
                    return InstallSnapshotReply { term: peers.snapshot_term };
                }
                if let Some(logs) = peers.logs.as_ref().filter(|_| peers.snapshot_terms_ahead == 0) {
                    logs.lock()[peer - 1].install_snapshot(&args);
                }
                InstallSnapshotReply { term: args.term.saturating_add(peers.snapshot_terms_ahead) }
            })
    });
    assert_eq!(started, Ok(()), "a scripted peer starts immediately");
}
