//! Faults that hit coordinators: crashes and pauses at chosen messages, and at random during a storm.

use std::time::Duration;

use harness_core::Load;
use labrpc::{Effect, InFlight, Kinds, Leg, LinkRule, Links, Moment, Request};
use shard_types::transactions::{DecideArgs, Operation, PrepareArgs, ResolveArgs};
use shard_types::{ExecuteArgs, FreezeArgs, InstallArgs};

use super::Returned;
use super::workload::Coordinators;
use crate::{Client, Job, ShardCluster};

/// How long a coordinator may keep sending Resolves after its call has returned.
const BACKGROUND_MS: u64 = 300;

impl ShardCluster {
    /// Runs a transaction whose coordinator crashes right after its `nth` message, which is lost on even seeds. Returns
    /// false if the coordinator sends fewer messages, and survives.
    pub fn crash_coordinator(&self, client: &Client, operations: Vec<Operation>, nth: u32) -> bool {
        let (in_flight, fate) =
            [(InFlight::Lost, "lost"), (InFlight::Delivered, "delivered")][self.seed() as usize % 2];
        self.world.crash_at(client.node, Moment::SentAny, nth, in_flight);
        if self.wait_or_crash(self.begin_transaction(client, operations)).is_some() {
            self.sleep_ms(BACKGROUND_MS);
        }
        self.world.forget_crashes(client.node);
        let has_crashed = !self.world.is_up(client.node);
        if has_crashed {
            self.probe_progress(client, &format!("crash, {fate},"));
        }
        has_crashed
    }

    /// Runs a transaction whose coordinator is paused after its `nth` message, while `meanwhile` runs. Returns false if
    /// the call returns first.
    pub fn pause_coordinator(
        &self,
        client: &Client,
        operations: Vec<Operation>,
        nth: u32,
        meanwhile: impl FnOnce(),
    ) -> bool {
        let (calls, first) = (&self.call_log.calls, self.world.calls_made() + 1);
        let sent = || calls.borrow().range(first..).filter(|(_, call)| call.by == client.node).count();
        let call = self.begin_transaction(client, operations);
        self.wait_until(&call, || call.is_over() || sent() >= nth as usize);
        let is_paused = !call.is_over();
        if is_paused {
            self.world.pause(client.node);
            self.probe_progress(client, "pause");
            meanwhile();
            self.world.resume(client.node);
        }
        _ = self.wait(call);
        is_paused
    }

    /// Notes how far a coordinator had got when a fault hit it.
    fn probe_progress(&self, client: &Client, fault: &str) {
        let Some(attempt) = self.last_attempt(client) else { return };
        let own = Vec::from_iter(attempt.requests.iter().filter(|request| request.by.node == client.node));
        let Some(last) = own.last() else { return };
        let count = own.iter().filter(|request| request.phase == last.phase).count();
        self.call_log.context.probe(format_args!("{fault} after {} {count}", last.phase.name()));
    }

    /// Holds a client's requests of one kind in the network, until [`ShardCluster::heal`].
    pub fn hold<R: Request>(&self, client: &Client) {
        let (links, kinds) = (Links::From(client.node), Kinds::Only(R::KIND));
        self.add_rule(LinkRule { links, kinds, leg: Some(Leg::Request), effect: Effect::Hold });
    }

    /// Starts a transaction, and waits until its first request of one kind is [held](ShardCluster::hold).
    pub fn begin_until<R: Request>(&self, client: &Client, operations: Vec<Operation>) -> Job<Returned> {
        self.hold::<R>(client);
        let call = self.begin_transaction(client, operations);
        self.wait_held(client, &call);
        call
    }

    /// Waits until the network holds a request of a client, or its call returns.
    pub fn wait_held<T>(&self, client: &Client, call: &Job<T>) {
        self.wait_until(call, || {
            call.is_over() || self.world.held().iter().any(|held| held.from.node == client.node)
        });
    }

    /// Crashes a client. Its requests in flight are still delivered.
    pub fn crash_client(&self, client: &Client) {
        self.world.crash_with(client.node, InFlight::Delivered);
    }

    /// Restarts the clients that have crashed, resumes those that are paused, and picks the next victims.
    pub fn disturb(&self, coordinators: &mut Coordinators) {
        coordinators.paused.drain(..).for_each(|node| self.world.resume(node));
        for place in 0..coordinators.clients.len() {
            let client = coordinators.clients[place].clone();
            let [fate, nth] = [0..8, 1..16].map(|range| self.random().range(range));
            let has_locks = |attempt: &super::Attempt| {
                attempt.participants.iter().any(|&shard| attempt.has_locks_on(shard))
            };
            if !self.world.is_up(client.node) {
                // Nothing may wait for the lost task once its node is up again.
                coordinators.busy.clients.retain(|task| task.node != client.node);
                coordinators.clients[place] = self.restart_client(&client);
                self.start_coordinator(coordinators, place);
            } else if fate < 2 {
                let in_flight = [InFlight::Lost, InFlight::Delivered][fate as usize];
                self.world.crash_at(client.node, Moment::SentAny, nth as u32, in_flight);
            } else if fate < 5 && self.last_attempt(&client).is_some_and(|attempt| has_locks(&attempt)) {
                self.world.pause(client.node);
                coordinators.paused.push(client.node);
            }
        }
    }

    /// Like [`ShardCluster::storm`], but the clients run transactions, and also crash and pause. Controllers keep
    /// changing the configuration only if `has_migrations` is true.
    pub fn transaction_storm(&mut self, span: Duration, has_migrations: bool) {
        let count = self.random().range(2..6) as usize;
        let (keys, rest) = (2 << self.random().below(3), Duration::from_millis(90) * count as u32);
        let mut coordinators = self.coordinate(count, Load { keys, gets: 0.3, puts: 0.3, rest }, span);
        self.open(&Vec::from_iter(self.nodes.keys().copied()));
        let ends = self.start_nemeses(span, count, |random| {
            let mut kinds = vec![PrepareArgs::KIND, DecideArgs::KIND, ResolveArgs::KIND];
            kinds.push(
                [ExecuteArgs::KIND, FreezeArgs::KIND, InstallArgs::KIND]
                    [random.below(if has_migrations { 3 } else { 1 }) as usize],
            );
            random.shuffle(&mut kinds);
            [kinds[0], kinds[1]]
        });
        let mut changes = Vec::new();
        while ends.len() < self.clusters.len() {
            self.disturb(&mut coordinators);
            let rest = self.random().range(200..1_200);
            if has_migrations { self.keep_changing(&mut changes) } else { self.sleep_ms(rest) }
        }
        self.finish_changes(changes);
        self.stop_coordinators(coordinators);
    }
}
