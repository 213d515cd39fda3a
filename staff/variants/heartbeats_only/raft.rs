//! A Raft that replicates only with its heartbeats, ten times a second. Written from the chapters alone.
//!
//! `start` just appends, and a rejection is retried with the next heartbeat, using its conflict hint. This is correct
//! but slow. Every change to the state goes through `update`, which saves if the persistent state has changed and
//! wakes the applier. A snapshot replaces whatever is still queued for the service.
//!
//! loses: 2b::commit_time 3a::speed 3b::speed 4a::speed 4b::others_go_on 4d::speed

use std::collections::VecDeque;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::{Duration, Instant};
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const HEARTBEAT_PERIOD: Duration = Duration::from_millis(100);
const TIMEOUT_CHECK_PERIOD: Duration = Duration::from_millis(30);

pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    server: Mutex<Server>,
    deliverable: Condvar,
}

#[derive(Debug)]
struct Server {
    durable: PersistentState,
    /// A snapshot that `update` has yet to save.
    new_snapshot: Option<Bytes>,
    is_leader: bool,
    /// The votes received so far, on a candidate.
    votes: Option<usize>,
    election_at: Instant,
    commit_index: Index,
    deliveries: VecDeque<ApplyMsg>,
    next_index: Vec<Index>,
    match_index: Vec<Index>,
}

enum Heartbeat {
    Entries(AppendEntriesArgs),
    Snapshot(InstallSnapshotArgs),
}

#[labrpc::traced]
fn next_election() -> Instant {
    Instant::now() + rng::duration(Duration::from_millis(450)..Duration::from_millis(750))
}

#[labrpc::traced]
impl Server {
    fn term(&self) -> Term {
        self.durable.current_term
    }

    fn snapshot_index(&self) -> Index {
        self.durable.last_included.index
    }

    fn last_index(&self) -> Index {
        self.snapshot_index() + self.durable.log.len()
    }

    fn log_term(&self, index: Index) -> Term {
        let position = index.checked_sub(self.snapshot_index() + 1);
        position.map_or(self.durable.last_included.term, |position| self.durable.log[position].term)
    }

    /// By Log Matching, the log has changed only if its last entry has.
    fn fingerprint(&self) -> (Term, Option<ServerId>, Index, Term) {
        (self.term(), self.durable.voted_for, self.last_index(), self.log_term(self.last_index()))
    }

    fn enter_term(&mut self, term: Term) {
        if term > self.term() {
            (self.durable.current_term, self.durable.voted_for) = (term, None);
            (self.is_leader, self.votes) = (false, None);
        }
    }

    fn obey(&mut self, term: Term) -> bool {
        self.enter_term(term);
        if term < self.term() {
            return false;
        }
        (self.votes, self.election_at) = (None, next_election());
        true
    }

    fn mismatch(&self, index: Index, term: Term) -> Option<ConflictHint> {
        if index > self.last_index() {
            Some(ConflictHint { term: None, index: self.last_index() + 1 })
        } else if index > self.snapshot_index() && self.log_term(index) != term {
            let term = self.log_term(index);
            let first = (self.snapshot_index() + 1..index).find(|&earlier| self.log_term(earlier) == term);
            Some(ConflictHint { term: Some(term), index: first.unwrap_or(index) })
        } else {
            None
        }
    }

    fn take_snapshot(&mut self, index: Index, term: Term, snapshot: Bytes) {
        self.durable.log = match self.mismatch(index, term) {
            None => self.durable.log.split_off(index - self.durable.last_included.index),
            Some(_) => Vec::new(),
        };
        self.durable.last_included = EntryId { index, term };
        self.new_snapshot = Some(snapshot);
    }

    fn commit(&mut self, index: Index) {
        while self.commit_index < index {
            let command = self.durable.log[self.commit_index - self.snapshot_index()].command.clone();
            self.commit_index += 1;
            self.deliveries.push_back(ApplyMsg::Command { index: self.commit_index, command });
        }
    }

