//! Concurrent clients whose operations, keys and value sizes are drawn from the seed.

use std::rc::Rc;
use std::time::Duration;

use harness_core::nemesis::scaled_stalls;
use harness_core::{Load, Profile, Workload, rule};
use harness_kv::ClientProfile;
use labcheck::KvInput;
use labrpc::Purpose;
use shard_types::{GroupId, SHARDS, ShardId};

use crate::keys::draw_keys;
use crate::{Client, Description, ShardCluster};

/// A running workload: see [`ShardCluster::work`]. Each client returns its maximum latency.
pub type Busy = Workload<Duration, Description>;

/// About how long a test with a few configuration changes runs.
const USUAL_SPAN: Duration = Duration::from_millis(500);

impl ShardCluster {
    /// The usual load. Only odd seeds have puts, because a put can mask a write that a migration lost or duplicated.
    pub fn usual_load(&self) -> Load {
        let puts = if self.seed() % 2 == 1 { 0.3 } else { 0.0 };
        Load { keys: SHARDS as u64, gets: 0.3, puts, rest: Duration::from_millis(75) }
    }

    /// Runs the seed's profile of the usual load on each client until [`ShardCluster::stop_work`].
    pub fn work(&self, clients: &[Client]) -> Busy {
        self.work_for(clients, self.usual_load(), USUAL_SPAN)
    }

    /// Like [`ShardCluster::work`], with a custom load, for a test that runs for about `span`.
    pub fn work_for(&self, clients: &[Client], load: Load, span: Duration) -> Busy {
        let mut random = self.world.stream(Purpose::Workload, self.random().next_u64());
        let profile = Profile::draw(&self.call_log.context, &mut random, load, span);
        let keys = draw_keys(&mut random, load.keys as usize, self.seed() / 2 % 2 == 1);
        self.start_work(clients, &profile, keys)
    }

    /// Runs `load` unchanged on the keys `k0`, `k1` and so on, for tests that measure a cost.
    pub fn work_with(&self, clients: &[Client], load: Load) -> Busy {
        let keys = (0..load.keys).map(|index| format!("k{index}")).collect();
        self.start_work(clients, &Profile::steady(&self.call_log.context, load), keys)
    }

    fn start_work(&self, clients: &[Client], profile: &Profile, keys: Vec<String>) -> Busy {
        let (mut workload, keys) = (Workload::default(), Rc::<[String]>::from(keys));
        for client in clients.iter().cloned() {
            let driver = workload.driver(self.world.stream(Purpose::Workload, self.random().next_u64()));
            let (profile, keys, history) = (profile.clone(), keys.clone(), self.history.clone());
            let generator = ClientProfile { client: client.number, profile, keys, history };
            workload.clients.push(self.begin(client.node, "work", rule::CLIENT_FINDS_GROUP, move || {
                let mut longest = Duration::ZERO;
                driver.run(generator, |operation| {
                    let (value, took) = client.perform(operation);
                    longest = longest.max(took);
                    value
                });
                longest
            }));
        }
        workload
    }

    /// Runs bursts of concurrent operations on a shard of `group` while its leader's threads stall briefly, and times
    /// each request. The clients are silent after each burst, so no later request can rescue a forgotten one.
    pub fn time_bursts(&mut self, group: GroupId, shard: ShardId) {
        const BURSTS: usize = 8;
        /// About the time between the arrivals of two requests of a burst.
        const SPACING: Duration = Duration::from_millis(1);
        let (clients, key) = (self.new_clients(3), format!("k{shard}"));
        clients.iter().for_each(|client| _ = self.append(client, [shard]));
        let leader = self.group(group).check_settled();
        self.group(group).stall(leader, scaled_stalls(&self.call_log.context, 6, SPACING));
        self.checks[&group].time_each_request(true);
        for _ in 0..BURSTS {
            let count = self.random().range(2..4) as usize;
            let begin = |client| {
                let is_get = self.random().chance(0.3);
                self.begin_operation(client, &key, if is_get { KvInput::Get } else { KvInput::Append(()) })
            };
            let burst = Vec::from_iter(clients[..count].iter().map(begin));
            burst.into_iter().for_each(|operation| _ = self.wait(operation));
        }
        self.checks[&group].time_each_request(false);
        self.heal();
    }

    /// Waits for each client to finish its current operation. Returns the maximum latency of the workload.
    pub fn stop_work(&self, workload: Busy) -> Duration {
        workload.stop();
        workload.clients.into_iter().filter_map(|job| self.wait_or_crash(job)).max().unwrap_or_default()
    }
}
