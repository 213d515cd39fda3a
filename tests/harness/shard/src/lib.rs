//! The lab 4 harness: a store sharded across several groups, with its configuration log, clients and controllers.
//!
//! Each group is a [`Cluster`], subject to the Raft checks from lab 2 and the service checks from lab 3. The client
//! history is checked as in lab 3. `migrations.rs`, `sequence_numbers.rs` and `progress.rs` contain the checks that
//! lab 4 adds to every run. `transactions/` extends all this for stages 4D to 4F.

// Observing, checking and reporting messages.
mod balance;
mod call_log;
mod coverage;
mod lines_in_flight;
mod migrations;
mod sequence_numbers;

// Fake servers, scripted peers and generated inputs.
mod aging;
#[doc(hidden)]
pub mod decoder;
mod fake_servers;
mod keys;
mod leader_changes;
mod model;
mod races;
mod retries;
mod script;
mod step_commits;
mod step_outages;
mod step_stalls;
mod suspensions;

// The API for tests.
mod calls;
mod clients;
mod controllers;
mod faults;
mod handles;
mod progress;
mod scenarios;
mod transactions;
mod workload;

use std::any::Any;
use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::ANSWER_WITHIN;
use harness_core::rule::Rule;
use harness_core::{Context, Nodes, Observers};
use harness_kv::{History, KV_SERVICE, Service, ServiceChecks};
use harness_raft::{Cluster, Monitor};
use labcheck::KvInput;
use labrpc::{Event, Handlers, NodeId, Observer, Peer, Purpose, Stream, What, World, thread};
use shard_types::{
    Action, Config, DeleteArgs, Directory, ExecuteArgs, GroupId, InstallArgs, Outcome, WrongLeader,
};

use self::call_log::CallLog;

pub use self::calls::{Description, Job};
pub use self::clients::Client;
pub use self::controllers::Controller;
use self::fake_servers::FakeServers;
#[doc(hidden)]
pub use self::handles::{AnyClient, AnyController, Code, code, link};
use self::lines_in_flight::LinesInFlight;
#[doc(hidden)]
pub use self::model::ShardWorkload;
pub use self::races::{check_very_large_value, enumerate_races};
pub use self::retries::{LONG_OUTAGE_MS, Retried};
pub use self::scenarios::ScenarioStore;
pub use self::script::{GroupScript, append_to, put_to};
use self::step_commits::StepCommits;
use self::step_stalls::StepStalls;
use self::transactions::Transactions;
pub use self::transactions::{
    Attempt, Coordinators, Decisions, Returned, append, attempt_of, expect, get, prepare_of, put,
};
pub use self::workload::Busy;

/// The first group.
pub const X: GroupId = GroupId('X');
/// The second group.
pub const Y: GroupId = GroupId('Y');
/// The third group.
pub const Z: GroupId = GroupId('Z');
/// The group that stores the configuration log, when the student's servers are used for it.
pub const LIST: GroupId = GroupId('L');

/// The name of the node that stores the configuration log.
const CONFIG_NODE: &str = "config";

/// Its name in a test with transactions, where the test also runs its own transactions on it.
const TEST_NODE: &str = "test";

/// The number of servers in a group.
const SERVERS: usize = 3;

/// The service that each group runs.
pub const SHARD_SERVICE: Service = Service {
    make: handles::make_server,
    is_write: |request| match request.downcast_ref::<ExecuteArgs>() {
        Some(args) => args.action != Action::Get,
        None => request.is::<InstallArgs>() || request.is::<DeleteArgs>(),
    },
    is_refusal: |reply| is_refusal::<Outcome>(reply) || is_refusal::<()>(reply),
};

/// Like [`SHARD_SERVICE`], for servers that must also handle the requests of transactions.
pub const TRANSACTION_SERVICE: Service = Service { make: handles::make_participant, ..SHARD_SERVICE };

fn is_refusal<T: 'static>(reply: &dyn Any) -> bool {
    reply.downcast_ref::<Result<T, WrongLeader>>().is_some_and(Result::is_err)
}

/// The topology of a test.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// The groups. Unless [`LIST`] is among them, the harness simulates the configuration store.
    pub groups: &'static [GroupId],
    /// The log size in bytes at which servers take a snapshot; `None` disables snapshots.
    pub limit: Option<usize>,
    /// True if the harness simulates the groups, so that only clients and controllers run the student's code.
    pub is_played: bool,
}

impl Setup {
    /// Three groups simulated by the harness.
    pub const PLAYED: Setup = Setup { is_played: true, ..Setup::of(&[X, Y, Z]) };

    /// A setup in which these groups run the student's servers, without snapshots.
    pub const fn of(groups: &'static [GroupId]) -> Setup {
        Setup { groups, limit: None, is_played: false }
    }

    /// The total number of servers across all groups.
    pub fn servers(self) -> usize {
        self.groups.len() * SERVERS
    }

    /// The nodes of each group. The `config` node is numbered after the groups' nodes and before the clients.
    fn nodes(self) -> impl Iterator<Item = (GroupId, Nodes)> {
        self.groups.iter().enumerate().map(move |(place, &group)| {
            let (offset, before_clients) = (place * SERVERS, self.servers() + 1);
            (group, Nodes { letter: group.0, offset, servers: SERVERS, before_clients })
        })
    }
}

