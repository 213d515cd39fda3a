//! Runs the nemesis against a service, whose liveness check needs a client.

use harness_core::nemesis::{self, Storm};
use harness_core::{FaultControl, SystemUnderTest};
use raft_types::ServerId;

use super::KvCluster;

impl KvCluster {
    /// Runs a storm, and then ends all faults. See [`nemesis::run`] for the result.
    pub(crate) fn run_nemesis(&mut self, storm: Storm) -> Vec<ServerId> {
        self.servers.track_recoveries();
        let recovered = nemesis::run(&mut Target(self), storm);
        self.heal();
        recovered
    }
}

/// The servers of a [`KvCluster`], with the service's liveness check.
struct Target<'a>(&'a mut KvCluster);

impl SystemUnderTest for Target<'_> {
    fn has_liveness_check(&self) -> bool {
        true
    }

    /// A bare majority must serve a new client. The other servers are isolated rather than crashed, so that later
    /// reads still reveal any damage to their state.
    fn check_liveness(&mut self) {
        let kv = &mut *self.0;
        kv.heal();
        let majority = Vec::from_iter(kv.servers.isolate_all_but_majority(None).voters());
        let client = kv.new_client();
        kv.connect_client(client, &majority);
        // The get comes first, because a write would commit the entries that a read may be stuck behind.
        kv.get(client, "majority");
        kv.append(client, "majority");
        kv.heal();
    }

    fn control(&mut self) -> &mut FaultControl {
        self.0.servers.control()
    }

    fn boot(&mut self, server: ServerId) {
        self.0.servers.boot(server);
    }

    fn forget(&mut self, server: ServerId) {
        self.0.servers.forget(server);
    }

    fn leader(&self) -> Option<ServerId> {
        SystemUnderTest::leader(&self.0.servers)
    }

    fn recovered(&self) -> Vec<ServerId> {
        self.0.servers.recovered()
    }

    fn has_custom_messages(&self) -> bool {
        self.0.servers.has_custom_messages()
    }

    fn set_snapshot_limit(&mut self, server: ServerId, limit: Option<usize>) {
        self.0.servers.set_snapshot_limit(server, limit);
    }
}
