//! A Raft in the shape of MIT's skeleton: a ticker sleeps for a random time, then checks a flag. Written from the
//! chapters alone.
//!
//! There is no election deadline, so an election starts between one and two sleeps after the last heartbeat. Every RPC
//! has its own thread, and `start` cuts the leader loop's wait short. There are no conflict hints: the leader
//! backtracks by one entry per rejection. It commits by scanning down from the end of its log. The applier delivers one
//! message per turn, and reads a snapshot from the disk when it finds that the log starts after `last_applied`.

use labrpc::channel::Sender;
use labrpc::sync::{Arc, Condvar, Mutex};
use labrpc::time::Duration;
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const HEARTBEAT: Duration = Duration::from_millis(100);

pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    inner: Mutex<Inner>,
    committed: Condvar,
    started: Condvar,
}

#[derive(Debug)]
struct Inner {
    saved: PersistentState,
    role: Role,
    /// True if the leader was heard from, or a vote was granted, since the ticker last woke up.
    heard: bool,
    /// True if a command has arrived since the leader's last round.
    has_news: bool,
    votes: usize,
    commit_index: Index,
    last_applied: Index,
    next_index: Vec<Index>,
    match_index: Vec<Index>,
}

#[derive(Debug, PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[labrpc::traced]
impl Inner {
    fn last(&self) -> EntryId {
        let base = self.saved.last_included;
        let index = base.index + self.saved.log.len();
        self.saved.log.last().map_or(base, |entry| EntryId { index, term: entry.term })
    }

    /// The position in `log` of the entry after `index`.
    fn after(&self, index: Index) -> usize {
        index - self.saved.last_included.index
    }

    /// `None` if the entry is compacted or does not exist.
    fn term_of(&self, index: Index) -> Option<Term> {
        match index.checked_sub(self.saved.last_included.index)? {
            0 => Some(self.saved.last_included.term),
            count => self.saved.log.get(count - 1).map(|entry| entry.term),
        }
    }

    fn has(&self, index: Index, term: Term) -> bool {
        index < self.saved.last_included.index || self.term_of(index) == Some(term)
    }

    fn is(&self, role: Role, term: Term) -> bool {
        self.role == role && self.saved.current_term == term
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let saved = persister.load();
        let inner = Mutex::watched(Inner {
            role: Role::Follower,
            heard: false,
            has_news: false,
            votes: 0,
            commit_index: saved.last_included.index,
            last_applied: saved.last_included.index,
            next_index: Vec::new(),
            match_index: Vec::new(),
            saved,
        });
        let (committed, started) = (Condvar::new(), Condvar::new());
        let raft = Arc::new(Raft { me, peers, persister, inner, committed, started });
        let (ticker, applier) = (raft.clone(), raft.clone());
        thread::spawn(move || ticker.ticker());
        thread::spawn(move || while apply.send(applier.next_message()).is_ok() {});
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let inner = self.inner.lock();
        (inner.saved.current_term, inner.role == Role::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut inner = self.inner.lock();
        if inner.role != Role::Leader {
            return Err(NotLeader);
        }
        let term = inner.saved.current_term;
        inner.saved.log.push(Entry { term, command });
        self.persist(&inner);
        self.update_commit_index(&mut inner);
        inner.has_news = true;
        self.started.notify_all();
        Ok(inner.last())
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut inner = self.inner.lock();
        if let Some(term) = inner.term_of(index).filter(|_| index > inner.saved.last_included.index) {
            self.compact(&mut inner, EntryId { index, term }, snapshot);
        }
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut inner = self.inner.lock();
        self.check_term(&mut inner, args.term);
        let mut reply = RequestVoteReply { term: inner.saved.current_term, vote_granted: false };
        if args.term < reply.term || inner.saved.voted_for.is_some_and(|vote| vote != args.candidate_id) {
            return reply;
        }
        let last = inner.last();
        if args.last_log_term > last.term
            || (args.last_log_term == last.term && args.last_log_index >= last.index)
        {
            inner.saved.voted_for = Some(args.candidate_id);
            inner.heard = true;
            self.persist(&inner);
            reply.vote_granted = true;
        }
        reply
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut inner = self.inner.lock();
        self.check_term(&mut inner, args.term);
        let mut reply = AppendEntriesReply { term: inner.saved.current_term, success: false, conflict: None };
        if args.term < reply.term {
            return reply;
        }
        inner.role = Role::Follower;
        inner.heard = true;
        if !inner.has(args.prev_log_index, args.prev_log_term) {
            return reply;
        }
        let has_entries = !args.entries.is_empty();
        let mut index = args.prev_log_index;
        for entry in args.entries {
            index += 1;
            if !inner.has(index, entry.term) {
                let position = inner.after(index - 1);
                inner.saved.log.truncate(position);
                inner.saved.log.push(entry);
            }
        }
        if has_entries {
            self.persist(&inner);
        }
        if args.leader_commit.min(index) > inner.commit_index {
            inner.commit_index = args.leader_commit.min(index);
            self.committed.notify_all();
        }
        reply.success = true;
        reply
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut inner = self.inner.lock();
        self.check_term(&mut inner, args.term);
        let reply = InstallSnapshotReply { term: inner.saved.current_term };
        if args.term < reply.term {
            return reply;
        }
        inner.role = Role::Follower;
        inner.heard = true;
        if args.last_included_index > inner.commit_index {
            let last = EntryId { index: args.last_included_index, term: args.last_included_term };
            self.compact(&mut inner, last, args.snapshot);
            inner.commit_index = last.index;
            self.committed.notify_all();
        }
        reply
    }
}

#[labrpc::traced]
impl Raft {
    fn persist(&self, inner: &Inner) {
        self.persister.save(&inner.saved);
    }

