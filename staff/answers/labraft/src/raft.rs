//! The model solution of stages 2A to 2D. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.

use std::time::Duration;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::Instant;
use labrpc::{rng, thread};

//@ 2b.6 adds
use crate::ConflictHint;
use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

//@ 2a.4 adds
/// A third of the shortest election timeout, so that a lost heartbeat causes no election.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

//@ 2a.2 adds
/// A new deadline for the election timer. It is random, so that split votes are rare (5.2).
fn election_deadline() -> Instant {
    Instant::now() + rng::duration(Duration::from_millis(300)..Duration::from_millis(600))
}

/// One Raft server.
pub struct Raft {
    /// This server's ID.
    me: ServerId,
    /// All servers; `peers[me]` is not used.
    peers: Vec<Peer>,
    /// Saves what must survive a crash. From 2C on.
    persister: Persister,
    /// Delivers committed commands to the service. From 2B on.
    apply: Sender<ApplyMsg>,
    /// All mutable state. Reports show its changes, because the mutex is watched.
    state: Mutex<State>,
    //@ 2b.2 adds
    /// Wakes the applier thread when `commit_index` advances.
    committed: Condvar,
}

/// Figure 2, "State".
#[derive(Debug)]
struct State {
    /// `current_term`, `voted_for` and `log`. From 2C on, persist each change before sending any message.
    persistent: PersistentState,
    /// This server's role in the current term (5.1).
    role: Role,
    /// The election deadline: when to start an election unless a leader resets it (5.2).
    election_due: Instant,
    //@ 2a.3 adds
    /// On a candidate: the votes that it has received in the current term, including its own.
    votes: usize,
    /// The highest index known to be committed. From 2B on.
    commit_index: Index,
    /// The highest index sent to `apply`. From 2B on.
    last_applied: Index,
    /// On a leader: for each server, the index of the next entry to send to it. From 2B on.
    next_index: Vec<Index>,
    /// On a leader: for each server, the highest index known to be stored there. From 2B on.
    match_index: Vec<Index>,
    //@ 2d.2 adds
    /// An installed snapshot that the service has not received yet. It ends at `last_included`.
    pending_snapshot: Option<Bytes>,
    //@ 2d.3 adds
    /// For each server, whether a snapshot is on its way there.
    snapshot_in_flight: Vec<bool>,
}

/// Figure 4.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

//@ 2c.2 adds
/// What an AppendEntries request did to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stored {
    /// Nothing, because the consistency check failed.
    Mismatch,
    /// Nothing, because the log already had all the entries.
    Unchanged,
    /// It appended or replaced entries.
    Changed,
}

