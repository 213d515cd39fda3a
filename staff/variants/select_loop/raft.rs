//! A Raft whose main loop selects over channels, as many Go solutions do. Written from the chapters alone.
//!
//! A mutex guards the state. Handlers signal the loop through channels for heartbeats, granted votes, a won election,
//! a step-down and new commands, and the select's timeout is the election timeout. Conflict hints are sent in full,
//! but the leader uses only their index, and retries at once. Commands and snapshots enter an unbounded queue under the
//! lock, and a thread forwards them to the service. At most one snapshot is in flight per follower.

use labrpc::channel::{self, Receiver, Select, Sender};
use labrpc::sync::{Arc, Mutex};
use labrpc::time::Duration;
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(120);

pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    state: Mutex<State>,
    outbox: Sender<ApplyMsg>,
    heartbeat: Signal,
    vote_granted: Signal,
    won: Signal,
    step_down: Signal,
    new_command: Signal,
}

/// A channel that holds at most one wake-up, so that raising it never blocks.
struct Signal(Sender<()>, Receiver<()>);

#[labrpc::traced]
impl Signal {
    fn new() -> Signal {
        let (sender, receiver) = channel::bounded(1);
        Signal(sender, receiver)
    }

    fn raise(&self) {
        let _ = self.0.try_send(());
    }

    fn take(&self) -> bool {
        self.1.try_recv().is_ok()
    }
}

/// Waits for one of the signals, and leaves it raised.
#[labrpc::traced]
fn select(signals: &[&Signal], timeout: Duration) {
    let mut select = Select::new();
    for signal in signals {
        select.recv(&signal.1);
    }
    let _ = select.ready_timeout(timeout);
}

#[derive(Debug)]
struct State {
    stable: PersistentState,
    role: Role,
    commit_index: Index,
    votes: usize,
    progress: Vec<Progress>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Debug)]
struct Progress {
    next: Index,
    matched: Index,
    is_installing: bool,
}

#[labrpc::traced]
impl State {
    fn first_index(&self) -> Index {
        self.stable.last_included.index + 1
    }

    fn last_index(&self) -> Index {
        self.stable.last_included.index + self.stable.log.len()
    }

    fn entry(&self, index: Index) -> &Entry {
        &self.stable.log[index - self.first_index()]
    }

    /// The term at `index`, or the snapshot's term if the snapshot covers it.
    fn term(&self, index: Index) -> Term {
        if index < self.first_index() { self.stable.last_included.term } else { self.entry(index).term }
    }

