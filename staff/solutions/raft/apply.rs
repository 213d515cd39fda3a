//! How committed commands and received snapshots reach the service (Figure 2, "Rules for Servers").
//!
//! A single thread does this, so the service receives everything once and in order. It holds no lock while it
//! sends: the service may be slow, or call back.

use std::iter;

use labrpc::sync::Arc;

use super::{Raft, State};
use crate::{ApplyMsg, Configuration, EntryId};

#[labrpc::traced]
impl Raft {
    /// Delivers committed entries to the service. Runs for the lifetime of the server.
    pub(super) fn apply_committed(self: Arc<Self>) {
        loop {
            let messages = {
                let mut state = self.state.lock();
                while state.commit_index <= state.last_applied {
                    state.wait(&self.committed);
                }
                state.take_committed()
            };
            for message in messages {
                if self.apply.send(message).is_err() {
                    // The service is gone.
                    return;
                }
            }
        }
    }
}

#[labrpc::traced]
impl State {
    /// Returns the next messages for the service, and advances `last_applied`.
    fn take_committed(&mut self) -> Vec<ApplyMsg> {
        let EntryId { index, term } = self.persistent.last_included;
        if self.last_applied < index {
            // A leader has sent a snapshot, and the entries before it are gone.
            self.last_applied = index;
            return vec![ApplyMsg::Snapshot { index, term, snapshot: Configuration::detach(&self.snapshot) }];
        }
        let first = self.last_applied + 1;
        let count = self.commit_index - self.last_applied;
        self.last_applied = self.commit_index;
        let entries = self.persistent.entries_from(first).iter().take(count);
        iter::zip(first.., entries)
            .map(|(index, entry)| ApplyMsg::Command { index, command: entry.command.clone() })
            .collect()
    }
}
