//! Formats the report for a non-linearizable history.

use labcheck::{Background, KvHistory, KvWitness, Sections, report_kv_sections};

/// The text width, excluding the report's two-column indent.
const WIDTH: usize = 78;

/// Combines the checker's report with the harness's observations. `known.seen` has one fact per line, and
/// `known.cause` is empty unless the run proves the cause.
pub(crate) fn report(history: &KvHistory, witness: &KvWitness, known: Option<&Background>) -> String {
    let Sections { verdict: mut lines, operations, proof } = report_kv_sections(history, witness, WIDTH);
    let cause = known.map(|known| &known.cause).filter(|cause| !cause.is_empty());
    lines.extend(cause.map(|cause| wrap("Cause:", cause)));
    lines.extend(operations);
    if let Some(known) = known.filter(|known| !known.seen.is_empty()) {
        lines.push("Observed in this run:".into());
        lines.extend(known.seen.lines().map(|fact| wrap(" ", fact)));
    }
    // After the indented argument come a prefix and a timeline, which the run's own events make redundant.
    let argument = 1 + proof.iter().skip(1).take_while(|line| line.starts_with(' ')).count();
    lines.extend(proof.into_iter().take(if known.is_some() { argument } else { usize::MAX }));
    lines.join("\n")
}

/// Appends the words of `text` to `start`, wrapping lines the same way as the checker.
fn wrap(start: &str, text: &str) -> String {
    let mut lines = vec![start.to_owned()];
    for word in text.split(' ') {
        match lines.last_mut().filter(|line| line.len() + 1 + word.len() <= WIDTH) {
            Some(line) => *line += &format!(" {word}"),
            None => lines.push(format!("     {word}")),
        }
    }
    lines.join("\n")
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
