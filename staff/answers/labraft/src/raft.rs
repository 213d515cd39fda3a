//! The model solution of lab 2. `cargo lab answer` shows it task by task.
//!
//! The `//@` lines say which task writes what; `tools/lab/src/kit/answers/model.rs` defines them.
//!
//! ## 2a.1
//! A server grants at most one vote per term, and denies a request with a stale
//! term. Any higher term makes it a follower of that term, with no vote. The
//! same candidate gets the same answer again.
//!
//! ## 2a.2
//! A server follows the leader of its current term, and rejects an earlier one.
//! A heartbeat from that leader resets the election timer, and so does granting
//! a vote. A heartbeat never clears the vote of its own term.
//!
//! ## 2a.3
//! When its timer expires, a server starts the next term, votes for itself, and
//! asks all others in parallel, without holding its lock. A vote counts only if
//! the server is still a candidate in the term of the request. A majority of all
//! servers makes it leader.
//!
//! ## 2a.4
//! A new leader sends heartbeats at once, and then about ten per second, until
//! its term as leader ends. It steps down if a reply has a higher term. A single
//! server wins on its own vote.
//!
//! ## 2b.1
//! A leader appends the command to its log with its current term, and returns at
//! once with the entry's index and term. Any other server refuses. The check and
//! the append are one atomic step.
//!
//! ## 2b.2
//! One thread delivers each committed entry to the service, once and in log
//! order. It holds no lock while it sends, and sleeps while there is nothing to
//! deliver.
//!
//! Not safe yet: the follower accepts any entries without checking its log. Task
//! 4 adds the consistency check.
//!
//! ## 2b.3
//! A candidate sends the index and term of its last entry. A voter denies its
//! vote if its own log is more up to date: the last term decides, and the length
//! only breaks a tie.
//!
//! Not safe yet: the follower still accepts any entries. Task 4 adds the
//! consistency check.
//!
//! ## 2b.4
//! A follower accepts entries only if it has the one before them. It truncates
//! its log only at an entry whose term conflicts, so a delayed request removes
//! nothing. It commits no further than this request has matched.
//!
//! ## 2b.5
//! The leader sends each follower the entries that it lacks, on each command and
//! each heartbeat. A reply acknowledges only what its request contained, and
//! only in that term; each new term as leader starts with no acknowledgements.
//! An entry of the current term is committed once a majority has it.
//!
//! ## 2b.6
//! After a rejection, the leader retries from an earlier entry at once, until
//! the logs match. It ignores a rejection that is out of date, and never goes
//! back past what the follower has acknowledged. Conflict hints are optional.
//!
//! ## 2c.1
//! Save the term and the vote after each change, before you release the lock.
//! They change in three places: where a request or a reply has a higher term,
//! where you grant a vote, and where you start an election.
//!
//! Not safe yet: a crash can still lose acknowledged entries. Task 2 saves the
//! log.
//!
//! ## 2c.2
//! Save the log after each change, before you release the lock. It changes in
//! two places: where the leader appends a command, and where a follower appends
//! or replaces entries. A request that changes nothing needs no save.
//!
//! ## 2d.1
//! `snapshot` discards the log up to an index, and saves the rest with the
//! snapshot in one step. Every use of an index must allow for the discarded
//! entries. After a restart, the server has committed and applied everything in
//! its snapshot.
//!
//! ## 2d.2
//! A follower installs a snapshot only if it is ahead of the commit index. It
//! keeps the entries after it if its log matches there, and otherwise discards
//! the whole log. The thread that delivers entries also delivers the snapshot,
//! so that they stay in order.
//!
//! ## 2d.3
//! A leader sends its snapshot to a follower that needs a discarded entry, with
//! the index and term that belong to those bytes. It keeps at most one in flight
//! to each follower, and goes on sending heartbeats. The reply acknowledges the
//! snapshot that was sent.
//!
//! ## 2e.1
//! On a leader, `read_index` returns the commit index. Any other server returns
//! an error.
//!
//! Not safe yet: a new or a deposed leader returns an index that is too low.
//! Tasks 2 and 3 fix that.
//!
//! ## 2e.2
//! A new leader does not know which of its entries are committed. So
//! `read_index` returns an error until the entry at the commit index is from the
//! current term.
//!
//! Not safe yet: a deposed leader still returns an index. Task 3 confirms its
//! leadership.
//!
//! ## 2e.3
//! Before `read_index` returns, a majority must reply in this term to requests
//! that were sent after the call began. It waits for that without holding the
//! lock. It returns an error after a timeout, or if its term as leader ends.
//!
//! ## 2e.4
//! Concurrent reads share their heartbeats, with at most one such request in
//! flight to each follower. A read that starts meanwhile waits for the next
//! request: the one in flight cannot confirm it.
//!
//! ## 2f.1
//! A server uses the last configuration in its log, committed or not, or else
//! the initial one. A server that `make` has created behaves as before.
//!
//! Not safe yet: majorities still count all peers. Tasks 2 and 8 count only the
//! voters, and task 7 keeps the configuration in snapshots.
//!
//! ## 2f.2
//! Elections and commits need a majority of the current voters, and no other
//! server counts. A server that is not a voter starts no election, but keeps its
//! timer running.
//!
//! Not safe yet: a snapshot loses the configuration, and reads count all peers.
//! Tasks 7 and 8 fix that.
//!
//! ## 2f.3
//! A leader appends a new configuration like a command, if it differs by exactly
//! one server. It takes effect at once, so the new voters commit it. The leader
//! sends nothing more to a server that it is removing.
//!
//! Not safe yet: two changes can overlap, and elect two leaders. Task 4 prevents
//! that.
//!
//! ## 2f.4
//! A leader starts a change only once the previous one is committed, and it has
//! committed an entry of its own term. Both facts come from the log, because a
//! leader can inherit a change.
//!
//! Not safe yet: a snapshot loses the configuration, and reads count all peers.
//! Tasks 7 and 8 fix that.
//!
//! ## 2f.5
//! A new server first receives the log as a learner, which counts towards no
//! majority. A later call makes it a voter, once it has replied and is nearly up
//! to date. Another change, or an election, abandons the learner.
//!
//! Not safe yet: a snapshot loses the configuration, and reads count all peers.
//! Tasks 7 and 8 fix that.
//!
//! ## 2f.6
//! While a server knows that a leader is alive, it denies every vote request,
//! and does not adopt its term. That knowledge expires after the shortest
//! election timeout, also on a leader whose majority has stopped replying.
//!
//! Not safe yet: a snapshot loses the configuration, and reads count all peers.
//! Tasks 7 and 8 fix that.
//!
//! ## 2f.7
//! A snapshot carries the configuration as of its last entry, because the log no
//! longer does. Raft saves and sends it with that attachment, and the service
//! gets it without.
//!
//! Not safe yet: reads still count all peers. Task 8 counts only the voters.
//!
//! ## 2f.8
//! A read needs confirmations from a majority of the current voters, and a
//! learner's reply confirms nothing. A service on this Raft skips configuration
//! entries, but counts their indexes.

