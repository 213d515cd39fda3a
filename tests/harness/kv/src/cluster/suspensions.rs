//! The clients of lab 3 for [`harness_raft::suspend_across_changes`].

use std::ops::DerefMut;

use harness_raft::{Access, Clients, Cluster, re_elections, suspend_across_changes};
use kv_types::{GetArgs, PutAppendArgs};
use labrpc::{NodeId, Request};
use raft_types::ServerId;

use super::{Client, KvCluster, Pending};

const KEY: &str = "re";

struct Pool<'a> {
    kv: &'a mut KvCluster,
    /// Each client with its last operation, the latest one last.
    clients: Vec<(Client, Pending)>,
}

impl Clients for Pool<'_> {
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster> {
        &mut self.kv.servers
    }

    fn begin(&mut self, access: Access, _: ServerId) -> Option<NodeId> {
        let idle = self.clients.iter().rposition(|(_, operation)| operation.is_over());
        let client = idle.map_or_else(|| self.kv.new_client(), |place| self.clients.remove(place).0);
        let operation = match access {
            Access::Read => self.kv.begin_get(client, KEY),
            Access::Write => self.kv.begin_append(client, KEY),
        };
        self.clients.push((client, operation));
        Some(self.kv.node(client))
    }

    fn is_done(&mut self) -> bool {
        self.clients.last().is_some_and(|(_, operation)| operation.is_over())
    }

    fn finish(&mut self) {
        for access in [Access::Write, Access::Read] {
            self.begin(access, 0);
            self.clients
                .iter()
                .filter(|(_, operation)| !operation.is_over())
                .for_each(|(_, operation)| _ = self.kv.wait(operation));
        }
    }

    fn kinds(&self) -> &'static [&'static str] {
        &[GetArgs::KIND, PutAppendArgs::KIND]
    }
}

impl KvCluster {
    /// Re-elects leaders while handlers and messages from their earlier term are pending.
    pub fn re_elections(&mut self) {
        re_elections(&mut self.pool());
    }

    /// Like [`KvCluster::re_elections`], and then suspends requests, replies and threads across depositions, snapshots
    /// and outages.
    pub fn suspensions(&mut self) {
        suspend_across_changes(&mut self.pool());
    }

    fn pool(&mut self) -> Pool<'_> {
        self.heal();
        self.check_results();
        // An explanation is about the part of the test that has just passed.
        self.explain("");
        Pool { kv: self, clients: Vec::new() }
    }
}
