//! An alternative correct Raft, as a student might write it: one thread, `Core::run`, owns all state, and all other
//! threads send it events.
//!
//! `cargo lab bugs` substitutes this for the student's file and expects it to pass every test. Unlike `event_loop`, it
//! persists every change immediately, and sends each follower all its missing entries in one message.
//!
//! Its election deadline does not move while it leads, which Raft allows.
//!
//! warns: WAITS_AFTER_STEPPING_DOWN

use std::time::Duration;

use labrpc::channel::{self, Receiver, RecvTimeoutError, Sender};
use labrpc::sync::Arc;
use labrpc::time::Instant;
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const HEARTBEAT: Duration = Duration::from_millis(100);

/// A handle that only sends events to the thread that owns the state.
pub struct Raft {
    inbox: Sender<Event>,
}

enum Event {
    GetState(Sender<(Term, bool)>),
    Start(Command, Sender<Result<EntryId, NotLeader>>),
    Snapshot(Index, Bytes, Sender<()>),
    RequestVote(RequestVoteArgs, Sender<RequestVoteReply>),
    AppendEntries(AppendEntriesArgs, Sender<AppendEntriesReply>),
    InstallSnapshot(InstallSnapshotArgs, Sender<InstallSnapshotReply>),
    /// The reply to a vote request sent in term `asked_in`.
    Vote { asked_in: Term, reply: RequestVoteReply },
    /// The reply to `args`.
    Appended { from: ServerId, args: AppendEntriesArgs, reply: AppendEntriesReply },
    /// The reply to a snapshot up to `index`; `None` if it was lost.
    Installed { from: ServerId, asked_in: Term, index: Index, reply: Option<InstallSnapshotReply> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follower,
    Candidate { votes: usize },
    Leader,
}

struct Core {
    me: ServerId,
    peers: Vec<Peer>,
    inbox: Receiver<Event>,
    /// A sender for the threads that call peers.
    own: Sender<Event>,
    persister: Persister,
    /// Messages for the service, which a separate thread forwards.
    apply: Sender<ApplyMsg>,
    p: PersistentState,
    role: Role,
    election_due: Instant,
    heartbeat_due: Instant,
    commit_index: Index,
    last_applied: Index,
    next_index: Vec<Index>,
    match_index: Vec<Index>,
    /// True while a snapshot is in flight to that server.
    sending_snapshot: Vec<bool>,
}

#[labrpc::traced]
impl Raft {
    /// Sends an event that carries a reply channel, and waits for the reply.
    fn ask<T>(&self, event: impl FnOnce(Sender<T>) -> Event) -> T {
        let (tx, rx) = channel::bounded(1);
        self.inbox.send(event(tx)).expect("the core runs as long as the server");
        rx.recv().expect("the core answers everything")
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let (own, inbox) = channel::unbounded();
        // The service may be busy or calling into Raft, so a separate thread waits for it.
        let (committed, to_apply) = channel::unbounded();
        thread::spawn(move || {
            for message in to_apply.iter() {
                if apply.send(message).is_err() {
                    return;
                }
            }
        });
        let p = persister.load();
        let mut core = Core {
            me,
            apply: committed,
            commit_index: p.last_included.index,
            last_applied: p.last_included.index,
            next_index: vec![0; peers.len()],
            match_index: vec![0; peers.len()],
            sending_snapshot: vec![false; peers.len()],
            peers,
            inbox,
            own: own.clone(),
            p,
            persister,
            role: Role::Follower,
            election_due: Instant::now(),
            heartbeat_due: Instant::now(),
        };
        core.restart_timer();
        thread::spawn(move || core.run());
        Arc::new(Raft { inbox: own })
    }

