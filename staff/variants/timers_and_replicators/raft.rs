//! A Raft with two resettable timers and one long-lived replicator thread per peer. Written from the chapters alone.
//!
//! A replicator sends one request at a time for as long as its peer is behind, so commands that arrive meanwhile are
//! batched. A heartbeat is the same request on a thread of its own, which also covers for a replicator whose call
//! hangs. Rejections carry a full conflict hint. The commit index is the median of `match_index`. An installed
//! snapshot waits in the state for the applier.

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::{Duration, Timer};
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(125);

#[labrpc::traced]
fn election_timeout() -> Duration {
    rng::duration(Duration::from_millis(600)..Duration::from_millis(1000))
}

pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    state: Mutex<State>,
    election_timer: Timer,
    heartbeat_timer: Timer,
    wake_applier: Condvar,
    wake_replicator: Vec<Condvar>,
}

#[derive(Debug)]
struct State {
    disk: PersistentState,
    role: Role,
    commit_index: Index,
    last_applied: Index,
    next_index: Vec<Index>,
    match_index: Vec<Index>,
    pending_snapshot: Option<ApplyMsg>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Role {
    Follower,
    Candidate { votes: usize },
    Leader,
}

#[labrpc::traced]
impl State {
    fn base(&self) -> Index {
        self.disk.last_included.index
    }

    fn last_index(&self) -> Index {
        self.base() + self.disk.log.len()
    }

    fn term_at(&self, index: Index) -> Term {
        match index - self.base() {
            0 => self.disk.last_included.term,
            offset => self.disk.log[offset - 1].term,
        }
    }

    fn leads(&self, term: Term) -> bool {
        self.role == Role::Leader && self.disk.current_term == term
    }

    fn conflict_at(&self, index: Index, term: Term) -> Option<ConflictHint> {
        if index > self.last_index() {
            return Some(ConflictHint { term: None, index: self.last_index() + 1 });
        }
        if index <= self.base() || self.term_at(index) == term {
            return None;
        }
        let (mine, mut first) = (self.term_at(index), index);
        while first - 1 > self.base() && self.term_at(first - 1) == mine {
            first -= 1;
        }
        Some(ConflictHint { term: Some(mine), index: first })
    }