    fn discard_through(&mut self, index: Index, term: Term) {
        let is_prefix = index <= self.last_index() && self.term(index) == term;
        let count = if is_prefix { index + 1 - self.first_index() } else { self.stable.log.len() };
        self.stable.log.drain(..count);
        self.stable.last_included = EntryId { index, term };
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let stable = persister.load();
        let commit_index = stable.last_included.index;
        let (outbox, queued) = channel::unbounded();
        let raft = Arc::new(Raft {
            me,
            peers,
            persister,
            state: Mutex::watched(State {
                stable,
                role: Role::Follower,
                commit_index,
                votes: 0,
                progress: vec![],
            }),
            outbox,
            heartbeat: Signal::new(),
            vote_granted: Signal::new(),
            won: Signal::new(),
            step_down: Signal::new(),
            new_command: Signal::new(),
        });
        thread::spawn(move || queued.iter().all(|message| apply.send(message).is_ok()));
        let server = raft.clone();
        thread::spawn(move || server.run());
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let state = self.state.lock();
        (state.stable.current_term, state.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut state = self.state.lock();
        if state.role != Role::Leader {
            return Err(NotLeader);
        }
        let term = state.stable.current_term;
        state.stable.log.push(Entry { term, command });
        self.persister.save(&state.stable);
        self.commit_replicated(&mut state);
        self.new_command.raise();
        Ok(EntryId { index: state.last_index(), term })
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut state = self.state.lock();
        if index >= state.first_index() {
            let term = state.term(index);
            state.discard_through(index, term);
            self.persister.save_with_snapshot(&state.stable, snapshot);
        }
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.state.lock();
        self.step_down_if_behind(&mut state, args.term);
        let (term, last) = (state.stable.current_term, state.last_index());
        let is_free = [None, Some(args.candidate_id)].contains(&state.stable.voted_for);
        let is_up_to_date = (args.last_log_term, args.last_log_index) >= (state.term(last), last);
        let vote_granted = args.term == term && is_free && is_up_to_date;
        if vote_granted {
            state.stable.voted_for = Some(args.candidate_id);
            self.persister.save(&state.stable);
            self.vote_granted.raise();
        }
        RequestVoteReply { term, vote_granted }
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut state = self.state.lock();
        let term = self.hear_leader(&mut state, args.term);
        let reject = |conflict| AppendEntriesReply { term, success: false, conflict };
        let (prev, first) = (args.prev_log_index, state.first_index());
        if args.term < term {
            return reject(None);
        }
        if prev > state.last_index() {
            return reject(Some(ConflictHint { term: None, index: state.last_index() + 1 }));
        }
        if prev >= first && state.term(prev) != args.prev_log_term {
            let mine = state.term(prev);
            let index = first + state.stable.log.partition_point(|entry| entry.term < mine);
            return reject(Some(ConflictHint { term: Some(mine), index }));
        }
        let is_known = |&(index, entry): &(Index, &Entry)| {
            index < first || (index <= state.last_index() && state.term(index) == entry.term)
        };
        let known = (prev + 1..).zip(&args.entries).take_while(is_known).count();
        if known < args.entries.len() {
            state.stable.log.truncate(prev + known + 1 - first);
            state.stable.log.extend_from_slice(&args.entries[known..]);
            self.persister.save(&state.stable);
        }
        self.commit_through(&mut state, args.leader_commit.min(prev + args.entries.len()));
        AppendEntriesReply { term, success: true, conflict: None }
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut state = self.state.lock();
        let reply = InstallSnapshotReply { term: self.hear_leader(&mut state, args.term) };
        let (index, term) = (args.last_included_index, args.last_included_term);
        if args.term == reply.term && index > state.commit_index {
            state.discard_through(index, term);
            state.commit_index = index;
            self.persister.save_with_snapshot(&state.stable, args.snapshot.clone());
            let _ = self.outbox.send(ApplyMsg::Snapshot { index, term, snapshot: args.snapshot });
        }
        reply
    }
}

#[labrpc::traced]
impl Raft {
    fn run(self: Arc<Self>) {
        let mut role = Role::Follower;
        loop {
            let timeout = rng::duration(Duration::from_millis(360)..Duration::from_millis(600));
            let signals: &[&Signal] = match role {
                Role::Follower => &[&self.heartbeat, &self.vote_granted],
                Role::Candidate => &[&self.heartbeat, &self.vote_granted, &self.won],
                Role::Leader => &[&self.step_down, &self.new_command],
            };
            select(signals, if role == Role::Leader { HEARTBEAT_INTERVAL } else { timeout });
            // Signals are raised under the lock, so taking them here cannot miss one that races with the timeout.
            let mut state = self.state.lock();
            let all = [&self.heartbeat, &self.vote_granted, &self.won, &self.step_down, &self.new_command];
            let has_timed_out = !all.map(Signal::take).contains(&true);
            if state.role != Role::Leader && has_timed_out {
                self.campaign(&mut state);
            }
            if state.role == Role::Leader {
                self.others().for_each(|peer| self.replicate(&mut state, peer));
            }
            role = state.role;
        }
    }

    fn others(&self) -> impl Iterator<Item = ServerId> {
        (0..self.peers.len()).filter(|&peer| peer != self.me)
    }

    fn step_down_if_behind(&self, state: &mut State, term: Term) {
        if term > state.stable.current_term {
            if state.role == Role::Leader {
                self.step_down.raise();
            }
            state.role = Role::Follower;
            (state.stable.current_term, state.stable.voted_for) = (term, None);
            self.persister.save(&state.stable);
        }
    }

    /// Handles the term of a leader's request, and returns this server's term.
    fn hear_leader(&self, state: &mut State, term: Term) -> Term {
        self.step_down_if_behind(state, term);
        if term == state.stable.current_term {
            state.role = Role::Follower;
            self.heartbeat.raise();
        }
        state.stable.current_term
    }

