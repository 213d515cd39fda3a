//! A Raft in which every call of `start` sends a round of AppendEntries itself. Written from the chapters alone.
//!
//! Each request carries everything that its follower has not acknowledged, and heartbeats follow their own schedule.
//! The election thread sleeps until its deadline, and a candidate collects its votes from a channel. The log begins
//! with a sentinel entry, so each save builds a new `PersistentState`; a handler saves once, just before it replies.
//! A follower truncates its log at a mismatch, and hints only when its log is too short. There is no permanent applier:
//! a commit spawns one unless one is running.

use labrpc::channel::{self, Sender};
use labrpc::sync::{Arc, Mutex, Weak};
use labrpc::time::{Duration, Instant};
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const HEARTBEAT_MS: u64 = 100;

#[labrpc::traced]
fn next_deadline() -> Instant {
    Instant::now() + Duration::from_millis(rng::range(400..800))
}

pub struct Raft {
    this: Weak<Raft>,
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    apply: Sender<ApplyMsg>,
    core: Mutex<Core>,
}

#[derive(Debug)]
struct Core {
    term: Term,
    voted_for: Option<ServerId>,
    /// `log[0]` is a sentinel with the term of the snapshot's last entry, whose index is `offset`.
    log: Vec<Entry>,
    offset: Index,
    snapshot: Bytes,
    is_dirty: bool,
    role: Role,
    deadline: Instant,
    commit_index: Index,
    last_applied: Index,
    is_applying: bool,
    next_index: Vec<Index>,
    match_index: Vec<Index>,
    /// When each follower was last sent a snapshot.
    snapshot_sent: Vec<Option<Instant>>,
}

#[derive(Debug, PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[labrpc::traced]
fn sentinel(term: Term) -> Entry {
    Entry { term, command: Command(Bytes::default()) }
}

#[labrpc::traced]
impl Core {
    fn last_index(&self) -> Index {
        self.offset + self.log.len() - 1
    }

    fn at(&self, index: Index) -> &Entry {
        &self.log[index - self.offset]
    }

    fn update_term(&mut self, term: Term) {
        if term > self.term {
            (self.term, self.voted_for, self.role, self.is_dirty) = (term, None, Role::Follower, true);
        }
    }

    fn accept_leader(&mut self, term: Term) -> bool {
        self.update_term(term);
        if term == self.term {
            (self.role, self.deadline) = (Role::Follower, next_deadline());
        }
        term == self.term
    }

    fn persistent(&self) -> PersistentState {
        PersistentState {
            current_term: self.term,
            voted_for: self.voted_for,
            log: self.log[1..].to_vec(),
            last_included: EntryId { index: self.offset, term: self.log[0].term },
        }
    }