    fn get_state(&self) -> (Term, bool) {
        self.ask(Event::GetState)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        self.ask(|tx| Event::Start(command, tx))
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.ask(|tx| Event::Snapshot(index, snapshot, tx));
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        self.ask(|tx| Event::RequestVote(args, tx))
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.ask(|tx| Event::AppendEntries(args, tx))
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.ask(|tx| Event::InstallSnapshot(args, tx))
    }
}

#[labrpc::traced]
impl Core {
    fn run(mut self) {
        loop {
            let due = if self.role == Role::Leader { self.heartbeat_due } else { self.election_due };
            match self.inbox.recv_timeout(due.saturating_duration_since(Instant::now())) {
                Ok(event) => self.handle(event),
                Err(RecvTimeoutError::Timeout) if self.role == Role::Leader => self.send_to_all(),
                Err(RecvTimeoutError::Timeout) => self.start_election(),
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::GetState(tx) => {
                let _ = tx.send((self.p.current_term, self.role == Role::Leader));
            }
            Event::Start(command, tx) => {
                let _ = tx.send(self.start(command));
            }
            Event::Snapshot(index, snapshot, tx) => {
                self.cut_log(index, snapshot);
                let _ = tx.send(());
            }
            Event::RequestVote(args, tx) => {
                let reply = self.vote(&args);
                let _ = tx.send(reply);
            }
            Event::AppendEntries(args, tx) => {
                self.observe_term(args.term);
                let success = self.hears_leader(args.term) && self.store(&args);
                self.save();
                let _ = tx.send(AppendEntriesReply { term: self.p.current_term, success, conflict: None });
            }
            Event::InstallSnapshot(args, tx) => {
                self.observe_term(args.term);
                if self.hears_leader(args.term) {
                    self.install(args);
                }
                self.save();
                let _ = tx.send(InstallSnapshotReply { term: self.p.current_term });
            }
            Event::Vote { asked_in, reply } => {
                self.observe_term(reply.term);
                if asked_in == self.p.current_term && reply.vote_granted {
                    self.count_vote();
                }
            }
            Event::Appended { from, args, reply } => {
                self.observe_term(reply.term);
                if self.leads(args.term) {
                    self.learn(from, &args, reply.success);
                }
            }
            Event::Installed { from, asked_in, index, reply } => {
                if let Some(reply) = &reply {
                    self.observe_term(reply.term);
                }
                if self.leads(asked_in) {
                    self.sending_snapshot[from] = false;
                    if reply.is_some() {
                        self.match_index[from] = self.match_index[from].max(index);
                        self.next_index[from] = self.match_index[from] + 1;
                        self.send_to(from);
                    }
                }
            }
        }
    }

    fn leads(&self, term: Term) -> bool {
        self.role == Role::Leader && self.p.current_term == term
    }

    fn save(&self) {
        self.persister.save(&self.p);
    }

    fn observe_term(&mut self, term: Term) {
        if term > self.p.current_term {
            self.p.current_term = term;
            self.p.voted_for = None;
            self.role = Role::Follower;
            self.save();
        }
    }

    fn restart_timer(&mut self) {
        self.election_due =
            Instant::now() + rng::duration(Duration::from_millis(400)..Duration::from_millis(900));
    }

    // Elections

    fn start_election(&mut self) {
        self.p.current_term += 1;
        self.p.voted_for = Some(self.me);
        self.save();
        self.role = Role::Candidate { votes: 0 };
        self.restart_timer();
        let last = self.last();
        let args = RequestVoteArgs {
            term: self.p.current_term,
            candidate_id: self.me,
            last_log_index: last.index,
            last_log_term: last.term,
        };
        for to in self.others() {
            let (own, peer, args) = (self.own.clone(), self.peers[to].clone(), args.clone());
            thread::spawn(move || {
                if let Some(reply) = peer.call(&args) {
                    let _ = own.send(Event::Vote { asked_in: args.term, reply });
                }
            });
        }
        self.count_vote(); // its own vote
    }

    fn vote(&mut self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.observe_term(args.term);
        let last = self.last();
        let is_free = self.p.voted_for.is_none_or(|other| other == args.candidate_id);
        let is_up_to_date = (args.last_log_term, args.last_log_index) >= (last.term, last.index);
        let vote_granted = args.term == self.p.current_term && is_free && is_up_to_date;
        if vote_granted {
            self.p.voted_for = Some(args.candidate_id);
            self.save();
            self.restart_timer();
        }
        RequestVoteReply { term: self.p.current_term, vote_granted }
    }

    fn count_vote(&mut self) {
        let Role::Candidate { votes } = &mut self.role else { return };
        *votes += 1;
        if *votes > self.peers.len() / 2 {
            self.role = Role::Leader;
            let last = self.last().index;
            self.next_index.fill(last + 1);
            self.match_index.fill(0);
            self.match_index[self.me] = last;
            self.sending_snapshot.fill(false);
            self.send_to_all();
        }
    }

    // The leader's side

    fn start(&mut self, command: Command) -> Result<EntryId, NotLeader> {
        if self.role != Role::Leader {
            return Err(NotLeader);
        }
        self.p.log.push(Entry { term: self.p.current_term, command });
        self.save();
        self.match_index[self.me] = self.last().index;
        self.advance_commit_index();
        self.send_to_all();
        Ok(self.last())
    }

    fn others(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.peers.len()).filter(move |&server| server != me)
    }

    fn send_to_all(&mut self) {
        self.heartbeat_due = Instant::now() + HEARTBEAT;
        for to in self.others() {
            self.send_to(to);
        }
    }

    fn send_to(&mut self, to: ServerId) {
        let first = self.p.last_included.index + 1;
        let mut prev = self.next_index[to] - 1;
        let mut entries = vec![];
        if self.next_index[to] < first {
            self.send_snapshot(to);
            prev = self.p.last_included.index; // a heartbeat
        } else {
            entries = self.p.log[self.next_index[to] - first..].to_vec();
        }
        let args = AppendEntriesArgs {
            term: self.p.current_term,
            leader_id: self.me,
            prev_log_index: prev,
            prev_log_term: self.term_at(prev).expect("it is in the log"),
            entries,
            leader_commit: self.commit_index,
        };
        let (own, peer) = (self.own.clone(), self.peers[to].clone());
        thread::spawn(move || {
            if let Some(reply) = peer.call(&args) {
                let _ = own.send(Event::Appended { from: to, args, reply });
            }
        });
    }

