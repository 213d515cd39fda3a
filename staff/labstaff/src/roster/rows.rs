//! Accounts for the rows of a table that an instructor has written, so that none is dropped silently.

use std::collections::BTreeSet;

use super::csv::line;

/// What a row says, whatever the order of the columns. It is empty for a blank row.
pub(crate) fn content(row: &[String]) -> Vec<String> {
    let mut cells: Vec<String> =
        row.iter().map(|cell| cell.trim().to_owned()).filter(|cell| !cell.is_empty()).collect();
    cells.sort();
    cells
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
        if !is_accounted_for(row) && !content(cells).is_empty() {
            quotes.push(quote(table, rows, row));
        }
    }
    quotes
}

/// A line on each row of `old` that had an effect, and that `new` lacks.
pub(crate) fn removed(
    table: &str,
    old: &[Vec<String>],
    had_effect: impl Fn(usize) -> bool,
    new: &[Vec<String>],
) -> Vec<String> {
    let kept: BTreeSet<Vec<String>> = new.iter().map(|row| content(row)).collect();
    let gone = others(table, old, |row| !had_effect(row) || kept.contains(&content(&old[row])));
    gone.iter().map(|quote| format!("removed: {quote}")).collect()
}

/// A line that counts the rows which have only a known student's name, if there are any.
pub(crate) fn only_names(table: &str, count: usize) -> Option<String> {
    match count {
        0 => None,
        1 => Some(format!("note: 1 row of {table} only names a student")),
        _ => Some(format!("note: {count} rows of {table} only name a student")),
    }
}
