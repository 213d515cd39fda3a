//! S0's elections: waiting for one, letting S0 win it, and outbidding one that a script did not plan.

use std::time::Duration;

use harness_core::limits::{POLL_INTERVAL, SILENCE_MAX};
use harness_core::rule;
use raft_types::{AppendEntriesArgs, AppendEntriesReply, RequestVoteArgs, ServerId, Term};

use super::{Arrived, STANDS_WITHIN, Script};
use crate::message::RaftRequest;

/// How often a scripted leader moves to a higher term for one request. A correct server forces one such move per
/// stall at most.
const OUTBIDS_MAX: usize = 10;

impl Script {
    /// Sends AppendEntries from `peer`, which remains leader even if S0 has started an election: `peer` then wins a
    /// higher term, and resends the request in that term. The reply carries the term in which S0 handled the request.
    ///
    /// Use this after a stall or a silence, either of which may make a correct server time out. S0's log must not be
    /// more up to date than that of `peer`.
    pub fn append_as_leader(&self, peer: ServerId, mut args: AppendEntriesArgs) -> AppendEntriesReply {
        for _ in 0..OUTBIDS_MAX {
            let reply = self.append_entries(peer, args.clone());
            if reply.term <= args.term {
                return AppendEntriesReply { term: args.term, ..reply };
            }
            args.term = reply.term.saturating_add(10);
        }
        self.append_entries(peer, args)
    }

    /// Waits until S0 starts an election in a term above `after`. Returns the first vote request to arrive, with its
    /// arrival time. Requests from lower terms may arrive late if a thread was slow to send them. Fails the run if S0
    /// does not start an election within ten seconds.
    pub fn wait_for_candidate(&mut self, after: Term) -> (Duration, RequestVoteArgs) {
        let is_candidacy = |arrived: &Arrived| arrived.is_candidacy_after(after);
        let mut stood = self.next_request(STANDS_WITHIN, is_candidacy);
        if stood.is_none()
            && let Some(term) = self.claimed_leadership()
        {
            self.check_may_lead(term);
            // A leader need not request votes.
            self.depose();
            stood = self.next_request(STANDS_WITHIN, is_candidacy);
        }
        match stood {
            Some(Arrived { at, request: RaftRequest::Vote(args), .. }) => (at, args),
            _ => self.fail(
                rule::STANDS_WITHOUT_LEADER,
                format_args!("S0 requests votes within {:.1} s", STANDS_WITHIN.as_secs_f64()),
                match self.last_candidacy() {
                    None if after == 0 => {
                        "S0 did not request votes, although it heard from no leader".to_string()
                    }
                    Some(0) if after == 0 => {
                        "S0 requested votes only in term 0, instead of starting a new term".to_string()
                    }
                    last => {
                        let term = after.max(last.unwrap_or(0));
                        format!("S0 requested no votes after term {term}, although it heard from no leader")
                    }
                },
            ),
        }
    }

    /// The highest term in which a peer has received a vote request from S0.
    fn last_candidacy(&self) -> Option<Term> {
        let peers = self.peers.lock();
        let candidacies =
            peers.arrived.iter().filter(|arrived| matches!(arrived.request, RaftRequest::Vote(_)));
        candidacies.map(|arrived| arrived.request.term()).max()
    }

    /// Elects S0 with the votes of all peers, and returns its term. Fails the run if S0 does not become leader.
    pub fn elect(&mut self) -> Term {
        self.elect_after(0)
    }

    /// Waits until S0, the only server, has won an election by its own vote.
    pub fn elect_alone(&self) {
        self.context.setup(|| self.win_alone());
    }

    fn win_alone(&self) {
        let mut state = (0, false);
        let is_leader = self.wait_until(SILENCE_MAX, POLL_INTERVAL, || {
            state = self.get_state();
            state.1
        });
        let seen = match state.0 {
            0 => "S0, the only server, has not started an election".into(),
            term => format!("S0, the only server, has reached term {term} without becoming leader"),
        };
        let expected = format!("S0 becomes leader within {} s, by its own vote", SILENCE_MAX.as_secs());
        self.expect(rule::SINGLE_SERVER_WINS, expected, is_leader, seen);
    }

    /// Like [`Script::elect`], but in a term above `after`.
    pub fn elect_after(&mut self, after: Term) -> Term {
        self.context.clone().setup(|| self.win_election(after))
    }

    fn win_election(&mut self, after: Term) -> Term {
        self.grant_votes();
        self.forget();
        let (_, args) = self.wait_for_candidate(after);
        let wanted = |arrived: &Arrived| arrived.request.is_leaders() && arrived.request.term() > after;
        match self.next_request(STANDS_WITHIN, wanted) {
            Some(arrived) => {
                // The test may be waiting for this very request.
                self.read -= 1;
                self.expected_term.elected(arrived.request.term());
                self.stalled_when_elected = self.stalled_time();
                arrived.request.term()
            }
            None => self.fail(
                rule::WINNER_SPEAKS,
                "S0 becomes leader once it has a majority, and sends AppendEntries",
                format_args!("S0 received {}, but sent no AppendEntries", self.describe_votes(args.term..)),
            ),
        }
    }
}
