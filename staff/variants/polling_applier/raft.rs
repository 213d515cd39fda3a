//! A Raft without condition variables or timers: its applier and its ticker poll every 10 ms. Written from the
//! chapters alone.
//!
//! The state is behind a read-write lock. The ticker starts elections, and sends to each follower that has unsent
//! entries or is due a heartbeat, at most 64 entries per request. There are no conflict hints: the leader doubles its
//! step back after each rejection. The leader's commit index is computed by the applier, which updates `last_applied`
//! only after it has sent a batch.

use std::collections::BTreeSet;

use labrpc::channel::Sender;
use labrpc::sync::{Arc, RwLock};
use labrpc::time::{Duration, Instant};
use labrpc::{Request, rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

const POLL: Duration = Duration::from_millis(10);
const HEARTBEAT: Duration = Duration::from_millis(100);
const MAX_BATCH: usize = 64;

pub struct Raft {
    me: ServerId,
    peers: Vec<Peer>,
    node: RwLock<Node>,
}

struct Node {
    persister: Persister,
    hard: PersistentState,
    role: Role,
    last_contact: Instant,
    /// Chosen anew for each election.
    timeout: Duration,
    commit_index: Index,
    last_applied: Index,
}

enum Role {
    Follower,
    Candidate(BTreeSet<ServerId>),
    Leader(Vec<Follower>),
}

struct Follower {
    id: ServerId,
    next_index: Index,
    match_index: Index,
    /// How far to backtrack after the next rejection.
    step: usize,
    /// The last index of the latest request.
    sent_through: Index,
    heartbeat_due: Instant,
}

#[labrpc::traced]
fn random_timeout() -> Duration {
    rng::duration(Duration::from_millis(500)..Duration::from_millis(900))
}

#[labrpc::traced]
impl Follower {
    fn confirm(&mut self, index: Index) {
        self.match_index = self.match_index.max(index);
        self.next_index = self.match_index + 1;
        self.step = 1;
    }

    fn reject(&mut self, prev: Index) {
        if self.next_index == prev + 1 && prev > self.match_index {
            self.next_index = self.next_index.saturating_sub(self.step).max(self.match_index + 1);
            self.step *= 2;
            self.heartbeat_due = Instant::now();
        }
    }
}

#[labrpc::traced]
impl Node {
    fn id_at(&self, index: Index) -> Option<EntryId> {
        let base = self.hard.last_included;
        if index == base.index {
            return Some(base);
        }
        let entry = self.hard.log.get(index.checked_sub(base.index + 1)?)?;
        Some(EntryId { index, term: entry.term })
    }

    fn last_id(&self) -> EntryId {
        self.id_at(self.hard.last_included.index + self.hard.log.len()).expect("the last entry exists")
    }

    fn entries_after(&self, index: Index) -> &[Entry] {
        &self.hard.log[index - self.hard.last_included.index..]
    }

    fn contains(&self, id: EntryId) -> bool {
        id.index <= self.hard.last_included.index || self.id_at(id.index) == Some(id)
    }

    fn set_term_and_vote(&mut self, term: Term, vote: Option<ServerId>) {
        if (term, vote) != (self.hard.current_term, self.hard.voted_for) {
            (self.hard.current_term, self.hard.voted_for) = (term, vote);
            self.persister.save(&self.hard);
        }
    }

    fn append_after(&mut self, index: Index, entries: &[Entry]) {
        self.hard.log.truncate(index - self.hard.last_included.index);
        self.hard.log.extend_from_slice(entries);
        self.persister.save(&self.hard);
    }

    fn set_snapshot(&mut self, last: EntryId, snapshot: Bytes) {
        self.hard.log =
            if self.contains(last) { self.entries_after(last.index).to_vec() } else { Vec::new() };
        self.hard.last_included = last;
        self.persister.save_with_snapshot(&self.hard, snapshot);
    }

    /// Adopts a higher term. Returns false if `term` is stale.
    fn see_term(&mut self, term: Term) -> bool {
        if term > self.hard.current_term {
            self.role = Role::Follower;
            self.set_term_and_vote(term, None);
        }
        term == self.hard.current_term
    }

    fn see_leader(&mut self, term: Term) -> bool {
        let is_current = self.see_term(term);
        if is_current {
            self.role = Role::Follower;
            self.last_contact = Instant::now();
        }
        is_current
    }

    /// The follower `id`, if this server still leads `term`.
    fn follower(&mut self, id: ServerId, term: Term) -> Option<&mut Follower> {
        match &mut self.role {
            Role::Leader(all) if term == self.hard.current_term => all.iter_mut().find(|one| one.id == id),
            _ => None,
        }
    }

    fn advance_commit_index(&mut self) {
        let Role::Leader(followers) = &self.role else { return };
        let mut stored = Vec::from_iter(followers.iter().map(|follower| follower.match_index));
        stored.push(self.last_id().index);
        stored.sort_unstable();
        let index = stored[followers.len() / 2];
        if self.id_at(index).is_some_and(|id| id.term == self.hard.current_term) {
            self.commit_index = self.commit_index.max(index);
        }
    }

    /// The messages that the service lacks, and the index at which they end.
    fn unapplied(&self) -> (Vec<ApplyMsg>, Index) {
        let EntryId { index, term } = self.hard.last_included;
        if self.last_applied < index {
            return (vec![ApplyMsg::Snapshot { index, term, snapshot: self.persister.snapshot() }], index);
        }
        let entries = (self.last_applied + 1..=self.commit_index).zip(self.entries_after(self.last_applied));
        let messages =
            entries.map(|(index, entry)| ApplyMsg::Command { index, command: entry.command.clone() });
        (messages.collect(), self.commit_index)
    }
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let hard = persister.load();
        let node = Node {
            persister,
            role: Role::Follower,
            last_contact: Instant::now(),
            timeout: random_timeout(),
            commit_index: hard.last_included.index,
            last_applied: hard.last_included.index,
            hard,
        };
        let raft = Arc::new(Raft { me, peers, node: RwLock::new(node) });
        let (ticker, applier) = (raft.clone(), raft.clone());
        thread::spawn(move || ticker.poll_timeouts());
        thread::spawn(move || applier.poll_commits(&apply));
        raft
    }

    fn get_state(&self) -> (Term, bool) {
        let node = self.node.read();
        (node.hard.current_term, matches!(node.role, Role::Leader(_)))
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        let mut node = self.node.write();
        let Role::Leader(_) = node.role else { return Err(NotLeader) };
        let (last, term) = (node.last_id().index, node.hard.current_term);
        node.append_after(last, &[Entry { term, command }]);
        Ok(node.last_id())
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        let mut node = self.node.write();
        if let Some(last) = node.id_at(index).filter(|&id| id != node.hard.last_included) {
            node.set_snapshot(last, snapshot);
        }
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        let mut node = self.node.write();
        let last = node.last_id();
        let vote_granted = node.see_term(args.term)
            && node.hard.voted_for.is_none_or(|id| id == args.candidate_id)
            && (args.last_log_term, args.last_log_index) >= (last.term, last.index);
        if vote_granted {
            node.set_term_and_vote(args.term, Some(args.candidate_id));
            node.last_contact = Instant::now();
        }
        RequestVoteReply { term: node.hard.current_term, vote_granted }
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut node = self.node.write();
        let prev = EntryId { index: args.prev_log_index, term: args.prev_log_term };
        let success = node.see_leader(args.term) && node.contains(prev);
        if success {
            let mut ids = (prev.index + 1..).zip(&args.entries);
            if let Some(new) =
                ids.position(|(index, entry)| !node.contains(EntryId { index, term: entry.term }))
            {
                node.append_after(prev.index + new, &args.entries[new..]);
            }
            node.commit_index =
                node.commit_index.max(args.leader_commit.min(prev.index + args.entries.len()));
        }
        AppendEntriesReply { term: node.hard.current_term, success, conflict: None }
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut node = self.node.write();
        let last = EntryId { index: args.last_included_index, term: args.last_included_term };
        if node.see_leader(args.term) && last.index > node.commit_index {
            node.set_snapshot(last, args.snapshot);
            node.commit_index = last.index;
        }
        InstallSnapshotReply { term: node.hard.current_term }
    }
}

