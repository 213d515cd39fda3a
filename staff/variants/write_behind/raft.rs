//! An alternative correct Raft: a background thread persists the state (write-behind).
//!
//! `cargo lab bugs` substitutes this for the student's file and expects it to pass every test.
//!
//! Handlers change only the in-memory state. A single writer saves it in a loop, and one save may cover many changes;
//! a handler that makes a promise waits until a state at least as new as that promise is durable. Other messages do
//! not wait: rejections, a candidate's requests (its own vote counts once it is saved) and a leader's entries (its own
//! replica counts once it is saved, thesis 10.2.1). A server never becomes leader before its own vote is durable.
//!
//! Entries are pipelined: they are sent immediately, without waiting for earlier replies. After a loss or a rejection,
//! the leader probes with one message at a time until the logs match. A ticker thread drives elections and heartbeats.
//! `raft/state.rs` contains the in-memory state transitions.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex, MutexGuard};
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

mod state;

const TICK: Duration = Duration::from_millis(15);
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);
const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(350)..Duration::from_millis(700);

/// The maximum number of entries per message.
const MESSAGE_LIMIT: usize = 128;

/// One Raft server: the state shared by its threads and callers.
pub struct Raft(Arc<Server>);

struct Server {
    me: ServerId,
    peers: Vec<Peer>,
    state: Mutex<State>,
    /// Signalled when the in-memory state is ahead of the disk. The writer waits on this.
    changed: Condvar,
    /// Signalled when the disk has caught up. Handlers wait on this.
    saved: Condvar,
    /// Signalled when there is something to deliver.
    deliverable: Condvar,
}

struct State {
    /// The state that must be durable before other servers rely on it, and the corresponding snapshot.
    memory: PersistentState,
    snapshot: Bytes,
    is_snapshot_new: bool,
    /// Counts changes to the in-memory state.
    version: u64,
    disk: OnDisk,
    role: Role,
    election_due: Instant,
    commit_index: Index,
    /// The last index that has been or is being delivered to the service.
    applied: Index,
}

/// A summary of the last saved state.
struct OnDisk {
    version: u64,
    vote: (Term, Option<ServerId>),
    last_index: Index,
}

enum Role {
    Follower,
    Candidate { votes: BTreeSet<ServerId> },
    Leader { followers: Vec<Follower>, beat_due: Instant },
}

#[derive(Clone)]
struct Follower {
    next: Index,
    matched: Index,
    /// Whether the logs are assumed to match before `next`, so that entries are sent immediately.
    is_pipelined: bool,
    sent_at: Instant,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let (memory, snapshot) = (persister.load(), persister.snapshot());
        let state = State {
            disk: OnDisk::of(&memory, 0),
            commit_index: memory.last_included.index,
            // This ensures that the snapshot, if any, is delivered first.
            applied: 0,
            memory,
            snapshot,
            is_snapshot_new: false,
            version: 0,
            role: Role::Follower,
            election_due: next_election(),
        };
        let (changed, saved, deliverable) = (Condvar::new(), Condvar::new(), Condvar::new());
        let server = Arc::new(Server { me, peers, state: Mutex::new(state), changed, saved, deliverable });
        let (writer, ticker, applier) = (server.clone(), server.clone(), server.clone());
        thread::spawn(move || writer.write_to(&persister));
        thread::spawn(move || ticker.tick());
        thread::spawn(move || applier.deliver_to(&apply));
        Arc::new(Raft(server))
    }

    fn get_state(&self) -> (Term, bool) {
        let state = self.0.state.lock();
        (state.memory.current_term, matches!(state.role, Role::Leader { .. }))
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        self.0.start(command)
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut state = self.0.state.lock();
        let covered = state.memory.last_included.index;
        if covered < index && index <= state.applied {
            let term = state.term_at(index).expect("what was applied is in the log");
            state.adopt_snapshot(EntryId { index, term }, snapshot);
            self.0.changed.notify_all();
        }
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.0.state.lock();
        let reply = state.request_vote(&args);
        self.0.finish(state, reply.vote_granted);
        reply
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut state = self.0.state.lock();
        let reply = state.append_entries(args);
        self.0.finish(state, reply.success);
        reply
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut state = self.0.state.lock();
        let reply = state.install_snapshot(args);
        self.0.finish(state, true);
        reply
    }
}

/// Threads that run for the lifetime of the server.
#[labrpc::traced]
impl Server {
    /// Saves the in-memory state whenever it changes.
    fn write_to(self: Arc<Self>, persister: &Persister) {
        let mut state = self.state.lock();
        loop {
            self.changed.wait_while(&mut state, |state| state.version == state.disk.version);
            let (memory, version) = (state.memory.clone(), state.version);
            let snapshot = std::mem::take(&mut state.is_snapshot_new).then(|| state.snapshot.clone());
            drop(state);
            match snapshot {
                Some(snapshot) => persister.save_with_snapshot(&memory, snapshot),
                None => persister.save(&memory),
            }
            state = self.state.lock();
            state.disk = OnDisk::of(&memory, version);
            self.saved.notify_all();
            // The server's own vote or the leader's own entries now count, which may complete a majority.
            self.lead_if_elected(&mut state);
            self.advance_commit(&mut state);
        }
    }

