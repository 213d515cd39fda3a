//! What the nodes of 2F and 3E are to one another: the voters that each server has saved, and the holders of a lock.

use serde::{Deserialize, Serialize};

/// The voters of a server, from a moment on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedVoters {
    /// Virtual microseconds.
    pub at_us: u64,
    /// The server's node.
    pub node: usize,
    /// The IDs in the last configuration on its disk, or else in the initial one.
    pub voters: Vec<usize>,
    /// The index and the term of the log entry with that configuration, unless it is the snapshot's or the initial one.
    pub entry: Option<(usize, u64)>,
}

/// A call or a result of a lock's client, or the resource's reply to that client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockEvent {
    /// Virtual microseconds.
    pub at_us: u64,
    /// The client's node.
    pub node: usize,
    /// The node of the resource that the lock protects. A run may have two locks.
    pub resource: usize,
    /// What happened.
    pub step: LockStep,
    /// The fencing token, if the step has one. It is text, because JavaScript would round a number of 64 bits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

/// What can happen to a client of a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LockStep {
    /// It has called `acquire`.
    Waits,
    /// `acquire` has returned.
    Acquired,
    /// `is_held` has returned true, unlike the time before.
    IsHeld,
    /// `is_held` has returned false, unlike the time before.
    IsNotHeld,
    /// It has called `release`.
    Releases,
    /// `release` has returned.
    Released,
    /// The resource has accepted its token.
    Accepted,
    /// The resource has rejected its token.
    Rejected,
}