    fn send_snapshot(&mut self, to: ServerId) {
        if std::mem::replace(&mut self.sending_snapshot[to], true) {
            return;
        }
        let args = InstallSnapshotArgs {
            term: self.p.current_term,
            leader_id: self.me,
            last_included_index: self.p.last_included.index,
            last_included_term: self.p.last_included.term,
            snapshot: self.persister.snapshot(),
        };
        let (own, peer) = (self.own.clone(), self.peers[to].clone());
        thread::spawn(move || {
            let reply = peer.call(&args);
            let (asked_in, index) = (args.term, args.last_included_index);
            let _ = own.send(Event::Installed { from: to, asked_in, index, reply });
        });
    }

    /// Handles the reply to `args`.
    fn learn(&mut self, from: ServerId, args: &AppendEntriesArgs, success: bool) {
        if success {
            let stored = args.prev_log_index + args.entries.len();
            self.match_index[from] = self.match_index[from].max(stored);
            self.next_index[from] = self.match_index[from] + 1;
            self.advance_commit_index();
        } else if args.prev_log_index == self.next_index[from] - 1
            && self.next_index[from] > self.match_index[from] + 1
        {
            self.next_index[from] -= 1;
            self.send_to(from);
        }
    }

    fn advance_commit_index(&mut self) {
        let mut sorted = self.match_index.clone();
        sorted.sort_unstable();
        let majority = sorted[(sorted.len() - 1) / 2];
        if majority > self.commit_index && self.term_at(majority) == Some(self.p.current_term) {
            self.commit(majority);
        }
    }

    // The log

    fn last(&self) -> EntryId {
        let index = self.p.last_included.index + self.p.log.len();
        EntryId { index, term: self.p.log.last().map_or(self.p.last_included.term, |entry| entry.term) }
    }

    /// The term of the entry at `index`; `None` if the entry is compacted or does not exist.
    fn term_at(&self, index: Index) -> Option<Term> {
        match index.checked_sub(self.p.last_included.index)? {
            0 => Some(self.p.last_included.term),
            place => self.p.log.get(place - 1).map(|entry| entry.term),
        }
    }

    fn commit(&mut self, index: Index) {
        self.commit_index = self.commit_index.max(index);
        while self.last_applied < self.commit_index {
            let command = self.p.log[self.last_applied - self.p.last_included.index].command.clone();
            self.last_applied += 1;
            let _ = self.apply.send(ApplyMsg::Command { index: self.last_applied, command });
        }
    }

    // The follower's side

    /// Becomes a follower of the sender, unless its term is stale.
    fn hears_leader(&mut self, term: Term) -> bool {
        if term < self.p.current_term {
            return false;
        }
        self.role = Role::Follower;
        self.restart_timer();
        true
    }

    fn store(&mut self, args: &AppendEntriesArgs) -> bool {
        let covered = self.p.last_included.index;
        if args.prev_log_index >= covered && self.term_at(args.prev_log_index) != Some(args.prev_log_term) {
            return false;
        }
        for (i, entry) in args.entries.iter().enumerate() {
            let index = args.prev_log_index + 1 + i;
            if index > covered && self.term_at(index) != Some(entry.term) {
                self.p.log.truncate(index - covered - 1);
                self.p.log.extend(args.entries[i..].iter().cloned());
                break;
            }
        }
        self.commit(args.leader_commit.min(args.prev_log_index + args.entries.len()));
        true
    }

    // Snapshots

    fn cut_log(&mut self, index: Index, snapshot: Bytes) {
        if index <= self.p.last_included.index {
            return;
        }
        let term = self.term_at(index).expect("the service has received this entry");
        self.p.log.drain(..index - self.p.last_included.index);
        self.p.last_included = EntryId { index, term };
        self.persister.save_with_snapshot(&self.p, snapshot);
    }

    fn install(&mut self, args: InstallSnapshotArgs) {
        let (index, term) = (args.last_included_index, args.last_included_term);
        if index <= self.commit_index {
            return;
        }
        if self.term_at(index) == Some(term) {
            self.p.log.drain(..index - self.p.last_included.index);
        } else {
            self.p.log.clear();
        }
        self.p.last_included = EntryId { index, term };
        self.persister.save_with_snapshot(&self.p, args.snapshot.clone());
        self.commit_index = index;
        self.last_applied = index;
        let _ = self.apply.send(ApplyMsg::Snapshot { index, term, snapshot: args.snapshot });
    }
}
