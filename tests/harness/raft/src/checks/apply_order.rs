//! Every service receives the same commands, exactly once and in order (Raft 5.3, 5.4.3, 7).
//!
//! A message is checked only when the service receives it, because several threads may be waiting to send.
//! After a restart, the stream resumes after the saved snapshot.

use harness_core::{Incarnation, Violation, rule};
use raft_types::{ApplyMsg, Bytes, Command, Configuration, Index};

use super::cluster_state::ClusterState;
use super::dense_maps::{PerIncarnation, Recent};
use super::raft_event::RaftEvent;

#[derive(Default)]
pub(super) struct ApplyOrder {
    /// The last index that each incarnation's service has received.
    last: PerIncarnation<Index>,
    /// The command at each index, as received by the first service to apply it.
    first_seen: Recent<Index, Command>,
}

impl ApplyOrder {
    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(super) fn on_event(&mut self, seen: &RaftEvent<'_>, cluster: &ClusterState) -> Result<(), Violation> {
        match *seen {
            RaftEvent::Booted { incarnation } => {
                *self.last.of(incarnation) = cluster.disks[incarnation.server].state.last_included.index;
                Ok(())
            }
            RaftEvent::Applied { by, message: ApplyMsg::Command { index, command } } => {
                self.command(by, *index, command)
            }
            RaftEvent::Applied { by, message: ApplyMsg::Snapshot { index, snapshot, .. } } => {
                self.snapshot(by, *index, snapshot, cluster)
            }
            _ => Ok(()),
        }
    }

    fn command(&mut self, by: Incarnation, index: Index, command: &Command) -> Result<(), Violation> {
        let last = self.last.of(by);
        if index != *last + 1 {
            return Err(Violation::new(
                rule::APPLIED_IN_ORDER,
                format!("S{}'s service receives entry {} next", by.server, *last + 1),
                format!("S{} applied entry {index} after entry {last}", by.server),
            ));
        }
        *last = index;
        let first = self.first_seen.get_or_insert_with(index, || command.clone());
        if first != command {
            return Err(Violation::new(
                rule::STATE_MACHINE_SAFETY,
                format!("every server applies {first:?} at index {index}"),
                format!("S{} applied {command:?} at index {index}", by.server),
            ));
        }
        Ok(())
    }

    fn snapshot(
        &mut self,
        by: Incarnation,
        index: Index,
        snapshot: &Bytes,
        cluster: &ClusterState,
    ) -> Result<(), Violation> {
        let last = self.last.of(by);
        if index < *last {
            return Err(Violation::new(
                rule::SERVICE_NEVER_GOES_BACK,
                format!(
                    "S{}'s service, which already has entry {last}, receives no older snapshot",
                    by.server
                ),
                format!("S{} delivered a snapshot up to entry {index} after entry {last}", by.server),
            ));
        }
        *last = index;
        if cluster.snapshots_at(index).contains(snapshot) || !cluster.knows_snapshots() {
            return Ok(());
        }
        let why = Configuration::attached_to(snapshot).map_or("", |_| ": a configuration is still attached");
        Err(Violation::new(
            rule::SNAPSHOT_OF_SERVICE,
            format!("the snapshot contains the bytes that a service passed to `snapshot` for index {index}"),
            format!(
                "S{} delivered the wrong data ({} bytes) as the snapshot up to entry {index}{why}",
                by.server,
                snapshot.len()
            ),
        ))
    }
}
