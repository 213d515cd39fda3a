//! The clients of lab 4 for [`harness_raft::suspend_across_changes`].

use std::ops::DerefMut;
use std::time::Duration;

use harness_raft::{Access, Clients, Cluster, re_elections, suspend_across_changes};
use labcheck::KvInput;
use labrpc::{Effect, Leg, NodeId, Request};
use raft_types::ServerId;
use shard_types::{Config, ExecuteArgs, GroupId};

use crate::{Client, Job, ShardCluster, X, Y};

struct Pool<'a> {
    store: &'a mut ShardCluster,
    /// The owner of shard 0.
    group: GroupId,
    /// Each client with its last operation, the latest one last.
    clients: Vec<(Client, Job<Duration>)>,
    /// A controller's pending call to `change`.
    change: Option<Job<Config>>,
}

/// The owners of the shards between two rounds, and after a move.
const ORIGINAL: &str = "XXXXYYYY";
const MOVED: &str = "YYYYYYYY";

impl Pool<'_> {
    fn wait_for_operations(&self) {
        self.clients
            .iter()
            .for_each(|(_, operation)| self.store.wait_until(operation, || operation.is_over()));
    }
}

impl Clients for Pool<'_> {
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster> {
        self.store.group(self.group)
    }

    fn begin(&mut self, access: Access, _: ServerId) -> Option<NodeId> {
        let idle = self.clients.iter().rposition(|(_, operation)| operation.is_over());
        let client = idle.map_or_else(|| self.store.new_client(), |place| self.clients.remove(place).0);
        let input = if access == Access::Read { KvInput::Get } else { KvInput::Append(()) };
        let (node, operation) = (client.node, self.store.begin_operation(&client, "k0", input));
        self.clients.push((client, operation));
        Some(node)
    }

    fn is_done(&mut self) -> bool {
        self.clients.last().is_some_and(|(_, operation)| operation.is_over())
    }

    fn finish(&mut self) {
        for access in [Access::Write, Access::Read] {
            self.begin(access, 0);
            self.wait_for_operations();
        }
    }

    fn kinds(&self) -> &'static [&'static str] {
        &[ExecuteArgs::KIND]
    }

    fn reconfiguration(&self) -> Option<&'static str> {
        Some("a shard move")
    }

    fn begin_reconfiguration(&mut self, _: ServerId, _: ServerId) {
        self.change = Some(self.store.begin_change(&self.store.new_controller(), &[Y]));
    }

    fn reconfigure(&mut self, _: ServerId, _: ServerId) -> bool {
        let held = self.store.world.held();
        if held.iter().any(|message| message.leg == Leg::Reply) {
            // The clients time out and retry in vain while the group is still the owner.
            self.store.affect::<ExecuteArgs>(Leg::Reply, Effect::Lose(1.0));
            self.store.world.drop_held(|_| true);
            self.store.sleep_ms(500);
        }
        self.store.move_to(MOVED);
        // These clients must find the new owner without its predecessor's help.
        if !held.is_empty() {
            self.store.switch_off(X);
        }
        true
    }

    fn restore(&mut self) {
        if let Some(change) = self.change.take() {
            self.store.wait(change);
        }
        self.wait_for_operations();
        self.store.switch_on(X);
        self.store.move_to(ORIGINAL);
    }
}

impl ShardCluster {
    /// Re-elects leaders of one group while handlers and messages from their earlier term are pending. The latest
    /// configuration must be done.
    pub fn re_elections(&mut self) {
        self.heal();
        let group = self.listed().expect("there is a configuration").owners[0];
        re_elections(&mut Pool { store: self, group, clients: Vec::new(), change: None });
    }

    /// Like [`ShardCluster::re_elections`] in group X, and then suspends requests, replies and threads across
    /// depositions, moves to group Y, and outages.
    pub fn suspensions(&mut self) {
        self.heal();
        self.move_to(ORIGINAL);
        suspend_across_changes(&mut Pool { store: self, group: X, clients: Vec::new(), change: None });
    }
}
