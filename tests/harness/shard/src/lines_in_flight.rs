//! Tracks the writes to the configuration log that are still in the network.
//!
//! A crashed controller's line may arrive after its successor has read the log and found nothing to do. No controller
//! would then finish that change, so a test waits for such lines before it starts the last one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use harness_core::limits::POLL_INTERVAL;
use kv_types::{PutAppendArgs, SwapArgs};
use labrpc::{Event, Leg, NodeId, Observer, Request, What};

use crate::ShardCluster;

/// No fault delays a message for longer. A write that has not arrived by then is lost.
const DELAY_MAX: Duration = Duration::from_secs(4);

/// The sender of each undelivered write, by call ID.
#[derive(Default)]
pub(super) struct LinesInFlight(RefCell<BTreeMap<u64, NodeId>>);

impl Observer for LinesInFlight {
    fn observe(&self, event: &Event<'_>) {
        let (What::Sent(message) | What::Delivered(message)) = event.what else { return };
        if message.leg == Leg::Request && [PutAppendArgs::KIND, SwapArgs::KIND].contains(&message.kind) {
            match event.what {
                What::Sent(_) => self.0.borrow_mut().insert(message.call, message.from.node),
                _ => self.0.borrow_mut().remove(&message.call),
            };
        }
    }
}

impl ShardCluster {
    /// Waits until every line that a crashed controller has sent has been appended or lost.
    pub fn wait_for_orphaned_lines(&self) {
        let senders = &self.lines_in_flight.0;
        let are_all_up = || senders.borrow().values().all(|&node| self.world.is_up(node));
        self.call_log.context.wait_until(DELAY_MAX, POLL_INTERVAL, are_all_up);
        senders.borrow_mut().retain(|_, node| self.world.is_up(*node));
    }
}