#[labrpc::traced]
impl RaftServer for Raft {
    //@ 2a.1 adds
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        //@ 2d.1 adds
        let persistent = persister.load();
        //@ 2d.1 adds
        // The service restores the snapshot itself, and expects the entry after it.
        let restored = persistent.last_included.index;
        let state = State {
            //@ 2d.1 replaces: persistent: persister.load(),
            persistent,
            role: Role::Follower,
            //@ 2a.2 replaces: election_due: Instant::now(),
            election_due: election_deadline(),
            //@ 2a.3 adds
            votes: 0,
            //@ 2d.1 replaces: commit_index: 0,
            commit_index: restored,
            //@ 2d.1 replaces: last_applied: 0,
            last_applied: restored,
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
            //@ 2d.2 adds
            pending_snapshot: None,
            //@ 2d.3 adds
            snapshot_in_flight: vec![false; peers.len()],
        };
        let state = Mutex::watched(state);
        //@ 2b.2 replaces: let raft = Arc::new(Raft { me, peers, persister, apply, state });
        let raft = Arc::new(Raft { me, peers, persister, apply, state, committed: Condvar::new() });
        let timer = raft.clone();
        thread::spawn(move || timer.election_timer());
        //@ 2b.2 adds
        let applier = raft.clone();
        //@ 2b.2 adds
        thread::spawn(move || applier.apply_committed());
        raft
    }

    //@ 2a.1 adds
    fn get_state(&self) -> (Term, bool) {
        // Both are read in one critical section, so the role belongs to this term.
        let state = self.state.lock();
        (state.persistent.current_term, state.role == Role::Leader)
    }

    //@ 2b.1 adds
    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        // The lock is held throughout, so the server cannot be deposed after the check.
        let mut state = self.state.lock();
        if state.role != Role::Leader {
            return Err(NotLeader);
        }
        let term = state.persistent.current_term;
        state.persistent.log.push(Entry { term, command });
        let index = state.last_index();
        //@ 2c.2 adds
        // The leader's replica counts towards a majority only once it is durable.
        state.persist(&self.persister);

        //@ 2b.5 adds
        state.match_index[self.me] = index;
        //@ 2b.5 adds
        // A single server gets no replies, so it has to commit here.
        state.advance_commit_index();
        //@ 2b.5 adds
        self.committed.notify_all();
        //@ 2b.5 adds
        // Waiting for the next heartbeat would delay every command.
        for server in self.others() {
            state.send_entries(self, server);
        }
        Ok(EntryId { index, term })
    }

    //@ 2d.1 adds
    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut state = self.state.lock();
        // A newer snapshot may have replaced this entry since the service applied it.
        if index <= state.persistent.last_included.index {
            return;
        }
        let term = state.term_at(index).expect("an applied entry is in the log");
        state.compact(EntryId { index, term });
        // One atomic save: a crash between two would leave a gap, or an overlap.
        self.persister.save_with_snapshot(&state.persistent, snapshot);
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    //@ 2a.1 adds
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.state.lock();
        //@ 2c.1 replaces: state.observe_term(args.term);
        self.observe_and_persist(&mut state, args.term);
        let term = state.persistent.current_term;
        // The same candidate gets the vote again, because the first reply may have been lost.
        let is_free = state.persistent.voted_for.is_none_or(|voted| voted == args.candidate_id);
        //@ 2b.3 adds
        let last = EntryId { index: args.last_log_index, term: args.last_log_term };
        //@ 2b.3 replaces: let vote_granted = args.term == term && is_free;
        let vote_granted = args.term == term && is_free && state.is_up_to_date(last);
        if vote_granted {
            state.persistent.voted_for = Some(args.candidate_id);
            //@ 2c.1 adds
            // A server that forgot its vote in a crash could vote twice in this term.
            state.persist(&self.persister);
            //@ 2a.2 adds
            // Give the candidate time to win. A denial must not reset the timer, or a
            // candidate that cannot win would keep all others from starting an election.
            state.election_due = election_deadline();
        }
        RequestVoteReply { term, vote_granted }
    }

    //@ 2a.2 adds
    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut state = self.state.lock();
        //@ 2c.1 replaces: state.observe_term(args.term);
        self.observe_and_persist(&mut state, args.term);
        let term = state.persistent.current_term;
        if args.term < term {
            // The term in this reply makes the deposed leader step down.
            return AppendEntriesReply { term, success: false, conflict: None };
        }
        // A candidate has lost this election. Its vote stays: only a new term clears it.
        state.role = Role::Follower;
        state.election_due = election_deadline();

        //@ 2b.2 adds
        //@ 2b.4 removes: // For now, trust that the entries continue the log.
        //@ 2b.4 removes: state.persistent.log.extend(args.entries);
        //@ 2c.2 adds
        let stored = state.store(&args);
        //@ 2b.4 adds
        //@ 2c.2 replaces: if !state.store(&args) {
        if stored == Stored::Mismatch {
            //@ 2b.6 adds
            let conflict = Some(state.conflict_hint(args.prev_log_index));
            //@ 2b.6 replaces: return AppendEntriesReply { term, success: false, conflict: None };
            return AppendEntriesReply { term, success: false, conflict };
        }
        //@ 2c.2 adds
        // The reply promises that the entries are durable. Most heartbeats need no save.
        if stored == Stored::Changed {
            state.persist(&self.persister);
        }
        //@ 2b.4 adds
        // Entries beyond this request may be left over from a deposed leader.
        let matched = args.prev_log_index + args.entries.len();
        //@ 2b.2 adds
        // A delayed request may carry an older commit index.
        //@ 2b.4 replaces: state.commit_index = state.commit_index.max(args.leader_commit.min(state.last_index()));
        state.commit_index = state.commit_index.max(args.leader_commit.min(matched));
        //@ 2b.2 adds
        self.committed.notify_all();
        AppendEntriesReply { term, success: true, conflict: None }
    }

    //@ 2d.2 adds
    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut state = self.state.lock();
        self.observe_and_persist(&mut state, args.term);
        let term = state.persistent.current_term;
        if args.term < term {
            return InstallSnapshotReply { term };
        }
        state.role = Role::Follower;
        state.election_due = election_deadline();

        let last = EntryId { index: args.last_included_index, term: args.last_included_term };
        // A delayed snapshot contains nothing new, and would roll the service back.
        if last.index <= state.commit_index {
            return InstallSnapshotReply { term };
        }
        if state.matches(last.index, last.term) {
            // The leader may have counted the later entries towards a commit, so they stay.
            state.compact(last);
        } else {
            // Any later entries are left over from a deposed leader.
            state.persistent.log.clear();
            state.persistent.last_included = last;
        }
        self.persister.save_with_snapshot(&state.persistent, args.snapshot.clone());
        // Only the applier thread sends to the service, which keeps the messages in order.
        state.pending_snapshot = Some(args.snapshot);
        state.commit_index = last.index;
        self.committed.notify_all();
        InstallSnapshotReply { term }
    }
}

