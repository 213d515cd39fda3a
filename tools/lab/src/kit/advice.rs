//! Looks up the usual cause of a failure in the chapter's "Reading a failure" table.

use std::fs;

use crate::kit::Kit;

/// The heading of the table.
const HEADING: &str = "\n## Reading a failure\n";

/// Looks up the explanation for a failure summary. Returns `None` if the chapter's table has no matching row.
pub(crate) fn for_failure(kit: &Kit, chapter: &str, summary: &str) -> Option<String> {
    // Hints must still work if the book is missing.
    let text = fs::read_to_string(kit.root().join(chapter)).ok()?;
    explained(&text, summary).map(str::to_owned)
}

/// The explanation from the row whose example matches best.
fn explained<'a>(chapter: &'a str, summary: &str) -> Option<&'a str> {
    let table = chapter.split_once(HEADING)?.1.split("\n## ").next()?;
    let rows =
        table.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |")?.split_once(" | "));
    let fitting = rows.flat_map(|(said, means)| {
        let examples = examples(said).into_iter().filter(|example| fits(example, summary));
        examples.map(move |example| (example.len(), means))
    });
    fitting.max_by_key(|(length, _)| *length).map(|(_, means)| means)
}

/// The code spans in a table cell, delimited by single or double backticks.
fn examples(cell: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut rest = cell;
    while let Some(start) = rest.find('`') {
        let mark = if rest[start..].starts_with("``") { "``" } else { "`" };
        let Some((code, after)) = rest[start + mark.len()..].split_once(mark) else { break };
        found.push(code);
        rest = after;
    }
    found
}

/// True if a summary contains an example. Numbers may differ, and `...` matches any text.
fn fits(example: &str, summary: &str) -> bool {
    let (example, summary) = (without_numbers(example), without_numbers(summary));
    let mut rest = summary.as_str();
    example.split("...").map(str::trim).all(|part| {
        let found = rest.split_once(part).map(|(_, after)| after);
        rest = found.unwrap_or_default();
        found.is_some()
    })
}

fn without_numbers(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    for letter in text.chars() {
        let letter = if letter.is_ascii_digit() { '0' } else { letter };
        if !(letter == '0' && kept.ends_with('0')) {
            kept.push(letter);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_explained_by_the_row_that_fits_best() {
        let chapter = "# 2A\n\n## Reading a failure\n\n| it says | it usually means |\n|---|---|\n\
                       | `panicked at` | your code panicked |\n\
                       | ``S0's `get_state` has not returned for 5 s``, `S0 has not answered` | a lock is held |\n\
                       | `S0 panicked at ... out of bounds` | an index |\n\n## By hand\n\n| `x` | no |\n";
        let told = |summary| explained(chapter, summary);
        assert_eq!(told("S12's `get_state` has not returned for 30 s: it waits"), Some("a lock is held"));
        assert_eq!(told("S1 panicked at raft.rs:7:1: index out of bounds"), Some("an index"));
        assert_eq!(told("S1 panicked at raft.rs:7:1: no"), Some("your code panicked"));
        assert_eq!(told("x"), None);
        assert_eq!(explained("# a chapter without a table\n", "x"), None);
    }
}
