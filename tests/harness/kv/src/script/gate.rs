//! A gate on the apply channel, which lets a script block delivery from Raft to the service.

use std::cell::Cell;
use std::rc::Rc;

use harness_core::limits::SCRIPT_POLL;
use harness_core::node_of;
use labrpc::channel::{self, Receiver};
use labrpc::{World, thread};
use raft_types::ApplyMsg;

/// A gate that lets messages through only while it is open.
#[derive(Clone, Default)]
pub(super) struct Gate {
    is_closed: Rc<Cell<bool>>,
    /// The gate stays closed for messages beyond this index.
    pub(super) limit: Rc<Cell<Option<raft_types::Index>>>,
}

impl Gate {
    pub(super) fn close(&self) {
        self.is_closed.set(true);
    }

    pub(super) fn open(&self) {
        self.is_closed.set(false);
    }

    /// Spawns a thread on S0 that forwards `messages` through the gate, and returns the receiving end.
    pub(super) fn behind(&self, world: &World, messages: Receiver<ApplyMsg>) -> Receiver<ApplyMsg> {
        let (passed, received) = channel::bounded(0);
        let gate = self.clone();
        world.spawn_on(node_of(0), "gate", move || {
            for message in messages.iter() {
                while gate.is_closed.get()
                    || gate.limit.get().is_some_and(|limit| harness_raft::index_of(&message) > limit)
                {
                    thread::sleep(SCRIPT_POLL);
                }
                if passed.send(message).is_err() {
                    return;
                }
            }
        });
        received
    }
}