    fn compact(&self, inner: &mut Inner, last: EntryId, snapshot: Bytes) {
        let rest =
            if inner.has(last.index, last.term) { &inner.saved.log[inner.after(last.index)..] } else { &[] };
        inner.saved.log = rest.to_vec();
        inner.saved.last_included = last;
        self.persister.save_with_snapshot(&inner.saved, snapshot);
    }

    fn check_term(&self, inner: &mut Inner, term: Term) {
        if term > inner.saved.current_term {
            inner.saved.current_term = term;
            inner.saved.voted_for = None;
            inner.role = Role::Follower;
            self.persist(inner);
        }
    }

    fn ticker(self: Arc<Self>) {
        loop {
            thread::sleep(Duration::from_millis(300 + rng::range(0..300)));
            let mut inner = self.inner.lock();
            if inner.role != Role::Leader && !inner.heard {
                self.start_election(&mut inner);
            }
            inner.heard = false;
        }
    }

    fn start_election(self: &Arc<Self>, inner: &mut Inner) {
        inner.role = Role::Candidate;
        inner.saved.current_term += 1;
        inner.saved.voted_for = Some(self.me);
        inner.votes = 1;
        self.persist(inner);
        let (term, last) = (inner.saved.current_term, inner.last());
        for server in (0..self.peers.len()).filter(|&server| server != self.me) {
            let raft = self.clone();
            thread::spawn(move || raft.send_request_vote(server, term, last));
        }
        self.lead_if_elected(inner);
    }

    fn send_request_vote(self: Arc<Self>, server: ServerId, term: Term, last: EntryId) {
        let args = RequestVoteArgs {
            term,
            candidate_id: self.me,
            last_log_index: last.index,
            last_log_term: last.term,
        };
        let Some(reply) = self.peers[server].call(&args) else { return };
        let mut inner = self.inner.lock();
        self.check_term(&mut inner, reply.term);
        if reply.vote_granted && inner.is(Role::Candidate, term) {
            inner.votes += 1;
            self.lead_if_elected(&mut inner);
        }
    }

