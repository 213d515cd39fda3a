//! Lays out lines of source code with their values below them, as rustc does.

use serde::{Deserialize, Serialize};

use super::wrap::{LongWords, display_width, prefix_within, wrap_line};
use crate::shorten::{CUT, abridged, distinct};
use crate::steps::{Site, SiteKind};
use crate::syntax::encloses;

/// The width to which an operand is abridged.
const OPERAND_WIDTH: usize = 28;

/// A value gets at least this much room. If there is less to the right of its site, it goes to the left.
const ROOM_MIN: usize = 24;

/// The further indentation of a wrapped line.
const HANG: usize = 4;

/// A recorded value, and where it belongs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Annotation {
    pub site: Site,
    pub text: String,
}

/// The lines of a source file, and how to show them.
#[derive(Clone, Copy)]
pub struct Listing<'a> {
    pub source: &'a [String],
    pub values: &'a [Annotation],
    /// The number of columns of indentation that are removed.
    pub dedent: usize,
    /// The number of columns for code and values.
    pub width: usize,
}

/// A line and a column.
pub(super) type Point = (usize, usize);

pub(super) fn start(site: &Site) -> Point {
    (site.span[0], site.span[1])
}

pub(super) fn end(site: &Site) -> Point {
    (site.span[2], site.span[3])
}

/// Splits a source file into lines that are safe to print, and whose columns are those that the compiler counts.
pub fn source_lines(text: &str) -> Vec<String> {
    text.trim_start_matches('\u{feff}').lines().map(|line| line.replace(char::is_control, " ")).collect()
}

pub fn indentation(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

impl Listing<'_> {
    /// The rows of the line with this number: its code, wrapped if necessary, and the values that begin on it.
    pub fn rows(&self, number: usize) -> Vec<String> {
        let Some(line) = number.checked_sub(1).and_then(|index| self.source.get(index)) else {
            return Vec::new();
        };
        let (code, mut rows) = (line.trim(), Vec::new());
        let indent = indentation(line).saturating_sub(self.dedent).min(self.width / 3);
        let widths = [indent, indent + HANG].map(|margin| self.width.saturating_sub(margin));
        for piece in wrap_line(code, widths, LongWords::Break).into_iter().filter(|piece| !piece.is_empty()) {
            let margin = if rows.is_empty() { indent } else { indent + HANG };
            let first = 1 + line[..piece.as_ptr().addr() - line.as_ptr().addr()].chars().count();
            let is_here = |value: &&Annotation| {
                matches!(value.site.kind, SiteKind::Condition | SiteKind::Local)
                    && ((number, first)..(number, first + piece.chars().count()))
                        .contains(&start(&value.site))
            };
            let placed = |value: &Annotation| {
                // The compiler counts characters.
                let before = String::from_iter(piece.chars().take(value.site.span[1] - first));
                (margin + display_width(&before), label(self.source, self.values, value))
            };
            rows.push(format!("{:margin$}{piece}", ""));
            rows.extend(self.pack(self.values.iter().filter(is_here).map(placed).collect()));
        }
        rows
    }

    /// Puts labels below their columns, in as few rows as they allow.
    fn pack(&self, mut labels: Vec<(usize, String)>) -> Vec<String> {
        labels.sort();
        let mut rows: Vec<String> = Vec::new();
        for (column, label) in labels {
            let (left, right) = (column.saturating_sub(1), self.width.saturating_sub(column + 2));
            let (offset, text) = match right >= display_width(&label).min(ROOM_MIN)
                && (right >= display_width(&label) || right >= left)
            {
                true => (column, format!("^ {}", within(&abridged(&label, right), right))),
                false => {
                    let text = within(&abridged(&label, left), left);
                    (left.saturating_sub(display_width(&text)), format!("{text} ^"))
                }
            };
            match rows.iter_mut().find(|row| display_width(row) + 2 <= offset) {
                Some(row) => *row += &(" ".repeat(offset - display_width(row)) + &text),
                None => rows.push(format!("{:offset$}{text}", "")),
            }
        }
        rows
    }
}

/// Such as `false: 3 < 5` for a comparison.
fn label(source: &[String], values: &[Annotation], value: &Annotation) -> String {
    match comparison(source, values, value) {
        Some(comparison) => format!("{}: {comparison}", value.text),
        None => value.text.clone(),
    }
}