#[labrpc::traced]
impl Raft {
    //@ 2a.3 adds
    /// Starts an election on each timeout (5.2). Runs on its own thread for the lifetime of the server.
    fn election_timer(self: Arc<Self>) {
        loop {
            // The guard is a temporary, so the lock is free during the sleep.
            let due = self.state.lock().election_due;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            self.start_election();
        }
    }

    //@ 2a.3 adds
    /// Starts a new term as a candidate, and requests a vote from every other server (5.2).
    fn start_election(self: &Arc<Self>) {
        let mut state = self.state.lock();
        // The timer may have been reset during the sleep. Checking under the lock keeps a
        // heartbeat from slipping in between the check and the election.
        if Instant::now() < state.election_due {
            return;
        }
        // A leader resets its timer too, or the timer thread would spin.
        state.election_due = election_deadline();
        if state.role == Role::Leader {
            return;
        }
        state.role = Role::Candidate;
        state.persistent.current_term += 1;
        state.persistent.voted_for = Some(self.me);
        state.votes = 1;
        //@ 2c.1 adds
        state.persist(&self.persister);

        // Build the request now: by the time a thread runs, the term may have changed.
        let args = RequestVoteArgs {
            term: state.persistent.current_term,
            candidate_id: self.me,
            //@ 2b.3 replaces: last_log_index: 0,
            last_log_index: state.last_index(),
            //@ 2b.3 replaces: last_log_term: 0,
            last_log_term: state.last_term(),
        };
        // Each call has its own thread, so an unreachable server delays no other.
        for server in self.others() {
            let (raft, args) = (self.clone(), args.clone());
            thread::spawn(move || raft.call_request_vote(server, &args));
        }
        //@ 2a.4 adds
        // A single server gets no replies: its own vote is the majority.
        self.lead_if_elected(&mut state);
    }

