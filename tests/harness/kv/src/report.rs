//! Formats the report for a non-linearizable history.

use labcheck::{Background, KvHistory, KvWitness, Sections, report_kv_observed, report_kv_sections};

/// The text width, excluding the report's two-column indent.
const WIDTH: usize = 78;

/// Combines the checker's report with the harness's observations. `known.seen` has one fact per line, and
/// `known.cause` is empty unless the run proves the cause.
pub(crate) fn report(history: &KvHistory, witness: &KvWitness, known: Option<&Background>) -> String {
    if let Some(known) = known {
        return report_kv_observed(history, witness, known, WIDTH);
    }
    let Sections { verdict, operations, proof } = report_kv_sections(history, witness, WIDTH);
    [verdict, operations, proof].concat().join("\n")
}

#[cfg(test)]
mod tests {
    use labcheck::{KvInput, check_kv};

    use super::*;

    fn stale_read(known: Option<&Background>) -> String {
        let mut history = KvHistory::new();
        let put = history.invoke(0, "k", KvInput::Put("a".into()));
        history.ok(put, None);
        let get = history.invoke(1, "k", KvInput::Get);
        history.ok(get, Some(String::new()));
        report(&history, check_kv(&history).witness().unwrap(), known)
    }

    #[test]
    fn a_cause_is_printed_only_if_it_is_known() {
        let mut known = Background { seen: "S0 replied to #2.".into(), cause: String::new() };
        for text in [stale_read(None), stale_read(Some(&known))] {
            assert!(text.contains("STALE READ") && !text.to_lowercase().contains("cause:"), "{text}");
        }
        known.cause = "the client gave up.".into();
        let text = stale_read(Some(&known));
        assert_eq!(text.lines().nth(1), Some("Cause: the client gave up."));
        assert!(text.contains("\nObserved in this run:\n  S0 replied to #2.\nWhy no valid order"), "{text}");
    }
}
