//! Seeded streams of random numbers, one for each purpose.
//!
//! Every source of randomness in a simulation has its own stream, so removing one fault from a run does not
//! reshuffle everything else. The generator's output is fixed by its definition, and range sampling is
//! implemented here rather than taken from a library, so a seed still produces the same run after dependencies
//! are updated.

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use rand::{Rng, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;

use crate::units::nanos;

/// The purpose of a stream. Streams that differ in purpose or index are independent, even with the same seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Picks the next thread, and the operation at which it is preempted.
    Scheduler,
    /// Delays, drops and duplicates the messages on one directed link.
    Link,
    /// Random numbers for the code on a node, through [`crate::rng`].
    Node,
    /// Delays the writes to a node's disk.
    Disk,
    /// Random bytes for code that asks the operating system for them.
    System,
    /// Delays the threads of a slow node.
    Lateness,
    /// Chooses what a test's clients do.
    Workload,
    /// Chooses the faults that a test injects, and when.
    Faults,
    /// Decides when a node's threads stall, and for how long.
    Stalls,
    /// Assigns thread priorities and decides when they change.
    Priorities,
}

/// A stream of random numbers, determined by a seed, a [`Purpose`] and an index.
#[derive(Clone, Debug)]
pub struct Stream(Xoshiro256PlusPlus);

impl Stream {
    /// Creates the stream for `seed` and `purpose`. The `index` distinguishes streams with the same purpose.
    pub fn new(seed: u64, purpose: Purpose, index: u64) -> Stream {
        let key = spread(seed ^ spread((purpose as u64 + 1) << 56 ^ index));
        Stream(Xoshiro256PlusPlus::seed_from_u64(key))
    }

    /// Returns the next 64 random bits.
    pub fn next_u64(&mut self) -> u64 {
        self.0.next_u64() ^ TURN.get()
    }

    /// Returns a random number in `0..bound`. The bias is below `bound / 2^64`.
    ///
    /// # Panics
    ///
    /// If `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "Stream::below needs a bound of at least 1");
        ((u128::from(self.next_u64()) * u128::from(bound)) >> 64) as u64
    }

    /// Returns a random number in `range`.
    ///
    /// # Panics
    ///
    /// If `range` is empty.
    pub fn range(&mut self, range: Range<u64>) -> u64 {
        assert!(range.start < range.end, "Stream::range needs a non-empty range, got {range:?}");
        range.start + self.below(range.end - range.start)
    }

    /// Returns a random duration in `range`, in whole nanoseconds, or the start of `range` if the range is empty.
    pub fn duration(&mut self, range: &Range<Duration>) -> Duration {
        let (low, high) = (nanos(range.start), nanos(range.end));
        if low >= high { range.start } else { Duration::from_nanos(self.range(low..high)) }
    }

    /// Returns true with probability `p`. Consumes no randomness if the result is certain, that is, if `p` is at most
    /// 0 or at least 1.
    pub fn chance(&mut self, p: f64) -> bool {
        if p <= 0.0 {
            return false;
        }
        // All 2^53 equally likely values are exactly representable as an f64.
        p >= 1.0 || ((self.next_u64() >> 11) as f64) < p * (1u64 << 53) as f64
    }

    /// Returns a random element of `items`, or `None` if there are none.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() { None } else { Some(&items[self.below(items.len() as u64) as usize]) }
    }

    /// Shuffles `items`.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as u64 + 1) as usize);
        }
    }
}

thread_local! {
    /// Mixed into every random number generated on this OS thread; see [`turn`].
    static TURN: Cell<u64> = const { Cell::new(0) };
}

/// Perturbs all streams on this OS thread, and hence in its simulation. Each `way` yields different numbers.
pub(crate) fn turn(way: u64) {
    TURN.set(spread(way));
}

/// Mixes the bits of `x` so that each of them affects the whole result. This is SplitMix64's finalizer.
pub(crate) fn spread(x: u64) -> u64 {
    let x = x.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}
