//! Each kind of operation under stalled threads.
//!
//! A client waits for its request, so only the handler of a duplicate can be overtaken by the same client's next
//! operation. Random stalls rarely hit the step at which that matters, so this module tries each step in turn.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use labrpc::{Effect, Event, Kinds, Leg, LinkRule, Links, NodeId, Observer, Stalls, What, World};

use super::{Client, KvCluster, Pending};

/// Invokes an operation on a key, as [`KvCluster::begin_get`] does.
type Begin = fn(&mut KvCluster, Client, &str) -> Pending;

const KEY: &str = "s";

/// Few handlers have more stall points than this.
const STEPS: u32 = 20;

/// Long enough for two operations to complete.
const STALL: Duration = Duration::from_millis(30);

/// Stalls the handlers of the duplicates of one request.
struct DuplicateStalls {
    world: World,
    client: NodeId,
    /// The step at which they stall.
    step: Cell<u32>,
    /// The request's call ID; `None` selects the client's next request.
    call: Cell<Option<u64>>,
    /// The highest call ID that has arrived from the client.
    latest: Cell<u64>,
}

impl Observer for DuplicateStalls {
    fn observe(&self, event: &Event<'_>) {
        let What::Delivered(message) = event.what else { return };
        if message.from.node != self.client {
            return;
        }
        if message.call > self.latest.get() {
            self.latest.set(message.call);
            self.call.set(self.call.get().or(Some(message.call)));
        } else if self.call.get() == Some(message.call) {
            // The observer runs on the handler's thread.
            self.world.stall_here(self.step.get(), STALL);
        }
    }
}

impl KvCluster {
    /// Runs each of `operations` while server threads stall at random, and then while the handlers of its duplicates
    /// stall. Each element invokes an operation on a key, as [`KvCluster::begin_get`] does.
    pub fn stall_operations(&mut self, operations: &[Begin]) {
        let client = self.new_client();
        self.get(client, KEY);
        for begin in operations.iter().chain(operations) {
            self.servers.stall_all(&Stalls { one_in: 30, span: Duration::from_millis(1)..STALL });
            let pending = begin(self, client, KEY);
            self.give_time(&pending, STALL);
            self.servers.end_stalls();
            self.wait(&pending);
        }
        self.stall_duplicates(client, operations);
    }

    /// For each step, stalls the duplicates of one operation there while the client runs another.
    fn stall_duplicates(&mut self, client: Client, operations: &[Begin]) {
        let node = self.node(client);
        let stalls = Rc::new(DuplicateStalls {
            world: self.world().clone(),
            client: node,
            step: Cell::new(1),
            call: Cell::new(None),
            latest: Cell::new(0),
        });
        self.monitor.observe_before(stalls.clone());
        // One duplicate arrives before the commit, and one at about the time of the reply.
        let rules = [(0, 1), (2, 6)].map(|(from, to)| {
            let delay = Duration::from_millis(from)..Duration::from_millis(to);
            let (links, effect) = (Links::From(node), Effect::Duplicate { chance: 1.0, delay });
            self.servers.add_rule(LinkRule { links, kinds: Kinds::All, leg: Some(Leg::Request), effect })
        });
        // A run takes every other step. With three operations, any 18 consecutive seeds try each pair at each step.
        let (seed, kinds) = (self.world().seed(), operations.len() as u64);
        for step in (1..=STEPS).filter(|&step| u64::from(step) % 2 == seed % 2) {
            stalls.step.set(step);
            stalls.call.set(None);
            let pair = seed / 2 + u64::from(step);
            for kind in [pair % kinds, pair / kinds % kinds] {
                let pending = operations[kind as usize](self, client, KEY);
                self.wait(&pending);
            }
            self.servers.sleep(2 * STALL);
            // A later write could hide a duplicate that was executed.
            self.get(client, KEY);
        }
        rules.into_iter().for_each(|rule| self.servers.remove_rule(rule));
    }
}
