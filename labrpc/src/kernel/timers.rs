//! Timers, ordered by deadline.
//!
//! Timers due at the same instant fire in the order in which they were set, so the order never depends on the
//! heap's internals.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::units::Nanos;

/// A timer's deadline, its serial number, and the slot of its action.
///
/// All three are packed into one 128-bit integer, because the heap constantly compares and moves these keys.
/// Actions are several times larger, so they are stored separately.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key(u128);

impl Key {
    fn new(due: Nanos, number: u32, slot: u32) -> Key {
        Key(u128::from(due) << 64 | u128::from(number) << 32 | u128::from(slot))
    }

    fn due(self) -> Nanos {
        (self.0 >> 64) as Nanos
    }

    fn slot(self) -> usize {
        self.0 as u32 as usize
    }
}

/// The pending timers of a simulation. Each carries an action of type `A`.
pub(super) struct Timers<A> {
    heap: BinaryHeap<Reverse<Key>>,
    actions: Vec<Option<A>>,
    free: Vec<u32>,
    set: u32,
}

impl<A> Default for Timers<A> {
    fn default() -> Timers<A> {
        Timers { heap: BinaryHeap::new(), actions: Vec::new(), free: Vec::new(), set: 0 }
    }
}

impl<A> Timers<A> {
    /// Sets a timer.
    ///
    /// # Panics
    ///
    /// If a run sets more than 2^32 timers, which takes hours.
    pub(super) fn set(&mut self, due: Nanos, action: A) {
        self.set = self.set.checked_add(1).expect("a run sets fewer than 2^32 timers");
        let slot = self.free.pop().unwrap_or_else(|| {
            self.actions.push(None);
            (self.actions.len() - 1) as u32
        });
        self.actions[slot as usize] = Some(action);
        self.heap.push(Reverse(Key::new(due, self.set, slot)));
    }

    /// Returns the deadline of the next timer, which may be stale.
    #[inline]
    pub(super) fn next_due(&self) -> Option<Nanos> {
        self.heap.peek().map(|Reverse(key)| key.due())
    }

    /// Removes the next timer if it is due at `now`, and returns its action.
    pub(super) fn take_due(&mut self, now: Nanos) -> Option<A> {
        if self.next_due()? > now { None } else { self.pop() }
    }

    /// Drops stale timers from the front of the queue, stopping at the first live one.
    pub(super) fn drop_stale(&mut self, is_stale: impl Fn(&A) -> bool) {
        while let Some(Reverse(key)) = self.heap.peek()
            && self.actions[key.slot()].as_ref().is_some_and(&is_stale)
        {
            self.pop();
        }
    }

    fn pop(&mut self) -> Option<A> {
        let Reverse(key) = self.heap.pop()?;
        self.free.push(key.slot() as u32);
        self.actions[key.slot()].take()
    }
}
