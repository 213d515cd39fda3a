//! Notices when Raft makes no progress, so that a report does not blame the service for it.

use std::cell::Cell;
use std::rc::{Rc, Weak};
use std::time::Duration;

use harness_core::limits::POLL_INTERVAL;
use harness_raft::Monitor;
use labrpc::{Event, Observer};

/// Looks for a stuck follower throughout the run, because an exhausted budget can end that at any moment.
pub(super) struct RaftProgress {
    monitor: Weak<Monitor>,
    next_poll: Cell<Duration>,
}

impl RaftProgress {
    pub(super) fn new(monitor: &Rc<Monitor>) -> RaftProgress {
        RaftProgress { monitor: Rc::downgrade(monitor), next_poll: Cell::default() }
    }
}

impl Observer for RaftProgress {
    fn observe(&self, event: &Event<'_>) {
        if event.at >= self.next_poll.get()
            && let Some(monitor) = self.monitor.upgrade()
        {
            self.next_poll.set(event.at + POLL_INTERVAL);
            monitor.context().note_obstacle(monitor.describe_stuck_follower());
        }
    }
}
