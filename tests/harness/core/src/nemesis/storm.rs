//! The parameters of a fault storm.

use std::time::Duration;

use crate::fault_control::Protocol;

/// The kinds of fault that a storm may inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mix {
    /// Network faults, and slow or paused servers.
    Network,
    /// Also crashes and slow disks.
    Crashes,
    /// Also held replies to clients, and crashes just after sending such a reply.
    Service,
}

/// The parameters of a storm.
#[derive(Clone, Copy, Debug)]
pub struct Storm {
    /// All faults begin within this time.
    pub span: Duration,
    /// The maximum number of faults, excluding those that last for the whole storm.
    pub count: usize,
    /// The kinds of fault.
    pub mix: Mix,
    /// The number of clients. Their nodes must directly follow those of the servers.
    pub clients: usize,
    /// True if a restart can change the log size at which a server takes snapshots.
    pub has_limits: bool,
    /// The two kinds of client request that faults target; the first is targeted more often. Only [`Mix::Service`]
    /// uses them.
    pub requests: [&'static str; 2],
}

impl Storm {
    /// A storm without clients.
    pub fn new(span: Duration, count: usize, mix: Mix) -> Storm {
        Storm { span, count, mix, clients: 0, has_limits: false, requests: [""; 2] }
    }
}

/// A storm's parameters, and the cluster for which it is generated.
#[derive(Clone, Copy, Debug)]
pub(super) struct FaultConfig {
    pub(super) storm: Storm,
    pub(super) servers: usize,
    pub(super) protocol: Protocol,
}
