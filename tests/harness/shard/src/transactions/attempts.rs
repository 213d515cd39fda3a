//! What the harness has observed of each attempt to commit a transaction.

use std::collections::{BTreeMap, BTreeSet};

use labrpc::{Incarnation, NodeId};
use shard_types::ShardId;
use shard_types::transactions::{Decision, TransactionId, Vote};

/// Whether coordinators must record their decisions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decisions {
    /// In 4D, they never crash, and may decide by themselves.
    Optional,
    /// From 4E on, the primary shard records each decision.
    Recorded,
}

/// A kind of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    Prepare,
    Decide(Decision),
    Resolve(Decision),
}

impl Phase {
    pub(super) fn name(self) -> &'static str {
        match self {
            Phase::Prepare => "Prepare",
            Phase::Decide(_) => "Decide",
            Phase::Resolve(_) => "Resolve",
        }
    }
}

/// A request of two-phase commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TransactionRequest {
    pub(crate) id: TransactionId,
    pub(crate) shard: ShardId,
    pub(crate) phase: Phase,
    pub(super) by: Incarnation,
}

/// What the harness has observed of one attempt.
pub struct Attempt {
    /// Its ID.
    pub id: TransactionId,
    /// The votes of each shard, in the order in which they were sent. A Yes is listed without its values.
    pub(super) votes: BTreeMap<ShardId, Vec<Vote>>,
    /// The primary shard's first decision.
    pub(super) decision: Option<Decision>,
    /// The shards that have resolved it.
    pub(super) resolved: BTreeSet<ShardId>,
    /// Its call's index in the history.
    pub(super) call: usize,
    pub(super) coordinator: Incarnation,
    pub(super) participants: BTreeSet<ShardId>,
    /// The distinct requests that were sent for it, in order.
    pub(super) requests: Vec<TransactionRequest>,
    /// All replies to Decide. Once the client has moved on, `Abort` may follow `Commit`.
    pub(super) replies: BTreeSet<Decision>,
    pub(super) has_writes: bool,
    pub(super) is_one_phase: bool,
}

impl Attempt {
    /// True if a shard has voted Yes, and has not resolved the attempt.
    pub fn has_locks_on(&self, shard: ShardId) -> bool {
        self.has_yes_of(shard) && !self.resolved.contains(&shard) && !self.is_one_phase
    }

    /// True if every participant has voted Yes.
    pub fn is_prepared(&self) -> bool {
        self.participants.iter().all(|&shard| self.has_yes_of(shard))
    }

    /// True if a node has sent Decide for this attempt.
    pub fn has_proposal_of(&self, node: NodeId) -> bool {
        self.requests
            .iter()
            .any(|request| request.by.node == node && matches!(request.phase, Phase::Decide(_)))
    }

    /// How often its participants have sent this vote.
    pub fn count_votes(&self, vote: &Vote) -> usize {
        self.votes.values().flatten().filter(|sent| *sent == vote).count()
    }

    pub(super) fn has_yes_of(&self, shard: ShardId) -> bool {
        self.votes.get(&shard).is_some_and(|votes| votes.contains(&Vote::Yes(Vec::new())))
    }

    /// True if no recovery can invalidate the votes: the only participant has committed, or has merely read.
    pub(super) fn needs_no_decision(&self) -> bool {
        self.participants.len() == 1 && (self.is_one_phase || !self.has_writes)
    }
}

/// All attempts of a run.
pub(super) struct Attempts {
    pub(super) decisions: Decisions,
    pub(super) all: BTreeMap<TransactionId, Attempt>,
    /// The attempts of each node, in order.
    pub(super) by_node: BTreeMap<NodeId, Vec<TransactionId>>,
}

impl Attempts {
    pub(super) fn new(decisions: Decisions) -> Attempts {
        Attempts { decisions, all: BTreeMap::new(), by_node: BTreeMap::new() }
    }

    /// A node's attempts, latest first.
    pub(super) fn of(&self, node: NodeId) -> impl Iterator<Item = &Attempt> {
        self.by_node.get(&node).into_iter().flatten().rev().map(|id| &self.all[id])
    }

    pub(super) fn last_of(&self, node: NodeId) -> Option<&Attempt> {
        self.of(node).next()
    }

    /// True if an attempt's coordinator may tell its caller that it has committed.
    pub(super) fn may_have_committed(&self, attempt: &Attempt) -> bool {
        let is_decided = attempt.replies.contains(&Decision::Commit) || attempt.needs_no_decision();
        attempt.is_prepared() && (is_decided || self.decisions == Decisions::Optional)
    }

    /// A shard on which one of a node's attempts holds locks, or could still acquire them through a delayed Prepare.
    pub(super) fn unresolved(&self, node: NodeId) -> Option<(TransactionId, ShardId)> {
        let (mut resolved, mut missing) = (BTreeSet::<ShardId>::new(), None);
        for attempt in self.of(node).filter(|attempt| !attempt.is_one_phase) {
            resolved.extend(&attempt.resolved);
            // A Decide locks nothing.
            let prepares = attempt.requests.iter().filter(|request| request.phase == Phase::Prepare);
            let mut asked = prepares.map(|request| request.shard);
            let shard = asked.find(|shard| attempt.has_locks_on(*shard) || !resolved.contains(shard));
            missing = shard.map(|shard| (attempt.id, shard)).or(missing);
        }
        missing
    }

    /// The attempts of the same client with higher numbers.
    pub(super) fn after(&self, id: TransactionId) -> impl Iterator<Item = &Attempt> {
        let later = self.all.range(id..).map(|(_, attempt)| attempt);
        later
            .take_while(move |other| other.id.client == id.client)
            .filter(move |other| other.id.number > id.number)
    }
}