    /// Drives elections and heartbeats.
    fn tick(self: Arc<Self>) {
        loop {
            thread::sleep(TICK);
            let mut state = self.state.lock();
            let now = Instant::now();
            match &state.role {
                Role::Leader { beat_due, .. } if *beat_due <= now => self.send_heartbeats(&mut state),
                Role::Leader { .. } => {}
                _ if state.election_due <= now => self.stand(&mut state),
                _ => {}
            }
        }
    }

    fn deliver_to(&self, service: &Sender<ApplyMsg>) {
        loop {
            let message = {
                let mut state = self.state.lock();
                self.deliverable.wait_while(&mut state, |state| state.applied == state.commit_index);
                state.next_delivery()
            };
            if service.send(message).is_err() {
                return;
            }
        }
    }

    /// Finishes a handler: wakes the writer and, if the reply makes a promise, waits until the whole current state is
    /// durable. Waiting for the handler's own changes is not enough, since its reply may depend on other handlers'.
    fn finish(&self, mut state: MutexGuard<'_, State>, has_promised: bool) {
        self.changed.notify_all();
        self.deliverable.notify_all();
        let version = state.version;
        if has_promised {
            self.saved.wait_while(&mut state, |state| state.disk.version < version);
        }
    }

    /// Handles a reply.
    fn observe(&self, state: &mut State, term: Term) {
        if state.observe(term) {
            self.changed.notify_all();
        }
    }
}

/// Elections.
#[labrpc::traced]
impl Server {
    fn stand(self: &Arc<Self>, state: &mut State) {
        state.memory.current_term += 1;
        state.memory.voted_for = Some(self.me);
        state.version += 1;
        state.role = Role::Candidate { votes: BTreeSet::from([self.me]) };
        state.election_due = next_election();
        self.changed.notify_all();
        let args = RequestVoteArgs {
            term: state.memory.current_term,
            candidate_id: self.me,
            last_log_index: state.last_index(),
            last_log_term: state.last_term(),
        };
        for voter in self.others() {
            let (server, args) = (self.clone(), args.clone());
            thread::spawn(move || server.ask_for_vote(voter, &args));
        }
    }

    fn ask_for_vote(self: &Arc<Self>, voter: ServerId, args: &RequestVoteArgs) {
        let Some(reply) = self.peers[voter].call(args) else { return };
        let mut state = self.state.lock();
        self.observe(&mut state, reply.term);
        if reply.vote_granted
            && state.memory.current_term == args.term
            && let Role::Candidate { votes } = &mut state.role
        {
            votes.insert(voter);
            self.lead_if_elected(&mut state);
        }
    }

    /// Makes a candidate with enough votes the leader, provided that its own vote is durable. Otherwise, after a
    /// crash, it could win the same term again or vote for another candidate.
    fn lead_if_elected(self: &Arc<Self>, state: &mut State) {
        let own_vote = (state.memory.current_term, Some(self.me));
        if let Role::Candidate { votes } = &state.role
            && votes.len() > self.peers.len() / 2
            && state.disk.vote == own_vote
        {
            let (next, now) = (state.last_index() + 1, Instant::now());
            let follower = Follower { next, matched: 0, is_pipelined: false, sent_at: now };
            state.role = Role::Leader { followers: vec![follower; self.peers.len()], beat_due: now };
            self.send_heartbeats(state);
        }
    }
}

