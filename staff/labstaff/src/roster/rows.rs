//! Accounts for the rows of a table that an instructor has written, so that none is dropped silently.

use std::collections::{BTreeMap, BTreeSet};

use super::csv::line;
use super::matcher::Roster;
use super::names::plain;

/// What each row with an effect says, by its index: a student, and then values. It does not depend on the order of the
/// columns, or on how a number is written.
pub(crate) type Contents = BTreeMap<usize, Vec<String>>;

/// The beginning of a row's content: the name of its student, and all cells that identify them.
pub(crate) fn student(people: &Roster, row: usize, cells: &[String]) -> Vec<String> {
    let mut student = Vec::new();
    for (place, cell) in cells.iter().enumerate() {
        if people.uses_column(place) && !cell.trim().is_empty() {
            student.push(plain(cell));
        }
    }
    student.sort();
    // Sorting loses the difference between a given name and a family name.
    student.insert(0, plain(people.name(row)));
    student
}

/// A row with its place, such as `line 3 of the adjustments: Bob B,3,Appeal`.
pub(crate) fn quote(table: &str, rows: &[Vec<String>], row: usize) -> String {
    let text = line(rows[row].iter().cloned()).replace(char::is_control, " ");
    format!("line {} of {table}: {}", row + 1, text.trim_end_matches([' ', ',']))
}

/// Quotes each row that is neither blank nor accounted for.
pub(crate) fn others(
    table: &str,
    rows: &[Vec<String>],
    is_accounted_for: impl Fn(usize) -> bool,
) -> Vec<String> {
    let mut quotes = Vec::new();
    for (row, cells) in rows.iter().enumerate() {
        if !is_accounted_for(row) && cells.iter().any(|cell| !cell.trim().is_empty()) {
            quotes.push(quote(table, rows, row));
        }
    }
    quotes
}

/// A line on each of the earlier `rows` whose content is in `old`, but not in `new`.
pub(crate) fn removed(table: &str, rows: &[Vec<String>], old: &Contents, new: &Contents) -> Vec<String> {
    let kept: BTreeSet<&Vec<String>> = new.values().collect();
    let mut lines = Vec::new();
    for (&row, content) in old {
        if !kept.contains(content) {
            lines.push(format!("removed: {}", quote(table, rows, row)));
        }
    }
    lines
}

/// A line that counts the rows which have only a known student's name, if there are any.
pub(crate) fn only_names(table: &str, count: usize) -> Option<String> {
    match count {
        0 => None,
        1 => Some(format!("note: 1 row of {table} only names a student")),
        _ => Some(format!("note: {count} rows of {table} only name a student")),
    }
}
