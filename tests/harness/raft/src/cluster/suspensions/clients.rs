//! What a lab supplies: its operations, and its reconfiguration.

use std::ops::DerefMut;

use labrpc::NodeId;
use raft_types::ServerId;

use crate::cluster::Cluster;

/// The kind of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// It changes nothing.
    Read,
    /// It appends an entry.
    Write,
}

/// A lab's operations on one cluster.
pub trait Clients {
    /// The cluster, which has at least three servers.
    fn cluster(&mut self) -> impl DerefMut<Target = Cluster>;

    /// Starts an operation that is meant for `server`. Returns the client's node, if it has one.
    fn begin(&mut self, access: Access, server: ServerId) -> Option<NodeId>;

    /// True once the latest write has completed.
    fn is_done(&mut self) -> bool;

    /// Waits for all operations, and checks that a new one completes. All faults have ended.
    fn finish(&mut self);

    /// The kinds of request that the clients send. A lab that has some suspends those instead of Raft's.
    fn kinds(&self) -> &'static [&'static str] {
        &[]
    }

    /// The name of the lab's reconfiguration, such as "a shard move", if the stage has one.
    fn reconfiguration(&self) -> Option<&'static str> {
        None
    }

    /// Starts a reconfiguration at `leader`, which is isolated. It may remove `follower`.
    fn begin_reconfiguration(&mut self, _leader: ServerId, _follower: ServerId) {}

    /// Completes a reconfiguration, which may remove `follower`. Returns false if it cannot.
    fn reconfigure(&mut self, _leader: ServerId, _follower: ServerId) -> bool {
        false
    }

    /// Returns to the original configuration after either of the above. Nothing is suspended any more.
    fn restore(&mut self) {}
}
