//! An alternative correct Raft: one thread owns all state and processes a single channel of events.
//!
//! `cargo lab bugs` substitutes this for the student's file and expects it to pass every test.
//!
//! There are no locks. Handlers send their request to the loop and wait for the reply; each RPC to a peer runs on its
//! own thread, which sends the result to the loop. Outgoing messages are buffered until the event has been handled and
//! its changes are durable. Committed entries go through an unbounded channel to a dedicated applier thread, so the
//! loop never waits for the service.
//!
//! The leader sends small batches, one at a time per follower, and its heartbeats carry no entries. `raft/log.rs`
//! contains the log operations for both roles.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use labrpc::channel::{self, Receiver, RecvTimeoutError, Sender};
use labrpc::sync::Arc;
use labrpc::time::Instant;
use labrpc::{Request, rng, thread};

use crate::{
    AppendEntriesArgs, AppendEntriesReply, ApplyMsg, Bytes, Command, ConflictHint, Entry, EntryId, Index,
    InstallSnapshotArgs, InstallSnapshotReply, NotLeader, Peer, PersistentState, Persister, RaftHandlers,
    RaftServer, RequestVoteArgs, RequestVoteReply, ServerId, Term,
};

mod log;

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(120);
const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(500)..Duration::from_millis(1_000);

/// The maximum number of entries per message.
const BATCH: usize = 16;

/// One Raft server: a handle to its event loop.
pub struct Raft {
    events: Sender<Event>,
}

/// An event for the loop to handle.
type Event = Box<dyn FnOnce(&mut Loop) + Send>;

/// The details that a leader keeps about a message until the reply arrives.
#[derive(Clone, Copy)]
struct Sent {
    to: ServerId,
    term: Term,
    /// The index that precedes the message's entries.
    prev: Index,
    /// The index of the message's last entry; `prev` for a heartbeat.
    end: Index,
}

enum Role {
    Follower,
    Candidate(BTreeSet<ServerId>),
    Leader(Vec<Progress>),
}

/// The replication progress of one follower.
#[derive(Clone)]
struct Progress {
    next: Index,
    matched: Index,
    /// The time at which the in-flight entries or snapshot were sent.
    waiting_since: Option<Instant>,
}

/// The owner of all state.
struct Loop {
    me: ServerId,
    peers: Vec<Peer>,
    events: Sender<Event>,
    persister: Persister,
    deliveries: Sender<ApplyMsg>,
    /// The persistent state, which is saved after each event.
    disk: PersistentState,
    unsaved: bool,
    unsaved_snapshot: Option<Bytes>,
    role: Role,
    /// When the next heartbeat (on a leader) or the next election (on any other server) is due.
    due: Instant,
    commit_index: Index,
    /// The last index sent to the applier thread.
    delivered: Index,
    /// Messages to send once the state is durable.
    outbox: Vec<Box<dyn FnOnce() + Send>>,
}

#[labrpc::traced]
impl RaftServer for Raft {
    fn make(peers: Vec<Peer>, me: ServerId, persister: Persister, apply: Sender<ApplyMsg>) -> Arc<Raft> {
        let (events, queue) = channel::unbounded();
        let (deliveries, to_deliver) = channel::unbounded();
        let disk = persister.load();
        // A snapshot contains only committed entries, and the service restores it on its own.
        let base = disk.base();
        let state = Loop {
            me,
            peers,
            events: events.clone(),
            persister,
            deliveries,
            disk,
            unsaved: false,
            unsaved_snapshot: None,
            role: Role::Follower,
            due: next_election(),
            commit_index: base,
            delivered: base,
            outbox: Vec::new(),
        };
        thread::spawn(move || state.run(&queue));
        thread::spawn(move || to_deliver.iter().all(|message| apply.send(message).is_ok()));
        Arc::new(Raft { events })
    }

    fn get_state(&self) -> (Term, bool) {
        self.ask(|state| (state.disk.current_term, state.is_leader()))
    }

    fn start(self: &Arc<Self>, command: Command) -> Result<EntryId, NotLeader> {
        self.ask(|state| state.start(command))
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        // No reply depends on this, so there is no need to wait.
        self.tell(Box::new(move |state| state.compact(index, snapshot)));
    }
}

