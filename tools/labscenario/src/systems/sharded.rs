//! Lab 4's store, as the system of a scenario.

use std::ops::DerefMut;
use std::rc::Rc;

use harness_core::{Context, node_of};
use harness_raft::Cluster;
use harness_shard::{Decisions, ScenarioStore, Setup, X, Y, Z, append, expect, get};
use labcheck::KvInput;
use labshard::GroupId;

use crate::events::Events;
use crate::nodes::CONTROLLERS;
use crate::protocol::Protocol;
use crate::scenario::{Action, Operation, Scenario};
use crate::sharding::{SHARDS, ShardStage, Sharding};
use crate::system::{System, poll};

const GROUPS: &[GroupId] = &[X, Y, Z];

const _: () = assert!(SHARDS == labshard::SHARDS);

pub(crate) struct Sharded(ScenarioStore);

impl Sharded {
    /// Returns once the first configuration is installed.
    pub(crate) fn start(
        context: &Context,
        scenario: &Scenario,
        sharding: &Sharding,
        events: Rc<Events>,
    ) -> Sharded {
        let decisions = match sharding.stage {
            ShardStage::Migrations | ShardStage::Controllers => None,
            ShardStage::Transactions => Some(Decisions::Optional),
            ShardStage::Recovery | ShardStage::MovingTransactions => Some(Decisions::Recorded),
        };
        let setup = Setup { limit: scenario.limit, ..Setup::of(&GROUPS[..scenario.layout().groups()]) };
        events.protocol.replace(Some(Protocol::new(scenario.layout(), harness_shard::decoder::decode)));
        let mut store = ScenarioStore::start(context, setup, decisions, events);
        store.open(scenario.clients, CONTROLLERS, &sharding.owners);
        // A group without a shard must have its leader too, before the scenario's clock starts.
        for &group in setup.groups {
            if poll(&mut store.group(group)).is_none() {
                store.group(group).check_one_leader();
            }
        }
        Sharded(store)
    }
}

impl System for Sharded {
    fn cluster(&mut self, group: usize) -> Box<dyn DerefMut<Target = Cluster> + '_> {
        Box::new(self.0.group(GROUPS[group]))
    }

    fn act_on_caller(&mut self, action: &Action<usize>) {
        let store = &mut self.0;
        match *action {
            Action::Invoke(client, ref key, ref operation) => {
                let input = match operation.clone() {
                    Operation::Put(value) => KvInput::Put(value),
                    Operation::Append(value) => KvInput::Append(value),
                    Operation::AppendUnique => KvInput::Append(store.unique_value(client)),
                    Operation::Get | Operation::Expect(_) => KvInput::Get,
                };
                store.invoke(client, key, input);
            }
            Action::Transact(client, ref operations) => {
                let operations = operations.iter().map(|(key, operation)| match operation {
                    Operation::Get => get(key),
                    Operation::Expect(value) => expect(key, value),
                    _ => append(key, &store.unique_value(client)),
                });
                let operations = operations.collect();
                store.transact(client, operations);
            }
            Action::Change(controller, ref among) => {
                store.change(controller, among.iter().map(|&group| GROUPS[group]).collect());
            }
            Action::Recover(controller) => store.recover(controller),
            Action::Crash(caller) => store.crash(node_of(caller)),
            Action::Restart(caller) => store.restart(node_of(caller)),
            _ => unreachable!("no other action concerns only a client or a controller"),
        }
    }

    fn check_so_far(&mut self) {
        self.0.check_history();
    }

    fn check_progress(&mut self) {
        self.0.check_progress();
    }

    fn check_at_end(&mut self) {
        self.0.check_history();
    }
}
