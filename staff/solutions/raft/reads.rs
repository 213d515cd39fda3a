//! ReadIndex: serving a read without a log entry (8; section 6.4 of Ongaro's thesis).
//!
//! A leader knows what it has committed, but a newer leader may have committed more. So before a read is served, a
//! majority must confirm that it still followed this leader when the read started. Only replies to messages sent
//! after that point prove it.

use std::time::Duration;

use labrpc::time::Instant;

use super::{Raft, Role, State};
use crate::Index;

/// How long a read waits for a majority.
const CONFIRMED_WITHIN: Duration = Duration::from_millis(300);

#[labrpc::traced]
impl Raft {
    /// Returns the commit index once it is certain that no newer leader had committed more when this call started.
    pub(super) fn confirmed_commit_index(&self) -> Option<Index> {
        let deadline = Instant::now() + CONFIRMED_WITHIN;
        let mut state = self.state.lock();
        let (term, index) = (state.persistent.current_term, state.commit_index);
        // A new leader has every committed entry, but knows the commit index only after it commits an entry from its
        // own term (5.4.2).
        if state.role != Role::Leader || state.persistent.term_at(index) != Some(term) {
            return None;
        }
        let confirming: Vec<u64> = state.sent.iter().map(|sent| sent + 1).collect();
        state.confirming.clone_from(&confirming);
        self.appended.notify_all();
        while !state.is_confirmed(&confirming, self.me) {
            let is_late = state.wait_for(&self.answered, deadline - Instant::now()).timed_out();
            if is_late || state.role != Role::Leader || state.persistent.current_term != term {
                return None;
            }
        }
        Some(index)
    }
}

#[labrpc::traced]
impl State {
    /// True if a majority, including this server, has replied to the messages in `confirming` or to later ones.
    fn is_confirmed(&self, confirming: &[u64], me: usize) -> bool {
        self.is_majority(|server| server == me || self.answered[server] >= confirming[server])
    }
}
