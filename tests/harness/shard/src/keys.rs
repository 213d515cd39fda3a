//! The keys of a workload, and the shards that they are in.

use labrpc::Stream;
use shard_types::{SHARDS, ShardId};

/// A key in each shard that a careless encoding or lookup would mishandle.
pub(super) const ODD_KEYS: [&str; SHARDS] =
    ["", "clé", "k1 k2", "configurations", "k4\nk4", "k5=\"5\",5", "K6", "k77"];

/// Names the `count` keys of a load, followed by the key for unusual sizes. Each shard's first key is a plain one, such
/// as `k3`, and its second an odd one. If `is_paired`, the keys come in such pairs, which leaves more shards empty.
pub(super) fn draw_keys(random: &mut Stream, count: usize, is_paired: bool) -> Vec<String> {
    let mut shards: Vec<ShardId> = (0..SHARDS).collect();
    random.shuffle(&mut shards);
    shards.truncate(if is_paired { count.div_ceil(2) } else { count });
    let name = |index: usize| match (index / shards.len(), shards[index % shards.len()]) {
        (0, shard) => format!("k{shard}"),
        (1, shard) => ODD_KEYS[shard].into(),
        (round, shard) => format!("k{round}-{shard}"),
    };
    (0..count).map(name).chain([format!("sized{}", random.below(SHARDS as u64))]).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use labrpc::Purpose;
    use shard_types::shard_of;

    use super::*;

    #[test]
    fn each_shard_has_an_odd_key() {
        assert!(ODD_KEYS.into_iter().map(shard_of).eq(0..SHARDS));
    }

    #[test]
    fn keys_are_distinct_and_pairs_fill_half_as_many_shards() {
        for (count, is_paired, shards) in [(8, false, 8), (8, true, 4), (3, true, 2), (30, true, 8)] {
            let keys = draw_keys(&mut Stream::new(1, Purpose::Workload, 0), count, is_paired);
            assert_eq!(BTreeSet::from_iter(&keys).len(), count + 1);
            assert_eq!(BTreeSet::from_iter(keys[..count].iter().map(|key| shard_of(key))).len(), shards);
        }
    }
}
