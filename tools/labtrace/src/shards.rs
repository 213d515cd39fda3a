//! What happens to shards, in a run with several groups.

use std::time::Duration;

/// The first time that a step of a move is seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardEvent {
    /// Virtual time.
    pub at: Duration,
    /// The shard.
    pub shard: usize,
    /// The number of the configuration that moves it.
    pub number: u64,
    /// The group, by the letter with which the names of its servers begin.
    pub group: char,
    /// What has happened there.
    pub change: ShardChange,
}

/// What happens to a shard at a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShardChange {
    /// The list gives it to this group.
    Assigned,
    /// The group has answered Freeze.
    Frozen,
    /// The group has answered Install.
    Installed,
    /// The group has answered that it is gone.
    Deleted,
}
