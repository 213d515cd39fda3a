//! A Raft as it is often ported from Go: its own log type with a sentinel, its own field names, and a reader-writer lock.
//!
//! Each entry carries its index. Channels with room for one signal take the place of condition variables, and every save
//! converts the log into the kit's type.

use labrpc::channel::{self, Receiver, Sender};
use labrpc::sync::{Arc, RwLock};
use labrpc::time::{Duration, Instant};
use labrpc::{rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    node: RwLock<Node>,
    apply_signal: Sender<()>,
    send_signal: Sender<()>,
}

#[derive(Debug)]
struct Node {
    state: NodeState,
    cur_term: Term,
    vote_for: Option<ServerId>,
    logs: Log,
    committed: Index,
    applied: Index,
    progress: Vec<Progress>,
    timeout_at: Instant,
}

#[derive(Debug, PartialEq)]
enum NodeState {
    Follower,
    Candidate(usize),
    Leader,
}

#[derive(Clone, Debug)]
struct Progress {
    next: Index,
    matched: Index,
}

/// The first entry has no command: it stands for the snapshot.
#[derive(Debug)]
struct Log {
    entries: Vec<LogEntry>,
}

#[derive(Debug)]
struct LogEntry {
    command: Option<Command>,
    term: Term,
    log_index: Index,
}

#[labrpc::traced]
fn next_timeout() -> Instant {
    Instant::now() + Duration::from_millis(rng::range(350..700))
}

#[labrpc::traced]
impl LogEntry {
    fn id(&self) -> EntryId {
        EntryId { index: self.log_index, term: self.term }
    }
}

#[labrpc::traced]
impl Log {
    fn after(base: EntryId) -> Log {
        Log { entries: vec![LogEntry { command: None, term: base.term, log_index: base.index }] }
    }

    fn base(&self) -> EntryId {
        self.entries[0].id()
    }

    fn last(&self) -> EntryId {
        self.entries[self.entries.len() - 1].id()
    }

    fn get(&self, index: Index) -> Option<&LogEntry> {
        self.entries.get(index.checked_sub(self.base().index)?)
    }

    fn matches(&self, index: Index, term: Term) -> bool {
        self.get(index).map_or(index < self.base().index, |entry| entry.term == term)
    }

    fn tail(&self, after: Index) -> Vec<Entry> {
        let tail = self.entries[after - self.base().index + 1..].iter();
        tail.map(|entry| Entry { term: entry.term, command: entry.command.clone().unwrap() }).collect()
    }

    /// Makes this the last entry.
    fn put(&mut self, log_index: Index, Entry { term, command }: Entry) {
        self.entries.truncate(log_index - self.base().index);
        self.entries.push(LogEntry { command: Some(command), term, log_index });
    }

    fn compact(&mut self, base: EntryId) {
        let covered = if self.matches(base.index, base.term) { base.index } else { self.last().index };
        self.entries.splice(..=covered - self.base().index, Log::after(base).entries);
    }
}

