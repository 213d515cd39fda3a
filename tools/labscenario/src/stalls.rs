//! Stalls a server's thread after it has released a lock.

use std::cell::RefCell;
use std::panic::Location;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use harness_core::Context;
use labraft::ServerId;
use labrpc::NodeId;

use crate::events::{Site, Sites};
use crate::outcome::Outcomes;
use crate::scenario::{Unlock, file_name};

/// The kit's own locks are no use to a student, so the search ignores them.
const KIT_CODE: [&str; 3] = ["labrpc/", "tests/harness/", "labraft/src/persister.rs"];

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
        if self.sites.wanted.for_stalls && !KIT_CODE.iter().any(|code| path_of(at).starts_with(code)) {
            self.sites.note(now, Site::Unlocked(server, file_name(at.file()).into(), at.line()));
        }
        let count_down = |Stall { server: meant, unlock, .. }: &mut Stall| {
            if (*meant, unlock.line) == (server, at.line()) && unlock.file == file_name(at.file()) {
                unlock.ordinal -= 1;
            }
            unlock.ordinal == 0
        };
        let mut longest = None;
        for Stall { step, span, .. } in self.armed.borrow_mut().extract_if(.., count_down) {
            let outcome = &mut self.outcomes.lock()[step];
            outcome.set(Ok(now));
            outcome.source = Some(format!("{}:{}", path_of(at), at.line()));
            longest = longest.max(Some(span));
        }
        longest
    }
}

/// The path from the kit's root. A `#[path]` attribute may have led back there.
fn path_of(at: &Location<'_>) -> String {
    let path = at.file().replace('\\', "/");
    path.rsplit("../../").next().unwrap_or_default().into()
}