#[labrpc::traced]
impl RaftHandlers for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> RequestVoteReply {
        self.ask(move |state| state.request_vote(&args))
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.ask(|state| state.append_entries(args))
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.ask(|state| state.install_snapshot(args))
    }
}

#[labrpc::traced]
impl Raft {
    fn tell(&self, event: Event) {
        self.events.send(event).expect("the loop runs as long as the server");
    }

    /// Runs a request on the loop and waits for the reply.
    fn ask<T: Send + 'static>(&self, question: impl FnOnce(&mut Loop) -> T + Send + 'static) -> T {
        let (answer, answered) = channel::bounded(1);
        self.tell(Box::new(move |state| {
            let value = question(state);
            state.say(move || drop(answer.send(value)));
        }));
        answered.recv().expect("the loop answers everything")
    }
}

/// The event loop.
#[labrpc::traced]
impl Loop {
    fn run(mut self, queue: &Receiver<Event>) {
        loop {
            // A leader sends heartbeats on time even under load. Other servers handle pending events first, because
            // one of them may be from the leader.
            if self.is_leader() && self.due <= Instant::now() {
                self.send_heartbeats();
            } else {
                match queue.recv_timeout(self.due - Instant::now()) {
                    Ok(event) => event(&mut self),
                    Err(RecvTimeoutError::Timeout) if self.is_leader() => self.send_heartbeats(),
                    Err(RecvTimeoutError::Timeout) => self.stand(),
                    Err(RecvTimeoutError::Disconnected) => return,
                }
            }
            self.settle();
        }
    }

    /// Finishes an event: persists the state, then delivers entries and sends messages.
    fn settle(&mut self) {
        if let Some(snapshot) = self.unsaved_snapshot.take() {
            self.persister.save_with_snapshot(&self.disk, snapshot);
        } else if self.unsaved {
            self.persister.save(&self.disk);
        }
        self.unsaved = false;
        while self.delivered < self.commit_index {
            self.delivered += 1;
            let entry = self.disk.entry(self.delivered).expect("what is committed is in the log");
            let message = ApplyMsg::Command { index: self.delivered, command: entry.command.clone() };
            // This fails only if the service has shut down, which is harmless.
            let _ = self.deliveries.send(message);
        }
        self.outbox.drain(..).for_each(|say| say());
    }

    fn say(&mut self, say: impl FnOnce() + Send + 'static) {
        self.outbox.push(Box::new(say));
    }

    /// Calls a peer and passes the result to the loop.
    fn call<R: Request>(
        &mut self,
        to: ServerId,
        args: R,
        returned: impl FnOnce(&mut Loop, Option<R::Reply>) + Send + 'static,
    ) {
        let (peer, events) = (self.peers[to].clone(), self.events.clone());
        self.say(move || {
            thread::spawn(move || {
                let reply = peer.call(&args);
                drop(events.send(Box::new(move |state: &mut Loop| returned(state, reply))));
            });
        });
    }
}

/// Elections.
#[labrpc::traced]
impl Loop {
    fn observe(&mut self, term: Term) {
        if term > self.disk.current_term {
            self.disk.current_term = term;
            self.disk.voted_for = None;
            self.unsaved = true;
            if self.is_leader() {
                self.due = next_election();
            }
            self.role = Role::Follower;
        }
    }

    fn stand(&mut self) {
        self.disk.current_term += 1;
        self.disk.voted_for = Some(self.me);
        self.unsaved = true;
        self.role = Role::Candidate(BTreeSet::from([self.me]));
        self.due = next_election();
        let args = RequestVoteArgs {
            term: self.disk.current_term,
            candidate_id: self.me,
            last_log_index: self.disk.last_index(),
            last_log_term: self.disk.last_term(),
        };
        for voter in self.others() {
            let asked_in = args.term;
            self.call(voter, args.clone(), move |state, reply| {
                if let Some(reply) = reply {
                    state.count(asked_in, voter, &reply);
                }
            });
        }
        self.lead_if_elected();
    }

    fn request_vote(&mut self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.observe(args.term);
        let is_free = [None, Some(args.candidate_id)].contains(&self.disk.voted_for);
        let is_up_to_date =
            (args.last_log_term, args.last_log_index) >= (self.disk.last_term(), self.disk.last_index());
        let vote_granted = args.term == self.disk.current_term && is_free && is_up_to_date;
        if vote_granted {
            self.disk.voted_for = Some(args.candidate_id);
            self.unsaved = true;
            self.due = next_election();
        }
        RequestVoteReply { term: self.disk.current_term, vote_granted }
    }

