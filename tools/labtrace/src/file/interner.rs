//! Lists of numbers in a trace file: indices into a table of distinct values, and deltas.

use std::borrow::Borrow;
use std::collections::BTreeMap;

/// Numbers values in the order of their first use.
pub(super) struct Interner<T>(BTreeMap<T, u32>, pub(super) Vec<T>);

impl<T: Ord> Interner<T> {
    pub(super) fn new() -> Self {
        Interner(BTreeMap::new(), Vec::new())
    }

    pub(super) fn number<Q: ?Sized + Ord + ToOwned<Owned = T>>(&mut self, value: &Q) -> u32
    where
        T: Borrow<Q>,
    {
        self.0.get(value).copied().unwrap_or_else(|| {
            self.1.push(value.to_owned());
            *self.0.entry(value.to_owned()).or_insert(self.1.len() as u32 - 1)
        })
    }
}

pub(super) fn are_below(numbers: &[u32], end: usize) -> bool {
    numbers.iter().all(|&number| (number as usize) < end)
}

pub(super) fn running_sums(deltas: &[u32]) -> impl Iterator<Item = usize> {
    deltas.iter().scan(0, |sum, &delta| {
        *sum += delta as usize;
        Some(*sum)
    })
}
