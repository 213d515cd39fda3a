//! Reduces a filled gradebook to what its upload must have.
//!
//! An importer takes every cell that differs from today's grade as a change, even an empty one. Any other assignment's
//! column, and any row that was not filled, would therefore undo what has been entered since the download.

use std::collections::BTreeSet;

use super::column::Column;
use crate::class::roster::matcher::Roster;
use crate::class::roster::names::{is_number, letters, plain};

/// The titles of the columns that an importer needs besides those that identify students, in lower case and without
/// punctuation. Blackboard needs none.
const REQUIRED: [&str; 3] = [
    // Canvas finds the first assignment by these: `header?` in `lib/gradebook_importer.rb`.
    "rootaccount",
    "section",
    // Brightspace: "Importing grades" in its documentation.
    "endoflineindicator",
];

/// The columns by which Brightspace identifies a student. Its documentation says to import no others, such as names.
const BRIGHTSPACE_KEYS: [&str; 2] = ["orgdefinedid", "username"];

/// The title of the last column that Moodle's worksheet needs, in English and German.
const GRADE_MODIFIED: [&str; 2] = ["last modified (grade)", "zuletzt geändert (bewertung)"];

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
    let needed = if is_worksheet { first_feedback_column(titles).unwrap_or(titles.len()) } else { 0 };
    let is_key = |place: usize| BRIGHTSPACE_KEYS.contains(&letters(&titles[place]).as_str());
    let has_keys = column.is_brightspaces(rows) && (0..titles.len()).any(is_key);
    let is_kept = |&place: &usize| {
        place < needed
            || place == column.place
            || if has_keys { is_key(place) } else { people.uses_column(place) }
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

/// Where the feedback begins in Moodle's worksheet. Its download has lost the comments' formatting, so an upload would
/// overwrite them: `process_import_grades` in `mod/assign/feedback/offline/locallib.php`.
///
/// The feedback follows the second "Last modified", whose title differs from the first only within its parentheses:
/// `mod/assign/gradingtable.php`.
fn first_feedback_column(titles: &[String]) -> Option<usize> {
    let stem = |title: &String| title.split_once(['(', '（']).map(|(stem, _)| plain(stem));
    let is_second = |place: usize| {
        stem(&titles[place])
            .is_some_and(|own| titles[..place].iter().any(|title| stem(title) == Some(own.clone())))
    };
    let is_known = |place: &usize| GRADE_MODIFIED.contains(&plain(&titles[*place]).as_str());
    let last_needed =
        (0..titles.len()).find(is_known).or_else(|| (0..titles.len()).rfind(|&place| is_second(place)));
    last_needed.map(|place| place + 1)
}

/// What the course system will do with the `filled` rows, if an instructor would not expect it. `zeros` are the students who
/// get no points.
pub(super) fn notes(
    rows: &[Vec<String>],
    column: &Column,
    filled: &BTreeSet<usize>,
    zeros: &[&str],
) -> Vec<String> {
    let mut notes = Vec::new();
    if column.is_brightspaces(rows) && !filled.is_empty() {
        notes.push("Brightspace publishes an assignment's imported grades at once".into());
    }
    if !column.is_in_worksheet(rows) {
        return notes;
    }
    // `process_import_grades` takes a grade of 0 for none.
    if !zeros.is_empty() {
        notes.push(format!(
            "Moodle 5.3 does not import a zero from a worksheet. After the upload, check the grades of {}",
            zeros.join("; ")
        ));
    }
    let titles = &rows[column.heading];
    let last = titles.len() - 1;
    let has_text = |&row: &usize| rows[row].get(last).is_some_and(|cell| !["", "-"].contains(&cell.trim()));
    if first_feedback_column(titles).is_none() && last > column.place + 1 && filled.iter().any(has_text) {
        notes.push(format!(
            "if '{}' holds feedback comments, delete that column from the upload. Otherwise Moodle strips their links and \
             formatting",
            titles[last].trim()
        ));
    }
    notes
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
