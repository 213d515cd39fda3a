//! Partial linearizations, used in diagrams to explain a history.

use crate::dispatch::Objects;
use crate::history::{KvHistory, OpId};
use crate::key_history::KeyHistory;
use crate::kv::{Store, split};
use crate::report::text::GAP;
use crate::search::longest_orders;
use crate::swaps::Swaps;

/// The maximum length of a value that is shown in full.
const VALUE_MAX: usize = 60;

/// Operations on one key, in an order that an unreplicated store could have produced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explained {
    /// The operations.
    pub operations: Vec<OpId>,
    /// The value of the key after each operation. The middle of a long value is elided.
    pub values: Vec<String>,
}

/// Finds long partial linearizations of a history. If it is linearizable, there is one order per key, containing all
/// of that key's operations. If not, every operation that fits into some order appears in one of the results. For
/// hard histories, the orders may be shorter.
pub fn explain_kv(history: &KvHistory) -> Vec<Explained> {
    let explain = |key: &KeyHistory<'_>| match key.has_swaps() {
        true => explain(key, &Swaps::drawn(history), |value| value.as_deref().unwrap_or_default().to_owned()),
        false => explain(key, &Store, |value| value.to_string()),
    };
    split(history).iter().flat_map(|(_, key)| explain(key)).collect()
}

/// Finds the partial linearizations of one key.
pub(crate) fn explain<'a, O: Objects<'a>>(
    key: &KeyHistory<'a>,
    objects: &O,
    value: impl Fn(&<O::Model as crate::search::Model>::State) -> String,
) -> Vec<Explained> {
    let operations: Vec<_> = key.ops.iter().map(|op| objects.operation(op)).collect();
    let orders = longest_orders(&operations, &objects.model());
    let explained = orders.into_iter().map(|order| Explained {
        operations: order.operations.iter().map(|&op| key.ops[op as usize].id).collect(),
        values: order.states.iter().map(|state| without_middle(&value(state))).collect(),
    });
    explained.collect()
}

/// Elides the middle of a long value.
pub(crate) fn without_middle(value: &str) -> String {
    let letters: Vec<char> = value.chars().collect();
    if letters.len() <= VALUE_MAX {
        return value.to_owned();
    }
    let half = (VALUE_MAX - GAP.chars().count()) / 2;
    let (start, end) = (&letters[..half], &letters[letters.len() - half..]);
    start.iter().copied().chain(GAP.chars()).chain(end.iter().copied()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::KvInput;

    #[test]
    fn an_illegal_history_has_an_order_for_all_that_fits() {
        let mut history = KvHistory::new();
        let mut run = |input: KvInput, value: Option<&str>| {
            let id = history.invoke(1, "x", input);
            history.ok(id, value.map(str::to_owned));
            id
        };
        let first = run(KvInput::Append("a".into()), None);
        let second = run(KvInput::Append("b".into()), None);
        let stale = run(KvInput::Get, Some("a"));
        let right = run(KvInput::Get, Some("ab"));
        let orders = explain_kv(&history);
        let longest = orders.iter().max_by_key(|order| order.operations.len()).unwrap();
        assert_eq!(longest.operations, [first, second]);
        assert_eq!(longest.values, ["a", "ab"]);
        assert!(orders.iter().all(|order| !order.operations.contains(&stale)));
        assert!(orders.iter().all(|order| !order.operations.contains(&right)), "it came after the stale one");
    }

    #[test]
    fn a_legal_history_has_one_order_for_each_key() {
        let mut history = KvHistory::new();
        for number in 0..200 {
            let id = history.invoke(number % 3, &format!("k{}", number % 2), KvInput::Append("z".repeat(3)));
            history.ok(id, None);
        }
        let orders = explain_kv(&history);
        assert_eq!(orders.iter().map(|order| order.operations.len()).collect::<Vec<_>>(), [100, 100]);
        assert_eq!(orders[0].values.last(), Some(&format!("{0}[…]{0}", "z".repeat(28))));
    }
}
