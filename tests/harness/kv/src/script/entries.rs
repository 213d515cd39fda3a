//! Observes the log entries that S0's service proposes.

use std::time::Duration;

use harness_core::rule;
use harness_raft::{Arrived, RaftRequest};
use raft_types::{Entry, Index};

use super::ServiceScript;

/// A leader sends a new entry immediately, or at the latest within a few heartbeats.
pub(super) const LOGGED_WITHIN: Duration = Duration::from_secs(5);

impl ServiceScript {
    /// Waits until S0 sends its peers an entry after index `known`, and returns it with its index. `what` is the kind
    /// of request that S0 received.
    pub fn next_logged(&mut self, what: &str, known: Index) -> (Index, Entry) {
        let is_new = |arrived: &Arrived| last_entry(arrived).is_some_and(|(index, _)| index > known);
        self.raft.next_request(LOGGED_WITHIN, is_new).as_ref().and_then(last_entry).unwrap_or_else(|| {
            self.raft.fail(
                rule::OPERATION_IS_LOGGED,
                format_args!("S0 passes the {what} to Raft's `start`, and AppendEntries replicates it"),
                format_args!(
                    "S0 was elected and received a {what}, but sent its peers no entry after index {known} \
                     within {} s",
                    LOGGED_WITHIN.as_secs()
                ),
            )
        })
    }
}

/// The last entry in a request, with its index.
fn last_entry(arrived: &Arrived) -> Option<(Index, Entry)> {
    let RaftRequest::Append(args) = &arrived.request else { return None };
    args.entries.last().map(|entry| (args.prev_log_index + args.entries.len(), entry.clone()))
}
