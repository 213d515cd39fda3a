//! Priority scheduling: the ready thread with the highest priority runs.
//!
//! Some seeds use this scheduler; the rest pick threads at random. A random scheduler rarely keeps a thread
//! waiting for long, but some bugs appear only when one thread lags far behind all the others. Priorities make
//! that likely.
//!
//! The design follows PCT (Burckhardt et al., "A randomized scheduler with probabilistic guarantees of
//! finding bugs", ASPLOS 2010). Each thread starts with a random priority. At a few random points, the
//! running thread is demoted below all others.
//!
//! With priorities alone, a polling thread could starve all the others. A thread is therefore also demoted when it
//! yields, when a non-blocking attempt to acquire a lock or receive a message fails, and when it has run for
//! [`TURN_MAX`] while other threads were ready.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use super::threads::{Priority, ThreadId, ThreadTable};
use crate::streams::{Purpose, Stream};
use crate::units::Nanos;

/// A thread that has run for longer than this while others were ready is demoted.
pub(super) const TURN_MAX: Duration = Duration::from_millis(1);

/// The next priority change occurs after 2^(n-1) to 2^n operations, with `n` drawn from this range.
const CHANGE_AFTER_EXPONENT: std::ops::Range<u64> = 7..15;

/// The state of the priority scheduler.
pub(super) struct Priorities {
    random: RefCell<Stream>,
    lowest: Cell<Priority>,
    /// The number of operations after which the next change is due.
    change_at: Cell<u64>,
    /// The most recently picked thread, and when its time slice began.
    turn: Cell<Option<(ThreadId, Nanos)>>,
}

impl Priorities {
    pub(super) fn new(seed: u64) -> Priorities {
        let priorities = Priorities {
            random: RefCell::new(Stream::new(seed, Purpose::Priorities, 0)),
            lowest: Cell::new(0),
            change_at: Cell::new(0),
            turn: Cell::new(None),
        };
        priorities.plan_change(0);
        priorities
    }

    /// Generates a random priority for a new thread.
    pub(super) fn draw(&self) -> Priority {
        (self.random.borrow_mut().next_u64() >> 2) as Priority
    }

    /// Returns the index in `ready` of the thread with the highest priority.
    pub(super) fn pick(&self, ready: &[ThreadId], threads: &ThreadTable, now: Nanos) -> usize {
        let priority = |thread: ThreadId| threads.get(thread).map_or(Priority::MIN, |found| found.priority);
        let places = 0..ready.len();
        let best = places.max_by_key(|&place| (priority(ready[place]), ready[place].serial)).unwrap_or(0);
        let picked = ready[best];
        if self.turn.get().is_none_or(|(thread, _)| thread != picked) {
            self.turn.set(Some((picked, now)));
        }
        best
    }

    /// Demotes a thread below all others.
    pub(super) fn demote(&self, thread: ThreadId, threads: &mut ThreadTable) {
        self.lowest.set(self.lowest.get() - 1);
        if let Some(found) = threads.get_mut(thread) {
            found.priority = self.lowest.get();
        }
    }

    /// Returns true if the running thread must be demoted: either a priority change is due, or its time slice has
    /// expired and other threads are ready.
    pub(super) fn is_due(&self, steps: u64, now: Nanos, others_are_ready: bool) -> bool {
        if steps >= self.change_at.get() {
            self.plan_change(steps);
            return true;
        }
        others_are_ready
            && self.turn.get().is_some_and(|(_, since)| now - since > TURN_MAX.as_nanos() as Nanos)
    }

    fn plan_change(&self, steps: u64) {
        let mut random = self.random.borrow_mut();
        let most = 1 << random.range(CHANGE_AFTER_EXPONENT);
        self.change_at.set(steps + random.range(most / 2..most));
    }
}
