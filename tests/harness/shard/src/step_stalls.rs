//! Stalls the handlers that a migration step overtakes.
//!
//! A handler that reads the state machine outside the log's order goes wrong only if a whole migration fits between
//! two of its steps. Random stalls rarely hit that moment.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use labrpc::{Event, Leg, Observer, Purpose, Request, Stream, What, World};
use shard_types::{DeleteArgs, ExecuteArgs, FreezeArgs};

/// The fraction of steps that trigger a stall.
const SHARE: f64 = 0.5;

/// Stalls a server's running operations when a Freeze arrives, and its running Freezes when a Delete arrives.
pub(super) struct StepStalls {
    world: World,
    random: RefCell<Stream>,
    /// How long a handler stalls; `None` while these stalls are disabled.
    pub(super) span: Cell<Option<Duration>>,
}

impl StepStalls {
    pub(super) fn new(world: &World) -> StepStalls {
        let random = RefCell::new(world.stream(Purpose::Faults, 4));
        StepStalls { world: world.clone(), random, span: Cell::default() }
    }
}

impl Observer for StepStalls {
    fn observe(&self, event: &Event<'_>) {
        let (Some(span), What::Delivered(message)) = (self.span.get(), event.what) else { return };
        let overtaken = match (message.leg, message.kind) {
            (Leg::Request, FreezeArgs::KIND) => ExecuteArgs::KIND,
            (Leg::Request, DeleteArgs::KIND) => FreezeArgs::KIND,
            _ => return,
        };
        if self.random.borrow_mut().chance(SHARE) {
            self.world.stall_handlers(message.to, overtaken, span);
        }
    }
}
