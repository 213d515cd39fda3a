//! Log compaction (7): a snapshot of the service's state replaces the entries that it covers.

use super::{Role, State};
use crate::{Bytes, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, ServerId};

#[labrpc::traced]
impl State {
    /// Replaces the log up to `index` with the service's own snapshot.
    pub(super) fn compact(&mut self, index: Index, snapshot: Bytes) {
        if index <= self.persistent.last_included.index {
            // A newer snapshot has arrived from the leader in the meantime.
            return;
        }
        assert!(index <= self.last_applied, "the service snapshots only what it has received");
        let term = self.persistent.term_at(index).expect("what was applied after the snapshot is in the log");
        let snapshot = self.with_configuration(index, snapshot);
        self.persistent.discard_through(EntryId { index, term });
        self.snapshot = snapshot;
    }

    /// Builds the InstallSnapshot request for a follower that needs compacted entries.
    pub(super) fn install_snapshot_args(&self, me: ServerId) -> InstallSnapshotArgs {
        assert!(self.role == Role::Leader, "only a leader sends snapshots");
        InstallSnapshotArgs {
            term: self.persistent.current_term,
            leader_id: me,
            last_included_index: self.persistent.last_included.index,
            last_included_term: self.persistent.last_included.term,
            snapshot: self.snapshot.clone(),
        }
    }

    /// Handles InstallSnapshot as its receiver (Figure 13).
    pub(super) fn install_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        self.observe_term(args.term);
        let term = self.persistent.current_term;
        if args.term < term {
            return InstallSnapshotReply { term };
        }
        self.follow();
        // An older snapshot is stale: the service gets those entries from the log.
        if args.last_included_index > self.commit_index {
            let last_included = EntryId { index: args.last_included_index, term: args.last_included_term };
            self.persistent.discard_through(last_included);
            self.snapshot = args.snapshot;
            self.commit_index = last_included.index;
        }
        InstallSnapshotReply { term }
    }
}
