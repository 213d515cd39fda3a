//! The reference Raft, to be read alongside the extended Raft paper. Section numbers are the paper's.
//!
//! # Design
//!
//! One lock protects all state. Its guard persists any change before releasing the lock, so no message reveals state
//! that a crash could undo. No thread holds the lock while it calls a peer or waits for the service.
//!
//! The election timer and the applier run for the lifetime of the server, and a leader's thread until its term ends.
//! Calls to different peers run on different threads, because a call to a dead peer can take seconds.
//!
//! # Files, in the paper's order
//!
//! - `mod.rs`: the state of Figure 2, and the rule that a higher term wins (5.1).
//! - `storage.rs`: the lock, which persists the state on release.
//! - `election.rs`: the election timer, the candidate, and the voter (5.2, 5.4.1).
//! - `replication.rs`: how a leader replicates its log and commits entries (5.3, 5.4.2).
//! - `follower.rs`: how a follower stores its leader's entries (5.3).
//! - `log.rs`: the log and its indexes (5.3, 7).
//! - `apply.rs`: how committed commands reach the service (5.3).
//! - `snapshot.rs`: log compaction (7).
//! - `reads.rs`: ReadIndex, which serves a read without a log entry (8).
//! - `membership.rs`: which servers vote, and how that changes (6). Until stage 2F, all of them always do.
//!
//! # What it leaves out
//!
//! - A **no-op entry at the start of a term** (8). Entries of earlier terms are committed with the first
//!   command of the new one (5.4.2). A waiting client retries, which supplies that command.
//! - **PreVote**. A server that rejoins after a partition has a higher term, and so deposes a healthy
//!   leader. That costs an election, but never safety.
//! - **Pipelining**. While a request to a follower is in flight, new commands wait and are sent as a batch. That
//!   costs latency, but keeps the code short and the message count low.
//! - **One sender for each peer**. Every heartbeat to a dead peer starts a thread, which waits until the call
//!   times out. Threads are cheap here; a production server would keep one connection and one queue.
//! - **Chunked snapshots** (7). A follower that needs the snapshot is sent all of it with every heartbeat until
//!   it replies.
//! - **Retrying vote requests** (5.1). If one is lost, the next election sends a new one.
//! - **Joint consensus** (6). A change adds or removes one server, which must not be the leader.

mod apply;
mod election;
mod follower;
mod log;
mod membership;
mod reads;
mod replication;
mod snapshot;
mod storage;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar};
use labrpc::thread;
use labrpc::time::Instant;

use self::storage::{SharedState, StateGuard, Version};
use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, ChangeError, Command, Configuration, Entry,
    EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, NoReadIndex, NotLeader, Peer, PersistentState,
    Persister, RaftHandlers, RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

/// One Raft server.
pub struct Raft {
    me: ServerId,
    /// All servers; `peers[me]` is not used.
    peers: Vec<Peer>,
    /// The channel to the service.
    apply: Sender<ApplyMsg>,
    state: SharedState,
    /// Notified when there may be more to apply.
    committed: Condvar,
    /// Notified when a leader has more to send.
    appended: Condvar,
    /// Notified when a follower has replied to this leader.
    answered: Condvar,
}

/// The state of Figure 2, plus this implementation's own.
#[derive(Debug)]
struct State {
    /// `current_term`, `voted_for` and `log`.
    persistent: PersistentState,
    /// The service's snapshot up to `last_included`.
    snapshot: Bytes,
    /// The version of `persistent` that is on disk.
    saved: Version,
    role: Role,
    /// What 2F needs to tell which servers vote.
    membership: Membership,
    /// On a candidate: for each server, whether it has granted its vote in this term.
    votes: Vec<bool>,
    /// The election deadline: when to start an election unless a leader resets it (5.2).
    election_due: Instant,
    /// The highest index known to be committed.
    commit_index: Index,
    /// The highest index that has been, or is being, sent to the service.
    last_applied: Index,
    /// On a leader: for each server, the index of the next entry to send to it.
    next_index: Vec<Index>,
    /// On a leader: for each server, the highest index known to be stored there.
    match_index: Vec<Index>,
    /// For each server, the number of messages that this one has sent to it as a leader.
    sent: Vec<u64>,
    /// For each server, the last of these messages that it has replied to.
    answered: Vec<u64>,
    /// For each server, the message whose reply confirms the latest read.
    confirming: Vec<u64>,
}