    fn merge(&mut self, args: &AppendEntriesArgs) -> Result<(), Option<ConflictHint>> {
        let prev = args.prev_log_index;
        if prev > self.last_index() {
            return Err(Some(ConflictHint { term: None, index: self.last_index() + 1 }));
        }
        if prev > self.offset && self.at(prev).term != args.prev_log_term {
            self.log.truncate(prev - self.offset);
            self.is_dirty = true;
            return Err(None);
        }
        for (index, entry) in (prev + 1..).zip(&args.entries).skip(self.offset.saturating_sub(prev)) {
            if index <= self.last_index() && self.at(index).term != entry.term {
                self.log.truncate(index - self.offset);
            }
            if index > self.last_index() {
                self.log.push(entry.clone());
                self.is_dirty = true;
            }
        }
        Ok(())
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let PersistentState { current_term, voted_for, mut log, last_included } = persister.load();
        log.insert(0, sentinel(last_included.term));
        let core = Mutex::watched(Core {
            term: current_term,
            voted_for,
            log,
            offset: last_included.index,
            snapshot: persister.snapshot(),
            is_dirty: false,
            role: Role::Follower,
            deadline: next_deadline(),
            commit_index: last_included.index,
            last_applied: last_included.index,
            is_applying: false,
            next_index: vec![1; peers.len()],
            match_index: vec![0; peers.len()],
            snapshot_sent: vec![None; peers.len()],
        });
        let raft = Arc::new_cyclic(|this| Raft { this: this.clone(), me, peers, persister, apply, core });
        raft.go(Raft::watch_deadline);
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let core = self.core.lock();
        (core.term, core.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut core = self.core.lock();
        if core.role != Role::Leader {
            return Err(NotLeader);
        }
        let id = EntryId { index: core.last_index() + 1, term: core.term };
        core.log.push(Entry { term: id.term, command });
        self.persister.save(&core.persistent());
        self.acknowledge(&mut core, self.me, id.index);
        self.broadcast(&mut core);
        Ok(id)
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut core = self.core.lock();
        if index > core.offset {
            let term = core.at(index).term;
            self.rebase(&mut core, index, term, snapshot);
        }
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut core = self.core.lock();
        core.update_term(args.term);
        let mine = (core.at(core.last_index()).term, core.last_index());
        let vote_granted = args.term == core.term
            && core.voted_for.unwrap_or(args.candidate_id) == args.candidate_id
            && mine <= (args.last_log_term, args.last_log_index);
        if vote_granted {
            (core.voted_for, core.deadline, core.is_dirty) = (Some(args.candidate_id), next_deadline(), true);
        }
        self.flush(&mut core);
        RequestVoteReply { term: core.term, vote_granted }
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut core = self.core.lock();
        let result = if core.accept_leader(args.term) { core.merge(&args) } else { Err(None) };
        self.flush(&mut core);
        if result.is_ok() {
            self.commit(&mut core, args.leader_commit.min(args.prev_log_index + args.entries.len()));
        }
        AppendEntriesReply { term: core.term, success: result.is_ok(), conflict: result.err().flatten() }
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut core = self.core.lock();
        if core.accept_leader(args.term) && args.last_included_index > core.commit_index {
            self.rebase(&mut core, args.last_included_index, args.last_included_term, args.snapshot);
            self.commit(&mut core, args.last_included_index);
        }
        self.flush(&mut core);
        InstallSnapshotReply { term: core.term }
    }
}

#[labrpc::traced]
impl Raft {
    fn go(&self, body: impl FnOnce(&Raft) + Send + 'static) {
        if let Some(raft) = self.this.upgrade() {
            thread::spawn(move || body(&raft));
        }
    }

    fn flush(&self, core: &mut Core) {
        if std::mem::take(&mut core.is_dirty) {
            self.persister.save(&core.persistent());
        }
    }

    /// Makes the log start after a new snapshot, and saves both.
    fn rebase(&self, core: &mut Core, index: Index, term: Term, snapshot: Bytes) {
        let mut log = vec![sentinel(term)];
        if index <= core.last_index() && core.at(index).term == term {
            log.extend_from_slice(&core.log[index - core.offset + 1..]);
        }
        (core.log, core.offset, core.snapshot, core.is_dirty) = (log, index, snapshot.clone(), false);
        self.persister.save_with_snapshot(&core.persistent(), snapshot);
    }

    /// Handles the term of a reply. Returns true if this server is still in the term of the request.
    fn is_current(&self, core: &mut Core, request_term: Term, reply_term: Term) -> bool {
        core.update_term(reply_term);
        self.flush(core);
        core.term == request_term
    }

    fn watch_deadline(&self) {
        loop {
            let mut core = self.core.lock();
            if Instant::now() >= core.deadline {
                core.deadline = next_deadline();
                if core.role != Role::Leader {
                    core.term += 1;
                    (core.role, core.voted_for) = (Role::Candidate, Some(self.me));
                    self.persister.save(&core.persistent());
                    let args = RequestVoteArgs {
                        term: core.term,
                        candidate_id: self.me,
                        last_log_index: core.last_index(),
                        last_log_term: core.at(core.last_index()).term,
                    };
                    self.go(move |raft| raft.run_for_leader(&args));
                }
            }
            let deadline = core.deadline;
            drop(core);
            thread::sleep(deadline.saturating_duration_since(Instant::now()));
        }
    }

