//! Writes the difference between two versions of a file as anchored hunks, with as little context as possible.

use std::fmt::Write;
use std::ops::Range;

use diffy::{DiffOptions, Line};

use super::anchor::{Outline, is_comment};

/// The maximum context on either side of a hunk.
const CONTEXT_MAX: usize = 20;

/// A run of adjacent changes.
struct Change {
    /// The lines of the old file that it covers.
    old: Range<usize>,
    /// Its lines, including their diff markers.
    text: String,
}

/// The hunks that turn `old` into `new`. `None` if some hunk cannot be made unique by adding context.
pub(super) fn hunks(old: &str, new: &str) -> Option<String> {
    let outline = Outline::of(old);
    let changes = changes(&outline, old, new);
    let context = |lines: Range<usize>| outline.lines[lines].iter().map(|line| format!(" {line}\n"));
    let mut text = String::new();
    for change in &changes {
        let window = window(&outline, change, &changes)?;
        let _ = writeln!(text, "{}", format!("@@ {}", outline.anchor_of(&window)).trim_end());
        text.extend(context(window.start..change.old.start));
        text.push_str(&change.text);
        text.extend(context(change.old.end..window.end));
    }
    Some(text)
}

fn changes(outline: &Outline<'_>, old: &str, new: &str) -> Vec<Change> {
    let diff = DiffOptions::new().set_context_len(outline.lines.len()).create_patch(old, new);
    let mut changes: Vec<Change> = Vec::new();
    let mut number = 0;
    for line in diff.hunks().iter().flat_map(diffy::Hunk::lines) {
        let (marker, content, end) = match line {
            Line::Context(_) => {
                number += 1;
                continue;
            }
            Line::Delete(content) => ('-', content, number + 1),
            Line::Insert(content) => ('+', content, number),
        };
        let gap = changes.last().map(|last| &outline.lines[last.old.end..number]).filter(|gap| is_short(gap));
        if gap.is_none() {
            changes.push(Change { old: number..number, text: String::new() });
        }
        let change = changes.last_mut().expect("one was just added if there was none");
        change.text.extend(gap.unwrap_or_default().iter().map(|line| format!(" {line}\n")));
        let _ = writeln!(change.text, "{marker}{}", content.trim_end_matches(['\r', '\n']));
        change.old.end = end;
        number = end;
    }
    changes
}

/// True if two changes separated by these lines are more readable as a single hunk.
fn is_short(gap: &[&str]) -> bool {
    gap.len() <= 2
        && gap.iter().filter(|line| has_words(line)).count() <= 1
        && !gap.iter().any(|line| is_comment(line))
}

/// The lines of a change together with the cheapest context that makes it unique.
fn window(outline: &Outline<'_>, change: &Change, all: &[Change]) -> Option<Range<usize>> {
    let Range { start, end } = change.old;
    // Comments get reworded, and a line that another hunk removes would confuse the reader.
    let cost_of = |number: usize| match () {
        () if all.iter().any(|other| other.old.contains(&number)) => 6,
        () if is_comment(outline.lines[number]) => 4,
        () => 1,
    };
    let starts = start.saturating_sub(CONTEXT_MAX)..=start;
    let ends = end..=(end + CONTEXT_MAX).min(outline.lines.len());
    let mut windows: Vec<Range<usize>> =
        starts.flat_map(|start| ends.clone().map(move |end| start..end)).collect();
    windows
        .sort_by_cached_key(|window| (window.start..start).chain(end..window.end).map(cost_of).sum::<u32>());
    windows.into_iter().find(|window| {
        let lines = &outline.lines[window.clone()];
        lines.iter().any(|line| has_words(line))
            && outline.find(outline.anchor_of(window), lines).is_some_and(|matches| matches.len() == 1)
    })
}

fn has_words(line: &str) -> bool {
    line.contains(char::is_alphanumeric)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bugs::patch::hunk::apply;

    const SOURCE: &str =
        "use a;\n\nfn one() {\n    save();\n    send();\n    save();\n}\n\nfn two() {\n    save();\n}\n";

    #[test]
    fn a_hunk_has_context_only_where_it_needs_some() {
        let written = |from, to| hunks(SOURCE, &SOURCE.replace(from, to)).unwrap();
        assert_eq!(
            written("two() {\n    save", "two() {\n    skip"),
            "@@ fn two\n-    save();\n+    skip();\n"
        );
        assert_eq!(written("send();\n    save();", "send();"), "@@ fn one\n     send();\n-    save();\n");
        assert_eq!(written("use a;", "use a;\nuse b;"), "@@\n use a;\n+use b;\n");
        assert_eq!(written("none", ""), "");
    }

    #[test]
    fn every_selection_of_lines_round_trips_in_both_directions() {
        let lines: Vec<&str> = SOURCE.split_inclusive('\n').collect();
        for kept in (1..(1 << lines.len()) - 1).step_by(2) {
            let part: String =
                (0..lines.len()).filter(|bit| kept >> bit & 1 == 1).map(|bit| lines[bit]).collect();
            assert_eq!(apply(SOURCE, &hunks(SOURCE, &part).unwrap()).unwrap(), part);
            assert_eq!(apply(&part, &hunks(&part, SOURCE).unwrap()).unwrap(), SOURCE);
        }
    }
}
