//! Raft with one big mutex and a few long-lived threads.
//!
//! The log is a `Vec` whose position 0 is a sentinel for the last entry of the snapshot. A ticker thread
//! starts elections and broadcasts heartbeats. Each follower has a replicator thread, which sleeps on its
//! own condition variable until the follower is behind. An applier thread, on another condition variable,
//! is the only one that sends to the service.

use std::time::Duration;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);
/// Several heartbeats long, so that a lost one does not cause an election.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(400);
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(800);
/// A call can fail at once; without a pause, a replicator would spin.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// One Raft server.
pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    state: Mutex<State>,
    /// Signalled on winning an election, since the first heartbeat is due at once.
    ticker_cond: Condvar,
    /// Signalled when `commit_index` grows.
    applier_cond: Condvar,
    /// One for each server; signalled when a leader has something to send.
    replicator_conds: Vec<Condvar>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Debug)]
struct State {
    current_term: Term,
    voted_for: Option<ServerId>,
    log: Log,
    /// The service's state as of the log's sentinel.
    snapshot: Bytes,
    role: Role,
    /// The votes received as a candidate in `current_term`.
    votes: usize,
    election_due: Instant,
    heartbeat_due: Instant,
    /// Never below `log.base`.
    commit_index: Index,
    /// The last index that the applier has taken. Below `log.base` while a snapshot awaits delivery.
    last_applied: Index,
    next_index: Vec<Index>,
    match_index: Vec<Index>,
}

/// `entries[0]` is a sentinel with index `base`, so the entry before any real one always has a term.
#[derive(Debug)]
struct Log {
    base: Index,
    entries: Vec<Entry>,
}

#[labrpc::traced]
impl Log {
    fn new(last_included: EntryId, rest: Vec<Entry>) -> Log {
        let mut entries = vec![Entry { term: last_included.term, command: Command(Bytes::default()) }];
        entries.extend(rest);
        Log { base: last_included.index, entries }
    }

    fn last_index(&self) -> Index {
        self.base + self.entries.len() - 1
    }

    fn term_at(&self, index: Index) -> Term {
        self.entries[index - self.base].term
    }

    fn id_at(&self, index: Index) -> EntryId {
        EntryId { index, term: self.term_at(index) }
    }

    fn last(&self) -> EntryId {
        self.id_at(self.last_index())
    }

    fn contains(&self, id: EntryId) -> bool {
        (self.base..=self.last_index()).contains(&id.index) && self.term_at(id.index) == id.term
    }

    fn after(&self, index: Index) -> &[Entry] {
        &self.entries[index - self.base + 1..]
    }

    /// Makes `id` the sentinel. The entries after it are valid only if the log has that very entry.
    fn compact(&mut self, id: EntryId) {
        let rest = if self.contains(id) { self.after(id.index).to_vec() } else { Vec::new() };
        *self = Log::new(id, rest);
    }

    /// Returns a hint for the leader if the log does not match at `prev`.
    fn conflict_at(&self, prev: EntryId) -> Option<ConflictHint> {
        // The snapshot is committed, so it matches the log of any current leader.
        if prev.index <= self.base || self.contains(prev) {
            return None;
        }
        if prev.index > self.last_index() {
            return Some(ConflictHint { term: None, index: self.last_index() + 1 });
        }
        let term = self.term_at(prev.index);
        let mut index = prev.index;
        while index > self.base + 1 && self.term_at(index - 1) == term {
            index -= 1;
        }
        Some(ConflictHint { term: Some(term), index })
    }

    /// Stores `entries` after `prev_index`, and returns true if the log changed.
    fn merge(&mut self, prev_index: Index, entries: Vec<Entry>) -> bool {
        let mut changed = false;
        for (offset, entry) in entries.into_iter().enumerate() {
            let index = prev_index + 1 + offset;
            // Only a real conflict truncates: a delayed request must not remove newer entries.
            if index <= self.base || self.contains(EntryId { index, term: entry.term }) {
                continue;
            }
            self.entries.truncate(index - self.base);
            self.entries.push(entry);
            changed = true;
        }
        changed
    }

    fn last_index_of_term(&self, term: Term) -> Option<Index> {
        self.entries.iter().rposition(|entry| entry.term == term).map(|position| self.base + position)
    }
}

#[labrpc::traced]
impl State {
    fn leads(&self, term: Term) -> bool {
        self.role == Role::Leader && self.current_term == term
    }

