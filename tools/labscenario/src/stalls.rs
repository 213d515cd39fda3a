//! Stalls a server's thread after it has released a lock.

use std::cell::RefCell;
use std::panic::Location;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use harness_core::Context;
use harness_core::source_files::is_students;
use labrpc::NodeId;
use labrpc::watching::source_line;
use raft_types::ServerId;

use crate::events::{Site, Sites};
use crate::outcome::Outcomes;
use crate::scenario::{Unlock, file_name};

/// A stall that waits for its unlock, whose ordinal counts down.
pub(crate) struct Stall {
    /// The index of its step.
    pub(crate) step: usize,
    pub(crate) server: ServerId,
    pub(crate) unlock: Unlock,
    pub(crate) span: Duration,
}

/// Follows the unlocks of a run.
pub(crate) struct Stalls {
    context: Context,
    armed: RefCell<Vec<Stall>>,
    outcomes: Outcomes,
    sites: Arc<Sites>,
}

impl Stalls {
    pub(crate) fn new(context: &Context, outcomes: Outcomes, sites: Arc<Sites>) -> Rc<Stalls> {
        let stalls = Rc::new(Stalls { context: context.clone(), armed: RefCell::default(), outcomes, sites });
        if stalls.sites.wanted.for_stalls {
            stalls.follow_unlocks();
        }
        stalls
    }

    pub(crate) fn arm(self: &Rc<Self>, stall: Stall) {
        self.armed.borrow_mut().push(stall);
        self.follow_unlocks();
    }

    pub(crate) fn disarm(&self) {
        self.armed.take();
    }

    pub(crate) fn is_armed(&self, server: ServerId) -> bool {
        self.armed.borrow().iter().any(|stall| stall.server == server)
    }

    /// Called only on demand, because the hook slows down every operation.
    fn follow_unlocks(self: &Rc<Self>) {
        let stalls = Rc::downgrade(self);
        self.context.world().stall_after_unlocks(move |node, at| stalls.upgrade()?.unlocked(node, at));
    }

    /// Returns how long the running thread stalls, if at all.
    fn unlocked(&self, node: NodeId, at: &Location<'_>) -> Option<Duration> {
        let (server, now) = (self.context.nodes().server_on(node)?, self.context.world().now());
        let (file, function) = (file_name(at.file()), self.context.world().function_at(at));
        if self.sites.wanted.for_stalls && is_students(at.file()) {
            let site = match function {
                Some(function) => Site::UnlockedIn(server, file.into(), at.line(), function.into()),
                None => Site::Unlocked(server, file.into(), at.line()),
            };
            self.sites.note(now, site);
        }
        let count_down = |Stall { server: meant, unlock, .. }: &mut Stall| {
            let is_here =
                unlock.function.as_deref().map_or(unlock.line == at.line(), |name| Some(name) == function);
            if *meant == server && is_here && unlock.file == file {
                unlock.ordinal -= 1;
            }
            unlock.ordinal == 0
        };
        let mut longest = None;
        for Stall { step, span, .. } in self.armed.borrow_mut().extract_if(.., count_down) {
            let outcome = &mut self.outcomes.lock()[step];
            outcome.set(Ok(now));
            outcome.source = Some(source_line(at));
            longest = longest.max(Some(span));
        }
        longest
    }
}
