//! The optional `protocol` section of a trace file: the steps of lab 4's migrations and commits, and the locks that the
//! groups have acknowledged.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::requests::{self, Action, Decision, Reply};
use crate::trace::Trace;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Protocol {
    /// The events that send a request or a reply, except those of calls that get `WrongLeader`.
    steps: Vec<usize>,
    attempts: Vec<Attempt>,
}

/// An attempt to commit a transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Attempt {
    /// The node of its coordinator.
    client: usize,
    number: u64,
    /// The first event that states its decision, and true for Commit. That is a reply to Decide, or in 4D a Resolve.
    decision: Option<(usize, bool)>,
    locks: Vec<Lock>,
}

/// The keys of a shard, from its Yes vote until its reply to Resolve.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Lock {
    shard: usize,
    keys: BTreeSet<String>,
    from: usize,
    to: Option<usize>,
}

impl Protocol {
    /// `None` if the run has no groups.
    pub(super) fn of(trace: &Trace) -> Option<Protocol> {
        trace.groups().next()?;
        let mut steps = Vec::new();
        let mut refused = BTreeSet::new();
        let mut attempts: BTreeMap<requests::Attempt, Attempt> = BTreeMap::new();
        for (place, event) in trace.events.iter().enumerate() {
            let Some((message, id)) = event.message().zip(trace.request_id(place)) else { continue };
            let request = trace.request(id);
            let reply = trace.reply(place);
            let attempt = match request.action {
                Action::Freeze(_) | Action::Install(..) | Action::Delete(_) => None,
                Action::Prepare { attempt, .. }
                | Action::Decide(attempt, _)
                | Action::Resolve(attempt, _) => Some(attempt),
                _ => continue,
            };
            steps.push((place, message.call));
            if reply == Some(&Reply::WrongLeader) {
                refused.insert(message.call);
            }
            if let (Some(attempt), Some(shard)) = (attempt, request.shard) {
                let new =
                    Attempt { client: event.node, number: attempt.number, decision: None, locks: Vec::new() };
                attempts.entry(attempt).or_insert(new).note(place, shard, &request.action, reply);
            }
        }
        Some(Protocol {
            steps: steps
                .into_iter()
                .filter(|(_, call)| !refused.contains(call))
                .map(|(place, _)| place)
                .collect(),
            attempts: attempts.into_values().filter(|attempt| !attempt.locks.is_empty()).collect(),
        })
    }

    pub(super) fn is_whole(&self, events: usize, nodes: usize) -> bool {
        self.steps.iter().all(|&step| step < events)
            && self.attempts.iter().all(|attempt| attempt.client < nodes)
    }
}

impl Attempt {
    fn note(&mut self, event: usize, shard: usize, action: &Action, reply: Option<&Reply>) {
        let held = self.locks.iter_mut().find(|lock| lock.shard == shard && lock.to.is_none());
        match (action, reply, held) {
            (Action::Prepare { operations, one_phase: false, .. }, Some(Reply::Yes(_)), None) => {
                let keys = operations.iter().map(|(key, _)| key.clone()).collect();
                self.locks.push(Lock { shard, keys, from: event, to: None });
            }
            (Action::Resolve(..), Some(Reply::Ok), Some(lock)) => lock.to = Some(event),
            (Action::Resolve(_, decision), None, _) | (_, Some(Reply::Decided(decision)), _) => {
                self.decision.get_or_insert((event, *decision == Decision::Commit));
            }
            _ => {}
        }
    }
}
