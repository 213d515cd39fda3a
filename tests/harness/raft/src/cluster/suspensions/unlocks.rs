//! Suspends a thread right after it has released a lock.
//!
//! A place is a line that takes a lock. Places are numbered by first use, so that an edit which only moves lines
//! changes no verdict.

use std::cell::RefCell;
use std::panic::Location;
use std::rc::Rc;
use std::time::Duration;

use harness_core::Context;
use harness_core::source_files::{is_above_raft, is_students};
use labrpc::{ThreadInfo, ThreadRole, World};
use raft_types::ServerId;

use crate::server::is_query;

/// The unlocks on one cluster's servers. The default follows none.
#[derive(Default)]
pub(super) struct Unlocks(Rc<RefCell<State>>);

#[derive(Default)]
struct State {
    world: Option<World>,
    has_service: bool,
    places: Vec<&'static Location<'static>>,
    /// The lines outside the code under test.
    ignored: Vec<&'static Location<'static>>,
    target: Option<Target>,
    resumes_at: Option<Duration>,
}

/// The thread to suspend.
pub(super) struct Target {
    /// The number of its place, modulo the number of places.
    pub(super) place: usize,
    pub(super) servers: [ServerId; 2],
    /// The number of unlocks there to let pass first.
    pub(super) skip: u64,
    pub(super) span: Duration,
}

impl Unlocks {
    /// Numbers the places from now on.
    pub(super) fn follow(context: &Context) -> Unlocks {
        let unlocks = Unlocks::default();
        unlocks.0.borrow_mut().world = Some(context.world().clone());
        unlocks.0.borrow_mut().has_service = context.scope() >= harness_core::Scope::Service;
        // The simulator owns the hook, so the hook must not own the simulator.
        let (state, nodes) = (Rc::downgrade(&unlocks.0), context.nodes());
        context.world().stall_after_unlocks(move |node, at| {
            state.upgrade()?.borrow_mut().unlocked(nodes.server_on(node)?, at)
        });
        unlocks
    }

    /// Suspends the next thread that matches `target`.
    pub(super) fn arm(&self, target: Target) {
        let state = &mut *self.0.borrow_mut();
        state.target = target.place.checked_rem(state.places.len()).map(|place| Target { place, ..target });
        state.resumes_at = None;
    }

    pub(super) fn disarm(&self) {
        self.0.borrow_mut().target = None;
    }

    /// When the last thread resumes; `None` if none has been suspended since [`Unlocks::arm`].
    pub(super) fn resumes_at(&self) -> Option<Duration> {
        self.0.borrow().resumes_at
    }
}

impl State {
    /// Returns for how long the running thread is suspended, if at all.
    fn unlocked(&mut self, server: ServerId, at: &'static Location<'static>) -> Option<Duration> {
        let known = self.places.iter().position(|&place| place == at);
        if known.is_none() && !self.ignored.contains(&at) {
            // Lab 2 has tried the lines of Raft, which would crowd out those of a service.
            if !is_students(at.file()) || (self.has_service && !is_above_raft(at.file())) {
                self.ignored.push(at);
            } else if !is_awaited() {
                self.places.push(at);
            }
        }
        let target = self.target.as_mut()?;
        if known != Some(target.place) || !target.servers.contains(&server) || is_awaited() {
            return None;
        }
        if let Some(fewer) = target.skip.checked_sub(1) {
            target.skip = fewer;
            return None;
        }
        let span = self.target.take()?.span;
        self.resumes_at = Some(self.world.as_ref()?.now() + span);
        Some(span)
    }
}

/// True if the test is waiting for the running thread, and so could change nothing while that is suspended.
fn is_awaited() -> bool {
    ThreadInfo::current()
        .filter(|thread| thread.origin.is_none())
        .is_some_and(|thread| matches!(thread.role, ThreadRole::Named(name) if is_query(&name)))
}