#[labrpc::traced]
impl Raft {
    fn others(&self) -> impl Iterator<Item = ServerId> {
        (0..self.peers.len()).filter(|&id| id != self.me)
    }

    /// Calls `peer` on a new thread, and runs `on_reply` under the lock.
    fn call<R: Request>(
        self: &Arc<Self>,
        peer: ServerId,
        request: R,
        on_reply: impl FnOnce(&Arc<Raft>, &mut Node, R::Reply) + Send + 'static,
    ) {
        let raft = self.clone();
        thread::spawn(move || {
            if let Some(reply) = raft.peers[peer].call(&request) {
                on_reply(&raft, &mut raft.node.write(), reply);
            }
        });
    }

    fn poll_commits(&self, apply: &Sender<ApplyMsg>) {
        loop {
            thread::sleep(POLL);
            let (messages, through) = {
                let mut node = self.node.write();
                node.advance_commit_index();
                node.unapplied()
            };
            if messages.is_empty() {
                continue;
            }
            if messages.into_iter().try_for_each(|message| apply.send(message)).is_err() {
                return;
            }
            self.node.write().last_applied = through;
        }
    }

    fn poll_timeouts(self: Arc<Self>) {
        loop {
            thread::sleep(POLL);
            let mut node = self.node.write();
            if matches!(node.role, Role::Leader(_)) {
                node.last_contact = Instant::now();
                self.others().for_each(|peer| self.send_if_due(&mut node, peer));
            } else if node.last_contact.elapsed() >= node.timeout {
                self.stand_for_election(&mut node);
            }
        }
    }

