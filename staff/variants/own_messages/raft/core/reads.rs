//! ReadIndex (thesis 6.4). A read waits for a round of heartbeats that starts after it. Reads that arrive while a
//! round is in flight share the next one.

use super::{Core, Role};
use crate::{Index, NoReadIndex, Term};

/// Numbers a server's rounds of heartbeats. It is not sent: the caller knows which request a reply belongs to.
pub(crate) type Round = u64;

/// A read that may be served at `index` once a majority has replied in `round` or later.
pub(crate) struct Read {
    pub(crate) index: Index,
    term: Term,
    round: Round,
}

#[labrpc::traced]
impl Core {
    pub(crate) fn begin_read(&mut self) -> Result<Read, NoReadIndex> {
        let (term, is_leader) = self.state();
        if !is_leader || !self.has_committed_in_term() {
            return Err(NoReadIndex);
        }
        self.awaited_round = self.round + 1;
        self.start_awaited_round();
        Ok(Read { index: self.commit, term, round: self.awaited_round })
    }

    /// Whether a majority has confirmed `read`. Fails if this server is no longer the leader of its term.
    pub(crate) fn may_serve(&self, read: &Read) -> Result<bool, NoReadIndex> {
        if self.state() == (read.term, true) { Ok(self.is_confirmed(read.round)) } else { Err(NoReadIndex) }
    }

    /// Starts the next round early if a read waits for it, and the current one is complete.
    pub(super) fn start_awaited_round(&mut self) {
        if self.awaited_round > self.round && self.is_confirmed(self.round) {
            self.send_heartbeats();
        }
    }

    /// Until this is true, a leader knows neither the commit index nor which configuration will prevail.
    pub(super) fn has_committed_in_term(&self) -> bool {
        self.term_at(self.commit) == Some(self.kept.current_term)
    }

    fn is_confirmed(&self, round: Round) -> bool {
        let Role::Leader(progress) = &self.role else { return false };
        self.is_majority(|voter| voter == self.me || progress[voter].round >= round)
    }
}
