//! The steps in which a peer leads, and S0 votes and follows.

use std::cell::RefCell;
use std::fmt::Debug;
use std::rc::Rc;

use harness_core::limits::{AGREED_POLL, ANSWER_WITHIN, APPLIED_WITHIN, SCRIPT_POLL};
use harness_core::{Scope, Violation, names, node_of, rule};
use labrpc::{Peer, thread};
use raft_types::{EntryId, InstallSnapshotArgs, ServerId};

use super::peers::{PEERS, all_voters};
use super::plan::Anchor;
use super::{LATENCY, Model, S0};
use crate::cluster::stub_service::snapshot_of;
use crate::entry_id::{last_log_entry, last_sent_entry, previous_entry, up_to_date};
use crate::message::{RaftReply, RaftRequest};
use crate::script::snapshot;

/// The peers' requests to S0.
#[derive(Default)]
pub(super) struct Requests {
    /// Those that may arrive late or again, oldest first.
    sent: Vec<RaftRequest>,
    /// Those whose replies have not been awaited.
    pub(super) pending: Vec<(RaftRequest, Rc<RefCell<Option<RaftReply>>>)>,
}

impl Requests {
    /// Also forgets the vote requests of earlier elections, whose replies no candidate would count. A server that saves
    /// its vote and its term separately may grant one after a crash, which does no harm.
    pub(super) fn note_crash(&mut self) {
        self.pending.clear();
        let latest = self.sent.last().map(RaftRequest::term);
        self.sent.retain(|request| request.is_leaders() || Some(request.term()) == latest);
    }
}

impl Model {
    /// The peer that leads, after an election if there is none.
    pub(super) fn leader(&self) -> ServerId {
        let leader = self.peers.lock().leader;
        leader.unwrap_or_else(|| self.elect(PEERS[0]))
    }

    pub(super) fn elect(&self, preferred: ServerId) -> ServerId {
        let mut peers = self.peers.lock();
        if let Some(leader) = peers.leader.filter(|_| !peers.can_win(preferred)) {
            self.describe(format_args!("S{leader} replicates its log to S{preferred}"));
            peers.replicate(leader, &[preferred]);
        }
        let term = peers.next_term(self.watcher.own_log.get().0);
        let winner = peers.elect(preferred, term);
        self.describe(format_args!("S{winner} wins term {term}"));
        winner
    }

    pub(super) fn append(&self, count: usize) {
        let leader = self.leader();
        let mut peers = self.peers.lock();
        peers.append(leader, count);
        self.describe(format_args!("S{leader} appends up to entry {}", peers.all[leader].log.last()));
    }

    pub(super) fn replicate(&self, is_reached: impl Fn(ServerId) -> bool) {
        let leader = self.leader();
        let mut peers = self.peers.lock();
        let is_follower = |&peer: &ServerId| peer != leader && (is_reached(peer) || peers.is_reconfigurable);
        let followers = Vec::from_iter(PEERS.into_iter().filter(is_follower));
        peers.replicate(leader, &followers);
        let (to, commit) = (names(&followers), peers.all[leader].commit_index);
        self.describe(format_args!("S{leader} replicates its log to {to} (commit index {commit})"));
    }

    pub(super) fn request_vote(&mut self, is_rival: bool) {
        self.leader();
        let args = self.peers.lock().candidates[usize::from(is_rival)].clone();
        self.send(RaftRequest::Vote(args));
    }

    /// The peer with the oldest log asks first. If S0 denies it, S0 still has its vote for the second.
    pub(super) fn split_vote(&mut self) {
        let term = self.peers.lock().next_term(self.watcher.own_log.get().0);
        let [first, .., second] = self.peers.lock().begin_term(term, PEERS);
        let (candidate, last) = (second.candidate_id, last_log_entry(&second));
        let denied = [first, second].map(|args| {
            self.send(RaftRequest::Vote(args));
            self.await_replies().is_some_and(|reply| reply.term() == term && !reply.grants_vote())
        });
        if denied == [true; 2] && up_to_date(last) >= up_to_date(self.newest) {
            self.context.fail(
                rule::VOTES_FOR_FIRST.by_action(),
                format_args!("S0 votes for S{candidate}, whose log is at least as up to date as its own"),
                format_args!("S0 denied S{candidate} its vote in term {term}, in which it had granted none"),
            );
        }
    }

