//! Reduces a filled gradebook to what its upload must have.
//!
//! An importer takes every cell that differs from today's grade as a change, even an empty one. Any other assignment's
//! column, and any row that was not filled, would therefore undo what has been entered since the download.

use std::collections::BTreeSet;

use super::column::Column;
use crate::class::roster::matcher::Roster;
use crate::class::roster::names::{is_number, letters};

/// The titles of the columns that an importer needs besides those that identify students, in lower case and without
/// punctuation. Blackboard needs none.
const REQUIRED: [&str; 3] = [
    // Canvas finds the first assignment by these: `header?` in `lib/gradebook_importer.rb`.
    "rootaccount",
    "section",
    // Brightspace: "Importing grades" in its documentation.
    "endoflineindicator",
];

/// The digits of a Unix time.
const TIME_DIGITS: usize = 10;

/// The titles and the `filled` rows, with only the `column` and those that the importer needs. Canvas's row of maximums
/// is left out, because its importer would set the assignment's points from it.
pub(super) fn reduced(
    rows: &[Vec<String>],
    column: &Column,
    people: &Roster,
    filled: &BTreeSet<usize>,
) -> Vec<Vec<String>> {
    let titles = &rows[column.heading];
    let all_have = |place: usize, test: fn(&str) -> bool| {
        people.rows().all(|row| rows[row].get(place).is_some_and(|cell| test(cell)))
    };
    // Moodle's gradebook ends with the time of its download, by which the importer detects a newer grade, and is
    // imported by email address or ID: `grade/import/csv/classes/load_data.php`. Its titles are translated.
    let last = titles.len() - 1;
    let is_moodles = all_have(last, |cell| cell.len() == TIME_DIGITS && is_number(cell));
    // Moodle finds the worksheet's columns by their translated titles: `mod/assign/feedback/offline/importgradeslib.php`.
    let is_worksheet = column.is_in_worksheet(rows);
    let is_kept = |&place: &usize| {
        is_worksheet
            || place == column.place
            || people.uses_column(place)
            || REQUIRED.contains(&letters(&titles[place]).as_str())
            || (is_moodles && (place == last || all_have(place, |cell| cell.contains('@'))))
    };
    let places: Vec<usize> = (0..titles.len()).filter(is_kept).collect();
    let mut reduced = Vec::new();
    for &row in [column.heading].iter().chain(filled) {
        reduced.push(places.iter().map(|&place| rows[row].get(place).cloned().unwrap_or_default()).collect());
    }
    reduced
}

/// The `gradebook` after a course system has imported the `upload`, which has some of its rows and columns.
#[cfg(test)]
pub(crate) fn imported(gradebook: &[Vec<String>], upload: &[Vec<String>], title: &str) -> Vec<Vec<String>> {
    let column = Column::find(gradebook, title).unwrap();
    let titles = &gradebook[column.heading];
    let places: Vec<usize> =
        upload[0].iter().map(|title| titles.iter().position(|own| own == title).unwrap()).collect();
    let mut gradebook = gradebook.to_vec();
    for cells in &upload[1..] {
        let is_named = |row: &&mut Vec<String>| {
            places
                .iter()
                .zip(cells)
                .all(|(&place, cell)| place == column.place || row.get(place).map_or("", |own| own) == cell)
        };
        let row = gradebook.iter_mut().find(is_named).expect("the upload has only rows of the gradebook");
        row.resize(row.len().max(titles.len()), String::new());
        for (&place, cell) in places.iter().zip(cells) {
            row[place].clone_from(cell);
        }
    }
    gradebook
}