    //@ 2a.3 adds
    /// Requests one server's vote, and counts it. Blocks, so the caller must not hold the lock.
    fn call_request_vote(self: &Arc<Self>, server: ServerId, args: &RequestVoteArgs) {
        let Some(reply) = self.peers[server].call(args) else { return };
        let mut state = self.state.lock();
        //@ 2c.1 replaces: state.observe_term(reply.term);
        self.observe_and_persist(&mut state, reply.term);
        // During the call, this server may have won, lost, or started another election.
        if reply.vote_granted && state.has_role(Role::Candidate, args.term) {
            state.votes += 1;
            self.lead_if_elected(&mut state);
        }
    }

    //@ 2a.3 adds
    /// On a candidate: becomes leader if more than half of all servers have voted for it (5.2).
    fn lead_if_elected(self: &Arc<Self>, state: &mut State) {
        if state.votes > self.peers.len() / 2 {
            // Only a candidate counts votes, so this happens at most once per term.
            state.role = Role::Leader;
            //@ 2b.5 adds
            // Other leaders may have changed any log since this server last led.
            state.next_index = vec![state.last_index() + 1; self.peers.len()];
            //@ 2b.5 adds
            state.match_index = vec![0; self.peers.len()];
            //@ 2a.4 adds
            let (raft, term) = (self.clone(), state.persistent.current_term);
            //@ 2a.4 adds
            thread::spawn(move || raft.send_heartbeats(term));
        }
    }

    //@ 2a.4 adds
    /// Sends heartbeats while this server is the leader of `term`, to prevent elections (5.2).
    fn send_heartbeats(self: Arc<Self>, term: Term) {
        loop {
            let state = self.state.lock();
            // The role alone is not enough: a later term as leader has its own thread.
            if !state.has_role(Role::Leader, term) {
                return;
            }
            for server in self.others() {
                //@ 2b.5 removes: let args = AppendEntriesArgs {
                //@ 2b.5 removes:     term,
                //@ 2b.5 removes:     leader_id: self.me,
                //@ 2b.5 removes:     prev_log_index: 0,
                //@ 2b.5 removes:     prev_log_term: 0,
                //@ 2b.5 removes:     entries: Vec::new(),
                //@ 2b.5 removes:     leader_commit: 0,
                //@ 2b.5 removes: };
                //@ 2b.5 removes: let raft = self.clone();
                //@ 2b.5 removes: thread::spawn(move || raft.call_append_entries(server, &args));
                //@ 2b.5 adds
                // A heartbeat also retransmits any entries that were lost.
                state.send_entries(&self, server);
            }
            drop(state);
            thread::sleep(HEARTBEAT_INTERVAL);
        }
    }

    //@ 2a.4 adds
    /// Sends one AppendEntries, and handles the reply. Blocks, so the caller must not hold the lock.
    fn call_append_entries(self: &Arc<Self>, server: ServerId, args: &AppendEntriesArgs) {
        let Some(reply) = self.peers[server].call(args) else { return };
        let mut state = self.state.lock();
        // A deposed leader may never hear from its successor, but a reply has the new term.
        //@ 2c.1 replaces: state.observe_term(reply.term);
        self.observe_and_persist(&mut state, reply.term);
        //@ 2b.5 adds
        // A reply from an earlier term is about entries that may have been replaced since.
        if !state.has_role(Role::Leader, args.term) {
            return;
        }
        //@ 2b.5 adds
        if reply.success {
            // The reply acknowledges what was sent, not what the log contains by now.
            state.record_match(server, args.prev_log_index + args.entries.len());
            state.advance_commit_index();
            self.committed.notify_all();
            //@ 2b.6 adds
            return;
        }
        //@ 2b.6 adds
        let probed = state.next_index[server];
        //@ 2b.6 adds
        state.back_up(server, args, &reply);
        //@ 2b.6 adds
        // One step per heartbeat would take seconds to repair a long conflict.
        if state.next_index[server] < probed {
            state.send_entries(self, server);
        }
    }