    fn stand_for_election(self: &Arc<Self>, node: &mut Node) {
        let (term, last) = (node.hard.current_term + 1, node.last_id());
        node.set_term_and_vote(term, Some(self.me));
        node.role = Role::Candidate(BTreeSet::new());
        (node.last_contact, node.timeout) = (Instant::now(), random_timeout());
        let args = RequestVoteArgs {
            term,
            candidate_id: self.me,
            last_log_index: last.index,
            last_log_term: last.term,
        };
        for peer in self.others() {
            self.call(peer, args.clone(), move |raft, node, reply| {
                if node.see_term(reply.term) && reply.term == term && reply.vote_granted {
                    raft.record_vote(node, peer);
                }
            });
        }
        self.record_vote(node, self.me);
    }

    fn record_vote(self: &Arc<Self>, node: &mut Node, voter: ServerId) {
        let Role::Candidate(voters) = &mut node.role else { return };
        voters.insert(voter);
        if voters.len() > self.peers.len() / 2 {
            let (next_index, heartbeat_due) = (node.last_id().index + 1, Instant::now());
            let follower =
                |id| Follower { id, next_index, match_index: 0, step: 1, sent_through: 0, heartbeat_due };
            node.role = Role::Leader(self.others().map(follower).collect());
            self.others().for_each(|peer| self.send_if_due(node, peer));
        }
    }

    fn send_if_due(self: &Arc<Self>, node: &mut Node, peer: ServerId) {
        let (term, base, last) = (node.hard.current_term, node.hard.last_included, node.last_id().index);
        let Some(follower) = node.follower(peer, term) else { return };
        let prev = follower.next_index - 1;
        let through = if prev < base.index { base.index } else { last.min(prev + MAX_BATCH) };
        if through <= follower.sent_through && Instant::now() < follower.heartbeat_due {
            return;
        }
        (follower.sent_through, follower.heartbeat_due) = (through, Instant::now() + HEARTBEAT);
        let Some(prev_id) = node.id_at(prev) else {
            let args = InstallSnapshotArgs {
                term,
                leader_id: self.me,
                last_included_index: base.index,
                last_included_term: base.term,
                snapshot: node.persister.snapshot(),
            };
            return self.call(peer, args, move |_, node, reply| {
                node.see_term(reply.term);
                if let Some(follower) = node.follower(peer, term) {
                    follower.confirm(through);
                }
            });
        };
        let args = AppendEntriesArgs {
            term,
            leader_id: self.me,
            prev_log_index: prev,
            prev_log_term: prev_id.term,
            entries: node.entries_after(prev)[..through - prev].to_vec(),
            leader_commit: node.commit_index,
        };
        self.call(peer, args, move |_, node, reply| {
            node.see_term(reply.term);
            match node.follower(peer, term) {
                Some(follower) if reply.success => follower.confirm(through),
                Some(follower) => follower.reject(prev),
                None => {}
            }
        });
    }
}
