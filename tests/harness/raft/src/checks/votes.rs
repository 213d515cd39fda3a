//! A server casts at most one vote per term (Raft 5.2).

use harness_core::{Incarnation, Violation, rule};
use labraft::{ServerId, Term};

use super::dense_maps::Recent;
use super::raft_event::RaftEvent;
use crate::message::RaftRequest;

/// Each server's vote in each term.
///
/// A reply that grants a vote counts for the requesting candidate, in the *request's* term. Acting as leader counts
/// as a self-vote. Starting an election also counts, with two caveats. First, that self-vote binds only the current
/// incarnation: a server may request votes while its own vote is still being saved, crash, and then vote for another
/// server. Second, it is binding only until the server hears from the term's leader: the server can then no longer
/// win that term, so another vote is harmless.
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
    let role = if request.is_leaders() { "leader of" } else { "a candidate in" };
    let seen =
        format!("S{voter} voted for S{other} in term {term}, but then sent {kind} as {role} that term");
    Violation { seen, ..two_votes(voter, term, other, voter) }
}

fn two_votes(voter: ServerId, term: Term, first: ServerId, second: ServerId) -> Violation {
    Violation::new(
        rule::ONE_VOTE,
        format!("S{voter} votes only for S{first} in term {term}"),
        format!("S{voter} voted for S{first} and for S{second} in term {term}"),
    )
}
