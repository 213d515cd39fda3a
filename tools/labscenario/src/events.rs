//! Follows the events of a run: numbers its messages, and triggers the actions that wait for a save.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use harness_core::{node_of, server_of};
use labraft::ServerId;
use labrpc::channel::Sender;
use labrpc::{Event, InFlight, Leg, Message, Moment, NodeId, Observer, What, World};
use parking_lot::Mutex;

use crate::scenario::{Action, MessageId};

/// An event at which a further step could inject a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Site {
    /// This message was sent.
    Sent(MessageId),
    /// This server saved its state.
    Saved(ServerId),
}

/// The sites of a run, with their times. They outlive the run.
pub(crate) type Sites = Arc<Mutex<Vec<(Duration, Site)>>>;

/// An action that waits for a save.
pub(crate) struct Armed {
    /// The index of its step.
    pub(crate) step: usize,
    pub(crate) saver: ServerId,
    pub(crate) action: Action<ServerId>,
}

/// A [`MessageId`] without its ordinal.
type Series<'a> = (ServerId, ServerId, bool, &'a str);

/// The observer of a scenario's run.
pub(crate) struct Events {
    world: World,
    /// The call ID of each message, in the order in which they were sent.
    calls: RefCell<BTreeMap<Series<'static>, Vec<u64>>>,
    armed: RefCell<Vec<Armed>>,
    triggered: Sender<Armed>,
    sites: Sites,
}

impl Events {
    pub(crate) fn new(world: World, triggered: Sender<Armed>, sites: Sites) -> Events {
        Events { world, calls: RefCell::default(), armed: RefCell::default(), triggered, sites }
    }

    /// The call ID of a message; `None` if it has not been sent.
    pub(crate) fn call_of(&self, message: &MessageId) -> Option<u64> {
        let calls: &BTreeMap<Series<'_>, _> = &self.calls.borrow();
        let series = calls.get(&(message.from, message.to, message.is_reply, &*message.kind))?;
        series.get(message.ordinal.checked_sub(1)?).copied()
    }

    /// Sends `armed` to the `triggered` channel at its server's next save.
    pub(crate) fn arm(&self, armed: Armed) {
        self.armed.borrow_mut().push(armed);
    }

    fn sent(&self, message: &Message<'_>) -> Site {
        let (from, to) = (server_of(message.from.node), server_of(message.to));
        let is_reply = message.leg == Leg::Reply;
        let mut calls = self.calls.borrow_mut();
        let series = calls.entry((from, to, is_reply, message.kind)).or_default();
        series.push(message.call);
        Site::Sent(MessageId { from, to, kind: message.kind.into(), is_reply, ordinal: series.len() })
    }

    fn saved(&self, server: ServerId) -> Site {
        for armed in self.armed.borrow_mut().extract_if(.., |armed| armed.saver == server) {
            // By the time the tester runs, the server would have acted on its save.
            if [Action::Crash(server), Action::Restart(server)].contains(&armed.action) {
                self.world.crash_at(node_of(server), Moment::AfterSave, 1, InFlight::Delivered);
            }
            // An observer must not use a channel itself, because that is a scheduling point.
            let triggered = self.triggered.clone();
            self.world.spawn_on(NodeId::TESTER, "trigger", move || _ = triggered.send(armed));
        }
        Site::Saved(server)
    }
}

impl Observer for Events {
    fn observe(&self, event: &Event<'_>) {
        let site = match event.what {
            What::Sent(message) => self.sent(message),
            What::Saved { node, .. } => self.saved(server_of(*node)),
            _ => return,
        };
        self.sites.lock().push((event.at, site));
    }
}