    //@ 2b.2 adds
    /// Sends committed commands to the service (5.3). Runs on its own thread for the lifetime of the server.
    fn apply_committed(self: Arc<Self>) {
        loop {
            let mut state = self.state.lock();
            while state.last_applied == state.commit_index {
                self.committed.wait(&mut state);
            }
            let messages = state.take_committed();
            // `send` blocks until the service receives, and the service may need the lock first.
            drop(state);
            for message in messages {
                if self.apply.send(message).is_err() {
                    return; // The service is gone.
                }
            }
        }
    }

    //@ 2d.3 adds
    /// Sends the snapshot to a server that needs an entry that has been compacted (7).
    fn send_snapshot(self: Arc<Self>, server: ServerId, term: Term) {
        let mut state = self.state.lock();
        // Snapshots are large, so at most one is in flight per follower.
        if !state.has_role(Role::Leader, term) || state.snapshot_in_flight[server] {
            return;
        }
        state.snapshot_in_flight[server] = true;
        // Under the lock, no newer snapshot can come between the index and the bytes.
        let last = state.persistent.last_included;
        let args = InstallSnapshotArgs {
            term,
            leader_id: self.me,
            last_included_index: last.index,
            last_included_term: last.term,
            snapshot: self.persister.snapshot(),
        };
        drop(state);

        let reply = self.peers[server].call(&args);
        let mut state = self.state.lock();
        state.snapshot_in_flight[server] = false;
        let Some(reply) = reply else { return };
        self.observe_and_persist(&mut state, reply.term);
        if state.has_role(Role::Leader, term) {
            // The follower has the snapshot that was sent, even if there is a newer one by now.
            state.record_match(server, last.index);
            state.send_entries(&self, server);
        }
    }

    //@ 2c.1 adds
    /// Calls `observe_term`, and saves a new term before another thread can act on it.
    fn observe_and_persist(&self, state: &mut State, term: Term) {
        let previous = state.persistent.current_term;
        state.observe_term(term);
        if state.persistent.current_term != previous {
            state.persist(&self.persister);
        }
    }

    //@ 2a.3 adds
    /// The IDs of all other servers.
    fn others(&self) -> Vec<ServerId> {
        (0..self.peers.len()).filter(|&server| server != self.me).collect()
    }
}

#[labrpc::traced]
impl State {
    //@ 2a.1 adds
    /// Adopts the term of a message if it is higher than this server's (5.1).
    fn observe_term(&mut self, term: Term) {
        // An equal term must not clear the vote, or this server could vote twice in it.
        if term > self.persistent.current_term {
            self.persistent.current_term = term;
            self.persistent.voted_for = None;
            self.role = Role::Follower;
        }
    }

    //@ 2a.3 adds
    /// True if this server is still in `term`, with this role. Ask whenever the lock has been released.
    fn has_role(&self, role: Role, term: Term) -> bool {
        self.role == role && self.persistent.current_term == term
    }

    //@ 2b.3 adds
    /// True if a candidate whose log ends with `last` is at least as up to date as this server (5.4.1).
    fn is_up_to_date(&self, last: EntryId) -> bool {
        // The term comes first: a long log may be full of entries that were never committed.
        (last.term, last.index) >= (self.last_term(), self.last_index())
    }

    //@ 2b.4 adds
    //@ 2c.2 replaces: /// Stores a leader's entries. Returns false if the log does not match right before them (5.3).
    /// Stores a leader's entries, if the log matches right before them (5.3).
    //@ 2c.2 replaces: fn store(&mut self, args: &AppendEntriesArgs) -> bool {
    fn store(&mut self, args: &AppendEntriesArgs) -> Stored {
        if !self.matches(args.prev_log_index, args.prev_log_term) {
            //@ 2c.2 replaces: return false;
            return Stored::Mismatch;
        }
        for (offset, entry) in args.entries.iter().enumerate() {
            let index = args.prev_log_index + 1 + offset;
            // Truncate only at a conflict. A delayed request says nothing about later
            // entries, which the leader may already have counted towards a commit.
            if !self.matches(index, entry.term) {
                self.persistent.log.truncate(self.position(index));
                self.persistent.log.extend_from_slice(&args.entries[offset..]);
                //@ 2c.2 replaces: break;
                return Stored::Changed;
            }
        }
        //@ 2c.2 replaces: true
        Stored::Unchanged
    }

