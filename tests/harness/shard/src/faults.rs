//! Faults affecting whole groups, inter-group links and controllers. For faults within a group, see `Cluster`.

use std::time::Duration;

use harness_core::limits::ANSWER_WITHIN;
use harness_core::nemesis::{Mix, Storm, scaled_stalls};
use harness_core::{Fact, Load};
use kv_types::{PutAppendArgs, SwapArgs};
use labrpc::channel::{self, Receiver};
use labrpc::{
    Disk, Effect, InFlight, Kinds, Leg, LinkRule, Links, Moment, NodeId, Request, Stream, unreliable,
};
use shard_types::{Config, DeleteArgs, ExecuteArgs, FreezeArgs, GroupId, InstallArgs};

use crate::{Controller, Job, SERVERS, ShardCluster};

/// The maximum number of faults per group in a storm. With more, some group would always lack a majority, and few
/// shards would move.
const FAULTS: usize = 10;

/// About how long an operation takes without faults.
const OPERATION: Duration = Duration::from_millis(5);

/// About how long one shard's migration takes without faults.
const MIGRATION: Duration = Duration::from_millis(15);

impl ShardCluster {
    /// Crashes all servers in a group. They stay down until [`ShardCluster::switch_on`].
    pub fn switch_off(&mut self, group: GroupId) {
        self.switched_off.insert(group);
        match self.clusters.get(&group) {
            Some(cluster) => (0..SERVERS).for_each(|server| cluster.borrow_mut().crash1(server)),
            None => self.nodes[&group].all().for_each(|node| self.world.crash(node)),
        }
    }

    /// Starts any servers in a group that are down.
    pub fn switch_on(&mut self, group: GroupId) {
        if self.switched_off.contains(&group) {
            self.check_progress_if_blocked();
        }
        self.start_servers(group);
    }

    /// Crashes the servers of all these groups at once, and restarts them.
    pub fn restart(&mut self, groups: &[GroupId]) {
        groups.iter().for_each(|&group| self.switch_off(group));
        groups.iter().for_each(|&group| self.start_servers(group));
    }

    /// Makes a group serve nothing until it is switched on. On odd seeds it is shut down. On even ones, fake servers
    /// reply instead, but none of them is leader.
    pub fn make_unavailable(&mut self, group: GroupId) {
        self.switch_off(group);
        if self.seed().is_multiple_of(2) && !self.clusters.contains_key(&group) {
            self.switched_off.remove(&group);
            self.leaderless.insert(group);
            self.call_log.context.note_setup(|| {
                format!("group {group} lost its leader at t={:.3}s", self.world.now().as_secs_f64())
            });
            self.nodes[&group].all().for_each(|node| self.start_node(node, self.fakes.server(group, false)));
        }
    }

    /// Crashes the leader of each group, which another server replaces. A caller that remembers it gets no reply from it.
    /// The old leaders stay down until [`ShardCluster::heal`].
    pub fn replace_leaders(&mut self) {
        for (&group, leader) in &mut self.fake_leaders {
            let nodes = self.nodes[&group];
            self.world.crash(nodes.of(*leader));
            *leader = (*leader + 1) % SERVERS;
            let (node, handlers) = (nodes.of(*leader), self.fakes.server(group, true));
            self.world.crash(node);
            self.world.start(node, ANSWER_WITHIN, move || handlers).expect("it starts immediately");
        }
        for cluster in self.clusters.values() {
            let mut cluster = cluster.borrow_mut();
            let leader = cluster.check_one_leader();
            cluster.crash1(leader);
        }
    }

    fn start_servers(&mut self, group: GroupId) {
        if self.leaderless.remove(&group) {
            self.switch_off(group);
        }
        self.switched_off.remove(&group);
        let leader = self.random().below(SERVERS as u64) as usize;
        for (server, node) in self.nodes[&group].all().enumerate() {
            match self.clusters.get(&group) {
                Some(cluster) => cluster.borrow_mut().start1(server),
                None if self.world.is_up(node) => {}
                None => {
                    self.fake_leaders.extend((server == leader).then_some((group, leader)));
                    self.start_node(node, self.fakes.server(group, server == leader));
                }
            }
        }
    }

