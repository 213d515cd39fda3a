//! The clients of lab 4 for [`harness_raft::re_elections`].

use std::ops::DerefMut;
use std::time::Duration;

use harness_raft::{Access, Clients, Cluster, re_elections};
use labcheck::KvInput;
use labraft::ServerId;
use labrpc::NodeId;
use labshard::GroupId;

use crate::{Client, Job, ShardCluster};

struct Pool<'a> {
    store: &'a ShardCluster,
    /// The owner of shard 0.
    group: GroupId,
    /// Each client with its last operation, the latest one last.
    clients: Vec<(Client, Job<Duration>)>,
}

impl Clients for Pool<'_> {
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster> {
        self.store.group(self.group)
    }

    fn begin(&mut self, access: Access, _: ServerId) -> Option<NodeId> {
        let idle = self.clients.iter().rposition(|(_, operation)| operation.is_over());
        let client = idle.map_or_else(|| self.store.new_client(), |place| self.clients.remove(place).0);
        let input = if access == Access::Read { KvInput::Get } else { KvInput::Append(()) };
        let (node, operation) = (client.node, self.store.begin_operation(&client, "k0", input));
        self.clients.push((client, operation));
        Some(node)
    }

    fn is_done(&mut self) -> bool {
        self.clients.last().is_some_and(|(_, operation)| operation.is_over())
    }

    fn finish(&mut self) {
        for access in [Access::Write, Access::Read] {
            self.begin(access, 0);
            self.clients
                .iter()
                .for_each(|(_, operation)| self.store.wait_until(operation, || operation.is_over()));
        }
    }
}

impl ShardCluster {
    /// Re-elects leaders of one group while handlers and messages from their earlier term are pending. The latest
    /// configuration must be done.
    pub fn re_elections(&mut self) {
        self.heal();
        let group = self.listed().expect("there is a configuration").owners[0];
        re_elections(&mut Pool { store: self, group, clients: Vec::new() });
    }
}