    pub(super) fn send_entries(&mut self, after: Anchor, back: usize, count: usize, is_lost: bool) {
        let leader = self.leader();
        let anchor = match after {
            Anchor::Match => self.peers.lock().all[leader].log.shared_with(&self.estimate),
            Anchor::End => self.peers.lock().all[leader].log.last().index,
            Anchor::Snapshot => self.monitor.saved_snapshot(S0).unwrap_or(0),
        };
        let request =
            RaftRequest::Append(self.peers.lock().request(leader, anchor.saturating_sub(back), count));
        if is_lost {
            self.describe(format_args!("a request from S{leader} to S0 is lost"));
            self.requests.sent.push(request);
        } else {
            self.send(request);
        }
    }

    pub(super) fn send_snapshot(&mut self, back: usize) {
        let id = self.leader();
        let peers = self.peers.lock();
        let leader = &peers.all[id];
        let (term, last) = (leader.term, leader.log.at(leader.commit_index.saturating_sub(back)));
        self.estimate.merge(0, &leader.log.0[..last.index]);
        let voters = peers.is_reconfigurable.then(|| leader.log.configuration_at(last.index));
        drop(peers);
        if last.index > 0 {
            let mut args =
                InstallSnapshotArgs { snapshot: snapshot_of(last.index), ..snapshot(term, id, last) };
            self.monitor.snapshotted(None, last.index, &args.snapshot);
            if let Some(voters) = voters.filter(|&voters| voters != all_voters()) {
                args.snapshot = voters.attach(&args.snapshot);
            }
            self.note_entry(last);
            self.send(RaftRequest::Snapshot(args));
        }
    }

    pub(super) fn repeat(&mut self, age: usize) {
        if let Some(request) = self.requests.sent.iter().rev().take(age + 1).next_back().cloned() {
            self.describe_request("resends", &request);
            self.deliver(request);
        }
    }

    /// The leader sends its log until S0 accepts it, or a higher term deposes the leader.
    pub(super) fn repair_log(&mut self) {
        let Some(leader) = self.peers.lock().leader else { return };
        let shared = self.peers.lock().all[leader].log.shared_with(&self.estimate);
        let missing = self.peers.lock().all[leader].log.0[shared..].to_vec();
        let last = shared + missing.len();
        // The estimate may be too low, and S0 may reject a request that begins inside its snapshot. It may also have
        // dropped the first request, which can bring a new term.
        let covered = self.monitor.saved_snapshot(S0).filter(|covered| (shared + 1..=last).contains(covered));
        for previous in [shared]
            .into_iter()
            .chain(covered)
            .chain((0..shared).rev())
            .chain(shared + 1..=last)
            .chain([shared])
        {
            let args = self.peers.lock().request(leader, previous, usize::MAX);
            self.deliver(RaftRequest::Append(args));
            if self.await_replies().is_some_and(|reply| reply.is_positive()) {
                self.estimate.merge(shared, &missing);
                return;
            }
            if self.peers.lock().leader.is_none() {
                return;
            }
        }
        self.context.fail(
            rule::FOLLOWER_ACCEPTS_AND_COMMITS,
            format_args!("S0 accepts the entries of its leader, S{leader}, from where their logs match"),
            format_args!("S0 rejected S{leader}'s AppendEntries with every prev_log_index from 0 to {last}"),
        );
    }

    /// Makes S0 an up-to-date follower of the peer that leads.
    pub(super) fn follow(&mut self) {
        if self.context.scope() >= Scope::Logs { self.catch_up() } else { self.repair_log() }
    }

