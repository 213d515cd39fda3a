//! Fills in one column of a gradebook from Canvas, Moodle, Blackboard or Brightspace, ready to be imported again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::Args;
use lab::Error;

use super::column::{Column, has_decimal_comma, is_called, is_numeric, is_points_possible, number};
use super::input::Graded;
use super::summary::{Summary, Topic};
use super::upload;
use crate::class::results_folder::plan::Plan;
use crate::class::roster::authors::{Author, assign, begins_pairs};
use crate::class::roster::csv::Table;
use crate::class::roster::matcher::Roster;
use crate::class::roster::names::plain;
use crate::class::roster::rows::others;
use crate::class::roster::systems::moodle;
use crate::stderr::{folded, shortened};

/// What course systems write into a cell that has no grade: Moodle a dash, and Blackboard a status.
const EMPTY: [&str; 3] = ["", "-", "needs grading"];

const DOWNLOAD_AGAIN: &str =
    "after each upload, download the gradebook again: an old download hides the grades entered since";

/// The aliases of the format `canvas`.
pub(super) const OTHER_SYSTEMS: [&str; 3] = ["moodle", "blackboard", "brightspace"];

/// The arguments that ask for a gradebook.
fn formats() -> impl Iterator<Item = (&'static str, &'static str)> {
    OTHER_SYSTEMS.into_iter().chain(["canvas"]).map(|name| ("format", name))
}

/// The gradebook, and the options for filling it in.
#[derive(Args, Debug, Default)]
pub(crate) struct GradebookArguments {
    /// For a gradebook: the exported file.
    #[arg(long, value_name = "FILE", required_if_eq_any(formats()))]
    gradebook: Option<PathBuf>,
    /// For a gradebook: the assignment's title.
    #[arg(long, value_name = "TITLE", required_if_eq_any(formats()))]
    column: Option<String>,
    /// For a gradebook: the points that the column is worth, if the file does not say.
    #[arg(long, value_name = "POINTS", value_parser = parse_maximum)]
    out_of: Option<f64>,
    /// For a gradebook: also fill in the cells that have another grade.
    #[arg(long)]
    replace: bool,
    /// For a gradebook: the column that the submissions are named after.
    #[arg(long = "match", value_name = "TITLE")]
    only: Option<String>,
    /// For a gradebook: a CSV file with the columns submission and student, or a roster of Classroom 50 or GitHub Classroom.
    #[arg(long, value_name = "FILE")]
    names: Option<PathBuf>,
}

/// A gradebook with one column filled in.
pub(super) struct Filled {
    pub(super) table: Vec<u8>,
    /// The points that the column is worth.
    pub(super) maximum: f64,
    /// The names of the students, by submission.
    pub(super) students: BTreeMap<String, Vec<String>>,
    /// The submissions to which the table of names gives no student.
    pub(super) left_out: BTreeSet<String>,
}

fn parse_maximum(text: &str) -> Result<f64, String> {
    number(text)
        .filter(|points| *points > 0.0)
        .ok_or_else(|| "expected a positive number, such as 100".into())
}

/// Fills in the gradebook with the points of `class`, and adds to the summary.
///
/// # Errors
///
/// If a file cannot be read, if the column is missing or ambiguous, or if its maximum is unknown.
pub(super) fn filled(
    arguments: &GradebookArguments,
    mut plan: Plan,
    class: &[Graded],
    summary: &mut Summary,
) -> Result<Filled, Error> {
    let usage = |file: &Path, why: String| Error::Usage(folded(&format!("{}: {why}", file.display())));
    // Even if only one submission is exported, its name must be unique in the whole class.
    let names: BTreeSet<String> =
        class.iter().map(|graded| graded.name.clone()).chain(plan.submissions).collect();
    plan.submissions = names.into_iter().collect();
    let mut authors = plan.authors();
    if let Some(file) = &arguments.names {
        let rows = Table::read(file, |cell| begins_pairs(cell, &plan.submissions))?.by_line();
        let used = assign(&mut authors, &rows).map_err(|why| usage(file, why))?;
        let unused = others(&file.display().to_string(), &rows, |row| used.contains(&row));
        summary.extend(
            Topic::Unused,
            unused.iter().map(|row| format!("no submission gets its student from {row}")),
        );
    }
    let file = arguments.gradebook.as_deref().unwrap_or(Path::new(""));
    let column = arguments.column.as_deref().unwrap_or_default();
    let table = Table::read(file, |title| is_called(title, column))?;
    fill(table, arguments, &authors, class, summary).map_err(|why| usage(file, why))
}

