//! Reads on S0, which must confirm its leadership with the scripted peers.

use harness_core::{Violation, rule};
use raft_types::Index;

use super::Script;
use crate::server::Read;

impl Script {
    /// Calls S0's `read_index` without waiting for the result.
    pub fn begin_read(&self) -> Read {
        self.server.begin_read(self.world(), |_| ())
    }

    /// Waits for a read to complete and returns its index, or `None` if the read must go through the log. Fails the
    /// run if `read_index` does not return.
    pub fn wait_read(&self, read: &Read) -> Option<Index> {
        self.awaited(|| {
            let index = self.server.wait_read(self.world(), read);
            index.map_err(|stuck| Violation { rule: rule::READ_LETS_GO, ..stuck })
        })
    }

    /// Calls S0's `read_index` and returns the index, or `None` if the read must go through the log.
    pub fn read_index(&self) -> Option<Index> {
        self.wait_read(&self.begin_read())
    }
}