    fn campaign(self: &Arc<Self>, state: &mut State) {
        state.role = Role::Candidate;
        state.votes = 0;
        state.stable.current_term += 1;
        state.stable.voted_for = Some(self.me);
        self.persister.save(&state.stable);
        for peer in self.others() {
            let args = RequestVoteArgs {
                term: state.stable.current_term,
                candidate_id: self.me,
                last_log_index: state.last_index(),
                last_log_term: state.term(state.last_index()),
            };
            let raft = self.clone();
            thread::spawn(move || {
                let Some(reply) = raft.peers[peer].call(&args) else { return };
                let mut state = raft.state.lock();
                raft.step_down_if_behind(&mut state, reply.term);
                if reply.vote_granted
                    && state.role == Role::Candidate
                    && state.stable.current_term == args.term
                {
                    raft.add_vote(&mut state);
                }
            });
        }
        self.add_vote(state);
    }

    fn add_vote(&self, state: &mut State) {
        state.votes += 1;
        if state.votes == self.peers.len() / 2 + 1 {
            state.role = Role::Leader;
            let progress = Progress { next: state.last_index() + 1, matched: 0, is_installing: false };
            state.progress = vec![progress; self.peers.len()];
            self.won.raise();
        }
    }

    fn replicate(self: &Arc<Self>, state: &mut State, peer: ServerId) {
        let (raft, term, first) = (self.clone(), state.stable.current_term, state.first_index());
        let Progress { next, is_installing, .. } = state.progress[peer];
        if next < first && !is_installing {
            state.progress[peer].is_installing = true;
            let args = InstallSnapshotArgs {
                term,
                leader_id: self.me,
                last_included_index: first - 1,
                last_included_term: state.term(first - 1),
                snapshot: self.persister.snapshot(),
            };
            thread::spawn(move || raft.send_snapshot(peer, &args));
            return;
        }
        let prev_log_index = next.max(first) - 1;
        let args = AppendEntriesArgs {
            term,
            leader_id: self.me,
            prev_log_index,
            prev_log_term: state.term(prev_log_index),
            entries: if next < first { Vec::new() } else { state.stable.log[next - first..].to_vec() },
            leader_commit: state.commit_index,
        };
        thread::spawn(move || raft.send_entries(peer, &args));
    }

    fn send_entries(self: Arc<Self>, peer: ServerId, args: &AppendEntriesArgs) {
        let Some(reply) = self.peers[peer].call(args) else { return };
        let mut state = self.state.lock();
        self.step_down_if_behind(&mut state, reply.term);
        if state.stable.current_term != args.term {
            return;
        }
        let (progress, prev) = (&mut state.progress[peer], args.prev_log_index);
        if reply.success {
            progress.matched = progress.matched.max(prev + args.entries.len());
            progress.next = progress.matched + 1;
            self.commit_replicated(&mut state);
        } else if progress.next == prev + 1 && prev > progress.matched {
            progress.next = reply.conflict.map_or(prev, |hint| hint.index).clamp(progress.matched + 1, prev);
            self.replicate(&mut state, peer);
        }
    }

    fn send_snapshot(self: Arc<Self>, peer: ServerId, args: &InstallSnapshotArgs) {
        let reply = self.peers[peer].call(args);
        let mut state = self.state.lock();
        if let Some(reply) = &reply {
            self.step_down_if_behind(&mut state, reply.term);
        }
        if state.stable.current_term != args.term {
            return;
        }
        let progress = &mut state.progress[peer];
        progress.is_installing = false;
        if reply.is_some() {
            progress.matched = progress.matched.max(args.last_included_index);
            progress.next = progress.matched + 1;
            self.replicate(&mut state, peer);
        }
    }

    fn commit_replicated(&self, state: &mut State) {
        let is_on_majority = |&index: &Index| {
            self.others().filter(|&peer| state.progress[peer].matched >= index).count()
                >= self.peers.len() / 2
        };
        let highest = (state.commit_index + 1..=state.last_index()).take_while(is_on_majority).last();
        if let Some(index) = highest.filter(|&index| state.term(index) == state.stable.current_term) {
            self.commit_through(state, index);
        }
    }

    fn commit_through(&self, state: &mut State, last: Index) {
        for index in state.commit_index + 1..=last {
            state.commit_index = index;
            let _ =
                self.outbox.send(ApplyMsg::Command { index, command: state.entry(index).command.clone() });
        }
    }
}
