//! What a scenario needs of the system that it runs: Raft alone, the key-value service, the lock, or the sharded store.

use std::ops::DerefMut;

use harness_core::SystemUnderTest;
use harness_raft::Cluster;
use raft_types::ServerId;

use crate::outcome::Skip;
use crate::scenario::Action;

pub(crate) trait System {
    /// The servers of a group. Before lab 4, there is only one.
    fn cluster(&mut self, group: usize) -> Box<dyn DerefMut<Target = Cluster> + '_>;

    /// Starts a call that only this system has, or performs a fault on a client or a controller.
    fn perform(&mut self, action: &Action<usize>) -> Result<(), Skip>;

    /// Called regularly. Checks the results so far, and repeats the calls that need it.
    fn tick(&mut self);

    /// Checks that the system makes progress, within the graded tests' limits. All faults must have ended.
    fn check_progress(&mut self);

    /// Runs the checks that end a run.
    fn check_at_end(&mut self) {}
}

/// Calls `get_state` on every running server, which also checks and records the results. Returns the leader with the
/// highest term.
pub(crate) fn poll(cluster: &mut Cluster) -> Option<ServerId> {
    let leaders = (0..cluster.len()).filter_map(|server| {
        if cluster.control().is_paused(server) {
            return None;
        }
        let (term, is_leader) = cluster.get_state(server)?;
        is_leader.then_some((term, server))
    });
    leaders.max().map(|(_, server)| server)
}