    fn resume_index(&self, hint: ConflictHint) -> Index {
        let last_of_term = self.disk.log.iter().rposition(|entry| Some(entry.term) == hint.term);
        last_of_term.map_or(hint.index, |position| self.base() + position + 2)
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let disk = persister.load();
        let state = State {
            role: Role::Follower,
            commit_index: disk.last_included.index,
            last_applied: disk.last_included.index,
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
            pending_snapshot: None,
            disk,
        };
        let raft = Arc::new(Raft {
            me,
            persister,
            state: Mutex::watched(state),
            election_timer: Timer::new(election_timeout()),
            heartbeat_timer: Timer::default(),
            wake_applier: Condvar::new(),
            wake_replicator: peers.iter().map(|_| Condvar::new()).collect(),
            peers,
        });
        for peer in raft.others() {
            raft.spawn(move |raft| raft.replicator(peer));
        }
        raft.spawn(Raft::election_loop);
        raft.spawn(Raft::heartbeat_loop);
        raft.spawn(move |raft| raft.applier(&apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let state = self.state.lock();
        (state.disk.current_term, state.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut state = self.state.lock();
        if state.role != Role::Leader {
            return Err(NotLeader);
        }
        let term = state.disk.current_term;
        state.disk.log.push(Entry { term, command });
        self.persister.save(&state.disk);
        let index = state.last_index();
        self.record_match(&mut state, self.me, index);
        self.others().for_each(|peer| self.wake_replicator[peer].notify_one());
        Ok(EntryId { index, term })
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut state = self.state.lock();
        if index <= state.base() {
            return;
        }
        let (term, covered) = (state.term_at(index), index - state.base());
        state.disk.log.drain(..covered);
        state.disk.last_included = EntryId { index, term };
        self.persister.save_with_snapshot(&state.disk, snapshot);
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.state.lock();
        self.observe(&mut state, args.term);
        let last = state.last_index();
        let vote_granted = args.term == state.disk.current_term
            && state.disk.voted_for.is_none_or(|vote| vote == args.candidate_id)
            && (args.last_log_term, args.last_log_index) >= (state.term_at(last), last);
        if vote_granted {
            state.disk.voted_for = Some(args.candidate_id);
            self.persister.save(&state.disk);
            self.election_timer.reset(election_timeout());
        }
        RequestVoteReply { term: state.disk.current_term, vote_granted }
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut state = self.state.lock();
        if !self.follow(&mut state, args.term) {
            return AppendEntriesReply { term: state.disk.current_term, success: false, conflict: None };
        }
        let conflict = state.conflict_at(args.prev_log_index, args.prev_log_term);
        if conflict.is_some() {
            return AppendEntriesReply { term: args.term, success: false, conflict };
        }
        for (offset, entry) in args.entries.iter().enumerate() {
            let index = args.prev_log_index + 1 + offset;
            if index > state.last_index() || (index > state.base() && state.term_at(index) != entry.term) {
                let kept = index - state.base() - 1;
                state.disk.log.truncate(kept);
                state.disk.log.extend_from_slice(&args.entries[offset..]);
                self.persister.save(&state.disk);
                break;
            }
        }
        self.commit(&mut state, args.leader_commit.min(args.prev_log_index + args.entries.len()));
        AppendEntriesReply { term: args.term, success: true, conflict: None }
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut state = self.state.lock();
        let (index, term) = (args.last_included_index, args.last_included_term);
        if self.follow(&mut state, args.term) && index > state.commit_index {
            if state.conflict_at(index, term).is_none() {
                let covered = index - state.base();
                state.disk.log.drain(..covered);
            } else {
                state.disk.log.clear();
            }
            state.disk.last_included = EntryId { index, term };
            self.persister.save_with_snapshot(&state.disk, args.snapshot.clone());
            state.pending_snapshot = Some(ApplyMsg::Snapshot { index, term, snapshot: args.snapshot });
            self.commit(&mut state, index);
        }
        InstallSnapshotReply { term: state.disk.current_term }
    }
}

#[labrpc::traced]
impl Raft {
    fn others(&self) -> impl Iterator<Item = ServerId> {
        (0..self.peers.len()).filter(|&peer| peer != self.me)
    }

    fn spawn(self: &Arc<Self>, body: impl FnOnce(&Arc<Raft>) + Send + 'static) {
        let raft = self.clone();
        thread::spawn(move || body(&raft));
    }

    fn observe(&self, state: &mut State, term: Term) {
        if term <= state.disk.current_term {
            return;
        }
        if state.role == Role::Leader {
            self.heartbeat_timer.stop();
            self.election_timer.reset(election_timeout());
        }
        state.role = Role::Follower;
        state.disk.current_term = term;
        state.disk.voted_for = None;
        self.persister.save(&state.disk);
    }

    /// Accepts the leader of `term`. Returns false if that term is stale.
    fn follow(&self, state: &mut State, term: Term) -> bool {
        self.observe(state, term);
        if term < state.disk.current_term {
            return false;
        }
        state.role = Role::Follower;
        self.election_timer.reset(election_timeout());
        true
    }

    fn election_loop(self: &Arc<Self>) {
        loop {
            self.election_timer.wait();
            let mut state = self.state.lock();
            if state.role != Role::Leader && !self.election_timer.is_running() {
                self.start_election(&mut state);
            }
        }
    }

    fn start_election(self: &Arc<Self>, state: &mut State) {
        state.role = Role::Candidate { votes: 0 };
        state.disk.current_term += 1;
        state.disk.voted_for = Some(self.me);
        self.persister.save(&state.disk);
        self.election_timer.reset(election_timeout());
        let args = RequestVoteArgs {
            term: state.disk.current_term,
            candidate_id: self.me,
            last_log_index: state.last_index(),
            last_log_term: state.term_at(state.last_index()),
        };
        for peer in self.others() {
            let args = args.clone();
            self.spawn(move |raft| {
                let Some(reply) = raft.peers[peer].call(&args) else { return };
                let mut state = raft.state.lock();
                raft.observe(&mut state, reply.term);
                if reply.vote_granted && state.disk.current_term == args.term {
                    raft.count_vote(&mut state);
                }
            });
        }
        self.count_vote(state);
    }

    fn count_vote(self: &Arc<Self>, state: &mut State) {
        let Role::Candidate { votes } = &mut state.role else { return };
        *votes += 1;
        if *votes > self.peers.len() / 2 {
            state.role = Role::Leader;
            state.next_index = vec![state.last_index() + 1; self.peers.len()];
            state.match_index.fill(0);
            self.election_timer.stop();
            self.broadcast_heartbeat();
        }
    }

    fn heartbeat_loop(self: &Arc<Self>) {
        loop {
            self.heartbeat_timer.wait();
            let state = self.state.lock();
            if state.role == Role::Leader {
                self.broadcast_heartbeat();
            }
        }
    }

    fn broadcast_heartbeat(self: &Arc<Self>) {
        for peer in self.others() {
            self.spawn(move |raft| while raft.replicate_once(peer) {});
        }
        self.heartbeat_timer.reset(HEARTBEAT_INTERVAL);
    }

    fn replicator(&self, peer: ServerId) {
        loop {
            let mut state = self.state.lock();
            while state.role != Role::Leader || state.next_index[peer] > state.last_index() {
                self.wake_replicator[peer].wait(&mut state);
            }
            drop(state);
            self.replicate_once(peer);
        }
    }

    /// Sends `peer` what it lacks. Returns true if the reply made the leader backtrack.
    fn replicate_once(&self, peer: ServerId) -> bool {
        let state = self.state.lock();
        if state.role != Role::Leader {
            return false;
        }
        let (term, prev) = (state.disk.current_term, state.next_index[peer] - 1);
        if prev < state.base() {
            let args = InstallSnapshotArgs {
                term,
                leader_id: self.me,
                last_included_index: state.base(),
                last_included_term: state.disk.last_included.term,
                snapshot: self.persister.snapshot(),
            };
            drop(state);
            self.send_snapshot(peer, &args);
            return false;
        }
        let args = AppendEntriesArgs {
            term,
            leader_id: self.me,
            prev_log_index: prev,
            prev_log_term: state.term_at(prev),
            entries: state.disk.log[prev - state.base()..].to_vec(),
            leader_commit: state.commit_index,
        };
        drop(state);
        let Some(reply) = self.peers[peer].call(&args) else { return false };
        let mut state = self.state.lock();
        self.observe(&mut state, reply.term);
        if !state.leads(term) {
            return false;
        }
        if reply.success {
            self.record_match(&mut state, peer, prev + args.entries.len());
            return false;
        }
        if state.next_index[peer] != prev + 1 || prev <= state.match_index[peer] {
            return false;
        }
        let resume = reply.conflict.map_or(prev, |hint| state.resume_index(hint));
        state.next_index[peer] = resume.clamp(state.match_index[peer] + 1, prev);
        true
    }

    fn send_snapshot(&self, peer: ServerId, args: &InstallSnapshotArgs) {
        let Some(reply) = self.peers[peer].call(args) else { return };
        let mut state = self.state.lock();
        self.observe(&mut state, reply.term);
        if state.leads(args.term) {
            self.record_match(&mut state, peer, args.last_included_index);
            self.wake_replicator[peer].notify_one();
        }
    }

    fn record_match(&self, state: &mut State, server: ServerId, index: Index) {
        state.match_index[server] = state.match_index[server].max(index);
        state.next_index[server] = state.next_index[server].max(index + 1);
        let mut sorted = state.match_index.clone();
        sorted.sort_unstable();
        let median = sorted[(sorted.len() - 1) / 2];
        if median > state.commit_index && state.term_at(median) == state.disk.current_term {
            self.commit(state, median);
        }
    }

    fn commit(&self, state: &mut State, index: Index) {
        if index > state.commit_index {
            state.commit_index = index;
            self.wake_applier.notify_one();
        }
    }

    fn applier(&self, apply: &Sender<ApplyMsg>) {
        loop {
            let mut state = self.state.lock();
            while state.last_applied == state.commit_index {
                self.wake_applier.wait(&mut state);
            }
            let mut batch = Vec::from_iter(state.pending_snapshot.take());
            for index in state.last_applied.max(state.base()) + 1..=state.commit_index {
                let command = state.disk.log[index - state.base() - 1].command.clone();
                batch.push(ApplyMsg::Command { index, command });
            }
            state.last_applied = state.commit_index;
            drop(state);
            if batch.into_iter().any(|message| apply.send(message).is_err()) {
                return;
            }
        }
    }
}
