//! The steps that only races take: contested elections, reads and membership changes.

use harness_core::limits::{POLL_INTERVAL, SILENCE_MAX};
use harness_core::{node_of, rule};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links, Request};
use raft_types::{RequestVoteArgs, ServerId};

use super::episodes::{COMMIT, ENTRIES, SNAPSHOT};
use super::plan::{RequestKind, Step};
use super::{Model, S0, incarnation};
use crate::cluster::request_change;
use crate::message::RaftRequest;

impl Model {
    pub(super) fn send_in_own_term(&mut self, kind: RequestKind) {
        // The suspended thread may be the one that answers this call.
        let Some((term, _)) = self.server.probe(self.world()) else { return };
        let mut peers = self.peers.lock();
        peers.contest(term);
        let loser = peers.candidates.last().filter(|args| args.term == term).cloned();
        let has_leader = peers.leader.is_some() && peers.term() == term;
        drop(peers);
        let steps = match kind {
            RequestKind::Vote => {
                return loser.into_iter().for_each(|args| self.send(RaftRequest::Vote(args)));
            }
            RequestKind::Entries => [Step::Append(1), COMMIT, ENTRIES],
            RequestKind::Snapshot => [Step::Append(2), COMMIT, SNAPSHOT],
        };
        if has_leader {
            steps.into_iter().for_each(|step| self.execute(step));
        }
    }

    pub(super) fn hold_votes(&mut self) {
        let (links, kinds) = (Links::To(node_of(S0)), Kinds::Only(RequestVoteArgs::KIND));
        let rule =
            self.world().add_rule(LinkRule { links, kinds, leg: Some(Leg::Reply), effect: Effect::Hold });
        self.links[S0].push(rule);
        let term = self.peers.lock().term();
        let began = self.world().now();
        if !self.deadline(SILENCE_MAX).wait_until(POLL_INTERVAL, || self.peers.lock().term() > term) {
            self.check_can_stand(began);
        }
    }

    pub(super) fn release_votes(&mut self) {
        let world = self.context.world();
        self.links[S0].drain(..).for_each(|rule| _ = world.remove_rule(rule));
        world.release(|message| message.kind == RequestVoteArgs::KIND);
    }

    pub(super) fn begin_read(&self) {
        let (monitor, of, received) =
            (self.monitor.clone(), incarnation(self.world()), self.services.received());
        let peers = self.peers.lock();
        let committed = peers.leader.map(|leader| (leader, peers.all[leader].commit_index));
        drop(peers);
        self.server.begin_read(self.world(), move |index| {
            monitor.read_index(of, received, index);
            if let Some((leader, committed)) = committed.filter(|&(_, committed)| index < committed) {
                monitor.context().fail(
                    rule::READ_COVERS_WRITES,
                    format_args!("S0's `read_index` returns at least {committed}, or an error"),
                    format_args!(
                        "S0's `read_index` returned {index}, but S{leader} had committed entry {committed} before \
                         the call: the read could miss that command"
                    ),
                );
            }
        });
    }

    pub(super) fn begin_change(&self, peer: ServerId, is_voter: bool) {
        let (monitor, watcher, of) = (self.monitor.clone(), self.watcher.clone(), incarnation(self.world()));
        self.server.spawn_operator(self.world(), move |raft| {
            let old = raft.configuration();
            let new = if is_voter { old.with(peer) } else { old.without(peer) };
            if let Some(entry) = request_change(&monitor, of, raft, [old, new]) {
                watcher.own_log.set(watcher.own_log.get().max((entry.term, entry)));
            }
        });
    }

    pub(super) fn configure(&self, peer: ServerId, is_voter: bool) {
        let leader = self.leader();
        self.peers.lock().configure(leader, peer, is_voter);
    }
}
