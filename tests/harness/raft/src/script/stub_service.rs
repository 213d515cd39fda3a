//! The stub service on top of S0. It reads the apply channel, and takes a snapshot or sleeps at the script's request.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use crate::handle::RaftHandle;
use labrpc::thread;
use raft_types::{ApplyMsg, Bytes, Index};

use super::messages::index_of;
use crate::monitor::Monitor;

#[derive(Default)]
pub(super) struct Service {
    pub(super) applied: RefCell<Vec<ApplyMsg>>,
    /// The index after which the service takes a snapshot; 0 for none.
    pub(super) snapshot_at: Cell<Index>,
    /// The index at which the service sleeps, and for how long.
    pub(super) slow_at: Cell<(Index, Duration)>,
}

impl Service {
    /// Handles a message from S0.
    pub(super) fn take(&self, raft: &RaftHandle, monitor: &Monitor, message: ApplyMsg) {
        let index = index_of(&message);
        self.applied.borrow_mut().push(message);
        let (slow_at, span) = self.slow_at.get();
        if index == slow_at {
            thread::sleep(span);
        }
        if index == self.snapshot_at.get() {
            let snapshot = snapshot_at(index);
            monitor.snapshotted(None, index, &snapshot);
            raft.snapshot(index, snapshot);
        }
    }
}

fn snapshot_at(index: Index) -> Bytes {
    format!("everything up to {index}").into_bytes().into()
}
