//! Raft in the style of etcd's library: a state machine without I/O, and a thin driver around it.
//!
//! `Node` has the protocol. It counts ticks instead of reading a clock, keeps a `Progress` for each follower
//! (probe, replicate or snapshot), and collects what it wants done in a `Ready`. `Raft::step` feeds it one
//! event, saves the state, and only then releases the messages and the committed entries.
//!
//! If a request overtakes its predecessor and the rejection arrives last, the entry waits for the next heartbeat.
//!
//! loses: 2b::commit_time

use std::collections::VecDeque;
use std::mem;
use std::ops::Range;
use std::time::Duration;

use labrpc::channel::{self, Receiver, Sender};
use labrpc::sync::{Arc, Mutex, Weak};
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const TICK: Duration = Duration::from_millis(10);
const HEARTBEAT_TICKS: u64 = 10;
/// Several heartbeats long, so that a lost one does not cause an election.
const ELECTION_TICKS: Range<u64> = 40..80;
/// How long a snapshot may travel before it can be sent again.
const SNAPSHOT_TICKS: u64 = 30;
/// Unacknowledged requests with entries, per follower. Further entries wait, and then share a request.
const MAX_IN_FLIGHT: usize = 4;
/// A request takes no more entries once they add up to this size.
const MAX_BATCH_BYTES: usize = 256 * 1024;

