//! A server casts one vote per term (Raft 5.2).

use harness_core::{Incarnation, Violation, rule};
use labraft::{ServerId, Term};

use super::dense_maps::Recent;
use super::raft_event::RaftEvent;
use crate::message::RaftRequest;

/// Each server's vote in each term.
///
/// A reply that grants a vote counts for the requesting candidate, in the *request's* term. Acting as leader counts
/// as a self-vote. So does starting an election, with two limits. First, that self-vote binds only the current
/// incarnation: a server may request votes while its own vote is still being saved, crash, and then vote for another
/// server. Second, it binds only until the server hears from the term's leader: the server can then no longer win
/// that term, so another vote is harmless.
#[derive(Default)]
pub(super) struct OneVote {
    granted: Recent<(Term, ServerId), ServerId>,
    led: Recent<(Term, ServerId)>,
    stood: Recent<(Term, Incarnation)>,
    heard_leader: Recent<(Term, Incarnation)>,
}

impl OneVote {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestLeft { from, request } if request.is_leaders() => {
                self.led.add((request.term(), from.server));
                self.check_own(from, request.term())
            }
            RaftEvent::RequestLeft { from, request: RaftRequest::Vote(args) } => {
                self.stood.add((args.term, from));
                if self.heard_leader.contains((args.term, from)) {
                    return Ok(());
                }
                self.check_own(from, args.term)
            }
            RaftEvent::RequestDelivered { to, request, .. } if request.is_leaders() => {
                self.heard_leader.add((request.term(), to));
                Ok(())
            }
            RaftEvent::ReplyLeft { from, asker, request, reply, .. } if reply.grants_vote() => {
                let term = request.term();
                if asker != from.server && self.promises_itself(from, term) {
                    return Err(two_votes(from.server, term, from.server, asker));
                }
                match self.granted.insert((term, from.server), asker) {
                    Some(earlier) if earlier != asker => Err(two_votes(from.server, term, earlier, asker)),
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    fn promises_itself(&self, voter: Incarnation, term: Term) -> bool {
        let candidate = self.stood.contains((term, voter)) && !self.heard_leader.contains((term, voter));
        candidate || self.led.contains((term, voter.server))
    }

    /// Checks a server that has just voted for itself.
    fn check_own(&self, voter: Incarnation, term: Term) -> Result<(), Violation> {
        match self.granted.get((term, voter.server)) {
            Some(&other) if other != voter.server => Err(two_votes(voter.server, term, other, voter.server)),
            _ => Ok(()),
        }
    }
}

fn two_votes(voter: ServerId, term: Term, first: ServerId, second: ServerId) -> Violation {
    Violation::new(
        rule::ONE_VOTE,
        format!("S{voter} votes only for S{first} in term {term}"),
        format!("S{voter} voted for S{first} and for S{second} in term {term}"),
    )
}