    /// Records that `server` stores the log up to `index`, and commits what a majority stores.
    fn stored(&mut self, server: ServerId, index: Index) {
        self.match_index[server] = self.match_index[server].max(index);
        self.next_index[server] = self.match_index[server] + 1;
        for candidate in self.match_index.clone() {
            let copies = self.match_index.iter().filter(|&&other| other >= candidate).count();
            if copies > self.match_index.len() / 2 && self.log_term(candidate) == self.term() {
                self.commit(candidate);
            }
        }
    }

    fn rejected(&mut self, server: ServerId, prev: Index, hint: Option<ConflictHint>) {
        let next = match hint {
            None => prev,
            Some(ConflictHint { term: None, index }) => index,
            Some(ConflictHint { term: Some(term), index }) => (self.snapshot_index() + 1..prev)
                .rfind(|&mine| self.log_term(mine) == term)
                .map_or(index, |mine| mine + 1),
        };
        self.next_index[server] = next.min(self.next_index[server]).max(self.match_index[server] + 1);
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let durable = persister.load();
        let server = Mutex::watched(Server {
            new_snapshot: None,
            is_leader: false,
            votes: None,
            election_at: next_election(),
            commit_index: durable.last_included.index,
            deliveries: VecDeque::new(),
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
            durable,
        });
        let raft = Arc::new(Raft { me, peers, persister, server, deliverable: Condvar::new() });
        let (elector, applier) = (raft.clone(), raft.clone());
        thread::spawn(move || elector.hold_elections());
        thread::spawn(move || applier.deliver(&apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let server = self.server.lock();
        (server.term(), server.is_leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        self.update(|server| {
            if !server.is_leader {
                return Err(NotLeader);
            }
            let (index, term) = (server.last_index() + 1, server.term());
            server.durable.log.push(Entry { term, command });
            server.stored(self.me, index);
            Ok(EntryId { index, term })
        })
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.update(|server| {
            if index > server.snapshot_index() {
                server.take_snapshot(index, server.log_term(index), snapshot);
            }
        });
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        self.update(|server| {
            server.enter_term(args.term);
            let (term, vote, last_index, last_term) = server.fingerprint();
            let is_behind = (args.last_log_term, args.last_log_index) < (last_term, last_index);
            if args.term < term || is_behind || vote.is_some_and(|vote| vote != args.candidate_id) {
                return RequestVoteReply { term, vote_granted: false };
            }
            (server.durable.voted_for, server.election_at) = (Some(args.candidate_id), next_election());
            RequestVoteReply { term, vote_granted: true }
        })
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.update(|server| {
            if !server.obey(args.term) {
                return AppendEntriesReply { term: server.term(), success: false, conflict: None };
            }
            let conflict = server.mismatch(args.prev_log_index, args.prev_log_term);
            if conflict.is_none() {
                let end = args.prev_log_index + args.entries.len();
                for (index, entry) in (args.prev_log_index + 1..).zip(args.entries) {
                    if server.mismatch(index, entry.term).is_some() {
                        server.durable.log.truncate(index - 1 - server.snapshot_index());
                        server.durable.log.push(entry);
                    }
                }
                server.commit(args.leader_commit.min(end));
            }
            AppendEntriesReply { term: args.term, success: conflict.is_none(), conflict }
        })
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.update(|server| {
            let (index, term) = (args.last_included_index, args.last_included_term);
            if server.obey(args.term) && index > server.commit_index {
                server.take_snapshot(index, term, args.snapshot.clone());
                server.commit_index = index;
                server.deliveries = [ApplyMsg::Snapshot { index, term, snapshot: args.snapshot }].into();
            }
            InstallSnapshotReply { term: server.term() }
        })
    }
}

#[labrpc::traced]
impl Raft {
    /// Runs `change` under the lock, and saves its effects before any other thread can see them.
    fn update<T>(&self, change: impl FnOnce(&mut Server) -> T) -> T {
        let mut server = self.server.lock();
        let before = server.fingerprint();
        let result = change(&mut server);
        if let Some(snapshot) = server.new_snapshot.take() {
            self.persister.save_with_snapshot(&server.durable, snapshot);
        } else if server.fingerprint() != before {
            self.persister.save(&server.durable);
        }
        if !server.deliveries.is_empty() {
            self.deliverable.notify_one();
        }
        result
    }

    fn deliver(&self, apply: &Sender<ApplyMsg>) {
        loop {
            let mut server = self.server.lock();
            let Some(message) = server.deliveries.pop_front() else {
                self.deliverable.wait(&mut server);
                continue;
            };
            drop(server);
            if apply.send(message).is_err() {
                return;
            }
        }
    }

    fn hold_elections(self: Arc<Self>) {
        loop {
            thread::sleep(TIMEOUT_CHECK_PERIOD);
            let Some(args) = self.update(|server| self.candidacy(server)) else { continue };
            for voter in 0..self.peers.len() {
                let (raft, args) = (self.clone(), args.clone());
                thread::spawn(move || raft.solicit(voter, &args));
            }
        }
    }

    fn candidacy(&self, server: &mut Server) -> Option<RequestVoteArgs> {
        if Instant::now() < server.election_at {
            return None;
        }
        server.election_at = next_election();
        if server.is_leader {
            return None;
        }
        server.enter_term(server.term() + 1);
        (server.durable.voted_for, server.votes) = (Some(self.me), Some(0));
        let (term, _, last_log_index, last_log_term) = server.fingerprint();
        Some(RequestVoteArgs { term, candidate_id: self.me, last_log_index, last_log_term })
    }

    /// Gets one vote. If it is the deciding one, this thread goes on to send the heartbeats.
    fn solicit(self: Arc<Self>, voter: ServerId, args: &RequestVoteArgs) {
        let own_vote = RequestVoteReply { term: args.term, vote_granted: true };
        let reply = if voter == self.me { Some(own_vote) } else { self.peers[voter].call(args) };
        let Some(reply) = reply else { return };
        let has_won = self.update(|server| {
            server.enter_term(reply.term);
            if !reply.vote_granted || server.term() != args.term {
                return false;
            }
            server.votes = server.votes.map(|votes| votes + 1);
            if server.votes.take_if(|votes| *votes > self.peers.len() / 2).is_none() {
                return false;
            }
            server.is_leader = true;
            server.next_index = vec![server.last_index() + 1; self.peers.len()];
            server.match_index.fill(0);
            true
        });
        while has_won && self.send_heartbeats(args.term) {
            thread::sleep(HEARTBEAT_PERIOD);
        }
    }

    /// Returns false if `term` has ended.
    fn send_heartbeats(self: &Arc<Self>, term: Term) -> bool {
        let server = self.server.lock();
        if server.term() != term {
            return false;
        }
        for peer in (0..self.peers.len()).filter(|&peer| peer != self.me) {
            let prev = server.next_index[peer] - 1;
            let heartbeat = match prev.checked_sub(server.snapshot_index()) {
                Some(position) => Heartbeat::Entries(AppendEntriesArgs {
                    term,
                    leader_id: self.me,
                    prev_log_index: prev,
                    prev_log_term: server.log_term(prev),
                    entries: server.durable.log[position..].to_vec(),
                    leader_commit: server.commit_index,
                }),
                None => Heartbeat::Snapshot(InstallSnapshotArgs {
                    term,
                    leader_id: self.me,
                    last_included_index: server.snapshot_index(),
                    last_included_term: server.durable.last_included.term,
                    snapshot: self.persister.snapshot(),
                }),
            };
            let raft = self.clone();
            thread::spawn(move || raft.exchange(peer, term, heartbeat));
        }
        true
    }

    fn exchange(&self, peer: ServerId, term: Term, heartbeat: Heartbeat) {
        let (reply_term, outcome) = match heartbeat {
            Heartbeat::Entries(args) => {
                let Some(reply) = self.peers[peer].call(&args) else { return };
                let prev = args.prev_log_index;
                (
                    reply.term,
                    if reply.success { Ok(prev + args.entries.len()) } else { Err((prev, reply.conflict)) },
                )
            }
            Heartbeat::Snapshot(args) => {
                let Some(reply) = self.peers[peer].call(&args) else { return };
                (reply.term, Ok(args.last_included_index))
            }
        };
        self.update(|server| {
            server.enter_term(reply_term);
            match outcome {
                _ if server.term() != term => {}
                Ok(index) => server.stored(peer, index),
                Err((prev, hint)) => server.rejected(peer, prev, hint),
            }
        });
    }
}