    fn count(&mut self, asked_in: Term, voter: ServerId, reply: &RequestVoteReply) {
        self.observe(reply.term);
        if let Role::Candidate(voters) = &mut self.role
            && asked_in == self.disk.current_term
            && reply.vote_granted
        {
            voters.insert(voter);
            self.lead_if_elected();
        }
    }

    fn lead_if_elected(&mut self) {
        if let Role::Candidate(voters) = &self.role
            && voters.len() > self.peers.len() / 2
        {
            let progress = Progress { next: self.disk.last_index() + 1, matched: 0, waiting_since: None };
            self.role = Role::Leader(vec![progress; self.peers.len()]);
            self.send_heartbeats();
        }
    }
}

/// The leader.
#[labrpc::traced]
impl Loop {
    fn start(&mut self, command: Command) -> Result<EntryId, NotLeader> {
        if !self.is_leader() {
            return Err(NotLeader);
        }
        let term = self.disk.current_term;
        self.disk.log.push(Entry { term, command });
        self.unsaved = true;
        self.advance_commit();
        self.others().into_iter().for_each(|follower| self.feed(follower));
        Ok(EntryId { index: self.disk.last_index(), term })
    }

    fn send_heartbeats(&mut self) {
        self.due = Instant::now() + HEARTBEAT_INTERVAL;
        let (last, base) = (self.disk.last_index(), self.disk.base());
        for follower in self.others() {
            let Role::Leader(progress) = &self.role else { return };
            let Progress { next, waiting_since, .. } = progress[follower];
            // A message sent a full interval ago is considered lost.
            let is_waiting = waiting_since.is_some_and(|since| since.elapsed() < HEARTBEAT_INTERVAL);
            if next <= last && !is_waiting {
                self.send(follower);
            } else {
                self.append(follower, base.max(next - 1), 0);
            }
        }
    }

    /// Sends a follower its missing entries, unless a batch is already in flight.
    fn feed(&mut self, follower: ServerId) {
        let last = self.disk.last_index();
        if let Role::Leader(progress) = &self.role
            && progress[follower].next <= last
            && progress[follower].waiting_since.is_none()
        {
            self.send(follower);
        }
    }

    /// Sends the next batch, or the snapshot if those entries have been compacted.
    fn send(&mut self, follower: ServerId) {
        let Role::Leader(progress) = &mut self.role else { return };
        progress[follower].waiting_since = Some(Instant::now());
        let next = progress[follower].next;
        if next > self.disk.base() {
            self.append(follower, next - 1, BATCH);
            return;
        }
        let (term, EntryId { index, term: index_term }) = (self.disk.current_term, self.disk.last_included);
        let args = InstallSnapshotArgs {
            term,
            leader_id: self.me,
            last_included_index: index,
            last_included_term: index_term,
            snapshot: self.persister.snapshot(),
        };
        let sent = Sent { to: follower, term, prev: 0, end: index };
        self.call(follower, args, move |state, reply| {
            // Once a follower has the snapshot, it matches the leader up to the snapshot's last index.
            let accepted = |reply: InstallSnapshotReply| (reply.term, true, None);
            state.returned(sent, reply.map(accepted));
        });
    }

    /// Sends at most `limit` entries, starting after `prev`.
    fn append(&mut self, follower: ServerId, prev: Index, limit: usize) {
        let prev_log_term =
            self.disk.term_at(prev).expect("a leader has all entries up to where it sends from");
        let entries = self.disk.entries_after(prev, limit);
        let term = self.disk.current_term;
        let sent = Sent { to: follower, term, prev, end: prev + entries.len() };
        let args = AppendEntriesArgs {
            term,
            leader_id: self.me,
            prev_log_index: prev,
            prev_log_term,
            entries,
            leader_commit: self.commit_index,
        };
        self.call(follower, args, move |state, reply| {
            state.returned(sent, reply.map(|reply| (reply.term, reply.success, reply.conflict)));
        });
    }

