//! The follower's side of log replication (5.3).

use super::{Role, State};
use crate::{AppendEntriesArgs, AppendEntriesReply};

#[labrpc::traced]
impl State {
    /// Handles AppendEntries as its receiver (Figure 2).
    pub(super) fn append_entries(&mut self, args: &AppendEntriesArgs) -> AppendEntriesReply {
        self.observe_term(args.term);
        let term = self.persistent.current_term;
        if args.term < term {
            return AppendEntriesReply { term, success: false, conflict: None };
        }
        self.follow();
        // If the logs match here, they match at every earlier index (5.3, consistency check).
        if !self.persistent.matches(args.prev_log_index, args.prev_log_term) {
            let conflict = Some(self.persistent.conflict_at(args.prev_log_index));
            return AppendEntriesReply { term, success: false, conflict };
        }
        self.store(args);
        // The log is known to match the leader's only up to here; later entries may be another leader's. With Figure
        // 2's rule alone, a delayed message could lower the commit index.
        let last_new = args.prev_log_index + args.entries.len();
        self.commit_index = self.commit_index.max(args.leader_commit.min(last_new));
        AppendEntriesReply { term, success: true, conflict: None }
    }

    /// Stores the missing entries. The log is truncated only at a conflict: messages can arrive out of order, and a
    /// newer one may already have added more entries.
    fn store(&mut self, args: &AppendEntriesArgs) {
        let Some(first) = self.persistent.first_new(args.prev_log_index, &args.entries) else { return };
        let index = args.prev_log_index + 1 + first;
        assert!(self.role != Role::Leader, "Leader Append-Only: a leader keeps all its entries");
        assert!(index > self.commit_index, "Leader Completeness: a leader has all committed entries");
        self.persistent.replace_from(index, &args.entries[first..]);
    }
}
