//! A change to a function, with the code around it.

use std::ops::Range;

use labgrading::blank_comments;
use labtrace::report::{indentation, source_lines};
use serde::Serialize;

use crate::mutation::Change;

/// The number of unchanged lines on each side of the change.
const CONTEXT: usize = 4;

/// The limits for the removed and added lines together. They keep three questions on one printed page.
const CHANGED_LINES_MAX: usize = 6;
const CHANGED_CHARACTERS_MAX: usize = 400;

/// Unchanged lines are cut at this many characters.
const WIDTH_MAX: usize = 120;

/// A change, as a question shows it.
#[derive(Clone, Debug, Serialize)]
pub struct Excerpt {
    /// The path of the changed file within the kit.
    pub file: String,
    /// The name of the changed function or struct.
    pub function: String,
    /// The change, with the code around it.
    pub diff: Vec<DiffLine>,
}

/// A line of a diff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DiffLine {
    /// What the change does to the line.
    pub kind: LineKind,
    /// Its number in the original file; `None` for an added line and for a gap.
    pub number: Option<usize>,
    /// Its text, without control characters or the indentation that all lines share.
    pub text: String,
}

/// What a change does to a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LineKind {
    /// Nothing.
    Kept,
    /// It removes the line.
    Removed,
    /// It adds the line.
    Added,
}

impl DiffLine {
    /// The sign and the line number, in seven columns.
    pub fn margin(&self) -> String {
        let sign = match self.kind {
            LineKind::Kept => ' ',
            LineKind::Removed => '-',
            LineKind::Added => '+',
        };
        format!("{sign}{:>4}  ", self.number.map(|number| number.to_string()).unwrap_or_default())
    }
}

/// The whole lines that a change affects, and their new text. It is empty if the change leaves only white space.
fn affected(source: &str, change: &Change) -> (Range<usize>, String) {
    let Range { start, end } = change.range;
    let first = source[..start].rfind('\n').map_or(0, |newline| newline + 1);
    let last = source[end..].find('\n').map_or(source.len(), |newline| end + newline + 1);
    let text = [&source[first..start], &change.replacement, &source[end..last]].concat();
    (first..last, if text.trim().is_empty() { String::new() } else { text })
}

/// The source after a change, as [`diff`] shows it.
pub(crate) fn apply(source: &str, change: &Change) -> String {
    let (lines, text) = affected(source, change);
    [&source[..lines.start], &text, &source[lines.end..]].concat()
}

/// True if a reader can take in the change at a glance.
pub(crate) fn is_small(source: &str, change: &Change) -> bool {
    let (lines, text) = affected(source, change);
    let all = Vec::from_iter(source[lines].lines().chain(text.lines()).map(str::trim));
    all.len() <= CHANGED_LINES_MAX
        && all.iter().map(|line| line.chars().count()).sum::<usize>() <= CHANGED_CHARACTERS_MAX
}

