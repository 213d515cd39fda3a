//! The kinds of test, and the world that each of them needs.

use std::collections::BTreeMap;
use std::rc::Rc;

use labrpc::World;

use crate::checks::Scope;
use crate::cluster::Cluster;
use crate::finding::Findings;
use crate::ids::Nodes;
use crate::kept_faults::KeptFaults;
#[cfg(feature = "kv")]
use crate::kv::{KvCluster, MakeService};
#[cfg(feature = "kv")]
use crate::kv_script::{ClientScript, ServiceScript};
use crate::recorder::{self, OpenTrace};
use crate::script::Script;
#[cfg(feature = "shard")]
use crate::shard::{Setup, ShardCluster};
use crate::watch::Watch;

/// The body of a test that has a cluster.
pub type ClusterBody = fn(&mut Cluster);

/// The body of a test that has one server among scripted peers.
pub type ScriptBody = fn(&mut Script);

/// The body of a test that has a service and its clients.
#[cfg(feature = "kv")]
pub type KvBody = fn(&mut KvCluster);

/// The body of a test that has one server of the service, above a Raft whose peers are scripted.
#[cfg(feature = "kv")]
pub type ServiceScriptBody = fn(&mut ServiceScript);

/// The body of a test that has clients among scripted servers of the service.
#[cfg(feature = "kv")]
pub type ClientScriptBody = fn(&mut ClientScript);

/// The body of a test, and the world that it needs.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Play {
    /// A cluster of real servers, which all checks watch.
    Cluster(ClusterBody),
    /// One real server among scripted peers.
    Script(ScriptBody),
    /// One real server of the service, above a Raft whose peers are scripted.
    #[cfg(feature = "kv")]
    ServiceScript {
        make: MakeService,
        body: ServiceScriptBody,
        /// The bytes of log at which it makes a snapshot; `None` for never.
        limit: Option<usize>,
    },
    /// Real clients among scripted servers of the service.
    #[cfg(feature = "kv")]
    ClientScript(ClientScriptBody),
    /// A service on a cluster, and its clients.
    #[cfg(feature = "kv")]
    Service {
        body: KvBody,
        /// The bytes of log at which servers make a snapshot; `None` for never.
        limit: Option<usize>,
    },
    /// A store on several groups, with its clients and controllers.
    #[cfg(feature = "shard")]
    Shards(Setup, fn(&mut ShardCluster)),
}

impl Play {
    /// Sets the world up and runs the body. Returns the run's measures.
    pub(crate) fn perform(
        self,
        world: World,
        servers: usize,
        scope: Scope,
        found: Findings,
        kept_faults: KeptFaults,
        events: OpenTrace,
    ) -> BTreeMap<String, f64> {
        match self {
            Play::Cluster(body) => {
                let watch = watch(&world, servers, scope, found, &events);
                let mut cluster = Cluster::new(world, watch, kept_faults, None, None);
                body(&mut cluster);
                cluster.into_measures()
            }
            #[cfg(feature = "kv")]
            Play::Service { body, limit } => {
                let watch = watch(&world, servers, scope, found, &events);
                let mut service = KvCluster::new(world, watch, kept_faults, limit, events);
                body(&mut service);
                service.finish()
            }
            Play::Script(body) => {
                let mut script = Script::new(world, servers, found, &events, None);
                body(&mut script);
                script.into_measures()
            }
            #[cfg(feature = "kv")]
            Play::ServiceScript { make, body, limit } => {
                let mut script = ServiceScript::new(world, servers, found, &events, make, limit);
                body(&mut script);
                script.raft.into_measures()
            }
            #[cfg(feature = "kv")]
            Play::ClientScript(body) => {
                recorder::record(&world, &events);
                body(&mut ClientScript::new(world, servers, found));
                BTreeMap::new()
            }
            #[cfg(feature = "shard")]
            Play::Shards(setup, body) => {
                let mut store = ShardCluster::new(world, setup, found, &kept_faults, &events);
                body(&mut store);
                store.conclude()
            }
        }
    }

    /// True if it judges a single rule, so that missing code matters only once it is reached.
    pub(crate) fn is_script(self) -> bool {
        match self {
            Play::Script(_) => true,
            #[cfg(feature = "kv")]
            Play::ServiceScript { .. } | Play::ClientScript(_) => true,
            _ => false,
        }
    }

    /// True if a run that passes can help to explain one that fails. A script leaves nothing to chance, and two runs of
    /// several groups first differ in some group that has nothing to do with the failure.
    pub(crate) fn is_comparable(self) -> bool {
        match self {
            #[cfg(feature = "shard")]
            Play::Shards(..) => false,
            _ => !self.is_script(),
        }
    }

    /// True if the harness sees what servers apply.
    pub(crate) fn sees_applied(self) -> bool {
        match self {
            #[cfg(feature = "kv")]
            Play::ServiceScript { .. } => false,
            _ => true,
        }
    }
}

/// Has all checks watch the world.
fn watch(world: &World, servers: usize, scope: Scope, findings: Findings, trace: &OpenTrace) -> Rc<Watch> {
    let watch = Rc::new(Watch::new(world.clone(), Nodes::only(servers), scope, findings));
    recorder::observe(world, trace, watch.clone());
    watch
}
