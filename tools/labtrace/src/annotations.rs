//! The writer's methods for what a trace has beside its events. A long run drops its oldest events, but none of these.

use std::time::Duration;

use crate::event::{EventKind, micros};
use crate::roles::{LockEvent, SavedVoters};
use crate::shards::{ControllerCall, ShardEvent};
use crate::trace::{Linearization, Trace, Writer};

impl Writer {
    /// Records something unusual about the run, unless it has already been recorded.
    pub fn note_setup(&mut self, at: Duration, fact: String) {
        self.trace.setup.note(at, fact);
    }

    /// Records the voters of a server whose membership can change.
    pub fn saved_voters(&mut self, voters: SavedVoters) {
        self.trace.voters.push(voters);
    }

    /// Records a step of a lock's client.
    pub fn lock_event(&mut self, event: LockEvent) {
        self.trace.locks.push(event);
    }

    /// Records that all servers but the first are scripted.
    pub fn note_scripted(&mut self) {
        self.trace.is_scripted = true;
    }

    /// Records that a node's clock now advances by `rate` nanoseconds per millisecond.
    pub fn clock_rate(&mut self, at: Duration, node: usize, rate: u64) {
        self.trace.setup.set_clock_rate(at, node, rate);
    }

    /// Records that a node's pause begins or ends.
    pub fn pause(&mut self, at: Duration, node: usize, begins: bool) {
        self.trace.pauses.push((at, node, begins));
    }

    /// Records that the latest network change was a partition, with these nodes on each side.
    pub fn partitioned(&mut self, sides: Vec<Vec<usize>>) {
        let Trace { events, sources, partitions, .. } = &mut self.trace;
        if let Some(index) = events.iter().rposition(|event| matches!(event.deed, EventKind::Network)) {
            partitions.insert(sources[index].serial, sides);
        }
    }

    /// Records a migration step.
    pub fn shard_event(&mut self, event: ShardEvent) {
        self.trace.shards.push(event);
    }

    /// Records that a controller's call begins, and returns the number of that call.
    pub fn controller_called(&mut self, at: Duration, node: usize, text: String) -> usize {
        let calls = &mut self.trace.controller_calls;
        calls.push(ControllerCall { node, text, called_us: micros(at), returned_us: None });
        calls.len() - 1
    }

    /// Records that the call with this number has returned.
    pub fn controller_returned(&mut self, at: Duration, call: usize) {
        self.trace.controller_calls[call].returned_us = Some(micros(at));
    }

    /// Records the shard involved in the failure.
    pub fn failed_shard(&mut self, shard: usize) {
        self.trace.failed_shard = Some(shard);
    }

    /// Records the result of the linearizability check.
    pub fn judged(&mut self, orders: Vec<Linearization>, proof: Vec<usize>) {
        (self.trace.orders, self.trace.proof) = (orders, proof);
    }
}
