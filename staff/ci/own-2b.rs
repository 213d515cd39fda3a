//! A learner's Raft at the end of 2B, for `staff/ci/apply`. Unlike the model solution, it has a replication thread for each
//! follower, and keeps a candidate's votes in its role.

use std::collections::HashSet;
use std::time::Duration;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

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
    /// Wakes the replicators and the applier.
    wake: Condvar,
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
    /// The highest index known to be committed. From 2B on.
    commit_index: Index,
    /// The highest index sent to `apply`. From 2B on.
    last_applied: Index,
    /// On a leader: for each server, the index of the next entry to send to it. From 2B on.
    next_index: Vec<Index>,
    /// On a leader: for each server, the highest index known to be stored there. From 2B on.
    match_index: Vec<Index>,
}

/// Figure 4.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    Candidate { votes: HashSet<ServerId> },
    Leader,
}

fn timeout() -> Instant {
    Instant::now() + rng::duration(Duration::from_millis(300)..Duration::from_millis(600))
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let state = State {
            persistent: persister.load(),
            role: Role::Follower,
            election_due: timeout(),
            commit_index: 0,
            last_applied: 0,
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
        };
        let raft = Arc::new(Raft { me, peers, persister, apply, state: Mutex::watched(state), wake: Condvar::new() });
        let timer = raft.clone();
        thread::spawn(move || timer.election_timer());
        let applier = raft.clone();
        thread::spawn(move || applier.apply_committed());
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let st = self.state.lock();
        (st.persistent.current_term, st.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut st = self.state.lock();
        if st.role != Role::Leader { return Err(NotLeader); }
        let term = st.persistent.current_term;
        st.persistent.log.push(Entry { term, command });
        st.advance_commit_index();
        self.wake.notify_all();
        Ok(EntryId { index: st.last(), term })
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        todo!("2D: discard the log up to `index`, and save the rest together with the snapshot")
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut st = self.state.lock();
        st.observe_term(args.term);
        let free = args.term == st.persistent.current_term && st.persistent.voted_for.is_none_or(|v| v == args.candidate_id) && st.is_up_to_date(EntryId { index: args.last_log_index, term: args.last_log_term });
        if free {
            st.persistent.voted_for = Some(args.candidate_id);
            st.election_due = timeout();
        }
        dbg!(&st.persistent.voted_for);
        RequestVoteReply { term: st.persistent.current_term, vote_granted: free }
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut st = self.state.lock();
        st.observe_term(args.term);
        let term = st.persistent.current_term;
        if args.term < term {
            return AppendEntriesReply { term, success: false, conflict: None };
        }
        st.role = Role::Follower;
        st.election_due = timeout();
        let success = st.store(&args);
        self.wake.notify_all();
        AppendEntriesReply { term, success, conflict: None }
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        todo!("2D: replace the log with the snapshot, unless this server is ahead of it")
    }
}

#[labrpc::traced]
impl Raft {
    /// Starts an election on each timeout (5.2). Runs on its own thread for the lifetime of the server.
    fn election_timer(self: Arc<Self>) {
        loop {
            thread::sleep(Duration::from_millis(10));
            let st = self.state.lock();
            if st.role != Role::Leader && Instant::now() >= st.election_due {
                drop(st);
                self.start_election();
            }
        }
    }

    /// Starts a new term as a candidate, and requests a vote from every other server (5.2).
    fn start_election(self: &Arc<Self>) {
        let mut st = self.state.lock();
        st.persistent.current_term += 1;
        st.persistent.voted_for = Some(self.me);
        st.role = Role::Candidate { votes: HashSet::from([self.me]) };
        st.election_due = timeout();
        if self.peers.len() == 1 {
            st.role = Role::Leader;
            return;
        }
        let args = RequestVoteArgs { term: st.persistent.current_term, candidate_id: self.me, last_log_index: st.last(), last_log_term: st.term_at(st.last()) };
        for p in 0..self.peers.len() {
            if p == self.me { continue; }
            let (rf, args) = (self.clone(), args.clone());
            thread::spawn(move || {
                let Some(reply) = rf.peers[p].call(&args) else { return };
                let mut st = rf.state.lock();
                st.observe_term(reply.term);
                if st.persistent.current_term != args.term { return; }
                if let Role::Candidate { votes } = &mut st.role {
                    if reply.vote_granted {
                        votes.insert(p);
                    }
                    if votes.len() > rf.peers.len() / 2 {
                        st.role = Role::Leader;
                        st.next_index = vec![st.last() + 1; rf.peers.len()];
                        st.match_index = vec![0; rf.peers.len()];
                        for p in (0..rf.peers.len()).filter(|p| *p != rf.me) {
                            let (rf, term) = (rf.clone(), st.persistent.current_term);
                            thread::spawn(move || rf.replicator(p, term));
                        }
                    }
                }
            });
        }
    }