/// A running store.
pub struct ShardCluster {
    world: World,
    nodes: BTreeMap<GroupId, Nodes>,
    /// The groups that run the student's servers.
    clusters: BTreeMap<GroupId, Rc<RefCell<Cluster>>>,
    /// The service checks for those groups.
    checks: Rc<BTreeMap<GroupId, Rc<ServiceChecks>>>,
    switched_off: BTreeSet<GroupId>,
    /// The fake groups that have no leader.
    leaderless: BTreeSet<GroupId>,
    /// The leader of each fake group that has had one.
    fake_leaders: BTreeMap<GroupId, usize>,
    /// True once a storm may have changed the snapshot limit of a server.
    limits_vary: bool,
    /// The `config` node, on which the harness stores the configuration log and acts as a controller.
    kit: NodeId,
    fakes: FakeServers,
    call_log: Rc<CallLog>,
    step_stalls: Rc<StepStalls>,
    lines_in_flight: Rc<LinesInFlight>,
    history: Rc<RefCell<History>>,
    /// Counts of the clients and controllers created so far.
    clients: Cell<usize>,
    controllers: Cell<usize>,
    random: RefCell<Stream>,
}

impl ShardCluster {
    /// Runs a test: starts the store, calls `body`, reads every key once more, and checks the history.
    pub fn run(context: &Context, setup: Setup, body: fn(&mut ShardCluster)) {
        let mut store = ShardCluster::new(context, setup, None, None);
        body(&mut store);
        store.conclude();
    }

    /// A scenario supplies an observer. Its network need not be fair, so Raft's costs are then not checked.
    fn new(
        context: &Context,
        setup: Setup,
        transactions: Option<Transactions>,
        scenario: Option<Rc<dyn Observer>>,
    ) -> ShardCluster {
        let shard_service = if transactions.is_some() { TRANSACTION_SERVICE } else { SHARD_SERVICE };
        let (world, fakes) = (context.world().clone(), FakeServers::default());
        let nodes: BTreeMap<GroupId, Nodes> = setup.nodes().collect();
        let call_log = Rc::new(CallLog::new(context, nodes.clone(), fakes.clone(), transactions));
        let monitor = |(_, nodes)| {
            let monitor = Monitor::new(&context.for_cluster(nodes));
            if scenario.is_some() { monitor.for_safety() } else { monitor }
        };
        let monitors: Vec<Rc<Monitor>> = setup.nodes().filter(|_| !setup.is_played).map(monitor).collect();
        let is_scenario = scenario.is_some();
        let step_stalls = Rc::new(StepStalls::new(&world));
        let lines_in_flight = Rc::new(LinesInFlight::default());
        context.decode_requests(decoder::decode);
        let observers = Rc::new(Observers::default());
        observers.add(Rc::new(Dispatcher {
            monitors: monitors.clone(),
            groups: setup.groups.into(),
            step_commits: StepCommits::default(),
            call_log: call_log.clone(),
            step_stalls: step_stalls.clone(),
            lines_in_flight: lines_in_flight.clone(),
        }));
        if let Some(observer) = scenario {
            observers.add(observer);
        }
        context.observe(observers);
        let (mut clusters, mut checks) = (BTreeMap::new(), BTreeMap::new());
        for (&group, monitor) in setup.groups.iter().zip(monitors) {
            let service = if group == LIST { KV_SERVICE } else { shard_service };
            let (cluster, service_checks) = service.start(monitor, setup.limit);
            clusters.insert(group, Rc::new(RefCell::new(cluster)));
            checks.insert(group, service_checks);
        }
        setup.nodes().filter(|_| setup.is_played).for_each(|(_, nodes)| nodes.add_to(&world));
        let mut store = ShardCluster {
            nodes,
            clusters,
            checks: Rc::new(checks),
            switched_off: BTreeSet::new(),
            leaderless: BTreeSet::new(),
            fake_leaders: BTreeMap::new(),
            limits_vary: false,
            kit: world.add_node(if call_log.transactions.is_some() && !is_scenario {
                TEST_NODE
            } else {
                CONFIG_NODE
            }),
            fakes,
            call_log,
            step_stalls,
            lines_in_flight,
            history: History::new(context),
            clients: Cell::default(),
            controllers: Cell::default(),
            random: RefCell::new(world.stream(Purpose::Faults, 3)),
            world,
        };
        store.start_node(store.kit, store.fakes.store());
        setup.groups.iter().for_each(|&group| store.switch_on(group));
        store
    }