    //@ 2b.2 adds
    /// Returns the next messages for the service, and marks exactly those as applied.
    fn take_committed(&mut self) -> Vec<ApplyMsg> {
        //@ 2d.2 adds
        // The snapshot comes first, because the entries that it covers are gone.
        if let Some(snapshot) = self.pending_snapshot.take() {
            let EntryId { index, term } = self.persistent.last_included;
            self.last_applied = index;
            return vec![ApplyMsg::Snapshot { index, term, snapshot }];
        }
        let mut messages = Vec::new();
        for index in self.last_applied + 1..=self.commit_index {
            let command = self.persistent.log[self.position(index)].command.clone();
            messages.push(ApplyMsg::Command { index, command });
        }
        self.last_applied = self.commit_index;
        messages
    }

    //@ 2b.5 adds
    /// On a leader: sends one AppendEntries to `server`, without waiting for the reply (5.3).
    fn send_entries(&self, raft: &Arc<Raft>, server: ServerId) {
        let term = self.persistent.current_term;
        let next = self.next_index[server];
        //@ 2d.1 adds
        //@ 2d.3 removes: // For now, a follower that needs a compacted entry gets nothing.
        //@ 2d.3 removes: if next <= self.persistent.last_included.index {
        //@ 2d.3 removes:     return;
        //@ 2d.3 removes: }
        //@ 2d.3 removes: let prev_log_index = next - 1;
        //@ 2d.3 removes: let entries = self.persistent.log[self.position(next)..].to_vec();
        //@ 2d.3 adds
        let (prev_log_index, entries) = if next > self.persistent.last_included.index {
            (next - 1, self.persistent.log[self.position(next)..].to_vec())
        } else {
            let raft = raft.clone();
            thread::spawn(move || raft.send_snapshot(server, term));
            // The transfer may be slow. Even a rejected heartbeat resets the follower's timer.
            (self.persistent.last_included.index, Vec::new())
        };
        let args = AppendEntriesArgs {
            term,
            leader_id: raft.me,
            prev_log_index,
            prev_log_term: self.term_at(prev_log_index).expect("the leader knows the preceding entry"),
            entries,
            leader_commit: self.commit_index,
        };
        // The caller holds the lock, so the call needs another thread.
        let raft = raft.clone();
        thread::spawn(move || raft.call_append_entries(server, &args));
    }

    //@ 2b.5 adds
    /// On a leader: records that the log of `server` matches up to `index`.
    fn record_match(&mut self, server: ServerId, index: Index) {
        // Replies can be reordered, so an older one must not lower the index.
        self.match_index[server] = self.match_index[server].max(index);
        self.next_index[server] = self.match_index[server] + 1;
    }

    //@ 2b.5 adds
    /// On a leader: commits what a majority has stored (5.3, 5.4.2).
    fn advance_commit_index(&mut self) {
        let mut indexes = self.match_index.clone();
        indexes.sort_unstable();
        // The servers from this position on are a majority, and all of them store this index.
        let index = indexes[(indexes.len() - 1) / 2];
        // An entry from an earlier term can be overwritten even if a majority has it (Figure 8).
        if index > self.commit_index && self.term_at(index) == Some(self.persistent.current_term) {
            self.commit_index = index;
        }
    }

