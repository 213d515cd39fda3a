//! Finds the items of a Rust file that hunks are anchored to.
//!
//! It relies on rustfmt's indentation, because parsing the reference for every patch would take seconds.

use std::ops::Range;

const KEYWORDS: [&str; 4] = ["fn", "struct", "enum", "trait"];

/// A source file's lines and items.
pub(super) struct Outline<'a> {
    pub(super) lines: Vec<&'a str>,
    /// Anchors such as `fn start`, each with its line range, from the doc comment to the blank line after the item.
    items: Vec<(String, Range<usize>)>,
}

impl<'a> Outline<'a> {
    pub(super) fn of(source: &'a str) -> Outline<'a> {
        let lines: Vec<&str> = source.lines().collect();
        let item = |(number, line): (usize, &&str)| Some((declared_by(line)?, extent(&lines, number)));
        let items = lines.iter().enumerate().filter_map(item).collect();
        Outline { lines, items }
    }

    /// The anchor of the innermost item that contains `lines`; empty if there is none.
    pub(super) fn anchor_of(&self, lines: &Range<usize>) -> &str {
        let around = self.items.iter().rfind(|(_, item)| item.start <= lines.start && lines.end <= item.end);
        around.map_or("", |(anchor, _)| anchor)
    }

    /// The start of each occurrence of `wanted` in the items named by `anchor`. If there is no exact match, comments
    /// may have been reworded, so the search is repeated with all comments treated as equal. `None` if there is no
    /// such item.
    pub(super) fn find(&self, anchor: &str, wanted: &[&str]) -> Option<Vec<usize>> {
        let whole = (String::new(), 0..self.lines.len());
        let scopes: Vec<_> = self.items.iter().chain([&whole]).filter(|(name, _)| name == anchor).collect();
        let find = |is_equal: fn(&str, &str) -> bool| -> Vec<usize> {
            let starts = scopes
                .iter()
                .flat_map(|(_, scope)| scope.start..(scope.end + 1).saturating_sub(wanted.len()));
            starts
                .filter(|&start| wanted.iter().zip(&self.lines[start..]).all(|(a, b)| is_equal(a, b)))
                .collect()
        };
        let mut starts = find(|a, b| a == b);
        if starts.is_empty() && !wanted.iter().all(|line| is_comment(line) || line.is_empty()) {
            starts = find(|a, b| a == b || is_comment(a) && is_comment(b));
        }
        (!scopes.is_empty()).then_some(starts)
    }
}

pub(super) fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with("//")
}

/// The anchor of the item that begins on this line, if any.
fn declared_by(line: &str) -> Option<String> {
    let mut words = line.split_whitespace().skip_while(|word| word.starts_with("pub") || *word == "const");
    let keyword = words.next().filter(|word| KEYWORDS.contains(word))?;
    let name = words.next()?.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next()?;
    Some(format!("{keyword} {name}"))
}

/// The line range of the item declared on line `declaration`.
fn extent(lines: &[&str], declaration: usize) -> Range<usize> {
    let line = lines[declaration];
    let is_attribute = |line: &&&str| ["///", "#["].iter().any(|start| line.trim_start().starts_with(start));
    let start = declaration - lines[..declaration].iter().rev().take_while(is_attribute).count();
    let closing = format!("{}}}", &line[..line.len() - line.trim_start().len()]);
    let last = match line.ends_with([';', '}']) {
        true => declaration,
        false => (declaration..lines.len()).find(|&number| lines[number] == closing).unwrap_or(declaration),
    };
    start..last + 1 + usize::from(lines.get(last + 1) == Some(&""))
}
