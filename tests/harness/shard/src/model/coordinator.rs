//! A scripted coordinator, which runs two-phase commit one request at a time.

use std::collections::VecDeque;

use shard_types::transactions::{DecideArgs, Decision, Operation, ResolveArgs, TransactionId, Vote};
use shard_types::{ClientId, ShardId, shard_of};

use super::MOVING;
use super::messages::{Reply, Request};
use crate::prepare_of;

/// A Prepare and a Resolve for each shard, and a Decide.
pub(super) const REQUESTS_MAX: usize = 2 * MOVING.len() + 1;

#[derive(Default)]
pub(super) struct Coordinator {
    /// The latest attempt.
    id: Option<TransactionId>,
    participants: Vec<ShardId>,
    /// True if the attempt has ever held a lock, from which another client could learn its ID.
    is_known: bool,
    /// The requests that remain, as far as they are known.
    queue: VecDeque<Request>,
}

impl Coordinator {
    /// Begins an attempt, unless one is in progress.
    pub(super) fn begin(&mut self, client: ClientId, operations: &[Operation]) {
        if !self.queue.is_empty() {
            return;
        }
        let number = self.id.map_or(1, |last| last.number + 1);
        let id = TransactionId { client, number, primary: shard_of(operations[0].key()) };
        *self = Coordinator { id: Some(id), ..Coordinator::default() };
        for shard in MOVING {
            let mut part = operations.to_vec();
            part.retain(|operation| shard_of(operation.key()) == shard);
            if !part.is_empty() {
                self.participants.push(shard);
                self.queue.push_back(Request::Prepare(prepare_of(id, &part)));
            }
        }
        self.queue.push_back(Request::Decide(DecideArgs { id, proposal: Decision::Commit }));
    }

    pub(super) fn next(&self) -> Option<Request> {
        self.queue.front().cloned()
    }

    /// The first request of another client that recovers the attempt.
    pub(super) fn recovery(&self) -> Option<Request> {
        if !self.is_known {
            return None;
        }
        Some(Request::Decide(DecideArgs { id: self.id?, proposal: Decision::Abort }))
    }

    pub(super) fn receive(&mut self, request: &Request, reply: &Reply) {
        if self.queue.front() != Some(request) || *reply == Reply::NotHere {
            return;
        }
        self.queue.pop_front();
        match (request, reply) {
            (_, Reply::Vote(Vote::Yes(_))) => self.is_known = true,
            (Request::Prepare(args), _) => self.resolve(args.id, Decision::Abort),
            (Request::Decide(args), Reply::Decision(decision)) => self.resolve(args.id, *decision),
            _ => {}
        }
    }

    fn resolve(&mut self, id: TransactionId, decision: Decision) {
        self.queue.clear();
        for &shard in &self.participants {
            self.queue.push_back(Request::Resolve(ResolveArgs { id, shard, decision }));
        }
    }
}