    /// Ends all network and server faults. Groups that were shut down stay down.
    pub fn heal(&mut self) {
        self.world.clear_rules();
        self.world.note_fact(NodeId::TESTER, || Fact::FaultsEnded("no further messages are lost or held"));
        self.step_stalls.span.set(None);
        self.world.release(|_| true);
        self.clusters.values().for_each(|cluster| cluster.borrow_mut().heal());
        let on =
            Vec::from_iter(self.nodes.keys().copied().filter(|group| !self.switched_off.contains(group)));
        on.into_iter().for_each(|group| self.switch_on(group));
    }

    /// Adds a network rule that stays in effect until [`ShardCluster::heal`].
    pub fn add_rule(&self, rule: LinkRule) {
        self.world.note_network(&rule.describe(|node| self.call_log.name(node)));
        self.world.add_rule(rule);
    }

    /// Makes every link unreliable: requests take up to 26 ms, and 10% of messages are dropped in each direction.
    pub fn make_unreliable(&self) {
        unreliable().into_iter().for_each(|rule| self.add_rule(rule));
    }

    /// Applies `effect` to the requests of one kind, or to their replies.
    pub fn affect<R: Request>(&self, leg: Leg, effect: Effect) {
        self.add_rule(LinkRule { links: Links::All, kinds: Kinds::Only(R::KIND), leg: Some(leg), effect });
    }

    /// Stalls the servers' threads until [`ShardCluster::heal`]. Random stalls hit at most one in `one_in` stall
    /// points, and scale with an operation or with a migration, depending on the seed. In addition, handlers that a
    /// migration step overtakes stall until that migration is over.
    pub fn stall(&mut self, one_in: u32) {
        let context = &self.call_log.context;
        let stalls = match self.seed() / 3 % 2 {
            0 => scaled_stalls(context, one_in, OPERATION),
            _ => scaled_stalls(context, one_in * 2, MIGRATION),
        };
        self.clusters.values().for_each(|cluster| cluster.borrow_mut().stall_all(&stalls));
        self.step_stalls.span.set(Some(MIGRATION * 4));
    }

    /// Starts a change, and appends `line` just before the controller's own line arrives.
    pub fn overtake(&mut self, controller: &Controller, among: &[GroupId], line: &str) -> Job<Config> {
        for kinds in [PutAppendArgs::KIND, SwapArgs::KIND].map(Kinds::Only) {
            self.add_rule(LinkRule {
                links: Links::From(controller.node),
                kinds,
                leg: None,
                effect: Effect::Hold,
            });
        }
        let change = self.begin_change(controller, among);
        self.wait_until(&change, || !self.world.held().is_empty());
        self.add_line(line);
        self.heal();
        change
    }

    /// Crashes a controller right after it sends `nth` more messages. The seed determines whether the last one is
    /// delivered.
    pub fn crash_after(&self, controller: &Controller, nth: u64) {
        let in_flight = if self.random().chance(0.5) { InFlight::Delivered } else { InFlight::Lost };
        self.world.crash_at(controller.node, Moment::SentAny, nth as u32, in_flight);
    }

    /// Suspends a controller while `meanwhile` runs.
    pub fn pause(&mut self, controller: &Controller, meanwhile: impl FnOnce(&mut ShardCluster)) {
        self.world.pause(controller.node);
        self.check_progress_if_blocked();
        meanwhile(self);
        self.world.resume(controller.node);
    }

    /// True if any server in a group has a snapshot on its disk.
    pub fn has_snapshot(&self, group: GroupId) -> bool {
        self.nodes[&group].all().any(|node| !Disk::simulated(node).read_blob().is_empty())
    }

    /// The first server in a group whose snapshot contains `text`: its node and its name.
    pub fn snapshot_with(&self, group: GroupId, text: &str) -> Option<(NodeId, String)> {
        let has_it =
            |node: &NodeId| String::from_utf8_lossy(&Disk::simulated(*node).read_blob()).contains(text);
        self.nodes[&group].all().find(has_it).map(|node| (node, self.call_log.name(node)))
    }