fn fill(
    mut table: Table,
    arguments: &GradebookArguments,
    authors: &[Author],
    class: &[Graded],
    summary: &mut Summary,
) -> Result<Filled, String> {
    if table.rows.is_empty() {
        return Err("it is empty. A shell empties the file after `>` before the command starts, so download the gradebook \
                    again, and send the output to another file"
            .into());
    }
    let mut rows = table.by_line();
    let column = Column::find(&rows, arguments.column.as_deref().unwrap_or_default())?;
    let title = column.title(&rows);
    let maximum =
        column.worth(&rows, arguments.out_of).map_err(|why| format!("cannot fill in '{title}': {why}"))?;
    if let Some(full) = class.iter().map(Graded::full_points).find(|full| f64::from(*full) != maximum) {
        summary.add(
            Topic::Note,
            format!("'{title}' is worth {maximum} points and the tests {full}, so scores are scaled"),
        );
    }
    let people = people_in(&rows, column.heading, arguments.only.as_deref())?;
    let named: BTreeSet<usize> = people.rows().collect();
    // Canvas has a row of posting policies between its titles and its maximums.
    let last_heading = rows.iter().rposition(|row| is_points_possible(row)).unwrap_or(0).max(column.heading);
    let is_accounted_for = |row| row <= last_heading || named.contains(&row);
    summary.extend(Topic::Unused, others("the gradebook", &rows, is_accounted_for));
    let mark = if has_decimal_comma(&rows) { "," } else { "." };
    let mut filled = BTreeSet::new();
    let mut students = BTreeMap::<_, Vec<_>>::new();
    let mut penalized = Vec::new();
    let mut unchanged = 0;
    for (row, graded) in rows_of(&people, authors, class, summary) {
        let Some(points) = graded.scaled(maximum) else { continue };
        students.entry(graded.name.clone()).or_default().push(people.name(row).into());
        if moodle::is_marked_late(&rows[column.heading], &rows[row]) {
            summary.mark_late(&graded.name);
        }
        let cells = &mut rows[row];
        cells.resize(cells.len().max(column.place + 1), String::new());
        let (old, student) = (cells[column.place].trim(), people.show(row));
        if !is_numeric(old) && !EMPTY.contains(&plain(old).as_str()) {
            summary
                .add(Topic::Skipped, format!("{student} keeps '{old}'; clear the cell to enter the points"));
            continue;
        }
        let new = points.to_string().replace('.', mark);
        if number(old) == Some(points) {
            unchanged += 1;
            continue;
        }
        if is_numeric(old) && !arguments.replace {
            summary.add(Topic::Kept, format!("{student} has {old}, but the results give {new}"));
            continue;
        }
        if is_numeric(old) {
            summary.add(Topic::Replaced, format!("{student} had {old}, and now has {new}"));
        }
        if graded.is_scaled() {
            let max_points = graded.max_points;
            summary.add(
                Topic::Note,
                format!("{student} uses their own messages: scaled from a score out of {max_points}"),
            );
        }
        cells[column.place] = new;
        filled.insert(row);
        if graded.has_penalty() {
            penalized.push(&graded.name);
        }
    }
    if !penalized.is_empty() && rows.iter().any(|row| is_points_possible(row)) {
        let text = format!(
            "the points of {} include the kit's penalty. Turn off Canvas's own late policy, or it deducts another",
            shortened(&penalized)
        );
        summary.add(Topic::Late, text);
    }
    let [skipped, replaced, unmatched, kept] =
        [Topic::Skipped, Topic::Replaced, Topic::Unmatched, Topic::Kept].map(|topic| summary.count(topic));
    summary.totals =
        format!("{} filled, {skipped} skipped, {replaced} replaced, {unmatched} unmatched", filled.len());
    for (count, word) in [(kept, "kept"), (unchanged, "unchanged")] {
        if count > 0 {
            summary.totals += &format!(", {count} {word}");
        }
    }
    summary.add(Topic::Note, DOWNLOAD_AGAIN.into());
    // Blackboard's "Uploading External Grade Center Items" asks for that.
    table.quotes_all = column.is_blackboards(&rows);
    table.rows = upload::reduced(&rows, &column, &people, &filled);
    let mut left_out: BTreeSet<String> = class.iter().map(|graded| graded.name.clone()).collect();
    for author in authors {
        left_out.remove(&author.submission);
    }
    Ok(Filled { table: table.to_bytes(), maximum, students, left_out })
}

