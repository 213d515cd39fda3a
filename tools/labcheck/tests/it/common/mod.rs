//! Helpers shared by the tests and benchmarks: random numbers, scripted and random histories, and a brute-force
//! checker.

#![allow(dead_code, reason = "not every test needs everything")]

pub(crate) mod brute;
pub(crate) mod register;
pub(crate) mod script;
pub(crate) mod store;

use labcheck::{Operation, RegisterInput};

pub(crate) type RegisterOperation = Operation<RegisterInput, Option<i64>>;

/// The splitmix64 generator. It is small, and its output will never change.
pub(crate) struct Rng(u64);

impl Rng {
    pub(crate) fn new(seed: u64) -> Rng {
        Rng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15))
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut word = self.0;
        word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        word ^ word >> 31
    }

    /// Returns a random number below `end`, which must not be 0.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        (self.next() % end as u64) as usize
    }

    /// Returns true with probability 1/`n`.
    pub(crate) fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    pub(crate) fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }
}