/// The change, with the first line of its `function` and the lines around it. Comments are left out, because
/// they often give the answer away.
pub(crate) fn diff(source: &str, change: &Change, function: &Range<usize>) -> Vec<DiffLine> {
    let line_of = |offset: usize| source[..offset].matches('\n').count();
    let code = blank_comments(source);
    let (bytes, text) = affected(&code, change);
    let (lines, text) = (source_lines(&code), blank_comments(&text));
    let removed = line_of(bytes.start)..line_of(change.range.end) + 1;
    let function = line_of(function.start)..line_of(function.end) + 1;
    let original = |kind| {
        let lines = &lines;
        move |index: usize| DiffLine { kind, number: Some(index + 1), text: lines[index].clone() }
    };
    let mut first = removed.start.saturating_sub(CONTEXT).max(function.start);
    let mut diff = Vec::new();
    if first > function.start + 2 {
        diff.push(original(LineKind::Kept)(function.start));
        let text = format!("{}...", " ".repeat(indentation(&lines[function.start]) + 4));
        diff.push(DiffLine { kind: LineKind::Kept, number: None, text });
    } else {
        first = function.start;
    }
    diff.extend((first..removed.start).map(original(LineKind::Kept)));
    diff.extend(removed.clone().map(original(LineKind::Removed)));
    diff.extend(source_lines(&text).into_iter().map(|text| DiffLine {
        kind: LineKind::Added,
        number: None,
        text,
    }));
    diff.extend((removed.end..function.end.min(removed.end + CONTEXT)).map(original(LineKind::Kept)));

    diff.retain(|line| !line.text.trim().is_empty());
    let shared = diff.iter().map(|line| indentation(&line.text)).min();
    for line in &mut diff {
        line.text = line.text.get(shared.unwrap_or(0)..).unwrap_or_default().trim_end().into();
        if line.kind == LineKind::Kept && line.text.chars().count() > WIDTH_MAX {
            line.text = line.text.chars().take(WIDTH_MAX - 3).chain("...".chars()).collect();
        }
    }
    diff
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "impl Node {\r
    fn vote(&mut self) {\r
        one();\r
        two();\r
        three();\r
        four();\r
        five(); // \u{1b}[2J\r
        if fresh && free {\r
            save();\r
        }\r
    }\r
}";

    fn change(old: &str, new: &str) -> Change {
        let start = SOURCE.find(old).unwrap();
        Change { range: start..start + old.len(), replacement: new.into() }
    }

    fn rendered(change: &Change) -> String {
        let function = SOURCE.find("fn ").unwrap()..SOURCE.len() - 3;
        let lines = diff(SOURCE, change, &function)
            .into_iter()
            .map(|line| format!("|{}{}", line.margin(), line.text));
        Vec::from_iter(lines).join("\n")
    }

    #[test]
    fn a_diff_names_its_function_and_stays_inside_it() {
        insta::assert_snapshot!(rendered(&change("save();", "")), @r"
        |    2  fn vote(&mut self) {
        |           ...
        |    5      three();
        |    6      four();
        |    7      five();
        |    8      if fresh && free {
        |-   9          save();
        |   10      }
        |   11  }
        ");
        insta::assert_snapshot!(rendered(&change("one()", "uno()")), @r"
        |    2  fn vote(&mut self) {
        |-   3      one();
        |+          uno();
        |    4      two();
        |    5      three();
        |    6      four();
        |    7      five();
        ");
    }

    #[test]
    fn comments_are_left_out_but_strings_are_not() {
        let source = "fn f() {\n    /* The reply\n    promises it. 好 */\n    save(\"//\"); // Durable.\n}";
        let start = source.find("save").unwrap();
        let lines =
            diff(source, &Change { range: start..start + 4, replacement: "skip".into() }, &(0..source.len()));
        assert_eq!(
            Vec::from_iter(lines.iter().map(|line| line.text.trim())),
            ["fn f() {", "save(\"//\");", "skip(\"//\");", "}"]
        );
    }

    #[test]
    fn applying_a_change_removes_a_line_only_if_nothing_is_left_of_it() {
        assert_eq!(apply(SOURCE, &change("two();", "")), SOURCE.replace("        two();\r\n", ""));
        assert_eq!(apply(SOURCE, &change("five();", "")), SOURCE.replace("five();", ""));
        assert_eq!(apply(SOURCE, &change("fresh && free", "free")), SOURCE.replace("fresh && ", ""));
    }

    #[test]
    fn a_change_of_many_lines_or_characters_is_not_small() {
        assert!(is_small(SOURCE, &change("save();", "")));
        assert!(!is_small(SOURCE, &change("save();", &"x".repeat(CHANGED_CHARACTERS_MAX))));
        assert!(!is_small(SOURCE, &change("save();", &"x\n".repeat(CHANGED_LINES_MAX))));
    }
}
