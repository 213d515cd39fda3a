//! What the contract says about one shard's locks and decisions, and which delivery has established each of those facts.
//!
//! Designs differ in what they lock, so the model follows the recorded votes. It objects only to a reply that no design
//! may give.

use std::collections::BTreeMap;

use crate::requests::{Action, Attempt, Decision, Reply};

pub(super) type Operations = [(String, Action)];

/// A fact that a reply has contradicted. Deliveries are named by their events.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Contradiction {
    /// This Prepare holds a lock that the reply has ignored.
    Lock(usize),
    /// This Resolve has made the Prepare stale.
    Resolution(usize),
    /// This Decide has recorded another decision.
    Decision(usize),
    /// The reply shows a lock that the Prepare never took, or that the Resolve has released.
    Release { prepare: usize, resolve: Option<usize> },
}

#[derive(Clone, Copy)]
struct Prepared<'a> {
    operations: &'a Operations,
    event: usize,
    /// The Resolve that has released its locks.
    resolve: Option<usize>,
}

#[derive(Clone, Default)]
pub(super) struct Participant<'a> {
    in_doubt: BTreeMap<Attempt, Prepared<'a>>,
    /// The attempts that hold no locks, although the shard has voted on them.
    unlocked: BTreeMap<Attempt, Prepared<'a>>,
    /// By client: the highest attempt number, and its delivery.
    resolved: BTreeMap<u64, (u64, usize)>,
    decisions: BTreeMap<u64, (u64, Decision, usize)>,
}

fn uses(operations: &Operations, key: &str, only_writes: bool) -> bool {
    operations.iter().any(|(own, action)| own == key && (!only_writes || action.written().is_some()))
}

impl<'a> Participant<'a> {
    /// The attempt whose lock forbids this access, unless that is `asking`.
    pub(super) fn holder(&self, key: &str, is_write: bool, asking: Option<Attempt>) -> Option<Attempt> {
        let mut others = self.in_doubt.iter().filter(|(attempt, _)| Some(**attempt) != asking);
        others.find(|(_, prepared)| uses(prepared.operations, key, !is_write)).map(|(attempt, _)| *attempt)
    }

    pub(super) fn has_locks(&self) -> bool {
        !self.in_doubt.is_empty()
    }

    /// The attempts that hold locks, with their operations.
    pub(super) fn holders(&self) -> impl Iterator<Item = (Attempt, &'a Operations)> {
        self.in_doubt.iter().map(|(attempt, prepared)| (*attempt, prepared.operations))
    }

    /// A primary shard knows this decision, and may act on it before its Resolve.
    pub(super) fn decision(&self, attempt: Attempt) -> Option<Decision> {
        let &(number, decision, _) = self.decisions.get(&attempt.client)?;
        (number == attempt.number).then_some(decision)
    }

    pub(super) fn ignored_lock(&self, holder: Attempt) -> Contradiction {
        Contradiction::Lock(self.in_doubt[&holder].event)
    }

    /// The contradiction in a reply that names `holder`, or in one that rejects a request for `key`.
    pub(super) fn leftover_lock(&self, holder: Option<Attempt>, key: Option<&str>) -> Option<Contradiction> {
        let prepared = match (holder, key) {
            (Some(holder), _) => self.unlocked.get(&holder)?,
            (None, Some(key)) if self.holder(key, true, None).is_none() => {
                let users = self.unlocked.values().filter(|prepared| uses(prepared.operations, key, false));
                users.max_by_key(|prepared| prepared.resolve.unwrap_or(prepared.event))?
            }
            _ => return None,
        };
        Some(Contradiction::Release { prepare: prepared.event, resolve: prepared.resolve })
    }

    /// The Resolve after which a Prepare for `attempt` is stale.
    pub(super) fn staleness(&self, attempt: Attempt) -> Option<Contradiction> {
        let &(number, event) = self.resolved.get(&attempt.client)?;
        (number >= attempt.number).then_some(Contradiction::Resolution(event))
    }

    pub(super) fn prepare(
        &mut self,
        attempt: Attempt,
        operations: &'a Operations,
        is_yes: bool,
        event: usize,
    ) {
        let prepared = Prepared { operations, event, resolve: None };
        if is_yes {
            self.unlocked.remove(&attempt);
            self.in_doubt.entry(attempt).or_insert(prepared);
        } else if !self.in_doubt.contains_key(&attempt) {
            self.unlocked.entry(attempt).or_insert(prepared);
        }
    }

    /// Releases an attempt's locks, and returns its operations if it had any.
    pub(super) fn resolve(&mut self, attempt: Attempt, event: usize) -> &'a Operations {
        if self.staleness(attempt).is_none() {
            self.resolved.insert(attempt.client, (attempt.number, event));
        }
        self.release(attempt, event)
    }

    pub(super) fn release(&mut self, attempt: Attempt, event: usize) -> &'a Operations {
        let Some(prepared) = self.in_doubt.remove(&attempt) else { return &[] };
        self.unlocked.insert(attempt, Prepared { resolve: Some(event), ..prepared });
        prepared.operations
    }

    pub(super) fn decide(
        &mut self,
        attempt: Attempt,
        proposal: Decision,
        reply: Option<&Reply>,
        event: usize,
    ) -> Option<Contradiction> {
        match self.decisions.get(&attempt.client) {
            Some(&(number, decision, first)) if number == attempt.number => {
                let differs = matches!(reply, Some(Reply::Decided(other)) if *other != decision);
                differs.then_some(Contradiction::Decision(first))
            }
            Some(&(number, ..)) if number > attempt.number => None,
            _ => {
                self.decisions.insert(attempt.client, (attempt.number, proposal, event));
                None
            }
        }
    }
}