    /// Handles a follower's reply, if any: its term, whether the logs match, and a conflict hint.
    fn returned(&mut self, sent: Sent, reply: Option<(Term, bool, Option<ConflictHint>)>) {
        self.observe(reply.map_or(0, |(term, ..)| term));
        let Some(progress) = self.progress(sent) else { return };
        // After a stall, replies to many copies of an old batch may arrive together, with the next batch already in
        // flight.
        if sent.end > sent.prev && sent.end >= progress.next {
            progress.waiting_since = None;
        }
        match reply {
            Some((_, true, _)) => {
                progress.matched = progress.matched.max(sent.end);
                progress.next = progress.next.max(progress.matched + 1);
                self.advance_commit();
                self.feed(sent.to);
            }
            // Ignore a stale rejection.
            Some((_, false, hint)) if sent.prev + 1 == progress.next && sent.prev > progress.matched => {
                let lowest = progress.matched + 1;
                let next = self.disk.back_up(sent.prev, hint).clamp(lowest, sent.prev);
                self.progress(sent).expect("it still leads").next = next;
                self.send(sent.to);
            }
            // The next heartbeat resends whatever was lost.
            _ => {}
        }
    }

    /// The progress of a message's recipient, if this server is still leader in the same term.
    fn progress(&mut self, sent: Sent) -> Option<&mut Progress> {
        match &mut self.role {
            Role::Leader(progress) if sent.term == self.disk.current_term => Some(&mut progress[sent.to]),
            _ => None,
        }
    }

    fn advance_commit(&mut self) {
        let Role::Leader(progress) = &self.role else { return };
        let mut held: Vec<Index> = progress.iter().map(|progress| progress.matched).collect();
        held[self.me] = self.disk.last_index();
        held.sort_unstable();
        let by_majority = held[(held.len() - 1) / 2];
        if by_majority > self.commit_index && self.disk.term_at(by_majority) == Some(self.disk.current_term) {
            self.commit_index = by_majority;
        }
    }
}

/// The follower.
#[labrpc::traced]
impl Loop {
    fn append_entries(&mut self, args: AppendEntriesArgs) -> AppendEntriesReply {
        self.observe(args.term);
        let term = self.disk.current_term;
        if args.term < term {
            return AppendEntriesReply { term, success: false, conflict: None };
        }
        self.follow();
        let conflict = self.disk.conflict(args.prev_log_index, args.prev_log_term);
        if conflict.is_none() {
            let end = args.prev_log_index + args.entries.len();
            self.unsaved |= self.disk.store(args.prev_log_index, args.entries);
            // Beyond `end` this log may differ from the leader's.
            self.commit_index = self.commit_index.max(args.leader_commit.min(end));
        }
        AppendEntriesReply { term, success: conflict.is_none(), conflict }
    }

    fn follow(&mut self) {
        self.role = Role::Follower;
        self.due = next_election();
    }

    fn install_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.observe(args.term);
        let term = self.disk.current_term;
        if args.term < term {
            return InstallSnapshotReply { term };
        }
        self.follow();
        let (index, index_term) = (args.last_included_index, args.last_included_term);
        if index <= self.commit_index {
            return InstallSnapshotReply { term };
        }
        self.commit_index = index;
        // The log already contains the snapshot's entries, so the snapshot only shows that they are committed.
        if self.disk.term_at(index) != Some(index_term) {
            self.disk.log.clear();
            self.disk.last_included = EntryId { index, term: index_term };
            self.unsaved_snapshot = Some(args.snapshot.clone());
            self.delivered = index;
            // This is safe even if the server crashes before the save: the service then restarts from disk.
            let _ =
                self.deliveries.send(ApplyMsg::Snapshot { index, term: index_term, snapshot: args.snapshot });
        }
        InstallSnapshotReply { term }
    }

    fn compact(&mut self, index: Index, snapshot: Bytes) {
        if self.disk.base() < index && index <= self.delivered {
            self.disk.compact(index);
            self.unsaved_snapshot = Some(snapshot);
        }
    }
}

/// Helpers.
#[labrpc::traced]
impl Loop {
    fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    fn others(&self) -> Vec<ServerId> {
        (0..self.peers.len()).filter(|&server| server != self.me).collect()
    }
}

#[labrpc::traced]
fn next_election() -> Instant {
    Instant::now() + rng::duration(ELECTION_TIMEOUT)
}