/// One Raft server: connects a `Node` to the clock, the disk, the network and the service.
pub struct Raft {
    /// Lets methods that only get `&self` start threads.
    this: Weak<Raft>,
    peers: Vec<Peer>,
    persister: Persister,
    /// Unbounded, so that a slow service never blocks a step.
    apply_queue: Sender<ApplyMsg>,
    node: Mutex<Node>,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let node = Mutex::watched(Node::new(me, peers.len(), persister.load(), persister.snapshot()));
        let queue = channel::unbounded::<ApplyMsg>();
        let apply_queue = queue.0;
        let queued = queue.1;
        let raft = Arc::new_cyclic(|this: &Weak<Raft>| {
            Raft { this: this.clone(), peers, persister, apply_queue, node }
        });
        let ticker = raft.clone();
        thread::spawn(move || ticker.run_ticker());
        thread::spawn(move || run_applier(queued, apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let node = self.node.lock();
        (node.term(), node.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        self.step(|node| node.propose(command))
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.step(|node| node.compact(index, snapshot));
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        self.step(|node| node.on_vote_request(args))
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.step(|node| node.on_append(args))
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.step(|node| node.on_snapshot(args))
    }
}

#[labrpc::traced]
impl Raft {
    /// Runs one event. None of its effects, including its result, is visible before the state is on disk.
    fn step<T>(&self, event: impl FnOnce(&mut Node) -> T) -> T {
        let mut guard = self.node.lock();
        let node: &mut Node = &mut guard;
        let result = event(node);
        let ready = mem::take(&mut node.ready);
        if ready.save_snapshot {
            self.persister.save_with_snapshot(&node.stable, node.snapshot.clone());
        } else if ready.save_state {
            self.persister.save(&node.stable);
        }
        // Queued under the lock to keep the log's order. A send fails only if the service is gone.
        for message in ready.committed {
            let _ = self.apply_queue.send(message);
        }
        drop(guard);
        for (to, message) in ready.messages {
            if let Some(raft) = self.this.upgrade() {
                thread::spawn(move || raft.call(to, message));
            }
        }
        result
    }

    /// Makes one call, and feeds its outcome back to the node.
    fn call(&self, to: ServerId, message: Message) {
        let peer = &self.peers[to];
        match message {
            Message::Vote(args) => {
                if let Some(reply) = peer.call(&args) {
                    self.step(|node| node.on_vote_reply(to, &args, reply));
                }
            }
            Message::Append(args) => {
                if let Some(reply) = peer.call(&args) {
                    self.step(|node| node.on_append_reply(to, &args, reply));
                }
            }
            Message::Snapshot(args) => {
                let reply = peer.call(&args);
                self.step(|node| node.on_snapshot_reply(to, &args, reply));
            }
        }
    }

    fn run_ticker(&self) {
        loop {
            thread::sleep(TICK);
            self.step(|node| node.tick());
        }
    }
}

/// Hands committed entries to the service, which may block for as long as it likes.
#[labrpc::traced]
fn run_applier(queued: Receiver<ApplyMsg>, apply: Sender<ApplyMsg>) {
    while let Ok(message) = queued.recv() {
        if apply.send(message).is_err() {
            return;
        }
    }
}

#[derive(Debug)]
enum Message {
    Vote(RequestVoteArgs),
    Append(AppendEntriesArgs),
    Snapshot(InstallSnapshotArgs),
}

/// The work that one event leaves for the driver.
#[derive(Debug, Default)]
struct Ready {
    save_state: bool,
    /// Saves the state too.
    save_snapshot: bool,
    committed: Vec<ApplyMsg>,
    messages: Vec<(ServerId, Message)>,
}

/// How a leader sends to one follower.
#[derive(Debug)]
enum Flow {
    /// Where the logs match is unknown: one request per reply or heartbeat, and `next` stays put.
    Probe { paused: bool },
    /// The logs match: `next` advances on sending. `in_flight` has the last index of each open request.
    Replicate { in_flight: VecDeque<Index> },
    /// The snapshot up to `index` is on its way: only heartbeats are sent.
    Snapshot { index: Index, ticks_left: u64 },
}

/// What a leader knows about one follower.
#[derive(Debug)]
struct Progress {
    flow: Flow,
    /// The highest index known to be stored there. Always below `next`.
    matched: Index,
    next: Index,
    /// The commit index that the latest request lets the follower reach.
    sent_commit: Index,
    /// Ticks since the latest request.
    idle: u64,
}

#[labrpc::traced]
impl Progress {
    fn new(next: Index) -> Progress {
        Progress { flow: Flow::Probe { paused: false }, matched: 0, next, sent_commit: 0, idle: 0 }
    }

    fn tick(&mut self) {
        self.idle += 1;
        match &mut self.flow {
            // The probe or its reply may have been lost.
            Flow::Probe { paused } if self.idle >= HEARTBEAT_TICKS => *paused = false,
            Flow::Snapshot { ticks_left, .. } => *ticks_left = ticks_left.saturating_sub(1),
            _ => {}
        }
    }

    fn should_send(&self, last_index: Index) -> bool {
        match &self.flow {
            Flow::Probe { paused } => !*paused,
            Flow::Replicate { in_flight } => self.next <= last_index && in_flight.len() < MAX_IN_FLIGHT,
            Flow::Snapshot { .. } => false,
        }
    }

    /// A follower that is up to date gets its heartbeat early if that lets it apply more entries.
    fn needs_heartbeat(&self, commit: Index) -> bool {
        let settled = matches!(&self.flow, Flow::Replicate { in_flight } if in_flight.is_empty());
        self.idle >= HEARTBEAT_TICKS || (settled && self.sent_commit < commit.min(self.matched))
    }

    /// Records a request whose entries end at `last`.
    fn sent(&mut self, last: Index) {
        match &mut self.flow {
            Flow::Probe { paused } => *paused = true,
            Flow::Replicate { in_flight } => {
                in_flight.push_back(last);
                self.next = last + 1;
            }
            Flow::Snapshot { .. } => {}
        }
    }

    /// Records that the follower's log matches up to `last`. Replies can arrive in any order.
    fn accepted(&mut self, last: Index) {
        let resume = match &mut self.flow {
            Flow::Probe { .. } => last + 1 >= self.next,
            Flow::Snapshot { index, .. } => last >= *index,
            Flow::Replicate { in_flight } => {
                in_flight.retain(|&end| end > last);
                false
            }
        };
        if resume {
            self.flow = Flow::Replicate { in_flight: VecDeque::new() };
        }
        self.matched = self.matched.max(last);
        self.next = self.next.max(last + 1);
    }

    /// Records a mismatch at `prev`, and probes from `retry` unless the rejection is out of date.
    fn rejected(&mut self, prev: Index, retry: Index) {
        let is_news = match &self.flow {
            Flow::Probe { .. } => prev + 1 == self.next,
            Flow::Replicate { .. } => true,
            // Waiting for a rejected heartbeat avoids resending snapshots to a follower that is down.
            Flow::Snapshot { ticks_left, .. } => *ticks_left == 0,
        };
        if is_news && prev > self.matched {
            self.next = retry.clamp(self.matched + 1, prev);
            self.flow = Flow::Probe { paused: false };
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// The protocol's state. Its methods never block.
#[derive(Debug)]
struct Node {
    me: ServerId,
    servers: usize,
    stable: PersistentState,
    /// The service's state at `stable.last_included`.
    snapshot: Bytes,
    role: Role,
    /// Everything up to here is also queued for the service, so there is no separate `last_applied`.
    commit: Index,
    election_elapsed: u64,
    election_timeout: u64,
    /// On a candidate: each server's answer, if it has arrived.
    votes: Vec<Option<bool>>,
    /// On a leader: one for each server. Its own is not used.
    progress: Vec<Progress>,
    ready: Ready,
}

// Time, terms and elections.
#[labrpc::traced]
impl Node {
    fn new(me: ServerId, servers: usize, stable: PersistentState, snapshot: Bytes) -> Node {
        // The service restores the saved snapshot itself.
        let commit = stable.last_included.index;
        Node {
            me,
            servers,
            stable,
            snapshot,
            role: Role::Follower,
            commit,
            election_elapsed: 0,
            election_timeout: rng::range(ELECTION_TICKS),
            votes: Vec::new(),
            progress: Vec::new(),
            ready: Ready::default(),
        }
    }

    fn term(&self) -> Term {
        self.stable.current_term
    }

    fn quorum(&self) -> usize {
        self.servers / 2 + 1
    }

    fn others(&self) -> Vec<ServerId> {
        (0..self.servers).filter(|&server| server != self.me).collect()
    }

    fn tick(&mut self) {
        if self.role == Role::Leader {
            self.tick_leader();
            return;
        }
        self.election_elapsed += 1;
        if self.election_elapsed >= self.election_timeout {
            self.campaign();
        } else if self.role == Role::Candidate && self.election_elapsed % HEARTBEAT_TICKS == 0 {
            // Asking again is cheaper than losing the term to a lost message.
            self.request_votes();
        }
    }

    fn reset_election_timer(&mut self) {
        self.election_elapsed = 0;
        self.election_timeout = rng::range(ELECTION_TICKS);
    }

    /// Leaves the election timer alone, so that a candidate that cannot win does not delay one that can.
    fn observe_term(&mut self, term: Term) {
        if term > self.term() {
            self.stable.current_term = term;
            self.stable.voted_for = None;
            self.role = Role::Follower;
            self.ready.save_state = true;
        }
    }

    /// True if this server is still in the role and term in which it sent a request.
    fn is_still(&self, role: Role, term: Term) -> bool {
        self.role == role && self.term() == term
    }

    fn campaign(&mut self) {
        self.role = Role::Candidate;
        self.stable.current_term += 1;
        self.stable.voted_for = Some(self.me);
        self.ready.save_state = true;
        self.reset_election_timer();
        self.votes = vec![None; self.servers];
        self.record_vote(self.me, true);
        self.request_votes();
    }

    /// Asks every server that has not answered yet.
    fn request_votes(&mut self) {
        let last = self.last_entry();
        for to in self.others() {
            if self.votes[to].is_none() {
                let args = RequestVoteArgs {
                    term: self.term(),
                    candidate_id: self.me,
                    last_log_index: last.index,
                    last_log_term: last.term,
                };
                self.ready.messages.push((to, Message::Vote(args)));
            }
        }
    }

    fn on_vote_request(&mut self, args: RequestVoteArgs) -> RequestVoteReply {
        self.observe_term(args.term);
        let last = self.last_entry();
        let up_to_date = (args.last_log_term, args.last_log_index) >= (last.term, last.index);
        let is_free = self.stable.voted_for.is_none();
        let may_vote = is_free || self.stable.voted_for == Some(args.candidate_id);
        let vote_granted = args.term == self.term() && may_vote && up_to_date;
        if vote_granted {
            self.stable.voted_for = Some(args.candidate_id);
            self.ready.save_state |= is_free;
            self.reset_election_timer();
        }
        RequestVoteReply { term: self.term(), vote_granted }
    }

    fn on_vote_reply(&mut self, from: ServerId, args: &RequestVoteArgs, reply: RequestVoteReply) {
        self.observe_term(reply.term);
        if self.is_still(Role::Candidate, args.term) {
            self.record_vote(from, reply.vote_granted);
        }
    }

    fn record_vote(&mut self, from: ServerId, granted: bool) {
        self.votes[from] = Some(granted);
        if self.votes.iter().filter(|&&vote| vote == Some(true)).count() >= self.quorum() {
            self.become_leader();
        }
    }
}

// The leader's side of replication.
#[labrpc::traced]
impl Node {
    fn become_leader(&mut self) {
        self.role = Role::Leader;
        // The timer stands still from here on, so a deposed leader waits a whole timeout.
        self.reset_election_timer();
        let next = self.last_index() + 1;
        self.progress = (0..self.servers).map(|_| Progress::new(next)).collect();
        self.broadcast();
    }

    fn propose(&mut self, command: Command) -> Result<EntryId, NotLeader> {
        if self.role != Role::Leader {
            return Err(NotLeader);
        }
        let term = self.term();
        self.stable.log.push(Entry { term, command });
        self.ready.save_state = true;
        // A single server is a majority by itself.
        self.advance_commit();
        self.broadcast();
        Ok(self.last_entry())
    }

    fn tick_leader(&mut self) {
        for to in self.others() {
            self.progress[to].tick();
            self.replicate(to);
            if self.progress[to].needs_heartbeat(self.commit) {
                // The heartbeat follows everything sent so far. Its reply thus either acknowledges all
                // requests in flight or reveals a loss, and a full window cannot stay stuck.
                let prev = (self.progress[to].next - 1).max(self.base());
                self.send_append(to, prev, Vec::new());
            }
        }
    }

    fn broadcast(&mut self) {
        for to in self.others() {
            self.replicate(to);
        }
    }

    /// Sends as much as the follower's `Progress` allows.
    fn replicate(&mut self, to: ServerId) {
        while self.progress[to].should_send(self.last_index()) {
            let prev = self.progress[to].next - 1;
            if prev < self.base() {
                self.send_snapshot(to);
            } else {
                let entries = self.batch_after(prev);
                self.progress[to].sent(prev + entries.len());
                self.send_append(to, prev, entries);
            }
        }
    }

    fn send_append(&mut self, to: ServerId, prev: Index, entries: Vec<Entry>) {
        self.progress[to].idle = 0;
        self.progress[to].sent_commit = self.commit.min(prev + entries.len());
        let args = AppendEntriesArgs {
            term: self.term(),
            leader_id: self.me,
            prev_log_index: prev,
            prev_log_term: self.term_at(prev).expect("a leader sends only from within its log"),
            entries,
            leader_commit: self.commit,
        };
        self.ready.messages.push((to, Message::Append(args)));
    }

    fn send_snapshot(&mut self, to: ServerId) {
        let last = self.stable.last_included;
        self.progress[to].idle = 0;
        self.progress[to].flow = Flow::Snapshot { index: last.index, ticks_left: SNAPSHOT_TICKS };
        let args = InstallSnapshotArgs {
            term: self.term(),
            leader_id: self.me,
            last_included_index: last.index,
            last_included_term: last.term,
            snapshot: self.snapshot.clone(),
        };
        self.ready.messages.push((to, Message::Snapshot(args)));
    }

    fn on_append_reply(&mut self, from: ServerId, args: &AppendEntriesArgs, reply: AppendEntriesReply) {
        self.observe_term(reply.term);
        if !self.is_still(Role::Leader, args.term) {
            return;
        }
        let prev = args.prev_log_index;
        if reply.success {
            self.progress[from].accepted(prev + args.entries.len());
            self.advance_commit();
        } else {
            let retry = reply.conflict.map_or(prev, |hint| self.retry_index(hint));
            self.progress[from].rejected(prev, retry);
        }
        self.replicate(from);
    }

    /// Skips the follower's whole conflicting term, except for the part that this log shares (5.3).
    fn retry_index(&self, hint: ConflictHint) -> Index {
        let shared = hint.term.and_then(|term| self.stable.log.iter().rposition(|entry| entry.term == term));
        match shared {
            Some(offset) => self.base() + offset + 2,
            None if hint.term == Some(self.stable.last_included.term) => self.base() + 1,
            None => hint.index,
        }
    }

    fn on_snapshot_reply(
        &mut self,
        from: ServerId,
        args: &InstallSnapshotArgs,
        reply: Option<InstallSnapshotReply>,
    ) {
        if let Some(reply) = &reply {
            self.observe_term(reply.term);
        }
        if !self.is_still(Role::Leader, args.term) {
            return;
        }
        if reply.is_some() {
            self.progress[from].accepted(args.last_included_index);
            self.replicate(from);
        } else if let Flow::Snapshot { index, ticks_left } = &mut self.progress[from].flow {
            // The call is over, so there is nothing left to wait for.
            if *index == args.last_included_index {
                *ticks_left = 0;
            }
        }
    }

    fn advance_commit(&mut self) {
        let mut stored: Vec<Index> = self.progress.iter().map(|progress| progress.matched).collect();
        stored[self.me] = self.last_index();
        stored.sort_unstable();
        let index = stored[self.servers - self.quorum()];
        // Counting replicas is safe only for an entry of the current term (5.4.2).
        if self.term_at(index) == Some(self.term()) {
            self.commit_to(index);
        }
    }
}

// The follower's side of replication.
#[labrpc::traced]
impl Node {
    /// Follows the leader of `term`. Returns false if that term is over.
    fn follow(&mut self, term: Term) -> bool {
        self.observe_term(term);
        if term < self.term() {
            return false;
        }
        self.role = Role::Follower;
        self.reset_election_timer();
        true
    }

    fn on_append(&mut self, args: AppendEntriesArgs) -> AppendEntriesReply {
        if !self.follow(args.term) {
            return AppendEntriesReply { term: self.term(), success: false, conflict: None };
        }
        let prev = args.prev_log_index;
        // What the snapshot covers is committed, so it matches any current leader's log.
        if prev >= self.base() && self.term_at(prev) != Some(args.prev_log_term) {
            let conflict = Some(self.conflict_at(prev));
            return AppendEntriesReply { term: self.term(), success: false, conflict };
        }
        let mut index = prev;
        for entry in args.entries {
            index += 1;
            // Only a conflict truncates: a delayed request must not remove newer entries.
            if index > self.base() && self.term_at(index) != Some(entry.term) {
                let kept = index - self.base() - 1;
                self.stable.log.truncate(kept);
                self.stable.log.push(entry);
                self.ready.save_state = true;
            }
        }
        // Entries beyond this request may still differ from the leader's.
        self.commit_to(args.leader_commit.min(index));
        AppendEntriesReply { term: self.term(), success: true, conflict: None }
    }

    fn conflict_at(&self, prev: Index) -> ConflictHint {
        let Some(term) = self.term_at(prev) else {
            return ConflictHint { term: None, index: self.last_index() + 1 };
        };
        let mut index = prev;
        while index > self.base() + 1 && self.term_at(index - 1) == Some(term) {
            index -= 1;
        }
        ConflictHint { term: Some(term), index }
    }

    fn on_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let index = args.last_included_index;
        let term = args.last_included_term;
        // A snapshot within the committed log would take the service backwards.
        if self.follow(args.term) && index > self.commit {
            self.replace_prefix(EntryId { index, term }, args.snapshot.clone());
            self.commit = index;
            self.ready.committed.push(ApplyMsg::Snapshot { index, term, snapshot: args.snapshot });
        }
        InstallSnapshotReply { term: self.term() }
    }
}

// The log.
#[labrpc::traced]
impl Node {
    /// The last index that the snapshot covers.
    fn base(&self) -> Index {
        self.stable.last_included.index
    }

    fn last_index(&self) -> Index {
        self.base() + self.stable.log.len()
    }

    fn last_entry(&self) -> EntryId {
        let term = self.stable.log.last().map_or(self.stable.last_included.term, |entry| entry.term);
        EntryId { index: self.last_index(), term }
    }

    /// `None` before the snapshot's last entry, and after the end of the log.
    fn term_at(&self, index: Index) -> Option<Term> {
        match index.checked_sub(self.base())? {
            0 => Some(self.stable.last_included.term),
            distance => self.stable.log.get(distance - 1).map(|entry| entry.term),
        }
    }

    /// The entries for one request: at least one, if the log has any after `prev`.
    fn batch_after(&self, prev: Index) -> Vec<Entry> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        for entry in &self.stable.log[prev - self.base()..] {
            if bytes >= MAX_BATCH_BYTES {
                break;
            }
            bytes += mem::size_of::<Term>() + entry.command.0.len();
            batch.push(entry.clone());
        }
        batch
    }

    /// Never lowers the commit index.
    fn commit_to(&mut self, index: Index) {
        while self.commit < index {
            let command = self.stable.log[self.commit - self.base()].command.clone();
            self.commit += 1;
            self.ready.committed.push(ApplyMsg::Command { index: self.commit, command });
        }
    }

    fn compact(&mut self, index: Index, snapshot: Bytes) {
        // A leader's snapshot may have overtaken the service's.
        if index <= self.base() {
            return;
        }
        assert!(index <= self.commit, "the service's snapshot at {index} covers uncommitted entries");
        let term = self.term_at(index).expect("committed entries after the snapshot are in the log");
        self.replace_prefix(EntryId { index, term }, snapshot);
    }

    /// Replaces the log up to `last` with a snapshot. Later entries stay only if they follow from `last`.
    fn replace_prefix(&mut self, last: EntryId, snapshot: Bytes) {
        if self.term_at(last.index) == Some(last.term) {
            let covered = last.index - self.base();
            self.stable.log.drain(..covered);
        } else {
            self.stable.log.clear();
        }
        self.stable.last_included = last;
        self.snapshot = snapshot;
        self.ready.save_snapshot = true;
    }
}
