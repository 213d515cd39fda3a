//! Tracks which servers have restored their state. Recovery bugs surface only when such a server becomes leader.

use std::cell::RefCell;

use harness_core::Nodes;
use labrpc::{Event, Observer, What};
use raft_types::{Index, SavedState, ServerId};

/// Observes which servers restart, install a snapshot, or truncate their logs.
#[derive(Debug)]
pub(super) struct Recoveries(RefCell<State>);

#[derive(Debug)]
struct State {
    nodes: Nodes,
    /// For each server, the last index in its saved log.
    ends: Vec<Index>,
    /// The servers that have recovered, most recent last.
    order: Vec<ServerId>,
}

impl Recoveries {
    pub(super) fn new(nodes: Nodes) -> Recoveries {
        Recoveries(RefCell::new(State { nodes, ends: vec![0; nodes.servers], order: Vec::new() }))
    }

    /// The servers that have recovered, most recent first.
    pub(super) fn latest_first(&self) -> Vec<ServerId> {
        self.0.borrow().order.iter().rev().copied().collect()
    }
}

impl State {
    fn note(&mut self, server: ServerId) {
        self.order.retain(|&other| other != server);
        self.order.push(server);
    }

    fn saved(&mut self, server: ServerId, state: &SavedState, kept: usize) {
        let covered = state.last_included.index;
        let end = std::mem::replace(&mut self.ends[server], covered + state.log.len());
        // A snapshot that extends past the end of the log must have come from another server.
        if covered > end || covered + kept < end {
            self.note(server);
        }
    }
}

impl Observer for Recoveries {
    fn observe(&self, event: &Event<'_>) {
        let (What::NodeStarted { node, .. } | What::Saved { node, .. }) = event.what else { return };
        let mut seen = self.0.borrow_mut();
        let Some(server) = seen.nodes.server_on(*node) else { return };
        let What::Saved { kept, body, .. } = event.what else { return seen.note(server) };
        if let Some(state) = body.as_any().downcast_ref::<SavedState>() {
            seen.saved(server, state, *kept);
        }
    }
}
