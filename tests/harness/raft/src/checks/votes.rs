//! A server casts at most one vote per term (Raft 5.2).

use harness_core::{Incarnation, Violation, rule};
use raft_types::{ServerId, Term};

use super::cluster_state::ClusterState;
use super::dense_maps::{PerIncarnation, Recent};
use super::raft_event::RaftEvent;
use crate::message::RaftRequest;

/// Each server's vote in each term.
///
/// A reply that grants a vote counts for the requesting candidate, in the *request's* term. Acting as leader counts
/// as a self-vote.
///
/// Requesting votes and voting for another server in the same term is harmless unless the server goes on to lead that
/// term, so it has a rule of its own. Even that rule binds only the current incarnation, which may request votes while
/// its own vote is still being saved, and only until the server hears from the term's leader.
#[derive(Default)]
pub(super) struct OneVote {
    granted: Recent<(Term, ServerId), ServerId>,
    led: Recent<(Term, ServerId)>,
    stood: Recent<(Term, Incarnation)>,
    heard_leader: Recent<(Term, Incarnation)>,
    /// The term and the vote that each incarnation found on its disk.
    restored: PerIncarnation<(Term, Option<ServerId>)>,
}

impl OneVote {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestLeft { from, request, .. } if request.is_leaders() => {
                self.led.add((request.term(), from.server));
                self.check_own(from, request)
            }
            RaftEvent::RequestLeft { from, request: request @ RaftRequest::Vote(args), .. } => {
                self.stood.add((args.term, from));
                if self.heard_leader.contains((args.term, from)) {
                    return Ok(());
                }
                self.check_own(from, request)
            }
            RaftEvent::RequestDelivered { to, request, .. } if request.is_leaders() => {
                self.heard_leader.add((request.term(), to));
                Ok(())
            }
            RaftEvent::Booted { incarnation } => {
                let disk = &cluster.disks[incarnation.server].state;
                *self.restored.of(incarnation) = (disk.current_term, disk.voted_for);
                Ok(())
            }
            RaftEvent::ReplyLeft { from, asker, request, reply, .. } if reply.grants_vote() => {
                let term = request.term();
                // A crash between saving a vote and saving its term leaves such a vote, which nobody can count.
                if self.restored.get(from) == Some(&(term, Some(asker))) && cluster.has_left(asker, term) {
                    return Ok(());
                }
                self.check_grant(from, term, asker)
            }
            _ => Ok(()),
        }
    }

    fn check_grant(&mut self, voter: Incarnation, term: Term, asker: ServerId) -> Result<(), Violation> {
        let server = voter.server;
        match self.granted.insert((term, server), asker) {
            Some(earlier) if earlier != asker => Err(two_votes(server, term, earlier, asker)),
            _ if asker == server => Ok(()),
            _ if self.led.contains((term, server)) => Err(vote_after_leading(server, term, asker)),
            _ if self.stood.contains((term, voter)) && !self.heard_leader.contains((term, voter)) => {
                Err(stray_request(server, term, asker))
            }
            _ => Ok(()),
        }
    }

    /// Checks a server whose request implies a vote for itself.
    fn check_own(&self, voter: Incarnation, request: &RaftRequest) -> Result<(), Violation> {
        match self.granted.get((request.term(), voter.server)) {
            Some(&other) if other != voter.server => Err(implied_vote(voter.server, other, request)),
            _ => Ok(()),
        }
    }
}

/// The violation for a server that sends `request` after voting for `other`. No second vote has been observed.
fn implied_vote(voter: ServerId, other: ServerId, request: &RaftRequest) -> Violation {
    let (term, kind) = (request.term(), request.kind());
    if !request.is_leaders() {
        return stray_request(voter, term, other);
    }
    let seen =
        format!("S{voter} voted for S{other} in term {term}, but then sent {kind} as leader of that term");
    Violation { seen, ..two_votes(voter, term, other, voter) }
}

/// The violation for a server that votes for `other` after a leader's request. No first vote has been observed.
fn vote_after_leading(voter: ServerId, term: Term, other: ServerId) -> Violation {
    let seen =
        format!("S{voter} sent a request as leader of term {term}, but then voted for S{other} in that term");
    Violation { seen, ..two_votes(voter, term, voter, other) }
}

fn stray_request(voter: ServerId, term: Term, other: ServerId) -> Violation {
    Violation::new(
        rule::ONLY_CANDIDATES_ASK,
        format!("in term {term}, S{voter} either requests votes or votes for S{other}"),
        format!("S{voter} both requested votes and voted for S{other} in term {term}"),
    )
}

fn two_votes(voter: ServerId, term: Term, first: ServerId, second: ServerId) -> Violation {
    Violation::new(
        rule::ONE_VOTE,
        format!("S{voter} votes only for S{first} in term {term}"),
        format!("S{voter} voted for S{first} and for S{second} in term {term}"),
    )
}