/// The students below the row of titles.
fn people_in(rows: &[Vec<String>], heading: usize, only: Option<&str>) -> Result<Roster, String> {
    let titles = &rows[heading];
    let place = |only: &str| {
        let place = titles.iter().position(|title| plain(title) == plain(only));
        place.ok_or_else(|| format!("there is no column called '{only}'"))
    };
    let students = rows.iter().enumerate().skip(heading + 1).filter(|(_, row)| !is_points_possible(row));
    let mut people = Roster::read(titles, students, only.map(place).transpose()?)
        .ok_or("no column is known to identify students; name one with --match TITLE")?;
    people.trusts_numbers = only.is_some();
    Ok(people)
}

/// The submission whose points belong in each row. All other submissions are listed in the summary.
fn rows_of<'a>(
    people: &Roster,
    authors: &[Author],
    class: &'a [Graded],
    summary: &mut Summary,
) -> BTreeMap<usize, &'a Graded> {
    let mut scored = BTreeMap::new();
    // A skipped submission still counts as an attempt, because it may be the one to grade.
    for graded in class.iter().filter(|graded| graded.status != "nothing-to-grade") {
        if authors.iter().any(|author| author.submission == graded.name) {
            scored.insert(&graded.name, graded);
        } else if graded.score().is_some() {
            summary.add(Topic::Skipped, format!("{} is left out by --names", graded.name));
        }
    }
    let found = people.find(authors);
    let missing = people.rows().filter(|row| !found.contains(&Ok(*row)));
    summary.extend(
        Topic::Missing,
        missing.map(|row| format!("no submission was matched to {}", people.show(row))),
    );
    let mut rows: BTreeMap<usize, BTreeSet<&String>> = BTreeMap::new();
    for (Author { submission, assigned, .. }, row) in
        authors.iter().zip(found).filter(|(author, _)| scored.contains_key(&author.submission))
    {
        match row {
            Ok(row) => rows.entry(row).or_default().extend([submission]),
            Err(mismatch) => {
                let shown = assigned
                    .as_ref()
                    .map_or(submission.clone(), |student| format!("{submission} ({student})"));
                summary.add(Topic::Unmatched, people.explain(&shown, &mismatch));
            }
        }
    }
    for (row, attempts) in rows.iter().filter(|(_, attempts)| attempts.len() > 1) {
        let describe =
            |name| format!("{name} is one of {} submissions by {}", attempts.len(), people.show(*row));
        summary.extend(Topic::Unmatched, attempts.iter().map(describe));
    }
    rows.retain(|_, attempts| attempts.len() == 1);
    rows.into_iter().filter_map(|(row, attempts)| Some((row, scored[attempts.first()?]))).collect()
}

#[cfg(test)]
mod tests;