    /// Runs a separate storm against each group for `span`, under a client workload and with controllers starting and
    /// crashing. Afterwards every call must return. The test must do nothing else, because the storm assumes that its
    /// clients are the first to be created.
    pub fn storm(&mut self, span: Duration) {
        let count = self.random().range(1..7) as usize;
        let clients = self.new_clients(count);
        self.open(&self.other_groups());
        let (keys, rest) = (2 << self.random().below(3), Duration::from_millis(45) * count as u32);
        let busy = self.work_for(&clients, Load { keys, rest, ..self.usual_load() }, span);
        let ends = self.start_nemeses(span, count, |random| {
            let step = [FreezeArgs::KIND, InstallArgs::KIND, DeleteArgs::KIND][random.below(3) as usize];
            let mut requests = [ExecuteArgs::KIND, step];
            random.shuffle(&mut requests);
            requests
        });
        let mut changes = Vec::new();
        while ends.len() < self.clusters.len() {
            self.keep_changing(&mut changes);
        }
        self.finish_changes(changes);
        self.stop_work(busy);
    }

    /// Starts a nemesis for each group, aimed at the two kinds of request that `requests` draws. Each sends a message on
    /// the returned channel when it ends.
    pub(super) fn start_nemeses(
        &mut self,
        span: Duration,
        clients: usize,
        requests: impl Fn(&mut Stream) -> [&'static str; 2],
    ) -> Receiver<()> {
        let (has_limits, (ended, ends)) = (self.has_limits(), channel::unbounded());
        self.limits_vary = has_limits;
        for cluster in self.clusters.values() {
            let requests = requests(&mut self.random());
            let storm = Storm { span, count: FAULTS, mix: Mix::Service, clients, has_limits, requests };
            let (cluster, ended) = (cluster.clone(), ended.clone());
            self.world.spawn_on(NodeId::TESTER, "storm", move || {
                cluster.borrow_mut().run_nemesis(storm);
                _ = ended.send(());
            });
        }
        ends
    }

    /// Ends a storm's faults. A random bare majority of each group must complete the storm's changes and serve a new
    /// client before the other servers come back.
    pub(super) fn finish_changes(&mut self, changes: Vec<(Controller, Job<Config>)>) {
        self.heal();
        for cluster in self.clusters.values() {
            let server = self.random().below(SERVERS as u64) as usize;
            cluster.borrow_mut().crash1(server);
        }
        changes.into_iter().for_each(|(_, change)| _ = self.wait_or_crash(change));
        self.wait_for_orphaned_lines();
        self.finish();
        self.check_each_group_serves();
        self.heal();
    }

    /// Starts another change unless three are in progress, then sleeps. The change's controller may crash or be
    /// paused.
    pub(super) fn keep_changing(&mut self, changes: &mut Vec<(Controller, Job<Config>)>) {
        let [fate, nth, before, rest] =
            [0..5, 1..25, 0..80, 200..1_800].map(|range| self.random().range(range));
        changes.retain(|(controller, _)| self.world.is_up(controller.node));
        let idle = changes.iter().position(|(_, change)| self.is_over(change));
        let controller = match idle {
            Some(place) => changes.remove(place).0,
            None if changes.len() < 3 => self.new_controller(),
            None => return self.sleep_ms(rest),
        };
        if fate == 0 {
            self.crash_after(&controller, nth);
        }
        let among = match self.listed() {
            Some(config) if self.random().chance(0.1) => config.owners.into(),
            _ => self.other_groups(),
        };
        let change = self.begin_change(&controller, &among);
        self.sleep_ms(before);
        if fate == 1 {
            // `pause` would check progress, which a storm does not guarantee.
            self.world.pause(controller.node);
            self.keep_changing(changes);
            self.world.resume(controller.node);
        } else {
            self.sleep_ms(rest);
        }
        changes.push((controller, change));
    }
}
