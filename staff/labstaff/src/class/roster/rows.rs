//! Accounts for the rows of a table that an instructor has written, so that none is dropped silently.

use std::collections::{BTreeMap, BTreeSet};

use super::csv::line;
use super::matcher::Roster;
use super::names::{letters, plain};

/// What each row with an effect says, by its index.
pub(crate) type Contents = BTreeMap<usize, Content>;

/// What a row says. It does not depend on the order of the columns, or on how a number is written.
#[derive(Clone)]
pub(crate) struct Content {
    /// The name of its student, all cells that identify them, and then its values.
    pub(crate) cells: Vec<String>,
    /// The submission that it applies to, and then its values.
    effect: Option<Vec<String>>,
}

impl Content {
    pub(crate) fn of(
        people: &Roster,
        row: usize,
        cells: &[String],
        submission: Option<&String>,
        values: &[String],
    ) -> Content {
        let mut student = Vec::new();
        for (place, cell) in cells.iter().enumerate() {
            if people.uses_column(place) && !cell.trim().is_empty() {
                student.push(plain(cell));
            }
        }
        student.sort();
        // Sorting loses the difference between a given name and a family name.
        student.insert(0, plain(people.name(row)));
        let effect = submission.map(|submission| [std::slice::from_ref(submission), values].concat());
        Content { cells: [&student, values].concat(), effect }
    }

    /// Two rows are the same if they share one of these.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Vec<String>> {
        self.effect.iter().chain([&self.cells])
    }
}

/// Refuses a row with an effect that looks commented out. `heading` is the index of the titles.
pub(crate) fn check_comments(
    rows: &[Vec<String>],
    heading: usize,
    contents: &Contents,
) -> Result<(), String> {
    let first = |row: usize| plain(rows[row].first().map_or("", |cell| cell.trim()));
    // Brightspace puts `#` before every ID.
    let has_prefix =
        |row: &usize| first(*row).strip_prefix('#').is_some_and(|id| !id.starts_with(['#', ' ']));
    if ["orgdefinedid", "username"].contains(&&*letters(&first(heading))) && contents.keys().all(has_prefix) {
        return Ok(());
    }
    for &row in contents.keys() {
        if let Some(mark) = ["#", "//", "%", ";", "--"].into_iter().find(|mark| first(row).starts_with(mark))
        {
            return Err(format!(
                "line {}: it begins with '{mark}', but a table has no comments. Delete the line, or remove the '{mark}' \
                 if it should count",
                row + 1
            ));
        }
    }
    Ok(())
}

/// Names each column with a title that neither identifies students nor is one of those that are `read`.
pub(crate) fn unused_columns(table: &str, titles: &[String], people: &Roster, read: &[usize]) -> Vec<String> {
    let mut unused = Vec::new();
    for (place, title) in titles.iter().enumerate() {
        if !read.contains(&place) && !people.uses_column(place) && !title.trim().is_empty() {
            unused.push(format!("the column '{title}' in {table}"));
        }
    }
    unused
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
    let kept: BTreeSet<&Vec<String>> = new.values().flat_map(Content::keys).collect();
    let mut lines = Vec::new();
    for (&row, content) in old {
        if !content.keys().any(|key| kept.contains(key)) {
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
