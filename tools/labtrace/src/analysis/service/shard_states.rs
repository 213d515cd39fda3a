//! The status, the locks and the decisions of every shard throughout a run, for the page.
//!
//! They follow from the requests in each group's log, by the model in `lineage`, so they are known even if no reply was
//! sent. They are what the contract demands, which a faulty server's memory need not agree with.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use serde::{Deserialize, Serialize};

use super::lineage::{Application, Effect, Lineage};
use super::participant::Participant;
use crate::analysis::replicas::{Input, Replicas};
use crate::event::EventKind;
use crate::requests::{Action, Attempt, Decision, Reply, RequestId};
use crate::shards::{ShardChange, ShardEvent};
use crate::trace::Trace;

/// The keys that an attempt has locked in a shard, between two events.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Lock {
    shard: usize,
    keys: BTreeSet<String>,
    from: usize,
    to: Option<usize>,
}

/// The events between which the trace cannot tell whether a step has changed a group's shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Doubt {
    group: char,
    shard: usize,
    /// True if the step is one of two-phase commit, which leaves the shard's status certain.
    is_about_locks: bool,
    from: usize,
    to: Option<usize>,
}

#[derive(Default)]
pub(crate) struct ShardStates {
    /// The migration steps that have taken effect.
    pub(crate) steps: Vec<ShardEvent>,
    pub(crate) locks: BTreeMap<Attempt, Vec<Lock>>,
    /// The event at which each decision was first recorded or acted on.
    pub(crate) decisions: BTreeMap<Attempt, (usize, Decision)>,
    pub(crate) doubts: Vec<Doubt>,
}

struct Replay<'a> {
    trace: &'a Trace,
    states: ShardStates,
    /// By group and shard.
    models: BTreeMap<(char, usize), Lineage<'a>>,
    /// By shard and configuration number: what moves with a frozen shard.
    frozen: BTreeMap<(usize, u64), Participant<'a>>,
    /// By shard: the attempts whose locks have begun, but not ended.
    holders: BTreeMap<usize, Vec<Attempt>>,
    /// The steps that have reached a group without a known effect, each with its open doubt.
    pending: BTreeMap<(char, RequestId), Option<usize>>,
    settled: BTreeSet<(char, RequestId)>,
}

impl ShardStates {
    pub(crate) fn of(trace: &Trace) -> ShardStates {
        let replicas = Replicas::with_inputs(trace);
        let mut replay = Replay {
            trace,
            states: ShardStates::default(),
            models: BTreeMap::new(),
            frozen: BTreeMap::new(),
            holders: BTreeMap::new(),
            pending: BTreeMap::new(),
            settled: BTreeSet::new(),
        };
        let mut applied = BTreeMap::new();
        for (event, recorded) in trace.events.iter().enumerate() {
            let Some(group) = trace.group_of(recorded.node).map(|group| group.letter) else { continue };
            if let Some(delivery) = replicas.deliveries.get(&event) {
                // Only the first server to apply an entry tells anything new.
                let last = applied.entry(group).or_insert(0);
                if delivery.index <= *last {
                    continue;
                }
                *last = delivery.index;
                match delivery.input {
                    Input::Entry(Some(id)) => replay.apply(group, id, Application::of(&replicas, delivery)),
                    _ => replay.doubt_pending(group, event),
                }
            } else if let Some(id) =
                trace.request_id(event).filter(|&id| !replay.settled.contains(&(group, id)))
            {
                match (&recorded.deed, trace.reply(event)) {
                    (EventKind::Received { .. }, _) => replay.receive(group, id),
                    (_, Some(Reply::NotHere)) => replay.settle(group, id, event),
                    // The entry was not recognized, or the server has replied from its memory.
                    (_, Some(reply)) if reply.is_success() => {
                        replay.apply(
                            group,
                            id,
                            Application { event, reply: Some(reply), is_ever_accepted: false },
                        );
                    }
                    _ => {}
                }
            }
        }
        replay.states
    }
}

