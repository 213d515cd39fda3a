//! Checks that a blocked migration blocks only its own shard.
//!
//! Tests unblock a migration long before an operation would time out, and by then a workload's clients are all waiting
//! for the frozen shard. So the harness runs operations of its own on the other shards, whenever it is about to let a
//! blocked change continue.

use std::collections::BTreeSet;

use labcheck::KvInput;
use shard_types::{Config, GroupId, SHARDS, ShardId};

use crate::migrations::Step;
use crate::{Client, Job, ShardCluster};

impl ShardCluster {
    /// Runs [`ShardCluster::check_progress`] with a new client, if a change is unfinished. Tests without clients are
    /// exempt, because they test only the controller. So are those with transactions, because a lock on any shard may
    /// depend on the blocked one.
    pub(super) fn check_progress_if_blocked(&self) {
        let is_unfinished = self.listed().is_some() && self.call_log.migrations().settled().is_none();
        let is_exempt = self.clients.get() == 0 || self.call_log.transactions.is_some();
        if is_unfinished && !is_exempt && self.call_log.sees_whole_list() {
            self.check_progress(&self.new_client());
        }
    }

    /// Checks that each available group serves `client` on a shard that it keeps in the newest configuration, and on
    /// one that has just arrived.
    pub fn check_progress(&self, client: &Client) {
        let mut shards: Vec<ShardId> = (0..SHARDS).collect();
        self.random().shuffle(&mut shards);
        let mut checked = BTreeSet::new();
        for shard in shards {
            let served = self.served_by(shard);
            let Some((_, is_new)) = served.filter(|&served| checked.insert(served)) else { continue };
            for input in [KvInput::Append(()), KvInput::Get] {
                let operation = self.begin_operation(client, &format!("k{shard}"), input);
                // A line that was still in flight may reassign the shard, and then the operation may block.
                self.wait_until(&operation, || operation.is_over() || self.served_by(shard) != served);
                if self.served_by(shard) != served {
                    return;
                }
            }
            let shard = if is_new { "a shard that has arrived" } else { "a shard that stays" };
            self.call_log.context.probe(format_args!("progress on {shard} during a blocked change"));
        }
    }

    /// Checks that each group with a shard serves a new client, on a key that no transaction locks. The newest
    /// configuration must be done.
    pub(super) fn check_each_group_serves(&self) {
        let (client, mut checked) = (self.new_client(), BTreeSet::new());
        let owners = self.listed().into_iter().flat_map(|config| config.owners);
        for (shard, _) in owners.enumerate().filter(|&(_, group)| checked.insert(group)) {
            for input in [KvInput::Get, KvInput::Append(())] {
                self.wait(self.begin_operation(&client, &format!("majority{shard}"), input));
            }
        }
    }

    /// Waits until a change has installed its first shard.
    pub fn wait_arrived(&self, change: &Job<Config>) {
        let is_new = |shard| self.served_by(shard).is_some_and(|(_, is_new)| is_new);
        self.wait_until(change, || (0..SHARDS).any(is_new));
    }

    /// The group that must be serving a shard, if it is up, and whether the newest configuration installed it there.
    pub(super) fn served_by(&self, shard: ShardId) -> Option<(GroupId, bool)> {
        let (newest, migrations) = (self.listed()?, self.call_log.migrations());
        let install = migrations.last_answered(Step::Install, shard)?;
        let is_served = install.group == newest.owners[shard] && !self.switched_off.contains(&install.group);
        is_served.then_some((install.group, install.number == newest.number))
    }
}
