//! Leader election (5.2, 5.4.1): the timer, the candidate, and the voter.

use std::ops::Range;
use std::time::Duration;

use labrpc::sync::Arc;
use labrpc::time::Instant;
use labrpc::{rng, thread};

use super::{Raft, Role, State, StateGuard, spawn};
use crate::{RequestVoteArgs, RequestVoteReply, ServerId};

/// How long a server waits for a leader before it starts an election. Even the shortest timeout survives a
/// lost heartbeat, and the range is wide enough that one server usually wins before the next one times out.
pub(super) const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(300)..Duration::from_millis(600);

/// Picks a new random election deadline. If the timeouts were fixed, servers that split a vote once could
/// split it every time.
#[labrpc::traced]
pub(super) fn draw_election_due() -> Instant {
    Instant::now() + rng::duration(ELECTION_TIMEOUT)
}

#[labrpc::traced]
impl Raft {
    /// Starts an election on each timeout, unless this server is the leader. Runs for the lifetime of the server.
    pub(super) fn election_timer(self: Arc<Self>) {
        loop {
            let election_due = self.state.lock().election_due;
            thread::sleep(election_due - Instant::now());
            let mut state = self.state.lock();
            // A leader may have reset the timer in the meantime.
            if state.election_due <= Instant::now() {
                state.election_due = draw_election_due();
                if state.role != Role::Leader && state.configuration().contains(self.me) {
                    self.start_election(state);
                }
            }
        }
    }

    /// Starts a new term as a candidate, and requests a vote from every other voter.
    fn start_election(self: &Arc<Self>, mut state: StateGuard<'_>) {
        state.become_candidate(self.me);
        let args = RequestVoteArgs {
            term: state.persistent.current_term,
            candidate_id: self.me,
            last_log_index: state.persistent.last_index(),
            last_log_term: state.persistent.last_term(),
        };
        let others = state.configuration().without(self.me);
        self.count_vote(&mut state, self.me);
        // This persists the new term and the candidate's own vote before any request is sent.
        drop(state);
        for voter in others.voters() {
            let (raft, args) = (self.clone(), args.clone());
            spawn("vote request", move || raft.ask_for_vote(voter, &args));
        }
    }

    fn ask_for_vote(self: &Arc<Self>, voter: ServerId, args: &RequestVoteArgs) {
        let Some(reply) = self.peers[voter].call(args) else { return };
        self.observe_reply(reply.term);
        if !reply.vote_granted {
            return;
        }
        // A vote counts only in the term that it was requested for.
        let Some(mut state) = self.lock_in_term(args.term, Role::Candidate) else { return };
        self.count_vote(&mut state, voter);
    }

    /// Counts a vote for this candidate, which wins the election once it has a majority.
    fn count_vote(self: &Arc<Self>, state: &mut State, voter: ServerId) {
        state.votes[voter] = true;
        if state.has_majority() {
            state.become_leader(self.me);
            let (raft, term) = (self.clone(), state.persistent.current_term);
            spawn("leader", move || raft.replicate(term));
        }
    }
}

#[labrpc::traced]
impl State {
    /// Handles RequestVote as its receiver (Figure 2).
    pub(super) fn request_vote(&mut self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.observe_term(args.term);
        let State { persistent, .. } = self;
        let current_term = persistent.current_term;
        let may_vote = persistent.voted_for.is_none_or(|candidate| candidate == args.candidate_id);
        // A candidate whose log is less up to date than this one may lack committed entries (5.4.1).
        let ours = (persistent.last_term(), persistent.last_index());
        let is_up_to_date = (args.last_log_term, args.last_log_index) >= ours;
        let vote_granted = args.term == current_term && may_vote && is_up_to_date;
        if vote_granted {
            assert!(self.role == Role::Follower, "candidates and leaders have voted for themselves");
            self.persistent.voted_for = Some(args.candidate_id);
            // Gives the candidate time to win.
            self.election_due = draw_election_due();
        }
        RequestVoteReply { term: current_term, vote_granted }
    }

    /// Begins a new term with a vote for this server.
    fn become_candidate(&mut self, me: ServerId) {
        assert!(self.role != Role::Leader, "only a higher term deposes a leader");
        self.persistent.current_term += 1;
        self.persistent.voted_for = Some(me);
        self.votes.fill(false);
        self.role = Role::Candidate;
    }

    fn become_leader(&mut self, me: ServerId) {
        assert!(self.role == Role::Candidate, "only a candidate wins an election");
        assert!(self.persistent.voted_for == Some(me), "a candidate votes for itself");
        let last_index = self.persistent.last_index();
        self.next_index.fill(last_index + 1);
        self.match_index.fill(0);
        self.match_index[me] = last_index;
        self.role = Role::Leader;
        self.membership.note_election();
    }

    /// True if more than half of the voters, up or down, have voted for this one. No other candidate can
    /// have a majority in the same term, because each server votes once.
    fn has_majority(&self) -> bool {
        self.is_majority(|voter| self.votes[voter])
    }
}