    /// One per follower and term.
    fn replicator(self: Arc<Self>, p: ServerId, term: Term) {
        let mut st = self.state.lock();
        while st.role == Role::Leader && st.persistent.current_term == term {
            let (next, last) = (st.next_index[p], st.last());
            let args = AppendEntriesArgs { term, leader_id: self.me, prev_log_index: next - 1, prev_log_term: st.term_at(next - 1), entries: st.persistent.log[next - 1..].to_vec(), leader_commit: st.commit_index };
            let rf = self.clone();
            thread::spawn(move || {
                let Some(reply) = rf.peers[p].call(&args) else { return };
                let mut st = rf.state.lock();
                st.observe_term(reply.term);
                if st.persistent.current_term != term { return; }
                if reply.success {
                    st.match_index[p] = args.prev_log_index + args.entries.len();
                    st.next_index[p] = st.match_index[p] + 1;
                    st.advance_commit_index();
                } else if args.prev_log_index + 1 == st.next_index[p] {
                    st.next_index[p] = (st.next_index[p] - 1).max(st.match_index[p] + 1);
                }
                rf.wake.notify_all();
            });
            let due = Instant::now() + Duration::from_millis(100);
            while Instant::now() < due && st.last() == last && st.next_index[p] >= next {
                self.wake.wait_until(&mut st, due);
            }
        }
    }

    /// Sends committed commands to the service (5.3). Runs on its own thread for the lifetime of the server.
    fn apply_committed(self: Arc<Self>) {
        loop {
            let mut st = self.state.lock();
            while st.last_applied >= st.commit_index { self.wake.wait(&mut st); }
            st.last_applied += 1;
            let index = st.last_applied;
            let command = st.persistent.log[index - 1].command.clone();
            drop(st);
            if self.apply.send(ApplyMsg::Command { index, command }).is_err() { return; }
        }
    }

    /// Sends the snapshot to a server that needs an entry that has been compacted (7).
    fn send_snapshot(self: Arc<Self>, server: ServerId, term: Term) {
        todo!("2D: send it with the index and term of its last entry, then send the entries after it")
    }
}

#[labrpc::traced]
impl State {
    /// Adopts the term of a message if it is higher than this server's (5.1).
    fn observe_term(&mut self, term: Term) {
        if term > self.persistent.current_term {
            self.persistent.current_term = term;
            self.persistent.voted_for = None;
            self.role = Role::Follower;
        }
    }

    /// True if a candidate whose log ends with `last` is at least as up to date as this server (5.4.1).
    fn is_up_to_date(&self, last: EntryId) -> bool {
        (last.term, last.index) >= (self.term_at(self.last()), self.last())
    }

    /// Stores a leader's entries. Returns false if the log does not match right before them (5.3).
    fn store(&mut self, args: &AppendEntriesArgs) -> bool {
        if args.prev_log_index > self.last() || self.term_at(args.prev_log_index) != args.prev_log_term { return false; }
        for (i, e) in args.entries.iter().enumerate() {
            let index = args.prev_log_index + 1 + i;
            if index <= self.last() && self.term_at(index) != e.term { self.persistent.log.truncate(index - 1); }
            if index > self.last() { self.persistent.log.push(e.clone()); }
        }
        self.commit_index = self.commit_index.max(args.leader_commit.min(args.prev_log_index + args.entries.len()));
        true
    }

    fn last(&self) -> Index { self.persistent.log.len() }

    fn term_at(&self, i: Index) -> Term { if i == 0 { 0 } else { self.persistent.log[i - 1].term } }

    /// On a leader: commits what a majority has stored (5.3, 5.4.2).
    fn advance_commit_index(&mut self) {
        for n in self.commit_index + 1..=self.last() {
            let have = 1 + self.match_index.iter().filter(|m| **m >= n).count();
            if have > self.match_index.len() / 2 && self.term_at(n) == self.persistent.current_term { self.commit_index = n; }
        }
    }

    /// Saves what must survive a crash (Figure 2, "Persistent state"). From 2C on.
    fn persist(&self, persister: &Persister) {
        todo!("2C: save the persistent state, and call this after every change to it")
    }
}
