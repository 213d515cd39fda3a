//! The term in which a script expects S0 to be, so that a report can say when S0 has left it on its own.

use std::cell::Cell;

use harness_core::node_of;
use labrpc::{Event, Leg, Observer, What};
use raft_types::Term;

use super::S0;
use crate::message::{RaftReply, RaftRequest};

/// Compares the terms in S0's messages with those that the script has set.
#[derive(Default)]
pub(super) struct ExpectedTerm(Cell<State>);

#[derive(Clone, Copy, Default)]
struct State {
    /// The highest term that a peer has sent, or in which the script has elected S0.
    expected: Term,
    /// The call number of the last request that a peer sent in that term.
    call: Option<u64>,
    /// True if the script has elected S0 in that term.
    is_leader: bool,
    /// A higher term that S0 has sent although it was leader, or in its reply to that request. Other elections do
    /// not count: a follower is right to start one whenever its scripted leader is silent.
    higher: Option<Term>,
}

impl ExpectedTerm {
    /// Records that the script has elected S0 in `term`.
    pub(super) fn elected(&self, term: Term) {
        self.0.set(State { expected: term, is_leader: true, ..State::default() });
    }

    /// The highest term that a peer has sent, or in which the script has elected S0.
    pub(super) fn highest_heard(&self) -> Term {
        self.0.get().expected
    }

    /// The term in which the script has elected S0, and a higher one that S0 has since entered on its own.
    pub(super) fn left_leadership(&self) -> Option<(Term, Term)> {
        let State { expected, is_leader, higher, .. } = self.0.get();
        if is_leader { Some((expected, higher?)) } else { None }
    }

    /// A sentence for the report, if S0 is in a higher term than the script expects.
    pub(super) fn note(&self) -> Option<String> {
        let State { expected, higher, .. } = self.0.get();
        Some(format!("S0 had moved on to term {}, while the test expected term {expected}.", higher?))
    }
}

impl State {
    fn peer_sent(&mut self, leg: Leg, call: u64, term: Term) {
        if leg == Leg::Request && term >= self.expected {
            let is_leader = self.is_leader && term == self.expected;
            *self = State { expected: term, call: Some(call), is_leader, higher: None };
        } else if term > self.expected.max(self.higher.unwrap_or(0)) {
            *self = State { expected: term, ..State::default() };
        }
    }

    fn server_sent(&mut self, call: u64, term: Term) {
        if term > self.expected && (self.is_leader || self.call == Some(call)) {
            self.higher = self.higher.max(Some(term));
        }
    }
}

impl Observer for ExpectedTerm {
    fn observe(&self, event: &Event<'_>) {
        let mut state = self.0.get();
        match event.what {
            What::Sent(message) => {
                let term = message.body.and_then(|body| match message.leg {
                    Leg::Request => RaftRequest::of(body).map(|request| request.term()),
                    Leg::Reply => RaftReply::of(body).map(|reply| reply.term()),
                });
                match term {
                    Some(term) if message.from.node == node_of(S0) => state.server_sent(message.call, term),
                    Some(term) => state.peer_sent(message.leg, message.call, term),
                    None => {}
                }
            }
            What::NodeCrashed { .. } => state = State { expected: state.expected, ..State::default() },
            _ => {}
        }
        self.0.set(state);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_is_ahead_only_if_it_rejects_the_current_leader() {
        let mut state = State::default();
        state.peer_sent(Leg::Request, 1, 5);
        state.server_sent(1, 5);
        // S0 times out, and then rejects a request that is stale on purpose.
        state.server_sent(2, 6);
        state.peer_sent(Leg::Request, 3, 4);
        state.server_sent(3, 6);
        assert_eq!(state.higher, None);
        state.peer_sent(Leg::Request, 4, 5);
        state.server_sent(4, 6);
        assert_eq!(state.higher, Some(6));
    }

    #[test]
    fn a_leader_is_ahead_until_a_peer_deposes_it() {
        let mut state = State { expected: 5, is_leader: true, ..State::default() };
        state.server_sent(1, 6);
        state.peer_sent(Leg::Reply, 1, 6);
        assert_eq!((state.expected, state.higher), (5, Some(6)));
        state.peer_sent(Leg::Reply, 2, 9);
        state.server_sent(3, 10);
        assert_eq!((state.expected, state.higher), (9, None));
    }
}
