//! Maps server IDs to simulator nodes, and to their names in reports.

use labrpc::{NodeId, Peer, World};

/// A server's index within its cluster, starting at 0.
pub type ServerId = usize;

/// The node on which a server runs, in a simulation with one cluster.
#[inline]
pub fn node_of(server: ServerId) -> NodeId {
    NodeId(server as u32 + 1)
}

/// The server that runs on the given node, which must not be the tester's.
#[inline]
pub fn server_of(node: NodeId) -> ServerId {
    node.0 as ServerId - 1
}

/// The nodes of one cluster. A simulation may have several clusters, each of which numbers its servers from 0.
#[derive(Clone, Copy, Debug)]
pub struct Nodes {
    /// The first letter of its servers' names.
    pub letter: char,
    /// The total number of servers in the preceding clusters.
    pub offset: usize,
    /// The number of servers.
    pub servers: usize,
    /// The number of nodes between the tester and the first client.
    pub before_clients: usize,
}

impl Nodes {
    /// The nodes of a simulation's only cluster.
    pub fn only(servers: usize) -> Nodes {
        Nodes { letter: 'S', offset: 0, servers, before_clients: servers }
    }

    /// The suffix that identifies this cluster in a trace line; empty if it is the only cluster.
    pub(crate) fn suffix(self) -> String {
        if self.before_clients == self.servers { String::new() } else { format!(" (group {})", self.letter) }
    }

    /// Adds the nodes to the simulation, which must contain exactly the nodes that precede them.
    pub fn add_to(self, world: &World) {
        for server in 0..self.servers {
            let node = world.add_node(&format!("{}{server}", self.letter));
            assert_eq!(node, self.of(server), "servers are the first nodes of a simulation");
        }
    }

    /// The node of a server or client. Clients are numbered after the servers.
    #[inline]
    pub fn of(self, number: usize) -> NodeId {
        match number.checked_sub(self.servers) {
            None => node_of(self.offset + number),
            Some(client) => node_of(self.before_clients + client),
        }
    }

    /// The nodes of all servers.
    pub fn all(self) -> impl Iterator<Item = NodeId> {
        (self.offset..self.offset + self.servers).map(node_of)
    }

    /// The peer handles used to call the servers.
    pub fn peers(self) -> Vec<Peer> {
        self.all().map(Peer::simulated).collect()
    }

    /// The server on a node, if it belongs to this cluster.
    #[inline]
    pub fn server_on(self, node: NodeId) -> Option<ServerId> {
        (node.0 as usize).checked_sub(self.offset + 1).filter(|server| *server < self.servers)
    }

    /// Rewrites the server names in `text` to match this cluster. Checks and storms assume a single cluster and use
    /// `S0`, `S1` and so on.
    pub fn renamed(self, text: &str) -> String {
        labtrace::renamed(text, self.letter)
    }
}

/// One incarnation of a server, from startup to the next crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Incarnation {
    /// The server.
    pub server: ServerId,
    /// The number of times that the server has started.
    pub number: u32,
}

/// The size of the smallest majority of `servers` servers.
#[inline]
pub fn majority(servers: usize) -> usize {
    servers / 2 + 1
}

/// Formats servers as `S0, S2`, or `no server` if there are none.
pub fn names(servers: &[ServerId]) -> String {
    let names: Vec<String> = servers.iter().map(|server| format!("S{server}")).collect();
    if names.is_empty() { "no server".into() } else { names.join(", ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_cluster_has_its_own_nodes_and_names() {
        let nodes = Nodes { letter: 'Y', offset: 3, servers: 3, before_clients: 10 };
        assert_eq!([0, 2, 3].map(|number| nodes.of(number).0), [4, 6, 11]);
        assert_eq!(
            [0, 3, 4, 6, 7].map(|node| nodes.server_on(NodeId(node))),
            [None, None, Some(0), Some(2), None]
        );
        assert_eq!(nodes.renamed("So S0's vote, [S1, S2], TLS1"), "So Y0's vote, [Y1, Y2], TLS1");
    }
}