use std::time::Duration;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::Instant;
use labrpc::{rng, thread};

//@ 2f.3 adds
use crate::ChangeError;
//@ 2f.1 adds
use crate::Configuration;
//@ 2b.6 adds
use crate::ConflictHint;
//@ 2e.1 adds
use crate::NoReadIndex;
use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

//@ 2a.4 adds
/// A third of the shortest election timeout, so that a lost heartbeat causes no election.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

//@ 2e.3 adds
/// How long a read waits for a majority before the service falls back to the log.
const READ_TIMEOUT: Duration = Duration::from_millis(300);

//@ 2f.5 adds
/// A learner has caught up once it lacks at most this many committed entries.
const LAG_MAX: usize = 100;

//@ 2f.6 adds
/// The shortest election timeout. Leader stickiness lasts this long.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(300);

//@ 2a.2 adds
/// A new deadline for the election timer. It is random, so that split votes are rare (5.2).
fn election_deadline() -> Instant {
    //@ 2f.6 replaces: Instant::now() + rng::duration(Duration::from_millis(300)..Duration::from_millis(600))
    Instant::now() + rng::duration(ELECTION_TIMEOUT_MIN..ELECTION_TIMEOUT_MIN * 2)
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
    //@ 2e.3 adds
    /// Wakes the waiting reads when a follower has replied.
    confirmed: Condvar,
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
    //@ 2e.3 adds
    /// The sequence number of the latest read.
    last_read: u64,
    //@ 2e.3 adds
    /// On a leader: for each server, the latest read that it has confirmed.
    read_confirmed: Vec<u64>,
    //@ 2e.4 adds
    /// On a leader: for each server, the latest read for which it was sent a request.
    read_requested: Vec<u64>,
    //@ 2f.1 adds
    /// The voters before the first change.
    initial: Configuration,
    //@ 2f.1 adds
    /// True after `make`: the voters never change.
    is_fixed: bool,
    //@ 2f.5 adds
    /// On a leader: the server that is catching up before it becomes a voter.
    learner: Option<ServerId>,
    //@ 2f.6 adds
    /// When the last request from a current leader arrived.
    leader_heard: Option<Instant>,
    //@ 2f.6 adds
    /// On a leader: for each server, when its last reply arrived.
    replied: Vec<Option<Instant>>,
    //@ 2f.7 adds
    /// The configuration that is attached to the saved snapshot, if any.
    snapshot_configuration: Option<Configuration>,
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
    //@ 2f.1 adds
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let all = Configuration::new(0..peers.len());
        let raft = Raft::make_reconfigurable(peers, me, all, persister, apply);
        // No request can arrive before this function returns.
        raft.state.lock().is_fixed = true;
        raft
    }

    //@ 2a.1 adds
    //@ 2f.1 replaces: fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
    fn make_reconfigurable(
        //@ 2f.1 adds
        peers: Vec<Peer>,
        //@ 2f.1 adds
        me: ServerId,
        //@ 2f.1 adds
        initial: Configuration,
        //@ 2f.1 adds
        persister: Persister,
        //@ 2f.1 adds
        apply: Sender<ApplyMsg>,
        //@ 2f.1 adds
    ) -> Arc<Raft> {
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
            //@ 2e.3 adds
            last_read: 0,
            //@ 2e.3 adds
            read_confirmed: vec![0; peers.len()],
            //@ 2e.4 adds
            read_requested: vec![0; peers.len()],
            //@ 2f.1 adds
            initial,
            //@ 2f.1 adds
            is_fixed: false,
            //@ 2f.5 adds
            learner: None,
            //@ 2f.6 adds
            leader_heard: None,
            //@ 2f.6 adds
            replied: vec![None; peers.len()],
            //@ 2f.7 adds
            snapshot_configuration: Configuration::attached_to(&persister.snapshot_with_configuration()),
        };
        let state = Mutex::watched(state);
        //@ 2e.3 adds
        let committed = Condvar::new();
        //@ 2e.3 adds
        let confirmed = Condvar::new();
        //@ 2b.2 replaces: let raft = Arc::new(Raft { me, peers, persister, apply, state });
        //@ 2e.3 replaces: let raft = Arc::new(Raft { me, peers, persister, apply, state, committed: Condvar::new() });
        let raft = Arc::new(Raft { me, peers, persister, apply, state, committed, confirmed });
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
        //@ 2b.5 removes: let term = state.persistent.current_term;
        //@ 2b.5 removes: state.persistent.log.push(Entry { term, command });
        //@ 2b.5 replaces: Ok(EntryId { index: state.last_index(), term })
        Ok(self.append(&mut state, command))
    }

    //@ 2e.1 adds
    fn read_index(self: &Arc<Self>) -> Result<Index, NoReadIndex> {
        //@ 2e.3 replaces: let state = self.state.lock();
        let mut state = self.state.lock();
        // Only the leader learns of a commit before any service does.
        if state.role != Role::Leader {
            return Err(NoReadIndex);
        }
        //@ 2e.2 adds
        // A new leader has every committed entry, but does not know yet which they are.
        if !state.has_committed_own_term() {
            return Err(NoReadIndex);
        }
        //@ 2e.3 adds
        let (term, index) = (state.persistent.current_term, state.commit_index);

        //@ 2e.3 adds
        // This leader may have been deposed. Only requests sent from now on can rule that out.
        state.last_read += 1;
        //@ 2e.3 adds
        let read = state.last_read;
        //@ 2e.3 adds
        state.read_confirmed[self.me] = read;
        //@ 2e.3 adds
        //@ 2e.4 removes: for server in self.others() {
        //@ 2e.4 removes:     state.send_entries(self, server);
        //@ 2e.4 removes: }
        //@ 2e.3 adds
        let deadline = Instant::now() + READ_TIMEOUT;
        //@ 2e.3 adds
        while !state.is_confirmed(read) {
            //@ 2e.4 adds
            // Ask again after each reply: it may have confirmed only earlier reads.
            //@ 2f.2 replaces: for server in self.others() {
            for server in self.others(&state) {
                state.request_confirmation(self, server);
            }
            let timed_out = self.confirmed.wait_until(&mut state, deadline).timed_out();
            // Replies in a later term as leader say nothing about `index`.
            if timed_out || !state.has_role(Role::Leader, term) {
                return Err(NoReadIndex);
            }
        }
        //@ 2e.3 replaces: Ok(state.commit_index)
        Ok(index)
    }

    //@ 2d.1 adds
    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut state = self.state.lock();
        // A newer snapshot may have replaced this entry since the service applied it.
        if index <= state.persistent.last_included.index {
            return;
        }
        let term = state.term_at(index).expect("an applied entry is in the log");
        //@ 2f.7 adds
        // A later configuration may still be overwritten, so it stays out of the snapshot.
        let snapshot = match state.configuration_at(index) {
            configuration if configuration == state.initial => snapshot,
            configuration => configuration.attach(&snapshot),
        };
        //@ 2f.7 adds
        state.snapshot_configuration = Configuration::attached_to(&snapshot);
        state.compact(EntryId { index, term });
        // One atomic save: a crash between two would leave a gap, or an overlap.
        self.persister.save_with_snapshot(&state.persistent, snapshot);
    }

    //@ 2f.1 adds
    fn configuration(&self) -> Configuration {
        self.state.lock().configuration()
    }

    //@ 2f.3 adds
    fn change_configuration(self: &Arc<Self>, new: Configuration) -> Result<EntryId, ChangeError> {
        let mut state = self.state.lock();
        if state.role != Role::Leader {
            return Err(ChangeError::NotLeader);
        }
        // If only one server differs, every old majority overlaps every new one.
        let [server] = state.configuration().differences(new)[..] else { return Err(ChangeError::Invalid) };
        if state.is_fixed || server >= self.peers.len() {
            return Err(ChangeError::Invalid);
        }
        if server == self.me {
            return Err(ChangeError::RemovesLeader);
        }
        //@ 2f.4 adds
        // Until both hold, other servers may use a configuration that is two changes from `new`.
        if state.has_uncommitted_change() || !state.has_committed_own_term() {
            return Err(ChangeError::NotReady);
        }
        //@ 2f.5 adds
        // A server that is far behind would hold up commits, so it first catches up as a learner.
        state.learner = (new.contains(server) && !state.has_caught_up(server)).then_some(server);
        //@ 2f.5 adds
        if state.learner.is_some() {
            return Err(ChangeError::NotReady);
        }
        //@ 2f.5 adds
        // If a removed server is added again, it has to show again that it is up.
        if !new.contains(server) {
            state.match_index[server] = 0;
        }
        // The configuration takes effect at once, so the new voters commit its entry.
        Ok(self.append(&mut state, new.to_command()))
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    //@ 2a.1 adds
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut state = self.state.lock();
        //@ 2f.6 adds
        // This comes before the term is observed, or a removed server could depose the leader.
        if state.is_sticky(self.me) {
            return RequestVoteReply { term: state.persistent.current_term, vote_granted: false };
        }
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
        //@ 2f.6 adds
        state.leader_heard = Some(Instant::now());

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
        //@ 2f.6 adds
        state.leader_heard = Some(Instant::now());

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
        //@ 2f.7 adds
        state.snapshot_configuration = Configuration::attached_to(&args.snapshot);
        // Only the applier thread sends to the service, which keeps the messages in order.
        //@ 2f.7 replaces: state.pending_snapshot = Some(args.snapshot);
        state.pending_snapshot = Some(Configuration::detach(&args.snapshot));
        state.commit_index = last.index;
        self.committed.notify_all();
        InstallSnapshotReply { term }
    }
}