    fn needs_replication(&self, peer: ServerId) -> bool {
        self.role == Role::Leader && self.match_index[peer] < self.log.last_index()
    }

    fn persistent(&self) -> PersistentState {
        PersistentState {
            current_term: self.current_term,
            voted_for: self.voted_for,
            log: self.log.after(self.log.base).to_vec(),
            last_included: self.log.id_at(self.log.base),
        }
    }
}

#[labrpc::traced]
fn election_deadline() -> Instant {
    Instant::now() + rng::duration(ELECTION_TIMEOUT_MIN..ELECTION_TIMEOUT_MAX)
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let saved = persister.load();
        let servers = peers.len();
        let state = State {
            current_term: saved.current_term,
            voted_for: saved.voted_for,
            log: Log::new(saved.last_included, saved.log),
            snapshot: persister.snapshot(),
            role: Role::Follower,
            votes: 0,
            election_due: election_deadline(),
            heartbeat_due: Instant::now(),
            // The service restores the saved snapshot by itself.
            commit_index: saved.last_included.index,
            last_applied: saved.last_included.index,
            next_index: vec![1; servers],
            match_index: vec![0; servers],
        };
        let raft = Arc::new(Raft {
            me,
            peers,
            persister,
            state: Mutex::watched(state),
            ticker_cond: Condvar::new(),
            applier_cond: Condvar::new(),
            replicator_conds: (0..servers).map(|_| Condvar::new()).collect(),
        });

        for peer in raft.others() {
            let replicator = Arc::clone(&raft);
            thread::spawn(move || replicator.replicator(peer));
        }
        let ticker = Arc::clone(&raft);
        thread::spawn(move || ticker.ticker());
        let applier = Arc::clone(&raft);
        thread::spawn(move || applier.applier(apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let state = self.state.lock();
        (state.current_term, state.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut state = self.state.lock();
        if state.role != Role::Leader {
            return Err(NotLeader);
        }
        let term = state.current_term;
        state.log.entries.push(Entry { term, command });
        self.persist(&state);
        // A single server gets no replies that would commit the entry.
        self.advance_commit_index(&mut state);
        self.wake_replicators();
        Ok(state.log.last())
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut state = self.state.lock();
        // A leader's snapshot may have overtaken the service's.
        if index <= state.log.base || index > state.commit_index {
            return;
        }
        let id = state.log.id_at(index);
        self.save_snapshot(&mut state, id, snapshot);
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.state.lock();
        self.observe_term(&mut state, args.term);
        let last = state.log.last();
        let up_to_date = (args.last_log_term, args.last_log_index) >= (last.term, last.index);
        let can_vote = state.voted_for.is_none() || state.voted_for == Some(args.candidate_id);
        let vote_granted = args.term == state.current_term && can_vote && up_to_date;
        if vote_granted {
            state.voted_for = Some(args.candidate_id);
            self.persist(&state);
            state.election_due = election_deadline();
        }
        RequestVoteReply { term: state.current_term, vote_granted }
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut state = self.state.lock();
        if !self.accept_leader(&mut state, args.term) {
            return AppendEntriesReply { term: state.current_term, success: false, conflict: None };
        }
        let prev = EntryId { index: args.prev_log_index, term: args.prev_log_term };
        let conflict = state.log.conflict_at(prev);
        if conflict.is_some() {
            return AppendEntriesReply { term: state.current_term, success: false, conflict };
        }

        // Entries beyond this request may still differ from the leader's.
        let committed = args.leader_commit.min(prev.index + args.entries.len());
        if state.log.merge(prev.index, args.entries) {
            self.persist(&state);
        }
        self.commit(&mut state, committed);
        AppendEntriesReply { term: state.current_term, success: true, conflict: None }
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut state = self.state.lock();
        let id = EntryId { index: args.last_included_index, term: args.last_included_term };
        // A snapshot of what is already committed here could only move the service backwards.
        if self.accept_leader(&mut state, args.term) && id.index > state.commit_index {
            self.save_snapshot(&mut state, id, args.snapshot);
            self.commit(&mut state, id.index);
        }
        InstallSnapshotReply { term: state.current_term }
    }
}

// Helpers for all roles. Those that take a `State` run under the lock.
#[labrpc::traced]
impl Raft {
    fn others(&self) -> Vec<ServerId> {
        (0..self.peers.len()).filter(|&peer| peer != self.me).collect()
    }

    fn majority(&self) -> usize {
        self.peers.len() / 2 + 1
    }

    fn persist(&self, state: &State) {
        self.persister.save(&state.persistent());
    }

    fn save_snapshot(&self, state: &mut State, id: EntryId, snapshot: Bytes) {
        state.log.compact(id);
        state.snapshot = snapshot.clone();
        self.persister.save_with_snapshot(&state.persistent(), snapshot);
    }

    /// Becomes a follower if `term` is newer.
    fn observe_term(&self, state: &mut State, term: Term) {
        if term <= state.current_term {
            return;
        }
        // A leader's deadline is long past. Others keep theirs, so that a stale candidate cannot delay them.
        if state.role == Role::Leader {
            state.election_due = election_deadline();
        }
        state.role = Role::Follower;
        state.current_term = term;
        state.voted_for = None;
        self.persist(state);
    }

    /// Follows the leader of `term`. Returns false if that term is over.
    fn accept_leader(&self, state: &mut State, term: Term) -> bool {
        if term < state.current_term {
            return false;
        }
        self.observe_term(state, term);
        state.role = Role::Follower;
        state.election_due = election_deadline();
        true
    }

    fn commit(&self, state: &mut State, index: Index) {
        if index > state.commit_index {
            state.commit_index = index;
            self.applier_cond.notify_one();
        }
    }

    fn applier(&self, apply: Sender<ApplyMsg>) {
        loop {
            // A send blocks while the service calls `snapshot`, so it happens outside the lock.
            for message in self.wait_for_committed() {
                if apply.send(message).is_err() {
                    return;
                }
            }
        }
    }

    /// Blocks until there is something to apply, and returns it in order.
    fn wait_for_committed(&self) -> Vec<ApplyMsg> {
        let mut state = self.state.lock();
        while state.last_applied >= state.commit_index {
            self.applier_cond.wait(&mut state);
        }
        let applied = state.last_applied;
        let base = state.log.base;
        if applied < base {
            state.last_applied = base;
            let term = state.log.term_at(base);
            return vec![ApplyMsg::Snapshot { index: base, term, snapshot: state.snapshot.clone() }];
        }
        let committed = state.commit_index;
        state.last_applied = committed;
        (applied + 1..=committed)
            .zip(state.log.after(applied))
            .map(|(index, entry)| ApplyMsg::Command { index, command: entry.command.clone() })
            .collect()
    }
}

// Timers and elections.
#[labrpc::traced]
impl Raft {
    fn ticker(self: &Arc<Self>) {
        let mut state = self.state.lock();
        loop {
            let is_leader = state.role == Role::Leader;
            let due = if is_leader { state.heartbeat_due } else { state.election_due };
            if Instant::now() < due {
                self.ticker_cond.wait_until(&mut state, due);
            } else if is_leader {
                self.broadcast_heartbeat();
                state.heartbeat_due = Instant::now() + HEARTBEAT_INTERVAL;
            } else {
                self.start_election(&mut state);
            }
        }
    }

    fn start_election(self: &Arc<Self>, state: &mut State) {
        state.role = Role::Candidate;
        state.current_term += 1;
        state.voted_for = Some(self.me);
        state.votes = 0;
        self.persist(state);
        state.election_due = election_deadline();
        // In a single-server cluster, its own vote already wins.
        self.count_vote(state);

        let last = state.log.last();
        for peer in self.others() {
            let raft = Arc::clone(self);
            let args = RequestVoteArgs {
                term: state.current_term,
                candidate_id: self.me,
                last_log_index: last.index,
                last_log_term: last.term,
            };
            thread::spawn(move || raft.ask_for_vote(peer, args));
        }
    }

    fn ask_for_vote(&self, peer: ServerId, args: RequestVoteArgs) {
        let Some(reply) = self.peers[peer].call(&args) else {
            return;
        };
        let mut state = self.state.lock();
        self.observe_term(&mut state, reply.term);
        if reply.vote_granted && state.role == Role::Candidate && state.current_term == args.term {
            self.count_vote(&mut state);
        }
    }

    fn count_vote(&self, state: &mut State) {
        state.votes += 1;
        if state.votes < self.majority() {
            return;
        }
        let next = state.log.last_index() + 1;
        state.role = Role::Leader;
        state.next_index.fill(next);
        state.match_index.fill(0);
        state.heartbeat_due = Instant::now();
        self.ticker_cond.notify_one();
    }
}

// Replication.
#[labrpc::traced]
impl Raft {
    fn wake_replicators(&self) {
        for peer in self.others() {
            self.replicator_conds[peer].notify_one();
        }
    }

    /// Each heartbeat has its own thread, because a replicator can be stuck in a call for seconds. It also
    /// carries what the follower lacks, which makes up for that call.
    fn broadcast_heartbeat(self: &Arc<Self>) {
        for peer in self.others() {
            let raft = Arc::clone(self);
            thread::spawn(move || raft.replicate_once(peer));
        }
    }

    /// Has one call open at a time, so commands that arrive meanwhile share the next request.
    fn replicator(&self, peer: ServerId) {
        loop {
            let mut state = self.state.lock();
            while !state.needs_replication(peer) {
                self.replicator_conds[peer].wait(&mut state);
            }
            drop(state);
            if !self.replicate_once(peer) {
                thread::sleep(RETRY_PAUSE);
            }
        }
    }

    /// Sends `peer` one request and handles the reply. Returns false if the call failed.
    fn replicate_once(&self, peer: ServerId) -> bool {
        let state = self.state.lock();
        if state.role != Role::Leader {
            return true;
        }
        let prev_log_index = state.next_index[peer] - 1;
        if prev_log_index < state.log.base {
            let args = InstallSnapshotArgs {
                term: state.current_term,
                leader_id: self.me,
                last_included_index: state.log.base,
                last_included_term: state.log.term_at(state.log.base),
                snapshot: state.snapshot.clone(),
            };
            drop(state);
            return self.send_snapshot(peer, args);
        }
        let args = AppendEntriesArgs {
            term: state.current_term,
            leader_id: self.me,
            prev_log_index,
            prev_log_term: state.log.term_at(prev_log_index),
            entries: state.log.after(prev_log_index).to_vec(),
            leader_commit: state.commit_index,
        };
        drop(state);
        self.send_entries(peer, args)
    }

    fn send_snapshot(&self, peer: ServerId, args: InstallSnapshotArgs) -> bool {
        let Some(reply) = self.peers[peer].call(&args) else {
            return false;
        };
        let mut state = self.state.lock();
        self.observe_term(&mut state, reply.term);
        if state.leads(args.term) {
            self.record_match(&mut state, peer, args.last_included_index);
        }
        true
    }

    fn send_entries(&self, peer: ServerId, args: AppendEntriesArgs) -> bool {
        let Some(reply) = self.peers[peer].call(&args) else {
            return false;
        };
        let mut state = self.state.lock();
        self.observe_term(&mut state, reply.term);
        if !state.leads(args.term) {
            return true;
        }
        if reply.success {
            self.record_match(&mut state, peer, args.prev_log_index + args.entries.len());
        } else if state.next_index[peer] == args.prev_log_index + 1 {
            // Otherwise another reply has moved `next_index`, and this rejection is out of date.
            self.back_up(&mut state, peer, reply.conflict);
        }
        true
    }

    /// Skips a whole term of the follower's log for each rejection.
    fn back_up(&self, state: &mut State, peer: ServerId, conflict: Option<ConflictHint>) {
        let rejected = state.next_index[peer] - 1;
        let next = match conflict {
            Some(hint) => {
                let shared = hint.term.and_then(|term| state.log.last_index_of_term(term));
                shared.map_or(hint.index, |index| index + 1)
            }
            None => rejected,
        };
        let lowest = state.match_index[peer] + 1;
        state.next_index[peer] = next.min(rejected).max(lowest);
        // After a rejected heartbeat, the replicator may still be asleep.
        self.replicator_conds[peer].notify_one();
    }

    fn record_match(&self, state: &mut State, peer: ServerId, index: Index) {
        // Replies can arrive out of order, so neither index moves back.
        state.match_index[peer] = state.match_index[peer].max(index);
        state.next_index[peer] = state.next_index[peer].max(index + 1);
        self.advance_commit_index(state);
    }

    fn advance_commit_index(&self, state: &mut State) {
        let mut stored = state.match_index.clone();
        stored[self.me] = state.log.last_index();
        stored.sort_unstable();
        let index = stored[stored.len() - self.majority()];
        // Counting replicas is safe only for an entry of this term (Figure 8).
        if index > state.commit_index && state.log.term_at(index) == state.current_term {
            self.commit(state, index);
        }
    }
}
