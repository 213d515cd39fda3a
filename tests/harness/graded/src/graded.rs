//! The entry point for graded tests, with one method for each kind of test.

use std::rc::Rc;
use std::sync::{Arc, OnceLock};

use harness_core::runner::{self, Entry, Scenario, Servers, Style};
use harness_core::{Context, Decoder, Scope, Violation, rule};
#[cfg(feature = "kv")]
use harness_kv::model::{KvWorkload, limit_for, run_service_model};
#[cfg(feature = "kv")]
use harness_kv::{ClientScript, KV_SERVICE, KvCluster, ServiceScript};
use harness_raft::{
    Cluster, MODEL_SERVERS, Monitor, Script, run_membership_races, run_model, run_read_races,
};
#[cfg(feature = "shard")]
use harness_shard::ShardWorkload;
#[cfg(feature = "shard")]
use harness_shard::{Decisions, SHARD_SERVICE, Setup, ShardCluster, TRANSACTION_SERVICE};
use labgrading::{Catalog, Test};
use raft_types::{Configuration, ServerId};

/// The body of a test that runs a cluster.
pub type ClusterBody = fn(&mut Cluster);

/// The body of a test that runs one server against scripted peers.
pub type ScriptBody = fn(&mut Script);

/// The body of a test that runs a service and its clients.
#[cfg(feature = "kv")]
pub type KvBody = fn(&mut KvCluster);

/// The body of a test that runs one service server on top of a Raft with scripted peers.
#[cfg(feature = "kv")]
pub type ServiceScriptBody = fn(&mut ServiceScript);

/// The body of a test that runs real clients against scripted service servers.
#[cfg(feature = "kv")]
pub type ClientScriptBody = fn(&mut ClientScript);

/// Decodes Raft's messages, on which every lab runs.
pub(crate) const DECODER: &Decoder = &harness_raft::DECODER;

/// What depends on the features of the program.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Appended to replay commands outside of `cargo lab`.
    pub replay_suffix: &'static str,
    /// Runs before any student code.
    pub confine: fn(),
}

static SETTINGS: OnceLock<Settings> = OnceLock::new();

/// Supplies the program's settings. Only the first call has an effect.
pub fn configure(settings: Settings) {
    SETTINGS.get_or_init(|| settings);
}

/// A graded test that is about to run. The test's function supplies the servers and the body.
///
/// Each `with_` method runs the body once per seed, in a fresh simulation, and panics if the test fails.
#[derive(Debug)]
pub struct Graded {
    test: Test,
    /// The hashes of the student's files under test, as of when this binary was built.
    source: String,
    /// `None` until it is looked up in the catalogue.
    scope: Option<Scope>,
    missing: Option<Violation>,
    preparation: Option<fn(&Context)>,
}

impl Graded {
    /// Creates a test from its catalogue entry, which the build script encoded with [`Test::to_line`]. Each test runs
    /// in its own process, and parsing the whole catalogue would take as long as running a checkpoint on 20 seeds.
    ///
    /// # Panics
    ///
    /// If `line` is not an encoded test.
    pub fn new(line: &str) -> Graded {
        Graded::of(Test::from_line(line))
    }

    /// Creates a student's own test, with the checks of `stage`.
    #[doc(hidden)]
    #[track_caller]
    pub fn own(id: &str, stage: &str) -> Graded {
        let catalog = catalog();
        let Some(stage) = catalog.stage(&stage.to_lowercase()) else {
            panic!("there is no stage {stage:?}; name the stage that you have reached, such as \"2b\"");
        };
        Graded::of(Test::own(id)).in_scope(stage.scope)
    }

    fn of(test: Test) -> Graded {
        Graded {
            test,
            source: harness_raft::code().source_hash.into(),
            scope: None,
            missing: None,
            preparation: None,
        }
    }

    /// Sets the source hashes of the crates under test, from the bottom up. Defaults to Raft's hash.
    pub fn built_from(self, hashes: &[&str]) -> Graded {
        Graded { source: hashes.join("-"), ..self }
    }

    /// Supplies the catalogue's labs, as the JSON that the build script has generated.
    pub fn in_course(self, labs: &str) -> Graded {
        harness_core::source_files::register_labs(labs);
        self
    }

    /// Sets the scope of the test's stage.
    pub fn in_scope(self, scope: Scope) -> Graded {
        Graded { scope: Some(scope), ..self }
    }

    /// Unless `is_written` is true, reports the stage as not started and asks the student to write `what` in `file`.
    pub fn requiring(self, is_written: bool, file: &str, what: &str) -> Graded {
        let seen = labgrading::Unwritten::new(file, what);
        let missing =
            Violation::new(rule::STAGE_WRITTEN, "the stage has been started", seen).at_line(Some(file));
        Graded { missing: self.missing.or((!is_written).then_some(missing)), ..self }
    }

    /// Calls the test's function.
    #[doc(hidden)]
    pub fn pass_to(self, function: fn(Graded)) {
        runner::call_test(&self.test.clone(), &self.source.clone(), || function(self));
    }

