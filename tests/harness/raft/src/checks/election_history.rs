//! The elections of a run, inferred from its messages.
//!
//! The harness does not know a student's timeouts, so it measures a cluster's progress by whether servers start
//! elections and whether any of them wins.

use std::time::Duration;

use raft_types::{ServerId, Term};

use super::dense_maps::{Recent, place_of};
use super::raft_event::RaftEvent;
use crate::message::RaftRequest;

/// The candidates and leaders of a run.
#[derive(Debug, Default)]
pub(crate) struct ElectionHistory {
    /// When each server first requested votes in each term.
    stood: Recent<(Term, ServerId), Duration>,
    /// When each server last requested votes or acted as leader.
    last_sign: Vec<Duration>,
    /// The highest term in which a leader sent a message.
    pub(crate) last_led: Term,
    /// The leader of that term.
    pub(crate) leader: Option<ServerId>,
    /// When any server last sent a request as leader.
    pub(crate) led_at: Duration,
}

impl ElectionHistory {
    #[inline]
    pub(crate) fn on_event(&mut self, at: Duration, seen: &RaftEvent<'_>) {
        let RaftEvent::RequestLeft { from, request, .. } = *seen else { return };
        *place_of(&mut self.last_sign, from.server) = at;
        match request {
            RaftRequest::Vote(args) => {
                self.stood.get_or_insert_with((args.term, from.server), || at);
            }
            _ => {
                self.led_at = at;
                if request.term() > self.last_led {
                    self.last_led = request.term();
                    self.leader = Some(from.server);
                }
            }
        }
    }

    /// The terms, higher than the last leader's, in which one of `servers` started an election after `start`.
    pub(crate) fn failed_since(&self, start: Duration, servers: &[ServerId]) -> Vec<Term> {
        let in_vain = |&((term, server), at): &((Term, ServerId), Duration)| {
            (term > self.last_led && at >= start && servers.contains(&server)).then_some(term)
        };
        let mut terms: Vec<Term> = self.stood.iter().filter_map(in_vain).collect();
        terms.dedup();
        terms
    }

    /// When one of `servers` last requested votes or acted as leader.
    pub(crate) fn last_sign_of(&self, servers: &[ServerId]) -> Duration {
        servers.iter().filter_map(|server| self.last_sign.get(*server)).max().copied().unwrap_or_default()
    }

    /// The time, server and term of the first election that any of `servers` started after `start`.
    pub(crate) fn election_after(
        &self,
        start: Duration,
        servers: &[ServerId],
    ) -> Option<(Duration, ServerId, Term)> {
        let after = self.stood.iter().filter(|((_, server), at)| *at > start && servers.contains(server));
        after.map(|&((term, server), at)| (at, server, term)).min()
    }
}
