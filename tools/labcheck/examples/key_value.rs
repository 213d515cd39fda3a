//! Two clients of a key-value store, one of which performs a stale read.
//!
//! `cargo run -p labcheck --example key_value`

use labcheck::{KvHistory, KvInput, check_kv, report_kv};

fn main() {
    let mut history = KvHistory::new();
    let write = |history: &mut KvHistory, value: &str| {
        let id = history.invoke(1, "x", KvInput::Put(value.to_owned()));
        history.ok(id, None);
    };
    write(&mut history, "old");
    write(&mut history, "new");
    // The write of "new" completed before this read was invoked, so the read must observe it.
    let read = history.invoke(2, "x", KvInput::Get);
    history.ok(read, Some("old".to_owned()));

    println!("{}", report_kv(&history, &check_kv(&history)));
}