    /// Runs the test in an empty simulation with room for `servers` servers, for labs that start their own servers.
    pub fn with_context(self, servers: usize, body: fn(&Context)) {
        self.run(Servers::Always(servers), Style::Cluster, body);
    }

    /// Runs the test on a cluster of `servers` servers.
    pub fn with_cluster(self, servers: usize, body: ClusterBody) {
        self.run_cluster(Servers::Always(servers), body);
    }

    /// Runs the test on clusters of `least` to 7 servers, depending on the seed.
    pub fn with_any_cluster(self, least: usize, body: ClusterBody) {
        self.run_cluster(Servers::BySeed(least), body);
    }

    /// Runs the test on one real server with `servers - 1` scripted peers.
    pub fn with_script(self, servers: usize, body: ScriptBody) {
        self.run_script(Servers::Always(servers), body);
    }

    /// Runs the test on one real server with up to six scripted peers, or none, depending on the seed.
    pub fn with_any_script(self, body: ScriptBody) {
        self.run_script(Servers::BySeed(1), body);
    }

    /// Runs one real server against a model of its peers, which sends random legal sequences of messages. The stage's
    /// scope determines whether there are crashes and snapshots.
    pub fn with_model(self) {
        self.run(Servers::Always(MODEL_SERVERS), Style::Script, run_model);
    }

    /// Preempts one real server at every point of a read, against a model of its peers.
    pub fn with_read_races(self) {
        self.run(Servers::Always(MODEL_SERVERS), Style::Script, run_read_races);
    }

    /// Like [`Graded::with_read_races`], for membership changes.
    pub fn with_membership_races(self) {
        self.run(Servers::Always(MODEL_SERVERS), Style::Script, run_membership_races);
    }

    /// Runs the test on `servers` servers whose membership can change. At first, only `voters` vote.
    pub fn with_membership(
        self,
        servers: usize,
        voters: impl IntoIterator<Item = ServerId>,
        body: ClusterBody,
    ) {
        let initial = Configuration::new(voters);
        self.run(Servers::Always(servers), Style::Cluster, move |context| {
            run_on(Monitor::install_reconfigurable(context, initial), body);
        });
    }

    /// Like [`Graded::with_membership`], but only S0 is real, and its peers are scripted.
    pub fn with_membership_script(
        self,
        servers: usize,
        voters: impl IntoIterator<Item = ServerId>,
        body: ScriptBody,
    ) {
        let initial = Configuration::new(voters);
        self.run(Servers::Always(servers), Style::Script, move |context| {
            body(&mut Script::reconfigurable(context, initial));
        });
    }

    fn run_script(self, servers: Servers, body: ScriptBody) {
        self.run(servers, Style::Script, move |context| body(&mut Script::new(context, None)));
    }

    fn run_cluster(self, servers: Servers, body: ClusterBody) {
        self.run(servers, Style::Cluster, move |context| run_on(Monitor::install(context), body));
    }

    fn run(self, servers: Servers, style: Style, body: impl Fn(&Context) + Send + Sync + 'static) {
        let Graded { test, source, scope, missing, preparation } = self;
        let scope = scope.unwrap_or_else(|| scope_of(&catalog(), &test));
        let scenario = Scenario { servers, style, scope, decoder: DECODER, missing, body: Arc::new(body) };
        let Settings { replay_suffix, confine } = *SETTINGS.get().expect("`harness::link` has run");
        Entry { test, scenario, source, replay_suffix, confine, preparation }.run();
    }
}

#[cfg(feature = "kv")]
impl Graded {
    /// Runs the test on a service of `servers` servers, which take a snapshot when their logs reach `limit` bytes.
    pub fn with_service(self, servers: usize, limit: Option<usize>, body: KvBody) {
        self.run_service(Servers::Always(servers), limit, body);
    }

    /// Like [`Graded::with_service`], on 2 to 7 servers, depending on the seed.
    pub fn with_any_service(self, limit: Option<usize>, body: KvBody) {
        self.run_service(Servers::BySeed(2), limit, body);
    }

    /// Like [`Graded::with_any_service`], but some seeds have a single server.
    pub fn with_service_of_any_size(self, limit: Option<usize>, body: KvBody) {
        self.run_service(Servers::BySeed(1), limit, body);
    }

    fn run_service(self, servers: Servers, limit: Option<usize>, body: KvBody) {
        // A student may have named a stage of lab 2, whose checks allow no command but the test's own.
        let test = if self.test.is_own { self.in_scope(Scope::Service) } else { self };
        test.run(servers, Style::Cluster, move |context| KvCluster::run(context, limit, body));
    }

    /// Runs the test on one real service server, on top of a Raft with `servers - 1` scripted peers. The server takes
    /// a snapshot when its log reaches `limit` bytes.
    pub fn with_service_script(self, servers: usize, limit: Option<usize>, body: ServiceScriptBody) {
        self.run_with_scripted_clients(servers, move |context| {
            body(&mut ServiceScript::new(context, KV_SERVICE.make, limit));
        });
    }

