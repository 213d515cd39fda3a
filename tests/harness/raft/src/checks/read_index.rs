//! A read that bypasses the log sees every preceding write (Raft 8).
//!
//! The harness records which entries services had received when it called `read_index`. The returned index need not
//! cover everything that a majority had stored by then, because a correct leader may not yet know of those replicas.

use harness_core::{Violation, rule};

use super::cluster_state::ClusterState;
use super::raft_event::RaftEvent;

/// Checks the result of `read_index`.
#[inline(always)]
pub(super) fn on_event(seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
    let &RaftEvent::ReadIndex { of, received, index } = seen else { return Ok(()) };
    let server = of.server;
    if index < received {
        return Err(Violation::new(
            rule::READ_COVERS_WRITES,
            format!("S{server}'s `read_index` returns at least {received}, or an error"),
            format!(
                "S{server}'s `read_index` returned {index}, but a service had received entry {received} \
                 before the call: the read could miss that command"
            ),
        ));
    }
    if cluster.knows_commits() && index > cluster.commits.last() {
        return Err(Violation::new(
            rule::READ_INDEX_IS_COMMITTED,
            format!("S{server}'s `read_index` returns at most {}, or an error", cluster.commits.last()),
            format!("S{server}'s `read_index` returned {index}, but entry {index} is not committed"),
        ));
    }
    Ok(())
}
