//! Handwritten histories, for tests in which every event matters.

use std::collections::BTreeMap;

use labcheck::{KvHistory, KvInput, OpId};

/// Records a history from a script with one event per line.
///
/// `3 put a` and `3 swap a b` invoke an operation; `3 ok`, `3 ok value`, `3 fail` and `3 unknown` complete it. The
/// number is the client ID. All operations are on key `x`. In values, `_` means a space, and a lone `-` is the empty
/// value.
pub(crate) fn history(script: &str) -> KvHistory {
    let mut history = KvHistory::new();
    let mut open: BTreeMap<u64, OpId> = BTreeMap::new();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let words: Vec<&str> = line.split(' ').collect();
        let client = words[0].parse().expect("a line starts with a client ID");
        let value_at = |place: usize| match words.get(place) {
            None | Some(&"-") => String::new(),
            Some(value) => value.replace('_', " "),
        };
        let value = value_at(2);
        let input = match words[1] {
            "get" => KvInput::Get,
            "put" => KvInput::Put(value),
            "append" => KvInput::Append(value),
            "swap" => {
                open.insert(client, history.invoke_swap(client, "x", &value, &value_at(3)));
                continue;
            }
            end => {
                let id = open.remove(&client).expect("only an open operation can end");
                match end {
                    "ok" => history.ok(id, Some(value)),
                    "fail" => history.fail(id),
                    "unknown" => history.unknown(id),
                    _ => panic!("not an event: {line}"),
                }
                continue;
            }
        };
        open.insert(client, history.invoke(client, "x", input));
    }
    history
}
