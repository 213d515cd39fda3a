//! Your Raft server. This is the file you edit in lab 2.
//!
//! Read first: the chapter on your stage in `handouts/`, alongside Figure 2 of the Raft paper. Replace each `todo!`
//! when you reach its stage: `todo!("2A: ...")` belongs to stage 2A. You can change anything here except the
//! signatures that the two traits require; for example, you may use channels instead of the lock. The file may grow
//! into a folder `raft/`.
//!
//! Use `thread`, `sync`, `channel`, `time` and `rng` from `labrpc`, never std's: only then can the kit run
//! your server in virtual time and replay a failure. `#[labrpc::traced]` lets you step through that replay.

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
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let state = State {
            persistent: persister.load(),
            role: Role::Follower,
            election_due: Instant::now(), // 2A: add a random timeout, and pick a new one each time
            commit_index: 0,
            last_applied: 0,
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
        };
        let raft = Arc::new(Raft { me, peers, persister, apply, state: Mutex::watched(state) });
        todo!("2A: start a thread that runs `election_timer`, then return `raft`")
    }

    fn get_state(&self) -> (Term, bool) {
        todo!("2A: return the current term, and whether this server is its leader")
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        todo!("2B: append the command to the leader's log, and return its index and term")
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        todo!("2D: discard the log up to `index`, and save the rest together with the snapshot")
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        todo!("2A: grant one vote per term; from 2B on, only if the candidate's log is up to date")
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        todo!("2A: accept the leader of this term; from 2B on, check and store its entries")
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        todo!("2D: replace the log with the snapshot, unless this server is ahead of it")
    }
}

#[labrpc::traced]
impl Raft {
    /// Starts an election on each timeout (5.2). Runs on its own thread for the lifetime of the server.
    fn election_timer(self: Arc<Self>) {
        todo!("2A: sleep until `election_due`; start an election unless the timer has been reset")
    }

    /// Starts a new term as a candidate, and requests a vote from every other server (5.2).
    fn start_election(self: &Arc<Self>) {
        todo!("2A: become a candidate, request votes in parallel, and count the votes for this term")
    }

    /// Sends heartbeats while this server is the leader of `term`, to prevent elections (5.2).
    fn send_heartbeats(self: Arc<Self>, term: Term) {
        todo!("2A: send AppendEntries to all peers immediately, then about 10 times a second")
    }

    /// Sends committed commands to the service (5.3). Runs on its own thread for the lifetime of the server.
    fn apply_committed(self: Arc<Self>) {
        todo!("2B: wait for newly committed entries; send them to `apply` without holding the lock")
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
        todo!("2A: adopt a higher term, clear the vote, and become a follower")
    }

    /// True if a candidate whose log ends with `last` is at least as up to date as this server (5.4.1).
    fn is_up_to_date(&self, last: EntryId) -> bool {
        todo!("2B: compare the terms of the last entries, then their indexes")
    }

    /// Stores a leader's entries. Returns false if the log does not match right before them (5.3).
    fn store(&mut self, args: &AppendEntriesArgs) -> bool {
        todo!("2B: check the entry before the new ones; then replace only the conflicting entries")
    }

    /// On a leader: sends one AppendEntries to `server`, without waiting for the reply (5.3).
    fn send_entries(&self, raft: &Arc<Raft>, server: ServerId) {
        todo!("2B: on a new thread, send the entries from `next_index` on, and handle the reply")
    }

    /// On a leader: commits what a majority has stored (5.3, 5.4.2).
    fn advance_commit_index(&mut self) {
        todo!("2B: find the highest index stored on a majority; its entry must be from this term")
    }

    /// On a leader: backtracks in the log of a server that rejected `args` (5.3).
    fn back_up(&mut self, server: ServerId, args: &AppendEntriesArgs, reply: &AppendEntriesReply) {
        todo!("2B: lower that server's `next_index`, but never below `match_index + 1`")
    }

    /// Saves what must survive a crash (Figure 2, "Persistent state"). From 2C on.
    fn persist(&self, persister: &Persister) {
        todo!("2C: save the persistent state, and call this after every change to it")
    }
}
