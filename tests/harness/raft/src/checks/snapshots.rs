//! Saved states are consistent with their snapshots (Raft 7). These checks apply from stage 2D onwards.

use harness_core::{Scope, Violation, rule};
use raft_types::{ApplyMsg, Bytes, EntryId, Index, SavedState, ServerId};

use super::cluster_state::ClusterState;
use super::raft_event::RaftEvent;
use crate::entry_id::entry_id;
use crate::message::RaftRequest;

/// The saved snapshot and log together cover every index from 1 to the last, and a snapshot carries the term
/// of the committed entry at its last index.
pub(super) struct SnapshotConsistency;

fn check_save(
    server: ServerId,
    state: &SavedState,
    new_snapshot: Option<&Bytes>,
    cluster: &ClusterState,
) -> Result<(), Violation> {
    let (last, disk) = (state.last_included, &cluster.disks[server]);
    let (index, snapshot) = (last.index, new_snapshot.unwrap_or(&disk.snapshot));
    if cluster.is_index_late(server, state, new_snapshot) {
        return Err(saved_with_old_index(server, index, disk.state.last_included.index));
    }
    let covers_it = (index == 0 && snapshot.is_empty()) || cluster.snapshots_at(index).contains(snapshot);
    let covered = if covers_it { index } else { cluster.covered_by(snapshot) };
    if covered > index && cluster.scope < Scope::Service {
        return Err(saved_with_old_index(server, covered, index));
    }
    if covered < index {
        let has = match covered {
            0 => "no snapshot taken by a service".to_owned(),
            covered => format!("a snapshot that covers entries up to {covered}"),
        };
        return Err(Violation::new(
            rule::NO_HOLE,
            format!(
                "S{server} saves that log and the snapshot up to entry {index} in one `save_with_snapshot`"
            ),
            format!("S{server} saved a log that begins at entry {}, but has {has}", index + 1),
        ));
    }
    check_term(server, "saved", last, cluster)
}

fn saved_with_old_index(server: ServerId, covered: Index, index: Index) -> Violation {
    Violation::new(
        rule::SNAPSHOT_SAVED_WITH_INDEX,
        format!("S{server} saves the snapshot and the index {covered} in one `save_with_snapshot`"),
        format!("S{server} saved the snapshot up to entry {covered} with `last_included` {index}"),
    )
}

/// Checks that a leader sends a snapshot with the correct index. The stub service embeds the index in its snapshots;
/// a service under test may produce identical bytes for two indexes.
fn check_sent(
    server: ServerId,
    index: Index,
    snapshot: &Bytes,
    cluster: &ClusterState,
) -> Result<(), Violation> {
    if cluster.scope == Scope::Service {
        return Ok(());
    }
    match cluster.covered_by(snapshot) {
        made if made == 0 || made == index => Ok(()),
        made => Err(Violation::new(
            rule::SNAPSHOT_INDEX,
            format!("S{server} sends this snapshot with index {made}"),
            format!("S{server} sent the snapshot up to entry {made} with index {index}"),
        )),
    }
}

/// Checks the term of a saved, sent or delivered snapshot that covers the log up to `last`.
fn check_term(server: ServerId, how: &str, last: EntryId, cluster: &ClusterState) -> Result<(), Violation> {
    let EntryId { index, term } = last;
    match cluster.commits.at(index) {
        Some(committed) if committed.term != term => Err(Violation::new(
            rule::SNAPSHOT_TERM,
            format!("the snapshot has term {}, the term of committed entry {index}", committed.term),
            format!("S{server} {how} a snapshot up to entry {index} with term {term}"),
        )),
        _ => Ok(()),
    }
}

impl SnapshotConsistency {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::Saved { by, state, snapshot, .. } => check_save(by.server, state, snapshot, cluster),
            RaftEvent::Applied { by, message: ApplyMsg::Snapshot { index, term, .. } } => {
                // Unlike a saved or sent term, this one never takes part in a comparison of logs.
                check_term(by.server, "delivered", entry_id(*index, *term), cluster)
                    .map_err(|wrong| Violation { rule: rule::DELIVERED_SNAPSHOT_TERM, ..wrong })
            }
            RaftEvent::RequestLeft { from, request: RaftRequest::Snapshot(args), .. } => {
                check_sent(from.server, args.last_included_index, &args.snapshot, cluster)?;
                let last = entry_id(args.last_included_index, args.last_included_term);
                check_term(from.server, "sent", last, cluster)
            }
            RaftEvent::Attached { by, how, last, configuration } => match &cluster.configurations {
                Some(configurations) => {
                    configurations
                        .check_snapshot(by, how, last, configuration, |entry| cluster.commits.holds(entry))
                }
                None => Ok(()),
            },
            _ => Ok(()),
        }
    }
}