impl Replay<'_> {
    fn receive(&mut self, group: char, id: RequestId) {
        if self.trace.request(id).action.is_step() {
            self.pending.entry((group, id)).or_default();
        }
    }

    /// An unknown entry may be any of the steps that are pending.
    fn doubt_pending(&mut self, group: char, event: usize) {
        let ids: Vec<RequestId> = self.pending.keys().filter(|key| key.0 == group).map(|key| key.1).collect();
        for id in ids {
            self.doubt(group, id, event);
        }
    }

    fn doubt(&mut self, group: char, id: RequestId, from: usize) {
        let request = self.trace.request(id);
        let open = self.pending.entry((group, id)).or_default();
        if let (None, Some(shard)) = (*open, request.shard) {
            *open = Some(self.states.doubts.len());
            let is_about_locks = request.action.attempt().is_some();
            self.states.doubts.push(Doubt { group, shard, is_about_locks, from, to: None });
        }
    }

    fn settle(&mut self, group: char, id: RequestId, event: usize) {
        if let Some(Some(doubt)) = self.pending.remove(&(group, id)) {
            self.states.doubts[doubt].to = Some(event);
        }
    }

    fn apply(&mut self, group: char, id: RequestId, seen: Application<'_>) {
        let request = self.trace.request(id);
        let Some(shard) = request.shard else { return };
        let model = self.models.entry((group, shard)).or_default();
        let effect = model.apply(seen, request, request);
        let mut is_vote_unknown = false;
        let change = match (effect, &request.action) {
            (Effect::Step, &Action::Freeze(number)) => {
                self.frozen.insert((shard, number), model.participant.clone());
                Some((number, ShardChange::Frozen))
            }
            (Effect::Step, &Action::Install(number, _)) => {
                model.participant = self.frozen.remove(&(shard, number)).unwrap_or_default();
                Some((number, ShardChange::Installed))
            }
            (Effect::Step, &Action::Delete(number)) => Some((number, ShardChange::Deleted)),
            (Effect::Transaction, &Action::Prepare { attempt, one_phase: false, .. }) => {
                // A condition or a shared lock may have let the attempt through.
                is_vote_unknown = seen.reply.is_none()
                    && model.participant.staleness(attempt).is_none()
                    && model.participant.holders().all(|(holder, _)| holder != attempt);
                None
            }
            (Effect::Transaction, &Action::Decide(attempt, _)) => {
                if let Some(decision) = model.participant.decision(attempt) {
                    self.states.decisions.entry(attempt).or_insert((seen.event, decision));
                }
                None
            }
            (Effect::Transaction, &Action::Resolve(attempt, decision)) => {
                self.states.decisions.entry(attempt).or_insert((seen.event, decision));
                self.settle_attempt(group, attempt, shard, seen.event);
                None
            }
            _ => None,
        };
        if let Some((number, change)) = change {
            let at = self.trace.events[seen.event].at;
            self.states.steps.push(ShardEvent { at, shard, number, group, change });
        }
        if is_vote_unknown {
            self.doubt(group, id, seen.event);
        } else {
            self.settle(group, id, seen.event);
            self.settled.insert((group, id));
        }
        self.update_locks(group, shard, seen.event);
    }

    /// After a Resolve, no other step of its attempt can matter to the shard.
    fn settle_attempt(&mut self, group: char, attempt: Attempt, shard: usize, event: usize) {
        let keys: Vec<(char, RequestId)> = self.pending.keys().copied().collect();
        for (other, id) in keys {
            let request = self.trace.request(id);
            if request.shard == Some(shard) && request.action.attempt() == Some(attempt) {
                self.settle(other, id, event);
                self.settled.insert((group, id));
            }
        }
    }

    /// The locks of a frozen shard stay as they are, until its next owner serves it.
    fn update_locks(&mut self, group: char, shard: usize, event: usize) {
        let model = &self.models[&(group, shard)];
        if !model.is_served() {
            return;
        }
        let mut new: BTreeMap<_, _> = model.participant.holders().collect();
        let holders = self.holders.entry(shard).or_default();
        for attempt in mem::replace(holders, new.keys().copied().collect()) {
            if new.remove(&attempt).is_none()
                && let Some(locks) = self.states.locks.get_mut(&attempt)
                && let Some(lock) = locks.iter_mut().rfind(|lock| lock.shard == shard)
            {
                lock.to = Some(event);
            }
        }
        for (attempt, operations) in new {
            let keys = operations.iter().map(|(key, _)| key.clone()).collect();
            self.states.locks.entry(attempt).or_default().push(Lock { shard, keys, from: event, to: None });
        }
    }
}
