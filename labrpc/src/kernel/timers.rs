//! Timers, ordered by deadline.
//!
//! Timers due at the same instant fire in the order in which they were set, so the order never depends on the
//! heap's internals.
//!
//! Most timers are messages and polls that fire within milliseconds, while most of the *pending* timers are long
//! timeouts. The short ones therefore bypass the heap, in a small sorted list.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::units::Nanos;

/// A timer is short if it is due within this time.
const SHORT: Nanos = 30_000_000;

/// The maximum length of the sorted list, which bounds the cost of an insertion. Further timers go into the heap.
const SHORT_MAX: usize = 32;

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
    /// Short timers, the earliest last.
    short: Vec<Key>,
    /// All other timers.
    heap: BinaryHeap<Reverse<Key>>,
    actions: Vec<Option<A>>,
    free: Vec<u32>,
    set: u32,
}

impl<A> Default for Timers<A> {
    fn default() -> Timers<A> {
        Timers { short: Vec::new(), heap: BinaryHeap::new(), actions: Vec::new(), free: Vec::new(), set: 0 }
    }
}

impl<A> Timers<A> {
    /// Sets a timer at time `now`.
    ///
    /// # Panics
    ///
    /// If a run sets more than 2^32 timers, which takes hours.
    pub(super) fn set(&mut self, now: Nanos, due: Nanos, action: A) {
        self.set = self.set.checked_add(1).expect("a run sets fewer than 2^32 timers");
        let slot = self.free.pop().unwrap_or_else(|| {
            self.actions.push(None);
            (self.actions.len() - 1) as u32
        });
        self.actions[slot as usize] = Some(action);
        let key = Key::new(due, self.set, slot);
        if due.saturating_sub(now) > SHORT || self.short.len() == SHORT_MAX {
            return self.heap.push(Reverse(key));
        }
        let mut place = self.short.len();
        self.short.push(key);
        while place > 0 && self.short[place - 1] < key {
            self.short[place] = self.short[place - 1];
            place -= 1;
        }
        self.short[place] = key;
    }

    /// Returns the deadline of the next timer, which may be stale.
    #[inline]
    pub(super) fn next_due(&self) -> Option<Nanos> {
        self.next().map(Key::due)
    }

    /// Removes the next timer if it is due at `now`, and returns its action.
    pub(super) fn take_due(&mut self, now: Nanos) -> Option<A> {
        self.next().filter(|key| key.due() <= now).and_then(|key| self.take(key))
    }

    /// Drops stale timers from the front of the queue, stopping at the first live one.
    pub(super) fn drop_stale(&mut self, is_stale: impl Fn(&A) -> bool) {
        while let Some(key) = self.next()
            && self.actions[key.slot()].as_ref().is_some_and(&is_stale)
        {
            self.take(key);
        }
    }

    /// Removes the timers that match `select`, and returns them with their deadlines, in firing order.
    pub(super) fn extract(&mut self, select: impl Fn(&A) -> bool) -> Vec<(Nanos, A)> {
        let is_selected = |key: &Key| self.actions[key.slot()].as_ref().is_some_and(&select);
        let all = self.short.iter().copied().chain(self.heap.iter().map(|long| long.0));
        let mut keys: Vec<Key> = all.filter(is_selected).collect();
        keys.sort_unstable();
        self.short.retain(|key| !is_selected(key));
        self.heap.retain(|long| !is_selected(&long.0));
        self.free.extend(keys.iter().map(|key| key.slot() as u32));
        keys.into_iter().filter_map(|key| Some((key.due(), self.actions[key.slot()].take()?))).collect()
    }

    #[inline]
    fn next(&self) -> Option<Key> {
        match (self.short.last(), self.heap.peek()) {
            (Some(&short), Some(&Reverse(long))) => Some(short.min(long)),
            (short, long) => short.copied().or(long.map(|long| long.0)),
        }
    }

    /// Removes the next timer, which has this key.
    fn take(&mut self, key: Key) -> Option<A> {
        if self.short.pop_if(|short| *short == key).is_none() {
            self.heap.pop();
        }
        self.free.push(key.slot() as u32);
        self.actions[key.slot()].take()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::streams::{Purpose, Stream};

    #[test]
    fn short_and_long_timers_fire_by_deadline_and_then_in_the_order_they_were_set() {
        let mut random = Stream::new(1, Purpose::Scheduler, 0);
        let (mut timers, mut pending, mut now) = (Timers::default(), BTreeSet::new(), 0);
        for round in 0..200 {
            for number in 0..random.below(4 * SHORT_MAX as u64) {
                // Coarse deadlines, so that short and long timers often tie.
                let due = now + random.below(8) * SHORT / 4;
                timers.set(now, due, (round, number));
                pending.insert((due, (round, number)));
            }
            now += random.below(3) * SHORT / 4;
            let fired: Vec<_> = std::iter::from_fn(|| timers.take_due(now)).collect();
            let later = pending.split_off(&(now + 1, (0, 0)));
            assert!(fired.iter().eq(pending.iter().map(|(_, action)| action)));
            pending = later;
            assert_eq!(timers.next_due(), pending.first().map(|(due, _)| *due));
        }
    }
}
