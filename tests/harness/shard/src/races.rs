//! Runs the races of a service on a shard server, and lets one age.

use harness_kv::{Register, ServiceScript};
use labshard::{Action, Content, ExecuteArgs, InstallArgs, Outcome, SHARDS, ShardId};

use crate::script::{GroupScript, append_to, put_to};

/// The shard whose writes only fill the log.
const SPARE: ShardId = SHARDS - 1;

struct ShardRegister;

impl Register for ShardRegister {
    type Write = ExecuteArgs;
    type Read = ExecuteArgs;
    type Written = Outcome;
    type Value = Outcome;

    fn open(script: &ServiceScript) {
        for shard in [1, SPARE] {
            script.ask(&InstallArgs { shard, number: 1, content: Content::default() });
        }
    }

    fn append(client: u64, token: &str) -> ExecuteArgs {
        append_to(1, token, client, 1)
    }

    fn filler(client: u64, value: &str) -> ExecuteArgs {
        put_to(SPARE, value, client, 1)
    }

    fn get(client: u64) -> ExecuteArgs {
        ExecuteArgs { action: Action::Get, ..append_to(1, "", client, 1) }
    }

    fn is_executed(reply: &Outcome) -> bool {
        *reply != Outcome::NotHere
    }

    fn value(reply: Outcome) -> Option<String> {
        if let Outcome::Executed(value) = reply { Some(value) } else { None }
    }
}

/// Like [`ServiceScript::check_very_large_value`], for a shard server that serves shard 1.
pub fn check_very_large_value(script: &ServiceScript) {
    script.check_very_large_value_of::<ShardRegister>();
}

/// Like [`ServiceScript::enumerate_races`], for a shard server.
pub fn enumerate_races(script: &mut ServiceScript) {
    script.enumerate_races_of::<ShardRegister>();
}

impl GroupScript<'_> {
    /// Like [`ServiceScript::age`], with a new key of `shard` for each write.
    pub fn age_with(&self, shard: ShardId) -> String {
        self.age(|client| {
            let key = (0..)
                .map(|suffix| format!("{client:x}.{suffix}"))
                .find(|key| labshard::shard_of(key) == shard);
            ExecuteArgs { key: key.expect("the range is endless"), ..put_to(shard, "x", client, 1) }
        })
    }
}
