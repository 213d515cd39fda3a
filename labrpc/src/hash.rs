//! The hash of a run. Identical runs have identical hashes.

use std::cell::Cell;

/// An odd constant with well-distributed bits: 2^64 divided by the golden ratio.
const FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

/// A hash of every scheduling decision, message, save and fault in a run, along with their virtual times.
///
/// The kernel mixes in its decisions and the recorder mixes in events. Both write to the same hash.
pub(crate) struct RunHash(Cell<u64>);

impl RunHash {
    pub(crate) fn new() -> RunHash {
        RunHash(Cell::new(FACTOR))
    }

    #[inline]
    pub(crate) fn mix(&self, number: u64) {
        let hash = (self.0.get() ^ number).wrapping_mul(FACTOR);
        self.0.set(hash ^ hash >> 29);
    }

    pub(crate) fn mix_bytes(&self, bytes: &[u8]) {
        self.mix(bytes.len() as u64);
        let mut words = bytes.chunks_exact(8);
        for word in &mut words {
            self.mix(u64::from_le_bytes(word.try_into().expect("eight bytes")));
        }
        self.mix(words.remainder().iter().rfold(0, |rest, byte| rest << 8 | u64::from(*byte)));
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.get()
    }
}
