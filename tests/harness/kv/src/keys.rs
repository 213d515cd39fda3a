//! The keys of lab 3's workloads, including those that a careless encoding or lookup would mishandle.

use std::rc::Rc;

use harness_core::Context;

/// More bytes than a one-byte length prefix can describe.
const LONG: usize = 260;

/// Pairs of odd keys, with their names in coverage reports. A service that trims, truncates, splits or normalizes keys
/// confuses the two.
pub(crate) fn odd_keys() -> [(&'static str, [String; 2]); 4] {
    let long = "k".repeat(LONG);
    [
        ("empty key", ["", " "].map(String::from)),
        ("long key", [format!("{long}0"), format!("{long}1")]),
        ("non-ASCII key", ["clé", "CLÉ"].map(String::from)),
        ("key with separators", ["j,=:|\"\n\0", "j"].map(String::from)),
    ]
}

/// Names the `count` keys of a load, followed by the key for unusual sizes. On four seeds in seven, the first two keys
/// are odd ones.
pub(crate) fn draw_keys(context: &Context, count: u64) -> Rc<[String]> {
    let mut keys = Vec::from_iter((0..count).map(|index| format!("k{index}")));
    if let Some((name, pair)) = odd_keys().into_iter().nth((context.world().seed() % 7) as usize) {
        context.probe(name);
        keys.iter_mut().zip(pair).for_each(|(key, odd)| *key = odd);
    }
    keys.push("sized".into());
    keys.into()
}