    fn lead_if_elected(self: &Arc<Self>, inner: &mut Inner) {
        if inner.votes * 2 > self.peers.len() {
            inner.role = Role::Leader;
            inner.next_index = vec![inner.last().index + 1; self.peers.len()];
            inner.match_index = vec![0; self.peers.len()];
            let (raft, term) = (self.clone(), inner.saved.current_term);
            thread::spawn(move || raft.leader_loop(term));
        }
    }

    fn leader_loop(self: Arc<Self>, term: Term) {
        let mut inner = self.inner.lock();
        while inner.is(Role::Leader, term) {
            inner.has_news = false;
            for server in (0..self.peers.len()).filter(|&server| server != self.me) {
                self.send_to(&inner, server);
            }
            self.started.wait_while_for(&mut inner, |inner| !inner.has_news, HEARTBEAT);
        }
    }

    fn send_to(self: &Arc<Self>, inner: &Inner, server: ServerId) {
        let (raft, term, leader_id) = (self.clone(), inner.saved.current_term, self.me);
        let prev_log_index = inner.next_index[server] - 1;
        if let Some(prev_log_term) = inner.term_of(prev_log_index) {
            let entries = inner.saved.log[inner.after(prev_log_index)..].to_vec();
            let leader_commit = inner.commit_index;
            let args =
                AppendEntriesArgs { term, leader_id, prev_log_index, prev_log_term, entries, leader_commit };
            thread::spawn(move || raft.send_append_entries(server, &args));
        } else {
            let EntryId { index: last_included_index, term: last_included_term } = inner.saved.last_included;
            let snapshot = self.persister.snapshot();
            let args =
                InstallSnapshotArgs { term, leader_id, last_included_index, last_included_term, snapshot };
            thread::spawn(move || raft.send_install_snapshot(server, &args));
        }
    }

    fn send_append_entries(self: Arc<Self>, server: ServerId, args: &AppendEntriesArgs) {
        let Some(reply) = self.peers[server].call(args) else { return };
        let mut inner = self.inner.lock();
        self.check_term(&mut inner, reply.term);
        if !inner.is(Role::Leader, args.term) {
            return;
        }
        if reply.success {
            inner.match_index[server] =
                inner.match_index[server].max(args.prev_log_index + args.entries.len());
            inner.next_index[server] = inner.match_index[server] + 1;
            self.update_commit_index(&mut inner);
        } else if inner.next_index[server] == args.prev_log_index + 1
            && args.prev_log_index > inner.match_index[server]
        {
            inner.next_index[server] -= 1;
            self.send_to(&inner, server);
        }
    }

    fn send_install_snapshot(self: Arc<Self>, server: ServerId, args: &InstallSnapshotArgs) {
        let Some(reply) = self.peers[server].call(args) else { return };
        let mut inner = self.inner.lock();
        self.check_term(&mut inner, reply.term);
        if inner.is(Role::Leader, args.term) && args.last_included_index > inner.match_index[server] {
            inner.match_index[server] = args.last_included_index;
            inner.next_index[server] = args.last_included_index + 1;
            self.send_to(&inner, server);
        }
    }

    fn update_commit_index(&self, inner: &mut Inner) {
        for index in (inner.commit_index + 1..=inner.last().index).rev() {
            let replicas = 1 + inner.match_index.iter().filter(|&&matched| matched >= index).count();
            if replicas * 2 > self.peers.len() && inner.term_of(index) == Some(inner.saved.current_term) {
                inner.commit_index = index;
                self.committed.notify_all();
                return;
            }
        }
    }

    /// Waits for the next message for the service, and marks it as applied.
    fn next_message(&self) -> ApplyMsg {
        let mut inner = self.inner.lock();
        self.committed.wait_while(&mut inner, |inner| inner.last_applied >= inner.commit_index);
        let EntryId { index, term } = inner.saved.last_included;
        if inner.last_applied < index {
            inner.last_applied = index;
            return ApplyMsg::Snapshot { index, term, snapshot: self.persister.snapshot() };
        }
        let command = inner.saved.log[inner.after(inner.last_applied)].command.clone();
        inner.last_applied += 1;
        ApplyMsg::Command { index: inner.last_applied, command }
    }
}
