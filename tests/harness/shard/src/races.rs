//! Runs the races of a service on a shard server, and those of a client or a controller.

use harness_core::cases;
use harness_core::preemptions::{BEYOND_A_TIMEOUT, BRIEFLY, Preemptions};
use harness_kv::{Register, ServiceScript};
use labrpc::NodeId;
use shard_types::{Action, Content, ExecuteArgs, InstallArgs, Outcome, SHARDS, ShardId};

use crate::ShardCluster;
use crate::script::{append_to, put_to};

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

impl ShardCluster {
    /// On one seed in twenty, repeats `episode` while each thread of the client or controller on `node` is preempted in
    /// turn. An episode makes several calls, so that a thread of one call can resume during a later one.
    pub fn enumerate_races(&self, node: NodeId, name: &str, episode: impl Fn()) {
        let context = &self.call_log.context;
        for spans in cases::share(context, [[BRIEFLY / 5, BRIEFLY, BEYOND_A_TIMEOUT]]) {
            let preemptions = Preemptions::on_client(context, node);
            for span in spans {
                preemptions.enumerate(&format!("{name} for {span:?}"), || {
                    preemptions.arm(span);
                    episode();
                    let is_suspended = preemptions.await_suspension(BRIEFLY, || true);
                    preemptions.await_resumption();
                    is_suspended
                });
            }
        }
    }
}
