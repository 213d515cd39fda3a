//! Terms never decrease, and a request with a stale term is never accepted (Raft 5.1).
//!
//! The check does not compare requests with each other, because a preempted thread may harmlessly send a request with
//! an old term. It compares each reply with the term that the server had revealed before the request arrived.

use harness_core::{Incarnation, Violation, rule};
use raft_types::{ServerId, Term};

use super::cluster_state::ClusterState;
use super::dense_maps::{PerIncarnation, place_of};
use super::raft_event::RaftEvent;
use crate::message::{RaftReply, RaftRequest};

/// The highest term that each server has revealed.
#[derive(Default)]
pub(super) struct MonotonicTerms {
    /// Terms revealed by promises that survive a crash: votes, acknowledged entries, and a leader's messages.
    promised: Vec<Term>,
    /// Terms revealed by vote requests and `get_state`, which bind only the current incarnation.
    spoken: PerIncarnation<Term>,
    /// The term that `get_state` most recently returned.
    stated: PerIncarnation<Term>,
    /// For each request, indexed by delivery number, the highest term that the receiver had revealed.
    floors: Vec<Term>,
}

impl MonotonicTerms {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::RequestLeft { from, request: RaftRequest::Vote(args), .. } => {
                self.speak(from, args.term)
            }
            RaftEvent::RequestLeft { from, request, .. } => self.promise(from.server, request.term()),
            RaftEvent::RequestDelivered { to, delivery, .. } => {
                *place_of(&mut self.floors, delivery as usize) = self.floor(to);
            }
            RaftEvent::ReplyLeft { from, request, reply, delivery, .. } => {
                let floor = self.floors.get(delivery as usize).copied().unwrap_or(0);
                // A stale leader would take this reply as confirmation that it is still leader.
                if reply.term() < floor && request.term() < floor && request.is_leaders() {
                    return Err(fallen(from.server, floor, reply.term(), "replied with"));
                }
                if reply.is_positive() && request.term() < floor {
                    return Err(Violation::new(
                        rule::OLD_TERM_REJECTED,
                        format!(
                            "S{}, already in term {floor}, rejects a request of term {}",
                            from.server,
                            request.term()
                        ),
                        format!("S{} accepted a request of term {}", from.server, request.term()),
                    ));
                }
                let binds = match (request, reply) {
                    (RaftRequest::Append(args), RaftReply::Append(reply)) => {
                        reply.success && cluster.binds(from.server, args)
                    }
                    _ => reply.grants_vote(),
                };
                if binds {
                    self.promise(from.server, request.term());
                }
                if reply.term() < floor {
                    let rule = match request {
                        RaftRequest::Vote(_) => rule::VOTE_REPLY_CARRIES_TERM,
                        RaftRequest::Append(_) => rule::REPLY_CARRIES_TERM,
                        RaftRequest::Snapshot(_) => rule::SNAPSHOT_REPLY_CARRIES_TERM,
                    };
                    return Err(Violation {
                        rule,
                        ..fallen(from.server, floor, reply.term(), "replied with")
                    });
                }
            }
            RaftEvent::State { of, term, .. } => {
                let before = std::mem::replace(self.stated.of(of), term);
                if term < before {
                    return Err(fallen(
                        of.server,
                        before,
                        term,
                        "reported through `get_state` that it is in",
                    ));
                }
                self.speak(of, term);
            }
            RaftEvent::Started { of, started, .. } => self.speak(of, started.term),
            _ => {}
        }
        Ok(())
    }

    fn floor(&self, of: Incarnation) -> Term {
        let promised = self.promised.get(of.server).copied().unwrap_or(0);
        promised.max(self.spoken.get(of).copied().unwrap_or(0))
    }

    fn promise(&mut self, server: ServerId, term: Term) {
        let promised = place_of(&mut self.promised, server);
        *promised = term.max(*promised);
    }

    fn speak(&mut self, incarnation: Incarnation, term: Term) {
        let spoken = self.spoken.of(incarnation);
        *spoken = term.max(*spoken);
    }
}

pub(super) fn fallen(server: ServerId, before: Term, after: Term, how: &str) -> Violation {
    Violation::new(
        rule::TERM_NEVER_FALLS,
        format!("S{server} stays in term {before} or moves to a higher term"),
        format!("S{server} {how} term {after}, although it had been in term {before}"),
    )
}
