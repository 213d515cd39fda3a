//! Recognizes a reply to a duplicate RequestVote that only repeats an earlier reply.
//!
//! For example, S0 votes for S1 in term 5, moves on to term 6, and grants a duplicate of S1's request again. That is no
//! new decision: the network could have delivered the first reply at this moment. So the checks judge only the first.
//!
//! AppendEntries has no such freedom. A new heartbeat can equal an old one, so its leader takes any reply as current.

use raft_types::{RequestVoteReply, ServerId, Term};

use super::dense_maps::{Few, Recent};
use super::raft_event::RaftEvent;
use crate::message::{RaftReply, RaftRequest};

/// The replies so far, by the request's term, the voter and the candidate.
#[derive(Default)]
pub(super) struct RepeatedVotes(Recent<(Term, ServerId, ServerId), Few<RequestVoteReply>>);

impl RepeatedVotes {
    /// Records an event, and returns true if it is a repeated reply.
    #[inline]
    pub(super) fn is_repeat(&mut self, seen: &RaftEvent<'_>) -> bool {
        let RaftEvent::ReplyLeft {
            from,
            asker,
            request: RaftRequest::Vote(args),
            reply: RaftReply::Vote(reply),
            ..
        } = *seen
        else {
            return false;
        };
        let earlier = self.0.get_or_insert_with((args.term, from.server, asker), Few::default);
        let is_repeat = earlier.contains(reply);
        earlier.add(reply.clone());
        is_repeat
    }
}
