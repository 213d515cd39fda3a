//! Reads on S0, which must confirm its leadership with the scripted peers.

use harness_core::limits::{ANSWER_WITHIN, SCRIPT_POLL};
use harness_core::{Violation, rule};
use labraft::Index;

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
        let end = read.begun + ANSWER_WITHIN;
        if !self.wait_until(end.saturating_sub(self.now()), SCRIPT_POLL, || read.is_over()) {
            let stuck = self.server.read_never_returned(self.world());
            self.end_run(Violation { rule: rule::READ_LETS_GO, ..stuck });
        }
        read.index()
    }

    /// Calls S0's `read_index` and returns the index, or `None` if the read must go through the log.
    pub fn read_index(&self) -> Option<Index> {
        self.wait_read(&self.begin_read())
    }
}
