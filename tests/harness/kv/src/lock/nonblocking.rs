//! The time limit on the lock's methods that must not block: `make` and `is_held`.

use std::cell::RefCell;
use std::time::Duration;

use harness_core::rule::Rule;
use labrpc::{NodeId, World};

use super::history::LockHistory;

/// The limit, which excludes pauses and stalls. A correct method takes microseconds.
const RETURNS_WITHIN: Duration = Duration::from_millis(250);

/// Times one client's calls.
pub(super) struct NonBlockingCalls {
    world: World,
    history: LockHistory,
    program: usize,
    node: NodeId,
    /// The calls in progress, oldest first.
    pending: RefCell<Vec<Call>>,
}

#[derive(Clone, Copy, PartialEq)]
struct Call {
    method: &'static str,
    rule: Rule,
    /// The node's running time when the call began.
    begun: Duration,
}

impl NonBlockingCalls {
    pub(super) fn new(world: World, history: LockHistory, program: usize, node: NodeId) -> NonBlockingCalls {
        NonBlockingCalls { world, history, program, node, pending: RefCell::default() }
    }

    /// Runs `body`, which calls `method`. It violates `rule` if it blocks.
    pub(super) fn time<T>(&self, method: &'static str, rule: Rule, body: impl FnOnce() -> T) -> T {
        let call = Call { method, rule, begun: self.world.running_time(self.node) };
        self.pending.borrow_mut().push(call);
        let result = body();
        self.check();
        let mut pending = self.pending.borrow_mut();
        if let Some(place) = pending.iter().position(|other| *other == call) {
            pending.remove(place);
        }
        result
    }

    /// Forgets the calls of a client that has crashed.
    pub(super) fn clear(&self) {
        self.pending.take();
    }

    /// Fails the run if a call in progress has exceeded the limit.
    pub(super) fn check(&self) {
        let Some(Call { method, rule, begun }) = self.pending.borrow().first().copied() else { return };
        let taken = self.world.running_time(self.node) - begun;
        if taken <= RETURNS_WITHIN || !self.world.is_up(self.node) {
            return;
        }
        let program = self.program;
        self.history.involve(rule, program);
        self.history.fail(
            rule,
            format!("C{program}'s `{method}` returns within {} ms", RETURNS_WITHIN.as_millis()),
            format!(
                "C{program}'s `{method}` blocks\nThe call has taken {} ms. It must not wait for the store, or for \
                 a mutex that another thread holds during a store operation.",
                taken.as_millis()
            ),
        );
    }
}