#[labrpc::traced]
impl Raft {
    //@ 2b.5 adds
    /// On a leader: appends a new entry to the log, and starts to replicate it.
    fn append(self: &Arc<Self>, state: &mut State, command: Command) -> EntryId {
        let term = state.persistent.current_term;
        state.persistent.log.push(Entry { term, command });
        let index = state.last_index();
        //@ 2c.2 adds
        // The leader's replica counts towards a majority only once it is durable.
        state.persist(&self.persister);

        state.match_index[self.me] = index;
        // A single server gets no replies, so it has to commit here.
        state.advance_commit_index();
        self.committed.notify_all();
        // Waiting for the next heartbeat would delay every command.
        //@ 2f.2 replaces: for server in self.others() {
        for server in self.others(state) {
            state.send_entries(self, server);
        }
        EntryId { index, term }
    }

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
        //@ 2f.2 adds
        // The timer keeps running, because this server may become a voter later.
        if !state.configuration().contains(self.me) {
            return;
        }
        //@ 2f.5 adds
        // A learner from an earlier term must not be asked for its vote, nor get the new log.
        state.learner = None;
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
        //@ 2f.2 replaces: for server in self.others() {
        for server in self.others(&state) {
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
    //@ 2f.2 replaces: /// On a candidate: becomes leader if more than half of all servers have voted for it (5.2).
    /// On a candidate: becomes leader if more than half of the voters have voted for it (5.2).
    fn lead_if_elected(self: &Arc<Self>, state: &mut State) {
        //@ 2f.2 replaces: if state.votes > self.peers.len() / 2 {
        if state.votes > state.configuration().len() / 2 {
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
            //@ 2f.2 replaces: for server in self.others() {
            for server in self.others(&state) {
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
    //@ 2e.3 replaces: fn call_append_entries(self: &Arc<Self>, server: ServerId, args: &AppendEntriesArgs) {
    fn call_append_entries(self: &Arc<Self>, server: ServerId, args: &AppendEntriesArgs, read: u64) {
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
        //@ 2e.3 adds
        // Even a rejection shows that the follower was still in this term after `read` started.
        state.read_confirmed[server] = state.read_confirmed[server].max(read);
        //@ 2e.3 adds
        self.confirmed.notify_all();
        //@ 2f.6 adds
        state.replied[server] = Some(Instant::now());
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
            //@ 2f.7 replaces: snapshot: self.persister.snapshot(),
            snapshot: self.persister.snapshot_with_configuration(),
        };
        drop(state);

        let reply = self.peers[server].call(&args);
        let mut state = self.state.lock();
        state.snapshot_in_flight[server] = false;
        let Some(reply) = reply else { return };
        self.observe_and_persist(&mut state, reply.term);
        if state.has_role(Role::Leader, term) {
            //@ 2f.6 adds
            state.replied[server] = Some(Instant::now());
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
    //@ 2f.2 replaces: /// The IDs of all other servers.
    //@ 2f.5 replaces: /// The IDs of the other voters.
    /// The IDs of the other voters, and of the learner.
    //@ 2f.2 replaces: fn others(&self) -> Vec<ServerId> {
    fn others(&self, state: &State) -> Vec<ServerId> {
        //@ 2f.2 replaces: (0..self.peers.len()).filter(|&server| server != self.me).collect()
        //@ 2f.5 replaces: state.configuration().without(self.me).voters().collect()
        state.configuration().without(self.me).voters().chain(state.learner).collect()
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
        //@ 2f.3 adds
        // A late reply must not make the leader send a server its own uncommitted removal.
        if !raft.others(self).contains(&server) {
            return;
        }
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
        //@ 2e.3 adds
        // The reply will confirm the reads that have started by now, and no later ones.
        let read = self.last_read;
        // The caller holds the lock, so the call needs another thread.
        let raft = raft.clone();
        //@ 2e.3 replaces: thread::spawn(move || raft.call_append_entries(server, &args));
        thread::spawn(move || raft.call_append_entries(server, &args, read));
    }

    //@ 2e.4 adds
    /// On a leader: sends `server` one request for all waiting reads, unless such a request is in flight.
    fn request_confirmation(&mut self, raft: &Arc<Raft>, server: ServerId) {
        // If that request is lost, the reply to the next heartbeat ends the wait for it.
        let is_in_flight = self.read_requested[server] > self.read_confirmed[server];
        if !is_in_flight && self.read_confirmed[server] < self.last_read {
            self.read_requested[server] = self.last_read;
            self.send_entries(raft, server);
        }
    }

    //@ 2e.3 adds
    /// On a leader: true if a majority has confirmed the read with this sequence number (8).
    fn is_confirmed(&self, read: u64) -> bool {
        //@ 2f.8 removes: let confirmations = self.read_confirmed.iter().filter(|&&latest| latest >= read).count();
        //@ 2f.8 removes: confirmations > self.read_confirmed.len() / 2
        //@ 2f.8 adds
        // A learner replies too, but it has no say in elections.
        self.is_majority(|voter| self.read_confirmed[voter] >= read)
    }

    //@ 2e.2 adds
    /// On a leader: true once it has committed an entry of its own term (5.4.2).
    fn has_committed_own_term(&self) -> bool {
        // The last entry would not do: it may be from this term, but still uncommitted.
        self.term_at(self.commit_index) == Some(self.persistent.current_term)
    }

    //@ 2f.1 adds
    /// The latest configuration, whether or not it is committed (thesis 4.1).
    fn configuration(&self) -> Configuration {
        self.configuration_at(self.last_index())
    }

    //@ 2f.1 adds
    /// The configuration as of the entry at `index`. Nothing is cached, so nothing can go stale.
    fn configuration_at(&self, index: Index) -> Configuration {
        // This spares a fixed cluster the search of its whole log.
        if self.is_fixed {
            return self.initial;
        }
        let entries = &self.persistent.log[..self.position(index + 1)];
        let in_log = entries.iter().rev().find_map(|entry| entry.command.configuration());
        //@ 2f.7 replaces: in_log.unwrap_or(self.initial)
        in_log.or(self.snapshot_configuration).unwrap_or(self.initial)
    }

    //@ 2f.4 adds
    /// True if the log has a configuration after the commit index, whichever leader appended it.
    fn has_uncommitted_change(&self) -> bool {
        let uncommitted = &self.persistent.log[self.position(self.commit_index + 1)..];
        uncommitted.iter().any(|entry| entry.command.configuration().is_some())
    }

    //@ 2f.5 adds
    /// On a leader: true if `server` can become a voter without holding up commits.
    fn has_caught_up(&self, server: ServerId) -> bool {
        // While the log is short, a server that is down also lacks only a few entries.
        self.match_index[server] > 0 && self.match_index[server] + LAG_MAX >= self.commit_index
    }

    //@ 2f.6 adds
    /// Leader stickiness: true while this server knows that a leader is alive (thesis 4.2.3).
    fn is_sticky(&self, me: ServerId) -> bool {
        let is_recent = |time: Option<Instant>| time.is_some_and(|at| at.elapsed() < ELECTION_TIMEOUT_MIN);
        match self.role {
            _ if self.is_fixed => false,
            // Once a leader has lost its majority, the others may need its vote.
            Role::Leader => self.is_majority(|voter| voter == me || is_recent(self.replied[voter])),
            Role::Follower | Role::Candidate => is_recent(self.leader_heard),
        }
    }

    //@ 2f.6 adds
    /// True if `condition` holds for more than half of the voters.
    fn is_majority(&self, condition: impl Fn(ServerId) -> bool) -> bool {
        let configuration = self.configuration();
        configuration.voters().filter(|&voter| condition(voter)).count() > configuration.len() / 2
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
        //@ 2f.2 replaces: let mut indexes = self.match_index.clone();
        let mut indexes = Vec::from_iter(self.configuration().voters().map(|voter| self.match_index[voter]));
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