    /// The servers of a group that runs the student's code. Tests use this to inject faults into them.
    pub fn group(&self, group: GroupId) -> RefMut<'_, Cluster> {
        self.clusters[&group].borrow_mut()
    }

    /// The latest configuration in the configuration log, as observed by the harness rather than reported by a
    /// controller.
    pub fn listed(&self) -> Option<Config> {
        self.call_log.migrations().newest()
    }

    /// The random stream for a test's choices.
    pub fn random(&self) -> RefMut<'_, Stream> {
        self.random.borrow_mut()
    }

    /// The seed of the run.
    pub fn seed(&self) -> u64 {
        self.world.seed()
    }

    /// The virtual time.
    pub fn now(&self) -> Duration {
        self.world.now()
    }

    /// Sleeps for this many virtual milliseconds.
    pub fn sleep_ms(&self, milliseconds: u64) {
        thread::sleep(Duration::from_millis(milliseconds));
    }

    /// Fails the run if `condition` is false: see [`Context::expect`].
    pub fn expect(&self, rule: Rule, expected: impl Display, condition: bool, seen: impl Display) {
        let checked = self.call_log.context.check(rule, expected, condition, seen);
        checked.unwrap_or_else(|violation| self.call_log.fail(violation, None));
    }

    /// Names the nodes that a check of `rule` is about, and returns `rule`. Its report then shows their code and threads.
    pub fn about(&self, rule: Rule, nodes: impl IntoIterator<Item = NodeId>) -> Rule {
        self.call_log.context.involve(rule, nodes);
        rule
    }

    /// Records a duration as a metric: see [`Context::measure`].
    pub fn measure(&mut self, name: &str, time: Duration) {
        self.call_log.context.measure(name, time.as_secs_f64());
    }

    /// Checks that no server repeatedly takes snapshots while its log is short, or ones that free little of it.
    pub fn check_snapshots_needed(&self) {
        self.checks.values().for_each(|checks| checks.check_snapshots_needed());
    }

    /// True if the servers take snapshots.
    fn has_limits(&self) -> bool {
        self.checks.values().any(|checks| checks.limit().is_some())
    }

    fn conclude(mut self) {
        self.heal();
        self.read_and_judge();
    }

    fn check_history(&self) {
        if self.call_log.transactions.is_some() {
            return self.call_log.check_transactions();
        }
        let illegal = self.history.borrow().judge();
        if let Some((violation, key)) = illegal {
            self.call_log.fail(violation, Some(shard_types::shard_of(&key)));
        }
    }

    fn read_and_judge(&self) {
        if self.call_log.transactions.is_some() {
            // An append returns only once no lock remains on its key. Reading the key earlier would prove less,
            // because a transaction in doubt could still commit.
            self.run_on_all_keys(KvInput::Append(()));
        }
        self.run_on_all_keys(KvInput::Get);
        self.check_history();
        for (group, checks) in self.checks.iter() {
            if !self.limits_vary && !self.switched_off.contains(group) && checks.has_long_log() {
                checks.check_log_sizes();
            }
            checks.finish(&self.group(*group));
        }
    }

    /// The arguments to `make` for clients and controllers.
    fn addresses(&self) -> (Vec<Peer>, Directory) {
        let mut groups: Directory = self.nodes.iter().map(|(&group, nodes)| (group, nodes.peers())).collect();
        // Lab 3 never tests a client with a single server.
        let store = groups.remove(&LIST).unwrap_or_else(|| vec![Peer::simulated(self.kit); SERVERS]);
        (store, groups)
    }

    /// Starts a node that does not run any student code yet.
    fn start_node(&self, node: NodeId, handlers: Handlers) {
        self.world.start(node, ANSWER_WITHIN, move || handlers).expect("it starts immediately");
    }
}

/// Dispatches each event to the relevant group's monitor, and also to the call log unless the event is internal to a
/// group.
struct Dispatcher {
    monitors: Vec<Rc<Monitor>>,
    /// The group of each monitor.
    groups: Vec<GroupId>,
    step_commits: StepCommits,
    call_log: Rc<CallLog>,
    step_stalls: Rc<StepStalls>,
    lines_in_flight: Rc<LinesInFlight>,
}

impl Observer for Dispatcher {
    fn observe(&self, event: &Event<'_>) {
        let ends = match *event.what {
            What::Sent(message) | What::Delivered(message) => [message.from.node, message.to],
            What::Unanswered { from, to, .. } => [from.node, to],
            What::Saved { node, .. } => [node, node],
            What::NodeStarted { node, .. } | What::NodeCrashed { node, .. } => [node, NodeId::TESTER],
            What::Network { .. } => {
                return self.monitors.iter().for_each(|monitor| monitor.note_network());
            }
            _ => return,
        };
        let monitor_of = |node| {
            self.monitors
                .iter()
                .zip(&self.groups)
                .find(|(monitor, _)| monitor.nodes().server_on(node).is_some())
        };
        match ends.map(monitor_of) {
            [Some((monitor, _)), Some(_)] => return monitor.observe(event),
            [Some((monitor, &group)), None] | [None, Some((monitor, &group))] => {
                monitor.observe(event);
                self.step_commits.observe(group, monitor, event);
            }
            // Clients and controllers belong to all groups.
            _ if matches!(event.what, What::NodeStarted { .. }) => {
                self.monitors.iter().for_each(|monitor| monitor.observe(event))
            }
            _ => {}
        }
        self.call_log.observe(event);
        self.step_stalls.observe(event);
        self.lines_in_flight.observe(event);
    }
}