/// The leader.
#[labrpc::traced]
impl Server {
    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut state = self.state.lock();
        let Role::Leader { .. } = state.role else { return Err(NotLeader) };
        let term = state.memory.current_term;
        state.memory.log.push(Entry { term, command });
        state.version += 1;
        self.changed.notify_all();
        self.others().for_each(|peer| self.feed(&mut state, peer));
        Ok(EntryId { index: state.last_index(), term })
    }

    fn send_heartbeats(self: &Arc<Self>, state: &mut State) {
        let Role::Leader { followers, beat_due } = &mut state.role else { return };
        let now = Instant::now();
        *beat_due = now + HEARTBEAT_INTERVAL;
        for follower in followers {
            let is_behind = follower.matched + 1 < follower.next;
            if follower.is_pipelined && is_behind && now - follower.sent_at >= HEARTBEAT_INTERVAL {
                follower.lose_track();
            }
        }
        self.others().for_each(|peer| self.send(state, peer));
    }

    /// Sends any unsent entries to a follower in pipeline mode.
    fn feed(self: &Arc<Self>, state: &mut State, peer: ServerId) {
        let last = state.last_index();
        while let Role::Leader { followers, .. } = &state.role
            && followers[peer].is_pipelined
            && followers[peer].next <= last
        {
            self.send(state, peer);
        }
    }

    /// Sends a follower its next entries, even if there are none.
    fn send(self: &Arc<Self>, state: &mut State, peer: ServerId) {
        let (term, covered) = (state.memory.current_term, state.memory.last_included);
        let Role::Leader { followers, .. } = &mut state.role else { return };
        let follower = &mut followers[peer];
        let server = self.clone();
        if follower.next <= covered.index {
            follower.is_pipelined = false;
            let args = InstallSnapshotArgs {
                term,
                leader_id: self.me,
                last_included_index: covered.index,
                last_included_term: covered.term,
                snapshot: state.snapshot.clone(),
            };
            thread::spawn(move || server.send_snapshot(peer, &args));
            return;
        }
        let prev_log_index = follower.next - 1;
        let unsent = &state.memory.log[prev_log_index - covered.index..];
        let entries = unsent[..unsent.len().min(MESSAGE_LIMIT)].to_vec();
        if follower.is_pipelined {
            follower.next += entries.len();
        }
        if !entries.is_empty() {
            follower.sent_at = Instant::now();
        }
        let args = AppendEntriesArgs {
            term,
            leader_id: self.me,
            prev_log_index,
            prev_log_term: state.term_at(prev_log_index).expect("it is in the log or just before it"),
            entries,
            leader_commit: state.commit_index,
        };
        thread::spawn(move || server.send_entries(peer, &args));
    }

    fn send_entries(self: &Arc<Self>, peer: ServerId, args: &AppendEntriesArgs) {
        let reply = self.peers[peer].call(args);
        let mut state = self.state.lock();
        self.observe(&mut state, reply.as_ref().map_or(0, |reply| reply.term));
        let (prev, end) = (args.prev_log_index, args.prev_log_index + args.entries.len());
        match reply {
            Some(reply) if reply.success => self.matched(&mut state, peer, args.term, end),
            Some(reply) => self.refused(&mut state, peer, args.term, prev, reply.conflict),
            // The message was lost; the next heartbeat retries.
            None => {
                if let Some(follower) = state.follower(peer, args.term)
                    && follower.matched < end
                    && follower.is_pipelined
                {
                    follower.lose_track();
                }
            }
        }
    }

    fn send_snapshot(self: &Arc<Self>, peer: ServerId, args: &InstallSnapshotArgs) {
        let Some(reply) = self.peers[peer].call(args) else { return };
        let mut state = self.state.lock();
        self.observe(&mut state, reply.term);
        self.matched(&mut state, peer, args.term, args.last_included_index);
    }

    /// Records that a follower's log matches that of the leader of `term` up to `index`.
    fn matched(self: &Arc<Self>, state: &mut State, peer: ServerId, term: Term, index: Index) {
        let Some(follower) = state.follower(peer, term) else { return };
        follower.matched = follower.matched.max(index);
        let sent = if follower.is_pipelined { follower.next } else { 0 };
        follower.next = sent.max(follower.matched + 1);
        follower.is_pipelined = true;
        self.feed(state, peer);
        self.advance_commit(state);
    }

    /// Handles a rejection: the follower's log differs at `prev` or is too short.
    fn refused(
        self: &Arc<Self>,
        state: &mut State,
        peer: ServerId,
        term: Term,
        prev: Index,
        hint: Option<ConflictHint>,
    ) {
        let Some(follower) = state.follower(peer, term) else { return };
        // Ignore stale rejections: those for entries that have since matched, or for an earlier probe.
        if prev <= follower.matched || (!follower.is_pipelined && prev + 1 != follower.next) {
            return;
        }
        let agreed = follower.matched + 1;
        follower.next = hint.map_or(agreed, |hint| hint.index.clamp(agreed, prev));
        follower.is_pipelined = false;
        self.send(state, peer);
    }

    /// On a leader: commits entries of this term that are durable on a majority (Raft 5.4.2).
    fn advance_commit(&self, state: &mut State) {
        let Role::Leader { followers, .. } = &state.role else { return };
        let mut stored: Vec<Index> = followers.iter().map(|follower| follower.matched).collect();
        stored[self.me] = state.disk.last_index;
        stored.sort_unstable_by(|a, b| b.cmp(a));
        let by_majority = stored[self.peers.len() / 2];
        if by_majority > state.commit_index && state.term_at(by_majority) == Some(state.memory.current_term) {
            state.commit_index = by_majority;
            self.deliverable.notify_all();
        }
    }

    fn others(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.peers.len()).filter(move |&server| server != me)
    }
}

#[labrpc::traced]
fn next_election() -> Instant {
    Instant::now() + rng::duration(ELECTION_TIMEOUT)
}
