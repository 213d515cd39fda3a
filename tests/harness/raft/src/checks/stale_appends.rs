//! A server that has voted in a higher term accepts no more entries from a stale leader (Raft 5.1, 5.4.1).
//!
//! The vote asserts that the candidate has every entry that may be committed. If the voter then acknowledges another
//! entry, the stale leader may commit that entry, and the candidate may become leader without it. This happens when a
//! server compares terms, releases its lock, and then stores the entries.

use harness_core::{Violation, rule};
use raft_types::{EntryId, ServerId, Term};

use super::cluster_state::ClusterState;
use super::dense_maps::place_of;
use super::raft_event::RaftEvent;
use crate::entry_id::{last_log_entry, last_sent_entry, up_to_date};
use crate::message::{RaftReply, RaftRequest};

/// A server does not acknowledge entries after voting for a candidate that lacks them.
#[derive(Default)]
pub(super) struct NoStaleAppends {
    /// For each server, its highest-term vote.
    votes: Vec<Option<Vote>>,
}

#[derive(Clone, Copy)]
struct Vote {
    term: Term,
    candidate: ServerId,
    /// The last entry of the candidate's log.
    last: EntryId,
    /// The highest term whose leader had contacted the voter by then. That leader may have truncated the voter's log.
    heard: Term,
}

impl NoStaleAppends {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        let RaftEvent::ReplyLeft { from, asker, request, reply, .. } = *seen else { return Ok(()) };
        match (request, reply) {
            (RaftRequest::Vote(args), _) if reply.grants_vote() => {
                let vote = place_of(&mut self.votes, from.server);
                if vote.is_none_or(|vote| vote.term < args.term) {
                    let (last, heard) = (last_log_entry(args), cluster.heard_by(from.server));
                    *vote = Some(Vote { term: args.term, candidate: asker, last, heard });
                }
                Ok(())
            }
            (RaftRequest::Append(args), RaftReply::Append(reply)) if reply.success => {
                let entry = last_sent_entry(args);
                let vote = self.votes.get(from.server).copied().flatten();
                let is_late = |vote: &Vote| {
                    vote.term > args.term
                        && vote.heard <= args.term
                        && up_to_date(vote.last) < up_to_date(entry)
                };
                match vote.filter(is_late) {
                    // An older entry may have been in the log before the vote.
                    Some(vote) if entry.term == args.term => Err(late(from.server, entry, args.term, vote)),
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }
}

fn late(server: ServerId, entry: EntryId, leads: Term, vote: Vote) -> Violation {
    let Vote { term, candidate, .. } = vote;
    Violation::new(
        rule::OLD_TERM_REJECTED,
        format!("S{server}, already in term {term}, rejects entries from the leader of term {leads}"),
        format!(
            "S{server} accepted entry {} from the leader of term {leads}, after it had voted in term {term} for \
             S{candidate}, whose log lacks that entry",
            entry.index
        ),
    )
}