#[labrpc::traced]
impl Node {
    fn encode(&self) -> PersistentState {
        let last_included = self.logs.base();
        let log = self.logs.tail(last_included.index);
        PersistentState { current_term: self.cur_term, voted_for: self.vote_for, last_included, log }
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let PersistentState { current_term, voted_for, last_included, log } = persister.load();
        let mut logs = Log::after(last_included);
        (last_included.index + 1..).zip(log).for_each(|(index, entry)| logs.put(index, entry));
        let node = RwLock::watched(Node {
            state: NodeState::Follower,
            cur_term: current_term,
            vote_for: voted_for,
            logs,
            committed: last_included.index,
            applied: last_included.index,
            progress: Vec::new(),
            timeout_at: next_timeout(),
        });
        let [(apply_signal, to_apply), (send_signal, to_send)] = [1, 1].map(channel::bounded);
        let raft = Arc::new(Raft { me, peers, persister, node, apply_signal, send_signal });
        let (ticker, broadcaster, applier) = (raft.clone(), raft.clone(), raft.clone());
        thread::spawn(move || ticker.ticker());
        thread::spawn(move || broadcaster.broadcaster(&to_send));
        thread::spawn(move || applier.applier(&to_apply, &apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let node = self.node.read();
        (node.cur_term, node.state == NodeState::Leader)
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut node = self.node.write();
        if node.state != NodeState::Leader {
            return Err(NotLeader);
        }
        let (index, term) = (node.logs.last().index + 1, node.cur_term);
        node.logs.put(index, Entry { term, command });
        self.persister.save(&node.encode());
        self.acknowledge(&mut node, self.me, index);
        _ = self.send_signal.try_send(());
        Ok(EntryId { index, term })
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut node = self.node.write();
        if let Some(base) = node.logs.get(index).filter(|entry| entry.command.is_some()).map(LogEntry::id) {
            node.logs.compact(base);
            self.persister.save_with_snapshot(&node.encode(), snapshot);
        }
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut node = self.node.write();
        let last = node.logs.last();
        let vote_granted = self.is_current(&mut node, args.term)
            && node.vote_for.is_none_or(|id| id == args.candidate_id)
            && (args.last_log_term, args.last_log_index) >= (last.term, last.index);
        if vote_granted {
            node.vote_for = Some(args.candidate_id);
            node.timeout_at = next_timeout();
            self.persister.save(&node.encode());
        }
        RequestVoteReply { term: node.cur_term, vote_granted }
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut node = self.node.write();
        let success =
            self.follows(&mut node, args.term) && node.logs.matches(args.prev_log_index, args.prev_log_term);
        if success {
            let (before, end) = (node.logs.last(), args.prev_log_index + args.entries.len());
            for (index, entry) in (args.prev_log_index + 1..).zip(args.entries) {
                if !node.logs.matches(index, entry.term) {
                    node.logs.put(index, entry);
                }
            }
            if node.logs.last() != before {
                self.persister.save(&node.encode());
            }
            self.commit(&mut node, args.leader_commit.min(end));
        }
        AppendEntriesReply { term: node.cur_term, success, conflict: None }
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut node = self.node.write();
        if self.follows(&mut node, args.term) && args.last_included_index > node.committed {
            node.logs.compact(EntryId { index: args.last_included_index, term: args.last_included_term });
            self.persister.save_with_snapshot(&node.encode(), args.snapshot);
            self.commit(&mut node, args.last_included_index);
        }
        InstallSnapshotReply { term: node.cur_term }
    }
}

#[labrpc::traced]
impl Raft {
    /// Adopts `term` if it is higher. Returns false if it is stale.
    fn is_current(&self, node: &mut Node, term: Term) -> bool {
        if term > node.cur_term {
            (node.state, node.cur_term, node.vote_for) = (NodeState::Follower, term, None);
            self.persister.save(&node.encode());
        }
        term == node.cur_term
    }

    fn follows(&self, node: &mut Node, term: Term) -> bool {
        if self.is_current(node, term) {
            (node.state, node.timeout_at) = (NodeState::Follower, next_timeout());
        }
        term == node.cur_term
    }

    fn commit(&self, node: &mut Node, index: Index) {
        if index > node.committed {
            node.committed = index;
            _ = self.apply_signal.try_send(());
        }
    }

    fn others(self: &Arc<Self>) -> impl Iterator<Item = (Arc<Raft>, ServerId)> {
        (0..self.peers.len()).filter(|&peer| peer != self.me).map(|peer| (self.clone(), peer))
    }

    fn ticker(self: Arc<Self>) {
        loop {
            let left = self.node.read().timeout_at - Instant::now();
            thread::sleep(left.min(Duration::from_millis(300)));
            let mut node = self.node.write();
            if node.timeout_at <= Instant::now() {
                node.timeout_at = next_timeout();
                if node.state != NodeState::Leader {
                    self.campaign(&mut node);
                }
            }
        }
    }

    fn campaign(self: &Arc<Self>, node: &mut Node) {
        let (term, last) = (node.cur_term + 1, node.logs.last());
        (node.state, node.cur_term, node.vote_for) = (NodeState::Candidate(0), term, Some(self.me));
        self.persister.save(&node.encode());
        self.count_vote(node);
        for (raft, peer) in self.others() {
            let args = RequestVoteArgs {
                term,
                candidate_id: self.me,
                last_log_index: last.index,
                last_log_term: last.term,
            };
            thread::spawn(move || {
                let Some(reply) = raft.peers[peer].call(&args) else { return };
                let mut node = raft.node.write();
                if raft.is_current(&mut node, reply.term) && reply.term == term && reply.vote_granted {
                    raft.count_vote(&mut node);
                }
            });
        }
    }

    fn count_vote(&self, node: &mut Node) {
        let NodeState::Candidate(votes) = &mut node.state else { return };
        *votes += 1;
        if *votes > self.peers.len() / 2 {
            node.state = NodeState::Leader;
            node.progress = vec![Progress { next: node.logs.last().index + 1, matched: 0 }; self.peers.len()];
            _ = self.send_signal.try_send(());
        }
    }

    fn broadcaster(self: Arc<Self>, signal: &Receiver<()>) {
        loop {
            _ = signal.recv_timeout(Duration::from_millis(100));
            if let (term, true) = self.get_state() {
                for (raft, peer) in self.others() {
                    thread::spawn(move || while raft.replicate(peer, term) == Some(true) {});
                }
            }
        }
    }

    /// Sends one request. Returns true if the next one should follow immediately.
    fn replicate(&self, peer: ServerId, term: Term) -> Option<bool> {
        let node = Some(self.node.read()).filter(|node| node.cur_term == term)?;
        let (next, base, leader_id) = (node.progress[peer].next, node.logs.base(), self.me);
        let (reply_term, stored) = if let Some(previous) = node.logs.get(next - 1).map(LogEntry::id) {
            let EntryId { index: prev_log_index, term: prev_log_term } = previous;
            let (entries, leader_commit, end) =
                (node.logs.tail(prev_log_index), node.committed, node.logs.last().index);
            drop(node);
            let args =
                AppendEntriesArgs { term, leader_id, prev_log_index, prev_log_term, entries, leader_commit };
            self.peers[peer].call(&args).map(|reply| (reply.term, reply.success.then_some(end)))?
        } else {
            let EntryId { index: last_included_index, term: last_included_term } = base;
            let snapshot = self.persister.snapshot();
            drop(node);
            let args =
                InstallSnapshotArgs { term, leader_id, last_included_index, last_included_term, snapshot };
            (self.peers[peer].call(&args)?.term, Some(base.index))
        };
        let mut node = self.node.write();
        if !self.is_current(&mut node, reply_term) || reply_term != term {
            return None;
        }
        let is_latest = node.progress[peer].next == next;
        match stored {
            Some(index) => self.acknowledge(&mut node, peer, index),
            None if is_latest && next - 1 > node.progress[peer].matched => node.progress[peer].next -= 1,
            None => return None,
        }
        Some(is_latest && (stored.is_none() || next <= base.index))
    }

    fn acknowledge(&self, node: &mut Node, peer: ServerId, index: Index) {
        let matched = index.max(node.progress[peer].matched);
        node.progress[peer] = Progress { next: matched + 1, matched };
        let mut all = Vec::from_iter(node.progress.iter().map(|progress| progress.matched));
        all.sort_unstable();
        let majority = all[(all.len() - 1) / 2];
        if node.logs.get(majority).is_some_and(|entry| entry.term == node.cur_term) {
            self.commit(node, majority);
        }
    }

    fn applier(&self, signal: &Receiver<()>, apply: &Sender<ApplyMsg>) {
        for () in signal.iter() {
            while let Some(message) = self.next_message() {
                _ = apply.send(message);
            }
        }
    }

    fn next_message(&self) -> Option<ApplyMsg> {
        let mut node = Some(self.node.write()).filter(|node| node.applied < node.committed)?;
        let index = node.logs.base().index.max(node.applied + 1);
        node.applied = index;
        let entry = node.logs.get(index)?;
        Some(match entry.command.clone() {
            Some(command) => ApplyMsg::Command { index, command },
            None => ApplyMsg::Snapshot { index, term: entry.term, snapshot: self.persister.snapshot() },
        })
    }
}
