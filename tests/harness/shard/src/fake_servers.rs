//! Fake servers: the configuration store, and the groups used in client and controller checkpoints.
//!
//! They all share one in-memory state, so nothing is replicated and no data moves.

use std::collections::BTreeMap;
use std::sync::Arc;

use kv_types::{GetArgs, PutAppendArgs, SwapArgs};
use labrpc::Handlers;
use parking_lot::Mutex;
use shard_types::transactions::LockHolderArgs;
use shard_types::{
    Action, CONFIGURATIONS, ClientId, Content, DeleteArgs, ExecuteArgs, FreezeArgs, GroupId, InstallArgs,
    Outcome, ShardId, Write, WrongLeader, shard_of,
};

use crate::migrations::Step;

/// The state shared by all fake servers.
#[derive(Clone, Default)]
pub(super) struct FakeServers(Arc<Mutex<Memory>>);

#[derive(Default)]
struct Memory {
    data: BTreeMap<String, String>,
    /// The previous value that each write saw.
    found: BTreeMap<(String, ClientId, u64), String>,
    /// The latest migration step that each group received for each shard, with its configuration number.
    steps: BTreeMap<(GroupId, ShardId), (u64, Step)>,
}

impl FakeServers {
    /// The text of the configuration log.
    pub(super) fn list(&self) -> String {
        self.0.lock().get(CONFIGURATIONS)
    }

    /// The RPC handlers for a lab 3 store.
    pub(super) fn store(&self) -> Handlers {
        let [reader, writer, swapper] = [(); 3].map(|()| self.0.clone());
        Handlers::new()
            .with(move |args: GetArgs| Ok(reader.lock().get(&args.key)))
            .with(move |PutAppendArgs { key, write, client, number }| {
                writer.lock().write((key, client, number), None, write);
                Ok(())
            })
            .with(move |SwapArgs { key, expected, new, client, number }| {
                Ok(swapper.lock().write((key, client, number), Some(expected), Write::Put(new)))
            })
    }

    /// The RPC handlers for a server in a group.
    pub(super) fn server(&self, group: GroupId, leads: bool) -> Handlers {
        let [executor, freezer, installer, deleter] = [(); 4].map(|()| self.0.clone());
        let leader = if leads { Ok(()) } else { Err(WrongLeader) };
        Handlers::new()
            .with(move |args: ExecuteArgs| leader.map(|()| executor.lock().execute(group, args)))
            .with(move |FreezeArgs { shard, number }| {
                let content = Content(format!("shard {shard} in move {number}").into_bytes().into());
                leader.map(|()| freezer.lock().reach(group, shard, (number, Step::Freeze)).then_some(content))
            })
            .with(move |InstallArgs { shard, number, .. }| {
                leader.map(|()| _ = installer.lock().reach(group, shard, (number, Step::Install)))
            })
            .with(move |DeleteArgs { shard, number }| {
                leader.map(|()| _ = deleter.lock().reach(group, shard, (number, Step::Delete)))
            })
            .with(move |_: LockHolderArgs| leader.map(|()| None))
    }
}

impl Memory {
    fn get(&self, key: &str) -> String {
        self.data.get(key).cloned().unwrap_or_default()
    }

    /// Executes a write at most once, and only if `expected` matches. Returns the previous value.
    fn write(&mut self, id: (String, ClientId, u64), expected: Option<String>, write: Write) -> String {
        let value = self.data.entry(id.0.clone()).or_default();
        let execute = || {
            let found = value.clone();
            match write {
                _ if expected.is_some_and(|expected| expected != found) => {}
                Write::Put(new) => *value = new,
                Write::Append(more) => value.push_str(&more),
            }
            found
        };
        self.found.entry(id).or_insert_with(execute).clone()
    }

    fn execute(
        &mut self,
        group: GroupId,
        ExecuteArgs { key, action, client, number }: ExecuteArgs,
    ) -> Outcome {
        match (self.steps.get(&(group, shard_of(&key))), action) {
            (Some((_, Step::Install)), Action::Get) => Outcome::Executed(self.get(&key)),
            (Some((_, Step::Install)), Action::Write(write)) => {
                self.write((key, client, number), None, write);
                Outcome::Executed(String::new())
            }
            _ => Outcome::NotHere,
        }
    }

    /// Records a migration step. Returns true if it is the group's latest step for this shard.
    fn reach(&mut self, group: GroupId, shard: ShardId, step: (u64, Step)) -> bool {
        let latest = self.steps.entry((group, shard)).or_insert(step);
        *latest = step.max(*latest);
        *latest == step
    }
}
