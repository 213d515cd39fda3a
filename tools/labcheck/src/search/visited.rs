//! A compact cache of the configurations that a search has visited.
//!
//! Read `engine.rs` first.

/// An open-addressed set of 128-bit keys, each with the pending operations consumed to reach it. The keys are already
/// random, so they need no hashing.
pub(super) struct KeySet {
    /// The length is a power of two. Key 0 marks an empty slot.
    slots: Vec<(u128, u128)>,
    filled: usize,
}

/// A set of operations, represented as a key and a `spent` mask for a [`KeySet`].
pub(super) struct OpSet {
    /// The XOR of the members' Zobrist keys, excluding the members in `spent`.
    pub(super) key: u128,
    /// One bit for each pending operation in the set.
    pub(super) spent: u128,
    /// Each operation's random key, for Zobrist hashing.
    words: Vec<u128>,
    /// Each pending operation's bit in `spent`. If there are more than 128, the earliest ones have no bit.
    bits: Vec<u128>,
}

/// The salt for the operations' Zobrist keys.
const OPERATION: u64 = 1;

/// Returns the pseudorandom key for `index`. Each `salt` yields a different sequence of keys.
pub(super) fn random_word(salt: u64, index: u64) -> u128 {
    let seed = salt.wrapping_mul(0xd6e8_feb8_6659_fd93).wrapping_add(index.wrapping_mul(2));
    u128::from(mix(seed)) << 64 | u128::from(mix(seed.wrapping_add(1)))
}

impl OpSet {
    /// Creates an empty set for these operations. `are_open` indicates which ones never complete.
    pub(super) fn new(are_open: impl DoubleEndedIterator<Item = bool> + ExactSizeIterator) -> OpSet {
        let words = (0..are_open.len() as u64).map(|op| random_word(OPERATION, op)).collect();
        OpSet { key: 0, spent: 0, words, bits: bits(are_open) }
    }

    /// Toggles an operation's membership.
    #[inline]
    pub(super) fn flip(&mut self, op: u32) {
        match self.bits[op as usize] {
            0 => self.key ^= self.words[op as usize],
            bit => self.spent ^= bit,
        }
    }
}

impl KeySet {
    pub(super) fn new() -> KeySet {
        KeySet { slots: vec![(0, 0); 256], filled: 0 }
    }

    /// Inserts a key with a bitmask of consumed operations. Returns false if the key was already inserted with a
    /// subset of those operations.
    pub(super) fn insert(&mut self, key: u128, spent: u128) -> bool {
        // 0 marks an empty slot, so the key 0 is stored as 1.
        let key = key.max(1);
        let mask = self.slots.len() - 1;
        let mut slot = key as usize & mask;
        while self.slots[slot].0 != 0 {
            let (other, price) = self.slots[slot];
            if other == key && price & !spent == 0 {
                return false;
            }
            if other == key && spent & !price == 0 {
                self.slots[slot].1 = spent;
                return true;
            }
            slot = (slot + 1) & mask;
        }
        self.slots[slot] = (key, spent);
        self.filled += 1;
        if self.filled * 2 > self.slots.len() {
            self.grow();
        }
        true
    }

    pub(super) fn bytes(&self) -> usize {
        self.slots.len() * size_of::<(u128, u128)>()
    }

    fn grow(&mut self) {
        let larger = vec![(0, 0); self.slots.len() * 2];
        let mask = larger.len() - 1;
        for entry in std::mem::replace(&mut self.slots, larger) {
            if entry.0 != 0 {
                let mut slot = entry.0 as usize & mask;
                while self.slots[slot].0 != 0 {
                    slot = (slot + 1) & mask;
                }
                self.slots[slot] = entry;
            }
        }
    }
}

/// The splitmix64 finaliser.
fn mix(seed: u64) -> u64 {
    let mut word = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ word >> 31
}

/// Assigns a bit to each of the last 128 pending operations.
fn bits(are_open: impl DoubleEndedIterator<Item = bool>) -> Vec<u128> {
    let mut next = 1;
    let bit = |is_open| {
        let bit = if is_open { next } else { 0 };
        next <<= u32::from(bit != 0);
        bit
    };
    let mut bits: Vec<u128> = are_open.rev().map(bit).collect();
    bits.reverse();
    bits
}
