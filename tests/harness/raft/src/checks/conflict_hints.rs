//! A conflict hint gives an index from which the leader can continue (end of Raft 5.3).
//!
//! If the follower's log is too short, the index after its last entry is at most `prev_log_index`. If it has a
//! different term at `prev_log_index`, the same bound holds for the first index of that term. The rule does not apply
//! below the follower's snapshot index, where the follower may reply with the index at which its log begins. A
//! rejection due to a stale term implies nothing about the logs.

use harness_core::{Violation, rule};
use raft_types::{ApplyMsg, Index, ServerId};

use super::raft_event::RaftEvent;
use crate::message::{RaftReply, RaftRequest};

/// Checks that the index in a conflict hint is between 1 and `prev_log_index`.
pub(crate) struct HintInRange {
    /// For each server, the highest index that its snapshot can cover, based on the entries its service received, the
    /// snapshots sent to it, and the snapshots it saved.
    covered: Vec<Index>,
}

impl HintInRange {
    pub(crate) fn new(servers: usize) -> HintInRange {
        HintInRange { covered: vec![0; servers] }
    }

    /// Checks an event against the preceding state.
    #[inline(always)]
    pub(crate) fn on_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        match *seen {
            RaftEvent::Applied { by, message } => {
                let (ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. }) = message;
                self.cover(by.server, *index);
            }
            RaftEvent::RequestDelivered { to, request: RaftRequest::Snapshot(args), .. } => {
                self.cover(to.server, args.last_included_index);
            }
            RaftEvent::Saved { by, state, .. } => self.cover(by.server, state.last_included.index),
            RaftEvent::ReplyLeft {
                from,
                request: RaftRequest::Append(args),
                reply: RaftReply::Append(reply),
                ..
            } if !reply.success && reply.term == args.term => {
                let covered = self.covered[from.server];
                let Some(hint) = reply.conflict else { return Ok(()) };
                let (server, previous) = (from.server, args.prev_log_index);
                if previous > covered && !(1..=previous).contains(&hint.index) {
                    return Err(Violation::new(
                        rule::HINT_IN_RANGE,
                        format!(
                            "S{server}, which has no entry {previous} of term {}, returns a conflict hint \
                             between 1 and {previous}",
                            args.prev_log_term
                        ),
                        format!("S{server}'s conflict hint has index {}", hint.index),
                    ));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn cover(&mut self, server: ServerId, index: Index) {
        let covered = &mut self.covered[server];
        *covered = index.max(*covered);
    }
}