/// Figure 4.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// The state of `membership.rs`. Skip it until stage 2F.
#[derive(Debug)]
struct Membership {
    /// The configuration until the log or the snapshot has another.
    initial: Configuration,
    /// True if the configuration never changes.
    is_fixed: bool,
    /// On a leader: the server that it replicates to without counting it.
    learner: Option<ServerId>,
    /// When this server last heard from the leader of its term.
    leader_heard: Option<Instant>,
    /// On a leader: when each server last replied to it.
    replied: Vec<Option<Instant>>,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let membership = Membership::fixed(peers.len());
        Raft::new(peers, me, membership, persister, apply)
    }

    fn get_state(&self) -> (Term, bool) {
        let state = self.state.lock();
        (state.persistent.current_term, state.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut state = self.state.lock();
        let entry = state.append(self.me, command)?;
        // A leader without followers is a majority by itself.
        self.advance_commit_index(&mut state);
        self.appended.notify_all();
        Ok(entry)
    }

    fn read_index(self: &Arc<Self>) -> Result<Index, NoReadIndex> {
        self.confirmed_commit_index().ok_or(NoReadIndex)
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.state.lock().compact(index, snapshot);
    }

    fn make_reconfigurable(
        peers: Vec<Peer>,
        me: ServerId,
        initial: Configuration,
        persister: Persister,
        apply: Sender<ApplyMsg>,
    ) -> Arc<Raft> {
        let membership = Membership::new(initial, peers.len());
        Raft::new(peers, me, membership, persister, apply)
    }

    fn configuration(&self) -> Configuration {
        self.state.lock().configuration()
    }

    fn change_configuration(self: &Arc<Self>, new: Configuration) -> Result<EntryId, ChangeError> {
        let mut state = self.state.lock();
        let entry = state.change_configuration(self.me, new);
        if entry.is_ok() {
            // The new majority may be smaller.
            self.advance_commit_index(&mut state);
        }
        // There is an entry to send, or a learner to send to.
        self.appended.notify_all();
        entry
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.state.lock();
        if state.is_sticky(self.me) {
            return RequestVoteReply { term: state.persistent.current_term, vote_granted: false };
        }
        state.request_vote(&args)
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let reply = self.state.lock().append_entries(&args);
        self.committed.notify_all();
        reply
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let reply = self.state.lock().install_snapshot(args);
        self.committed.notify_all();
        reply
    }
}

#[labrpc::traced]
impl Raft {
    /// Restores the state from the disk, and starts the threads.
    fn new(
        peers: Vec<Peer>,
        me: ServerId,
        membership: Membership,
        persister: Persister,
        apply: Sender<ApplyMsg>,
    ) -> Arc<Raft> {
        let persistent = persister.load();
        // A snapshot covers committed entries only, and the service starts from it.
        let covered = persistent.last_included.index;
        let state = State {
            saved: persistent.version(),
            persistent,
            snapshot: persister.snapshot_with_configuration(),
            role: Role::Follower,
            membership,
            votes: vec![false; peers.len()],
            election_due: election::draw_election_due(),
            commit_index: covered,
            last_applied: covered,
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
            sent: vec![0; peers.len()],
            answered: vec![0; peers.len()],
            confirming: vec![0; peers.len()],
        };
        let raft = Arc::new(Raft {
            me,
            peers,
            apply,
            state: SharedState::new(state, persister),
            committed: Condvar::new(),
            appended: Condvar::new(),
            answered: Condvar::new(),
        });
        let (timer, applier) = (raft.clone(), raft.clone());
        spawn("election timer", move || timer.election_timer());
        spawn("applier", move || applier.apply_committed());
        raft
    }

    /// Locks the state if this server is still in `term` and has `role`.
    ///
    /// Anything may have changed while the lock was released: a reply can arrive long after the term in which the
    /// request was sent.
    fn lock_in_term(&self, term: Term, role: Role) -> Option<StateGuard<'_>> {
        let state = self.state.lock();
        (state.persistent.current_term == term && state.role == role).then_some(state)
    }

    /// Adopts the term of a reply if it is higher than this server's.
    fn observe_reply(&self, term: Term) {
        self.state.lock().observe_term(term);
    }
}

#[labrpc::traced]
impl State {
    /// Adopts a higher term and becomes a follower (5.1). This rule applies to every message, before any other rule.
    fn observe_term(&mut self, term: Term) {
        if term > self.persistent.current_term {
            self.persistent.current_term = term;
            self.persistent.voted_for = None;
            self.role = Role::Follower;
        }
    }

    /// Accepts the sender of a message as the leader of the current term (5.2).
    fn follow(&mut self) {
        assert!(self.role != Role::Leader, "Election Safety: a term has one leader");
        self.role = Role::Follower;
        self.election_due = election::draw_election_due();
        self.membership.note_leader();
    }

    /// Asserts the invariants that hold whenever the lock is released.
    fn check_invariants(&self) {
        let State { persistent, saved, commit_index, last_applied, .. } = self;
        assert!(persistent.current_term >= saved.current_term, "the current term never decreases");
        let is_new_term = persistent.current_term > saved.current_term;
        let keeps_vote = saved.voted_for.is_none() || saved.voted_for == persistent.voted_for;
        assert!(is_new_term || keeps_vote, "a server votes once in a term");
        let covered = &persistent.last_included.index;
        assert!(covered <= commit_index, "a snapshot covers only committed entries");
        assert!(last_applied <= commit_index, "only committed entries are applied");
    }
}

/// Spawns a thread, with a name for reports.
#[track_caller]
fn spawn(name: &str, body: impl FnOnce() + Send + 'static) {
    thread::Builder::new().name(name).spawn(body).expect("a thread can be started");
}
