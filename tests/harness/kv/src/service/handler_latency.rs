//! Checks that a stable leader replies promptly to every single request.
//!
//! A mean hides the rare request that is forgotten until its handler times out. The time is measured on the server, so
//! a client's search for the leader does not count.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};
use std::time::Duration;

use harness_core::limits::HANDLER_WITHIN;
use harness_core::{Details, Violation, rule};
use harness_raft::Monitor;
use labrpc::{Event, Leg, Message, Observer, What};
use raft_types::{SavedState, ServerId, Term};

use super::STABLE_FOR;

/// Times the handlers of one cluster.
pub(super) struct HandlerLatency {
    /// Weak, because the monitor owns this observer.
    monitor: Weak<Monitor>,
    /// The requests that are being timed.
    pending: RefCell<Vec<Timed>>,
    /// The highest term that any server has saved.
    term: Cell<Term>,
    /// The term in which handlers are timed even if the leader is not known to be stable.
    watched: Cell<Option<Term>>,
}

struct Timed {
    server: ServerId,
    delivery: u64,
    /// When the request arrived, in virtual time and in the server's running time.
    arrived: Duration,
    running: Duration,
}

impl HandlerLatency {
    pub(super) fn new(monitor: &Rc<Monitor>) -> HandlerLatency {
        let monitor = Rc::downgrade(monitor);
        HandlerLatency { monitor, pending: RefCell::default(), term: Cell::new(0), watched: Cell::new(None) }
    }

    pub(super) fn watch(&self, is_on: bool) {
        self.watched.set(is_on.then_some(self.term.get()));
    }

    /// True if nothing has kept `server` from replying to a request that arrived at this time.
    fn is_undisturbed(&self, monitor: &Monitor, server: ServerId, arrived: Duration) -> bool {
        self.watched.get() == Some(self.term.get())
            || monitor
                .stable_leader()
                .is_some_and(|(leader, since)| leader == server && since + STABLE_FOR <= arrived)
    }

    fn delivered(&self, monitor: &Monitor, request: &Message<'_>, arrived: Duration) {
        let nodes = monitor.nodes();
        if let (None, Some(server)) = (nodes.server_on(request.from.node), nodes.server_on(request.to))
            && self.is_undisturbed(monitor, server, arrived)
        {
            let running = monitor.context().world().running_time(request.to);
            self.pending.borrow_mut().push(Timed { server, delivery: request.delivery, arrived, running });
        }
    }

    fn replied(&self, monitor: &Monitor, reply: &Message<'_>) {
        let place = self.pending.borrow().iter().position(|timed| timed.delivery == reply.delivery);
        let Some(place) = place else { return };
        let Timed { server, arrived, running, .. } = self.pending.borrow_mut().swap_remove(place);
        let took = monitor.context().world().running_time(reply.from.node) - running;
        if took > HANDLER_WITHIN && self.is_undisturbed(monitor, server, arrived) {
            monitor.context().report(too_slow(
                server,
                reply.kind,
                arrived,
                monitor.context().world().now(),
                took,
            ));
        }
    }
}

impl Observer for HandlerLatency {
    fn observe(&self, event: &Event<'_>) {
        let monitor = || self.monitor.upgrade().expect("the monitor forwarded this event");
        match event.what {
            What::Delivered(message) if message.leg == Leg::Request => {
                self.delivered(&monitor(), message, event.at)
            }
            What::Sent(message) if message.leg == Leg::Reply => self.replied(&monitor(), message),
            What::Saved { body, .. } => {
                if let Some(state) = body.as_any().downcast_ref::<SavedState>() {
                    self.term.set(self.term.get().max(state.current_term));
                }
            }
            What::NodeCrashed { .. } => self.pending.borrow_mut().retain(|timed| {
                let monitor = monitor();
                monitor.context().world().is_up(monitor.nodes().of(timed.server))
            }),
            _ => {}
        }
    }
}

#[cold]
fn too_slow(
    server: ServerId,
    kind: &str,
    arrived: Duration,
    now: Duration,
    unstalled: Duration,
) -> Violation {
    let took = now - arrived;
    let stalls = match took.saturating_sub(unstalled).as_millis() {
        0 => String::new(),
        stalled => format!(" The {stalled} ms in which a thread of S{server} was stalled do not count."),
    };
    Violation::new(
        rule::EACH_REQUEST_ANSWERED_SOON,
        format!("S{server} replies to each request within {} ms", HANDLER_WITHIN.as_millis()),
        format!(
            "one request was slow under a stable leader: S{server} took {} ms to reply.\n\
             The {kind} request arrived at t={:.3}s, and no message was lost.{stalls}",
            took.as_millis(),
            arrived.as_secs_f64()
        ),
    )
    .with(Details { by: Some(server), ..Details::default() })
}
