//! Measures the longest time for which a cluster has no leader although a majority is healthy.
//!
//! A majority of the voters is healthy if its servers are running and all connected to each other. The cluster has a leader if a
//! server considers itself one, and is connected to a majority that knows of no higher term.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use labraft::Configuration;
use parking_lot::Mutex;

use super::history::History;
use crate::cluster::Cluster;
use crate::node::NodeStatus;

/// The polling interval, which is also the resolution of the result.
const INTERVAL: Duration = Duration::from_millis(50);

/// A period without a leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Gap {
    /// The time from the start of the run to the start of the gap.
    pub(super) start: Duration,
    pub(super) length: Duration,
}

/// Polls the cluster until `running` disconnects, and returns the longest gap. This needs its own thread, because the
/// nemesis does not poll while it waits for a client.
pub(super) fn watch(cluster: &Mutex<Cluster>, record: &History, running: Receiver<()>) -> Gap {
    let (mut longest, mut since) = (Gap::default(), None);
    while running.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let (statuses, cuts, voters) = {
            let mut cluster = cluster.lock();
            cluster.turn();
            (cluster.view.statuses(), cluster.cuts(), cluster.view.voters())
        };
        let now = record.elapsed();
        since = lacks_leader(&statuses, &cuts, voters).then(|| since.unwrap_or(now));
        if let Some(start) = since.filter(|&start| now - start > longest.length) {
            longest = Gap { start, length: now - start };
        }
    }
    longest
}

/// True if a majority is healthy but there is no leader. `cuts` lists each pair with the lower ID first.
fn lacks_leader(statuses: &[Option<NodeStatus>], cuts: &[(usize, usize)], voters: Configuration) -> bool {
    let is_majority = |servers: usize| 2 * servers > voters.len();
    let are_connected = |one: usize, other: usize| !cuts.contains(&(one.min(other), one.max(other)));
    let running = || statuses.iter().enumerate().filter_map(|(server, status)| Some((server, (*status)?)));
    let has_leader = running().filter(|(_, status)| status.leads).any(|(leader, NodeStatus { term, .. })| {
        let follows = |(server, status): &(usize, NodeStatus)| {
            voters.contains(*server) && status.term <= term && are_connected(leader, *server)
        };
        is_majority(running().filter(follows).count())
    });
    let candidates: Vec<usize> =
        running().map(|(server, _)| server).filter(|&server| voters.contains(server)).collect();
    // A cluster is small enough to try every subset of its voters.
    let is_healthy = |subset: u32| {
        let chosen = candidates.iter().enumerate().filter(|(position, _)| subset & (1 << position) != 0);
        let servers: Vec<usize> = chosen.map(|(_, &server)| server).collect();
        is_majority(servers.len())
            && servers.iter().all(|&one| servers.iter().all(|&other| are_connected(one, other)))
    };
    !has_leader && (0..1 << candidates.len()).any(is_healthy)
}

#[cfg(test)]
mod tests {
    use labraft::Term;

    use super::*;

    fn server(term: Term, leads: bool) -> Option<NodeStatus> {
        Some(NodeStatus { term, leads, ..NodeStatus::default() })
    }

    #[test]
    fn a_gap_needs_a_healthy_majority_and_no_leader_that_it_accepts() {
        let (leader, follower, later) = (server(1, true), server(1, false), server(2, false));
        let replaced = Configuration::new([0, 3, 4]);
        assert!(!lacks_leader(&[leader, None, None, follower, None], &[], replaced), "only voters count");
        assert!(
            lacks_leader(&[leader, follower, follower, later, later], &[], replaced),
            "only voters count"
        );
        let lacks_leader =
            |statuses: &[_], cuts: &[_]| lacks_leader(statuses, cuts, Configuration::new(0..3));
        assert!(!lacks_leader(&[leader, follower, None], &[]));
        assert!(!lacks_leader(&[leader, follower, later], &[(0, 2)]));
        assert!(lacks_leader(&[None, follower, follower], &[]), "the leader is down or paused");
        assert!(lacks_leader(&[leader, follower, follower], &[(0, 1), (0, 2)]), "the leader is isolated");
        assert!(lacks_leader(&[leader, later, later], &[]), "the leader is deposed");
        assert!(!lacks_leader(&[None, None, follower], &[]), "no majority is running");
        assert!(!lacks_leader(&[None, follower, follower], &[(1, 2)]), "no majority is connected");
    }
}
