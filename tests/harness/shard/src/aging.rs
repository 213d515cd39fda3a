//! Fills each of a shard's tables with a thousand clients, and lets an outage last.

use harness_core::cases::is_extreme;
use shard_types::transactions::{DecideArgs, Decision, ResolveArgs, Served, TransactionId, Vote};
use shard_types::{ExecuteArgs, ShardId, shard_of};

use crate::script::{GroupScript, put_to};
use crate::transactions::{attempt_of, prepare_of, put};
use crate::{LONG_OUTAGE_MS, ShardCluster};

/// A key of `shard` that only this client uses.
fn own_key(client: u64, shard: ShardId) -> String {
    let mut keys = (0..).map(|suffix| format!("{client:x}.{suffix}"));
    keys.find(|key| shard_of(key) == shard).expect("the range is endless")
}

/// Like [`ServiceScript::age`](harness_kv::ServiceScript::age), these act only on one seed in ten, and return a phrase for
/// a report.
impl GroupScript<'_> {
    /// Each client writes a new key of `shard`.
    pub fn age_with(&self, shard: ShardId) -> String {
        let write =
            |&client: &u64| ExecuteArgs { key: own_key(client, shard), ..put_to(shard, "x", client, 1) };
        self.age_by("writes", |clients| _ = self.ask_all(clients.iter().map(write)))
    }

    /// Each client leaves an attempt in doubt on shard 1.
    pub fn age_with_prepares(&self) -> String {
        self.age_by("Prepares", |clients| _ = self.prepare_all(clients))
    }

    /// Each client runs an attempt on shard 1, which also records its decision if `is_decided`.
    pub fn age_with_attempts(&self, is_decided: bool) -> String {
        self.age_by("transactions", |clients| {
            let outcomes = self.prepare_all(clients);
            if is_decided {
                self.ask_all(outcomes.iter().map(|&(id, proposal)| DecideArgs { id, proposal }));
            }
            self.ask_all(outcomes.iter().map(|&(id, decision)| ResolveArgs { id, shard: 1, decision }));
        })
    }

    /// Returns the decision that each vote allows. A design may lock the whole shard.
    fn prepare_all(&self, clients: &[u64]) -> Vec<(TransactionId, Decision)> {
        let prepare = |&client: &u64| prepare_of(attempt_of(client, 1), &[put(&own_key(client, 1), "x")]);
        let mut outcomes = Vec::new();
        for (&client, vote) in clients.iter().zip(self.ask_all(clients.iter().map(prepare))) {
            let is_yes = matches!(vote, Served::Here(Vote::Yes(_)));
            outcomes.push((attempt_of(client, 1), if is_yes { Decision::Commit } else { Decision::Abort }));
        }
        outcomes
    }
}

impl ShardCluster {
    /// Lets a call be blocked for `milliseconds` or, on one seed in ten, for hundreds of its retries.
    pub fn wait_out_ms(&self, milliseconds: u64) {
        self.sleep_ms(if is_extreme(self.seed()) { LONG_OUTAGE_MS / 2 } else { milliseconds });
    }
}