/// A condition with the values of its operands in their place, such as `3 < 5`. `None` if it has none.
pub(super) fn comparison(source: &[String], values: &[Annotation], value: &Annotation) -> Option<String> {
    // A comparison begins with its left operand and ends with its right one.
    let is_own = |operand: &&Annotation| {
        operand.site.kind == SiteKind::Operand
            && encloses(value.site.span, operand.site.span)
            && (start(&operand.site) == start(&value.site)) != (end(&operand.site) == end(&value.site))
    };
    let mut operands = Vec::from_iter(values.iter().filter(is_own));
    operands.sort_by_key(|operand| (start(&operand.site), std::cmp::Reverse(end(&operand.site))));
    operands.dedup_by(|inner, outer| encloses(outer.site.span, inner.site.span));
    let short = distinct([&operands.first()?.text, &operands.last()?.text], OPERAND_WIDTH);
    let mut text = String::new();
    let mut next = start(&value.site);
    for (operand, short) in operands.iter().zip(short) {
        text += &(between(source, next, start(&operand.site)) + &short);
        next = end(&operand.site);
    }
    Some(text + &between(source, next, end(&value.site)))
}

/// The code from one point to another, on one line and without comments.
pub(super) fn between(source: &[String], from: Point, to: Point) -> String {
    let mut code = String::new();
    for (number, line) in (from.0..=to.0).zip(source.iter().skip(from.0.saturating_sub(1))) {
        let comment =
            line.match_indices("//").find(|(at, _)| line[..*at].matches('"').count().is_multiple_of(2));
        let characters = (1..).zip(comment.map_or(&**line, |(at, _)| line[..at].trim_end()).chars());
        let part = String::from_iter(
            characters
                .filter(|&(column, _)| (from..to).contains(&(number, column)))
                .map(|(_, character)| character),
        );
        let part = if number == from.0 { &part } else { part.trim_start() };
        // This undoes rustfmt's line breaks.
        if number > from.0 && part.starts_with([')', ']', '}']) && code.ends_with(',') {
            code.pop();
        }
        if number > from.0 && !part.starts_with(['.', ')', ']']) && !code.ends_with(['(', '[', ' ']) {
            code.push(' ');
        }
        code += part;
    }
    code
}

/// `text`, or its beginning. Unlike [`abridged`], this counts a wide character twice.
fn within(text: &str, width: usize) -> String {
    match display_width(text) <= width {
        true => text.into(),
        false => [prefix_within(text, width.saturating_sub(display_width(CUT))), prefix_within(CUT, width)]
            .concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rows of the first line of `source`. Each value is given by the first occurrence of its expression.
    fn rows(source: &str, width: usize, values: &[(SiteKind, &str, &str)]) -> Vec<String> {
        let point = |offset: usize| {
            [
                1 + source[..offset].matches('\n').count(),
                1 + display_width(source[..offset].rsplit('\n').next().unwrap()),
            ]
        };
        let annotation = |&(kind, code, text): &(SiteKind, &str, &str)| {
            let offset = source.find(code).unwrap();
            let span = [point(offset), point(offset + code.len())].concat().try_into().unwrap();
            Annotation {
                site: Site { kind, name: String::new(), span, is_negated: false },
                text: text.into(),
            }
        };
        Listing {
            source: &source_lines(source),
            values: &Vec::from_iter(values.iter().map(annotation)),
            dedent: 4,
            width,
        }
        .rows(1)
    }

    use SiteKind::{Condition, Local, Operand};

    #[test]
    fn each_part_of_a_condition_has_its_outcome_and_operands() {
        let values = [
            (Operand, "args.term", "3"),
            (Operand, "self.term", "5"),
            (Condition, "args.term < self.term", "true"),
            (Operand, "é.role", "Follower"),
            (Condition, "é.role == Leader", "false"),
        ];
        let source = "    if args.term < self.term && é.role == Leader {";
        assert_eq!(
            rows(source, 70, &values),
            [
                "if args.term < self.term && é.role == Leader {",
                "   ^ true: 3 < 5            ^ false: Follower == Leader"
            ]
        );
        assert_eq!(
            rows(source, 32, &values),
            [
                "if args.term < self.term &&",
                "   ^ true: 3 < 5",
                "    é.role == Leader {",
                "    ^ false: Follower == Leader"
            ]
        );
    }

    #[test]
    fn values_that_would_collide_get_their_own_rows_and_none_exceeds_the_width() {
        let long = "x".repeat(99);
        let values = [(Local, "one", "Some(12345)"), (Local, "two", long.as_str())];
        assert_eq!(
            rows("\t\t\t\tlet (one, two) = f();", 40, &values)[1..],
            ["     ^ Some(12345)".to_owned(), format!("          ^ {}[…]", &long[..25])]
        );
        for width in 12..60 {
            assert!(
                rows("    let (one, two) = f();", width, &values)
                    .iter()
                    .all(|row| display_width(row) <= width),
                "{width}"
            );
        }
    }

    #[test]
    fn a_comparison_may_span_lines() {
        let values =
            [(Operand, "count", "2"), (Operand, "half", "2"), (Condition, "count\n        > half", "false")];
        assert_eq!(rows("    if count\n        > half {", 70, &values)[1], "   ^ false: 2 > 2");
    }
}