    pub(super) fn catch_up(&mut self) {
        self.await_replies();
        let began = self.world().now();
        let (deadline, mut index) = (self.deadline(APPLIED_WITHIN), None);
        while index.is_none_or(|index| self.services.applied(S0) < index) {
            if let Some(index) = index.filter(|_| deadline.has_passed()) {
                let (applied, limit) = (self.services.applied(S0), APPLIED_WITHIN.as_secs());
                let violation = Violation::new(
                    rule::FOLLOWER_COMMITS,
                    format_args!("S0 applies entry {index} within {limit} s"),
                    format_args!(
                        "S0 applied entries up to {applied}, but its leader has committed entry {index}"
                    ),
                );
                self.time_out(began, violation);
            }
            if index.is_none() || self.peers.lock().leader.is_none() {
                let leader = self.leader();
                self.append(1);
                self.replicate(|_| true);
                index = Some(self.peers.lock().all[leader].commit_index);
                self.describe(format_args!("S{leader} sends S0 its log, then heartbeats"));
            }
            self.repair_log();
            let target = index.unwrap_or(0);
            self.deadline(5 * AGREED_POLL).wait_until(AGREED_POLL, || self.services.applied(S0) >= target);
        }
    }

    /// Waits for all pending replies, and returns the one to the latest request.
    pub(super) fn await_replies(&mut self) -> Option<RaftReply> {
        let mut latest = None;
        for (request, reply) in std::mem::take(&mut self.requests.pending) {
            let (peer, kind, term) = (sender(&request), request.kind(), request.term());
            let began = self.world().now();
            self.deadline(ANSWER_WITHIN).wait_until(SCRIPT_POLL, || reply.borrow().is_some());
            let Some(reply) = reply.take() else {
                // If S0 is deadlocked, this call's report names the lock.
                self.awaited(|| self.server.get_state(self.world()));
                let violation = Violation::new(
                    rule::REQUEST_ANSWERED,
                    format_args!("S0 replies within {} s", ANSWER_WITHIN.as_secs()),
                    format_args!("S0 did not reply to S{peer}'s {kind} of term {term}"),
                );
                self.time_out(began, violation);
            };
            self.peers.lock().observe_term(peer, reply.term());
            latest = Some(reply);
        }
        latest
    }

    /// Records that `entry` may be in S0's log.
    pub(super) fn note_entry(&mut self, entry: EntryId) {
        self.newest = std::cmp::max_by_key(self.newest, entry, |&entry| up_to_date(entry));
    }

    pub(super) fn send(&mut self, request: RaftRequest) {
        self.describe_request("sends", &request);
        self.requests.sent.push(request.clone());
        self.deliver(request);
    }

    fn deliver(&mut self, request: RaftRequest) {
        if let RaftRequest::Append(args) = &request {
            self.note_entry(last_sent_entry(args));
            if args.term == self.peers.lock().term() && self.estimate.holds(previous_entry(args)) {
                self.estimate.merge(args.prev_log_index, &args.entries);
            }
        }
        let reply = Rc::new(RefCell::new(None));
        self.requests.pending.push((request.clone(), reply.clone()));
        self.world().spawn_on(node_of(sender(&request)), request.kind(), move || {
            let server = Peer::simulated(node_of(S0));
            reply.replace(match &request {
                RaftRequest::Vote(args) => server.call(args).map(RaftReply::Vote),
                RaftRequest::Append(args) => server.call(args).map(RaftReply::Append),
                RaftRequest::Snapshot(args) => server.call(args).map(RaftReply::Snapshot),
            });
        });
        // The request leaves before the next step.
        thread::sleep(LATENCY / 10);
    }

    fn describe_request(&self, how: &str, request: &RaftRequest) {
        let args: &dyn Debug = match request {
            RaftRequest::Vote(args) => args,
            RaftRequest::Append(args) => args,
            RaftRequest::Snapshot(args) => args,
        };
        self.describe(format_args!("S{} {how} {args:?}", sender(request)));
    }
}

fn sender(request: &RaftRequest) -> ServerId {
    match request {
        RaftRequest::Vote(args) => args.candidate_id,
        RaftRequest::Append(args) => args.leader_id,
        RaftRequest::Snapshot(args) => args.leader_id,
    }
}
