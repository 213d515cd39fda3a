//! Lab 4's store, as the system of a scenario.

use std::ops::DerefMut;
use std::rc::Rc;

use harness_core::{Context, node_of};
use harness_raft::Cluster;
use harness_shard::{Decisions, ScenarioStore, Setup, X, Y, Z, append, expect, get};
use labcheck::KvInput;
use labgrading::scenario::{Feature, SHARDS, Settings};
use labrpc::World;
use shard_types::GroupId;

use crate::events::Events;
use crate::nodes::{CONTROLLERS, Layout};
use crate::outcome::Skip;
use crate::protocol::Protocol;
use crate::scenario::{Action, Operation};
use crate::system::{System, poll};

const GROUPS: &[GroupId] = &[X, Y, Z];

const _: () = assert!(SHARDS == shard_types::SHARDS);

pub(super) struct Sharded {
    store: ScenarioStore,
    world: World,
}

impl Sharded {
    /// Returns once the first configuration is installed.
    pub(super) fn start(context: &Context, settings: &Settings, events: Rc<Events>) -> Sharded {
        let rules = settings.rules();
        // Only a recorded decision outlives its coordinator.
        let decisions =
            if rules.has(Feature::ClientCrashes) { Decisions::Recorded } else { Decisions::Optional };
        let layout = Layout::of(settings);
        let setup = Setup { limit: settings.limit, ..Setup::of(&GROUPS[..layout.groups()]) };
        events.protocol.replace(Some(Protocol::new(layout, harness_shard::decoder::decode)));
        let mut store = ScenarioStore::start(
            context,
            setup,
            rules.has(Feature::Transactions).then_some(decisions),
            events,
        );
        store.open(settings.clients, CONTROLLERS, &settings.owners);
        // A group without a shard must have its leader too, before the scenario's clock starts.
        for &group in setup.groups {
            if poll(&mut store.group(group)).is_none() {
                store.group(group).check_one_leader();
            }
        }
        Sharded { store, world: context.world().clone() }
    }
}

impl System for Sharded {
    fn cluster(&mut self, group: usize) -> Box<dyn DerefMut<Target = Cluster> + '_> {
        Box::new(self.store.group(GROUPS[group]))
    }

    fn perform(&mut self, action: &Action<usize>) -> Result<(), Skip> {
        let store = &mut self.store;
        match *action {
            Action::Invoke(client, ref key, ref operation) => {
                let input = match operation.clone() {
                    Operation::Put(value) => KvInput::Put(value),
                    Operation::Append(value) => KvInput::Append(value),
                    Operation::AppendUnique => KvInput::Append(store.unique_value(client)),
                    _ => KvInput::Get,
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
            Action::Pause(caller) => self.world.pause(node_of(caller)),
            Action::Resume(caller) => self.world.resume(node_of(caller)),
            _ => unreachable!("the parser has refused any other action"),
        }
        Ok(())
    }

    fn tick(&mut self) {
        self.store.check_history();
    }

    fn check_progress(&mut self) {
        self.store.check_progress();
    }

    fn check_at_end(&mut self) {
        self.store.check_history();
    }
}
