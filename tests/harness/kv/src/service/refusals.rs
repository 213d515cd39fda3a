//! Counts the writes that a stable leader rejects. Each rejection sends the client on a futile search for another
//! leader.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};
use std::time::Duration;

use harness_core::limits::REFUSALS_MAX;
use harness_core::{Violation, rule};
use harness_raft::Monitor;
use labrpc::{Event, Leg, Message, Observer, What};
use raft_types::ServerId;

use super::{STABLE_FOR, Service};

/// The rejections in one cluster.
pub(super) struct Refusals {
    /// Weak, because the monitor owns this observer.
    monitor: Weak<Monitor>,
    service: Service,
    /// The call IDs of write requests, in ascending order.
    writes: RefCell<Vec<u64>>,
    count: Cell<u64>,
}

impl Refusals {
    pub(super) fn new(monitor: &Rc<Monitor>, service: Service) -> Refusals {
        Refusals { monitor: Rc::downgrade(monitor), service, writes: RefCell::default(), count: Cell::new(0) }
    }

    fn refused(&self, message: &Message<'_>, at: Duration) {
        let monitor = self.monitor.upgrade().expect("the monitor forwarded this event");
        let Some((leader, since)) = monitor.stable_leader() else { return };
        if monitor.nodes().of(leader) == message.from.node && at - since >= STABLE_FOR {
            self.count.set(self.count.get() + 1);
            if self.count.get() > REFUSALS_MAX {
                monitor.context().end_run(too_many(leader));
            }
        }
    }
}

impl Observer for Refusals {
    fn observe(&self, event: &Event<'_>) {
        let What::Sent(message @ Message { body: Some(body), call, .. }) = *event.what else { return };
        let body = (*body).as_any();
        match message.leg {
            Leg::Request if (self.service.is_write)(body) => self.writes.borrow_mut().push(*call),
            Leg::Reply
                if (self.service.is_refusal)(body) && self.writes.borrow().binary_search(call).is_ok() =>
            {
                self.refused(message, event.at);
            }
            _ => {}
        }
    }
}

#[cold]
fn too_many(leader: ServerId) -> Violation {
    Violation::new(
        rule::LEADER_ANSWERS,
        format!("S{leader}, the leader, executes the write and replies Ok"),
        format!(
            "S{leader} rejected a write with WrongLeader although it was leader and there were no faults. \
             This has happened {} times.",
            REFUSALS_MAX + 1
        ),
    )
}
