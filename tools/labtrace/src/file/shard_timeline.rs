//! The timeline of the shard involved in a failure: the few messages, among thousands, that diagrams show first.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Operation, Verdict};
use crate::event::{Direction, micros};
use crate::shards::ShardOwnership;
use crate::trace::Trace;

/// The number of requests shown to illustrate what a hung client or controller keeps retrying.
const ATTEMPTS: usize = 6;

/// What a diagram shows of a failure that involves a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardTimeline {
    /// The shard.
    pub shard: usize,
    /// Its requests and replies, identified by their send events.
    pub messages: BTreeSet<usize>,
    /// The numbers of the operations that these messages belong to, or that prove the history non-linearizable.
    pub operations: BTreeSet<usize>,
    /// The significant moments, in virtual microseconds. Diagrams space them evenly, because a migration takes
    /// milliseconds, whereas the hang that follows lasts half a minute.
    pub moments_us: BTreeSet<u64>,
}

impl ShardTimeline {
    pub(super) fn of(
        trace: &Trace,
        verdict: &Verdict,
        operations: &[Operation],
        stays: &[ShardOwnership],
    ) -> Option<ShardTimeline> {
        let shard = trace.failed_shard?;
        let told = Vec::from_iter(verdict.told.iter().map(|(event, _)| trace.send_event(*event)));
        let attempts = last_attempts(trace, verdict);
        let call_of = |event: &usize| trace.events[*event].message().map(|message| message.call);
        let calls: BTreeSet<u64> = told.iter().chain(&attempts).filter_map(call_of).collect();
        let messages: BTreeSet<usize> = (0..trace.events.len())
            .filter(|event| call_of(event).is_some_and(|call| calls.contains(&call)))
            .collect();
        let has_message = |operation: &Operation| {
            let mut meanwhile = messages.range(operation.called..operation.returned.unwrap_or(usize::MAX));
            meanwhile.any(|&sent| trace.events[sent].node == trace.events[operation.called].node)
        };
        let operations = Vec::from_iter(operations.iter().filter(|one| one.is_proof || has_message(one)));
        let called = operations.iter().map(|operation| &operation.called);
        let moments = told.iter().chain(called).chain(messages.first()).chain(attempts.last());
        let time = |&event: &usize| micros(trace.events[event].at);
        // A lost write is caused by the migration that overlaps or follows it, so include that migration even if the
        // report shows others.
        let moves =
            operations.iter().filter_map(|operation| next_move(stays, shard, time(&operation.called)));
        let steps = moves
            .flat_map(|stay| [stay.frozen_us, stay.deleted_us])
            .flatten()
            .filter(|&at| at < verdict.at_us);
        Some(ShardTimeline {
            shard,
            operations: operations.iter().map(|operation| operation.number).collect(),
            moments_us: moments.map(time).chain(steps).chain([verdict.at_us]).collect(),
            messages,
        })
    }
}

/// The ownership period that ends with the shard's first migration not completed by `at_us`.
fn next_move(stays: &[ShardOwnership], shard: usize, at_us: u64) -> Option<&ShardOwnership> {
    stays.iter().find(|stay| stay.shard == shard && stay.deleted_us.is_none_or(|deleted| deleted > at_us))
}

/// The last requests of the hung client or controller, most recent first. A failure with a causal chain is not a
/// hang.
fn last_attempts(trace: &Trace, verdict: &Verdict) -> Vec<usize> {
    let caller = trace.involved.nodes.iter().copied().find(|&node| node > trace.servers);
    let Some(caller) = caller.filter(|_| verdict.chain.is_empty()) else { return Vec::new() };
    let requests = trace.events.iter().enumerate().filter(|(_, event)| {
        event.node == caller && event.message().is_some_and(|message| message.way == Direction::Request)
    });
    requests.map(|(place, _)| place).rev().take(ATTEMPTS).collect()
}