    fn run_with_scripted_clients(self, servers: usize, body: impl Fn(&Context) + Send + Sync + 'static) {
        let prepared = Graded { preparation: Some(harness_kv::learn_first_number), ..self };
        prepared.run(Servers::Always(servers), Style::ServiceScript, body);
    }

    /// Sends random requests to one real server, moves its state, and compares each reply with a model of the contract.
    pub fn with_service_model(self) {
        self.with_kv_workload(KvWorkload::default);
    }

    /// Like [`Graded::with_service_model`], with swaps.
    pub fn with_swap_model(self) {
        self.with_kv_workload(KvWorkload::with_swaps);
    }

    fn with_kv_workload(self, workload: fn() -> KvWorkload) {
        self.run_with_scripted_clients(3, move |context| {
            let limit = limit_for(context.world().seed());
            run_service_model(&mut ServiceScript::new(context, KV_SERVICE.make, limit), workload());
        });
    }

    /// Runs the test on real clients and `servers` scripted service servers.
    pub fn with_client_script(self, servers: usize, body: ClientScriptBody) {
        self.run(Servers::Always(servers), Style::Script, move |context| {
            body(&mut ClientScript::new(context))
        });
    }
}

#[cfg(feature = "shard")]
impl Graded {
    /// Runs the test on a store sharded across several groups.
    pub fn with_groups(self, setup: Setup, body: fn(&mut ShardCluster)) {
        self.run(Servers::Always(setup.servers()), Style::Groups, move |context| {
            ShardCluster::run(context, setup, body)
        });
    }

    /// Like [`Graded::with_service_script`], but runs the test on one real group server.
    pub fn with_group_script(self, limit: Option<usize>, body: ServiceScriptBody) {
        self.with_replica_script(SHARD_SERVICE.make, limit, body);
    }

    /// Like [`Graded::with_groups`], for clients that also run transactions.
    pub fn with_transactions(self, setup: Setup, decisions: Decisions, body: fn(&mut ShardCluster)) {
        self.run(Servers::Always(setup.servers()), Style::Groups, move |context| {
            ShardCluster::run_transactions(context, setup, decisions, body)
        });
    }

    /// Like [`Graded::with_group_script`], for a server that must also handle the requests of transactions.
    pub fn with_participant_script(self, limit: Option<usize>, body: ServiceScriptBody) {
        self.with_replica_script(TRANSACTION_SERVICE.make, limit, body);
    }

    /// Like [`Graded::with_service_model`], for the servers of two groups, between which shards migrate.
    pub fn with_group_model(self) {
        self.with_shard_workload(SHARD_SERVICE.make, ShardWorkload::default);
    }

    /// Like [`Graded::with_group_model`], with transactions.
    pub fn with_participant_model(self) {
        self.with_shard_workload(TRANSACTION_SERVICE.make, ShardWorkload::with_transactions);
    }

    fn with_shard_workload(self, make: harness_kv::MakeService, workload: fn() -> ShardWorkload) {
        self.run(Servers::Always(3), Style::ServiceScript, move |context| {
            let mut script = replica_script(context, make, limit_for(context.world().seed()));
            run_service_model(&mut script, workload());
        });
    }

    fn with_replica_script(
        self,
        make: harness_kv::MakeService,
        limit: Option<usize>,
        body: ServiceScriptBody,
    ) {
        self.run(Servers::Always(3), Style::ServiceScript, move |context| {
            body(&mut replica_script(context, make, limit));
        });
    }
}

/// A script for a server of lab 4, whose requests appear in reports.
#[cfg(feature = "shard")]
fn replica_script(context: &Context, make: harness_kv::MakeService, limit: Option<usize>) -> ServiceScript {
    let script = ServiceScript::new(context, make, limit);
    context.decode_requests(harness_shard::decoder::decode);
    script
}

/// Runs `body` on a new cluster that `monitor` checks.
fn run_on(monitor: Rc<Monitor>, body: ClusterBody) {
    let mut cluster = Cluster::new(monitor, None, None);
    body(&mut cluster);
    cluster.record_metrics();
}

fn catalog() -> Catalog {
    Catalog::load().expect("the build script has read it, and tests run in the kit")
}

fn scope_of(catalog: &Catalog, test: &Test) -> Scope {
    catalog.stage(test.stage()).expect("the catalogue lists the test's stage").scope
}

/// Runs a script twice on seed 1, as [`Graded::with_script`] does with the first seed that passes. Returns the report
/// if the two runs differ. Used to test the harness itself.
///
/// # Panics
///
/// If `id` is not in the catalogue, or the script fails.
pub fn repeat_report(id: &str, servers: usize, body: ScriptBody) -> Option<String> {
    let catalog = catalog();
    let test = catalog.test(id).expect("the catalogue lists it");
    let scenario = Scenario {
        servers: Servers::Always(servers),
        style: Style::Script,
        scope: scope_of(&catalog, test),
        decoder: DECODER,
        missing: None,
        body: Arc::new(move |context| body(&mut Script::new(context, None))),
    };
    runner::repeat_report(test, &scenario)
}