    //@ 2b.6 adds
    /// On a leader: backtracks in the log of a server that rejected `args` (5.3).
    fn back_up(&mut self, server: ServerId, args: &AppendEntriesArgs, reply: &AppendEntriesReply) {
        // A rejection of any other position is stale: the leader has moved on since.
        if args.prev_log_index + 1 != self.next_index[server] {
            return;
        }
        let next = match reply.conflict {
            // Going back by one entry is always correct. A hint only saves round trips.
            None => args.prev_log_index,
            Some(ConflictHint { term: None, index }) => index,
            // If the leader has entries from the follower's term too, the logs match that far.
            Some(ConflictHint { term, index }) => {
                let shared = (index..args.prev_log_index).rfind(|&own| self.term_at(own) == term);
                shared.map_or(index, |last| last + 1)
            }
        };
        // The logs are known to match up to `match_index`.
        self.next_index[server] = next.max(self.match_index[server] + 1);
    }

    //@ 2b.6 adds
    /// Tells the leader where to retry after a mismatch at `index`. This is optional (end of 5.3).
    fn conflict_hint(&self, index: Index) -> ConflictHint {
        let Some(term) = self.term_at(index) else {
            return ConflictHint { term: None, index: self.last_index() + 1 };
        };
        let mut first = index;
        while first > 1 && self.term_at(first - 1) == Some(term) {
            first -= 1;
        }
        ConflictHint { term: Some(term), index: first }
    }

    //@ 2c.1 adds
    /// Saves what must survive a crash (Figure 2, "Persistent state"). From 2C on.
    fn persist(&self, persister: &Persister) {
        // The caller still holds the lock, so no other thread has seen the change yet.
        persister.save(&self.persistent);
    }

    //@ 2d.1 adds
    /// Discards the entries up to and including `last`, which must be in the log.
    fn compact(&mut self, last: EntryId) {
        self.persistent.log.drain(..=self.position(last.index));
        self.persistent.last_included = last;
    }

    //@ 2b.1 adds
    /// The index of the last entry; 0 if there has never been one.
    fn last_index(&self) -> Index {
        //@ 2d.1 replaces: self.persistent.log.len()
        self.persistent.last_included.index + self.persistent.log.len()
    }

    //@ 2b.3 adds
    /// The term of the last entry; 0 if there has never been one.
    fn last_term(&self) -> Term {
        //@ 2d.1 replaces: self.persistent.log.last().map_or(0, |entry| entry.term)
        self.persistent.log.last().map_or(self.persistent.last_included.term, |entry| entry.term)
    }

    //@ 2b.2 adds
    /// Converts an entry's index to its position in `log`.
    fn position(&self, index: Index) -> usize {
        //@ 2d.1 replaces: index - 1
        index - self.persistent.last_included.index - 1
    }

    //@ 2b.4 adds
    //@ 2d.1 replaces: /// The term of the entry at `index`; `None` if the log is too short.
    /// The term of the entry at `index`; `None` if the log is too short, or the term was discarded.
    fn term_at(&self, index: Index) -> Option<Term> {
        //@ 2d.1 removes: // Every log begins after an imaginary entry with index 0 and term 0.
        //@ 2d.1 removes: if index == 0 {
        //@ 2d.1 removes:     return Some(0);
        //@ 2d.1 removes: }
        //@ 2d.1 adds
        // Of the entries in the snapshot, only the last one's term is kept.
        let last = self.persistent.last_included;
        //@ 2d.1 adds
        if index <= last.index {
            return (index == last.index).then_some(last.term);
        }
        self.persistent.log.get(self.position(index)).map(|entry| entry.term)
    }

    //@ 2b.4 adds
    /// True if this server has the leader's entry with this index and term.
    fn matches(&self, index: Index, term: Term) -> bool {
        //@ 2d.1 removes: self.term_at(index) == Some(term)
        //@ 2d.1 adds
        // The snapshot covers only committed entries, which every later leader has too.
        index < self.persistent.last_included.index || self.term_at(index) == Some(term)
    }
}