    fn run_for_leader(&self, args: &RequestVoteArgs) {
        let (ballot_box, ballots) = channel::unbounded();
        for peer in (0..self.peers.len()).filter(|&peer| peer != self.me) {
            let (args, ballot_box) = (args.clone(), ballot_box.clone());
            self.go(move |raft| {
                let Some(reply) = raft.peers[peer].call(&args) else { return };
                if raft.is_current(&mut raft.core.lock(), args.term, reply.term) && reply.vote_granted {
                    let _ = ballot_box.send(());
                }
            });
        }
        drop(ballot_box);
        let needed = self.peers.len() / 2;
        if ballots.iter().take(needed).count() < needed {
            return;
        }
        let mut core = self.core.lock();
        if core.term != args.term || core.role != Role::Candidate {
            return;
        }
        core.role = Role::Leader;
        core.next_index = vec![core.last_index() + 1; self.peers.len()];
        core.match_index.fill(0);
        core.snapshot_sent.fill(None);
        while core.term == args.term {
            self.broadcast(&mut core);
            drop(core);
            thread::sleep(Duration::from_millis(HEARTBEAT_MS));
            core = self.core.lock();
        }
    }

    fn broadcast(&self, core: &mut Core) {
        for peer in (0..self.peers.len()).filter(|&peer| peer != self.me) {
            if core.next_index[peer] > core.offset {
                self.send_entries(core, peer);
            } else {
                self.send_snapshot(core, peer);
            }
        }
    }

    fn send_entries(&self, core: &Core, peer: ServerId) {
        let prev = core.next_index[peer] - 1;
        let args = AppendEntriesArgs {
            term: core.term,
            leader_id: self.me,
            prev_log_index: prev,
            prev_log_term: core.at(prev).term,
            entries: core.log[prev - core.offset + 1..].to_vec(),
            leader_commit: core.commit_index,
        };
        self.go(move |raft| {
            let Some(reply) = raft.peers[peer].call(&args) else { return };
            let mut core = raft.core.lock();
            if !raft.is_current(&mut core, args.term, reply.term) {
                return;
            }
            if reply.success {
                return raft.acknowledge(&mut core, peer, prev + args.entries.len());
            }
            let next = reply.conflict.map_or(prev, |hint| hint.index).max(core.match_index[peer] + 1);
            if next < core.next_index[peer] {
                core.next_index[peer] = next;
                if next > core.offset {
                    raft.send_entries(&core, peer);
                } else {
                    raft.send_snapshot(&mut core, peer);
                }
            }
        });
    }

    /// Sends the snapshot, though not for every command: it is large.
    fn send_snapshot(&self, core: &mut Core, peer: ServerId) {
        if core.snapshot_sent[peer].is_some_and(|at| at.elapsed() < Duration::from_millis(HEARTBEAT_MS)) {
            return;
        }
        core.snapshot_sent[peer] = Some(Instant::now());
        let args = InstallSnapshotArgs {
            term: core.term,
            leader_id: self.me,
            last_included_index: core.offset,
            last_included_term: core.log[0].term,
            snapshot: core.snapshot.clone(),
        };
        self.go(move |raft| {
            let Some(reply) = raft.peers[peer].call(&args) else { return };
            let mut core = raft.core.lock();
            if raft.is_current(&mut core, args.term, reply.term) {
                core.snapshot_sent[peer] = None;
                raft.acknowledge(&mut core, peer, args.last_included_index);
            }
        });
    }

    fn acknowledge(&self, core: &mut Core, server: ServerId, index: Index) {
        core.match_index[server] = core.match_index[server].max(index);
        core.next_index[server] = core.match_index[server] + 1;
        let mut descending = core.match_index.clone();
        descending.sort_by(|a, b| b.cmp(a));
        let on_majority = descending[self.peers.len() / 2];
        if on_majority > core.commit_index && core.at(on_majority).term == core.term {
            self.commit(core, on_majority);
        }
    }

    fn commit(&self, core: &mut Core, index: Index) {
        if index > core.commit_index {
            core.commit_index = index;
            if !std::mem::replace(&mut core.is_applying, true) {
                self.go(Raft::apply_backlog);
            }
        }
    }

    fn apply_backlog(&self) {
        loop {
            let mut core = self.core.lock();
            if core.last_applied == core.commit_index {
                core.is_applying = false;
                return;
            }
            let index = (core.last_applied + 1).max(core.offset);
            let Entry { term, command } = core.at(index).clone();
            let message = if index == core.offset {
                ApplyMsg::Snapshot { index, term, snapshot: core.snapshot.clone() }
            } else {
                ApplyMsg::Command { index, command }
            };
            core.last_applied = index;
            drop(core);
            if self.apply.send(message).is_err() {
                return;
            }
        }
    }
}
