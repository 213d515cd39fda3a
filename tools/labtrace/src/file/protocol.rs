//! The optional `protocol` section of a trace file: the messages of lab 4's operations, migrations and commits, and the
//! locks and decisions that follow from them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::analysis::{Doubt, Lock, ShardStates};
use crate::requests::{Decision, Reply};
use crate::shards::ControllerCall;
use crate::trace::Trace;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Protocol {
    /// The events that send a request or a reply of a migration or a commit, except in calls that get `WrongLeader`.
    steps: Vec<usize>,
    /// The same for the clients' other requests to a group.
    #[serde(default)]
    operations: Vec<usize>,
    attempts: Vec<Attempt>,
    /// `None` in a file whose locks and decisions follow only from replies.
    doubts: Option<Vec<Doubt>>,
    #[serde(default)]
    calls: Vec<ControllerCall>,
}

/// An attempt to commit a transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Attempt {
    /// The node of its coordinator.
    client: usize,
    number: u64,
    /// Its ID, as messages show it.
    #[serde(default)]
    id: String,
    /// The event at which a shard first applied its Decide or its Resolve, and true for Commit.
    decision: Option<(usize, bool)>,
    locks: Vec<Lock>,
}

impl Protocol {
    pub(super) fn of(trace: &Trace, states: ShardStates) -> Protocol {
        let mut refused = BTreeSet::new();
        let mut messages = Vec::new();
        let mut coordinators = BTreeMap::new();
        for (place, event) in trace.events.iter().enumerate() {
            let Some((message, id)) = event.message().zip(trace.request_id(place)) else { continue };
            let request = trace.request(id);
            if trace.reply(place) == Some(&Reply::WrongLeader) {
                refused.insert(message.call);
            }
            if let Some(attempt) = request.action.attempt() {
                coordinators.entry(attempt).or_insert(event.node);
            }
            messages.push((place, message.call, request));
        }
        let mut protocol = Protocol {
            doubts: Some(states.doubts),
            calls: trace.controller_calls.clone(),
            ..Protocol::default()
        };
        for (place, _, request) in messages.into_iter().filter(|(_, call, _)| !refused.contains(call)) {
            if request.action.is_step() {
                protocol.steps.push(place);
            } else if request.shard.is_some() {
                protocol.operations.push(place);
            }
        }
        for (attempt, locks) in states.locks {
            let Some(&client) = coordinators.get(&attempt) else { continue };
            let decision =
                states.decisions.get(&attempt).map(|&(event, what)| (event, what == Decision::Commit));
            protocol.attempts.push(Attempt {
                client,
                number: attempt.number,
                id: attempt.to_string(),
                decision,
                locks,
            });
        }
        protocol
    }

    pub(super) fn is_whole(&self, events: usize, nodes: usize) -> bool {
        self.steps.iter().chain(&self.operations).all(|&step| step < events)
            && self.attempts.iter().all(|attempt| attempt.client < nodes)
    }
}
