//! Fills in one column of a gradebook from Canvas, Moodle, Blackboard or Brightspace, ready to be imported again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::Args;
use lab::Error;
use laboutput::{quoted, quoted_word};

use super::column::{Column, is_called, is_numeric, is_points_possible, number};
use super::input::Graded;
use super::summary::{Summary, Topic};
use super::upload;
use crate::class::results_folder::earlier_scores::Scores;
use crate::class::results_folder::plan::{self, Plan};
use crate::class::roster::authors::{Author, assign, begins_pairs};
use crate::class::roster::csv::Table;
use crate::class::roster::matcher::Roster;
use crate::class::roster::names::plain;
use crate::class::roster::rows::others;
use crate::class::roster::systems::moodle;
use crate::class::scores::report::scale;
use crate::stderr::{folded, shortened};

/// What course systems write into a cell that has no grade: Moodle a dash, and Blackboard a status.
const EMPTY: [&str; 4] = ["", "-", "needs grading", "needs marking"];

const DOWNLOAD_AGAIN: &str =
    "after each upload, download the gradebook again: an old download hides the grades entered since";

const CELL_IS_KEPT: &str = "the gradebook keeps another grade, which the feedback would contradict";

/// The arguments that ask for a gradebook.
fn formats() -> impl Iterator<Item = (&'static str, &'static str)> {
    ["canvas", "moodle", "blackboard", "brightspace"].into_iter().map(|name| ("format", name))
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
    /// For a gradebook: also update the cells that hold an earlier score from these results, or with NAME any grade.
    #[arg(long)]
    replace: bool,
    /// For a gradebook: the column that the submissions are named after.
    #[arg(long = "match", value_name = "TITLE")]
    only: Option<String>,
    /// For a gradebook: a CSV file with the columns submission and student, or a roster of Classroom 50 or GitHub Classroom.
    #[arg(long, value_name = "FILE")]
    names: Option<PathBuf>,
}

/// An export to a gradebook, as its command line asks for it.
pub(super) struct Request<'a> {
    pub(super) arguments: &'a GradebookArguments,
    /// The command, up to the results folder.
    pub(super) command: String,
    /// The submission or the student that it names.
    pub(super) name: Option<&'a str>,
}

impl Request<'_> {
    /// The command that replaces the cell of this submission's student, whatever grade it holds.
    fn replacing(&self, submission: &str) -> String {
        let GradebookArguments { gradebook, column, out_of, only, names, .. } = self.arguments;
        let mut words = vec![self.command.clone()];
        words.extend(gradebook.as_ref().map(|file| format!("--gradebook {}", quoted(file))));
        words.extend(column.as_ref().map(|title| format!("--column={}", quoted_word(title))));
        words.extend(out_of.map(|points| format!("--out-of {points}")));
        words.extend(only.as_ref().map(|title| format!("--match={}", quoted_word(title))));
        words.extend(names.as_ref().map(|file| format!("--names {}", quoted(file))));
        let separator = if submission.starts_with('-') { "-- " } else { "" };
        format!("{} --replace {separator}{}", words.join(" "), quoted_word(submission))
    }

    /// True if the command names this author, or their submission.
    fn names(&self, author: &Author) -> bool {
        self.name.is_some_and(|name| name == author.submission || plan::is_called(author, name))
    }
}

/// A gradebook with one column filled in.
pub(super) struct Filled {
    pub(super) table: Vec<u8>,
    /// The points that the column is worth.
    pub(super) maximum: f64,
    /// The names of the students, by submission.
    pub(super) students: BTreeMap<String, Vec<String>>,
    /// The submissions that must get no feedback, each with the reason.
    pub(super) unreturned: BTreeMap<String, &'static str>,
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
    request: &Request<'_>,
    mut plan: Plan,
    class: &[Graded],
    summary: &mut Summary,
) -> Result<Filled, Error> {
    let arguments = request.arguments;
    let usage = |file: &Path, why: String| Error::Usage(folded(&format!("{}: {why}", file.display())));
    // Even if only one submission is exported, its name must be unique in the whole class.
    let names: BTreeSet<String> =
        class.iter().map(|graded| graded.name.clone()).chain(plan.submissions).collect();
    plan.submissions = names.into_iter().collect();
    let mut authors = plan.authors();
    let earlier = plan.earlier_scores.of(&authors);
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
    fill(table, request, &authors, class, &earlier, summary).map_err(|why| usage(file, why))
}

fn fill(
    mut table: Table,
    request: &Request<'_>,
    authors: &[Author],
    class: &[Graded],
    earlier: &BTreeMap<String, Scores>,
    summary: &mut Summary,
) -> Result<Filled, String> {
    let arguments = request.arguments;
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
    let mark = if column.has_decimal_comma(&rows) { "," } else { "." };
    let mut filled = BTreeSet::new();
    let mut students = BTreeMap::<_, Vec<_>>::new();
    let mut penalized = Vec::new();
    let mut unchanged = 0;
    let mut zeros = Vec::new();
    let mut unreturned = BTreeMap::new();
    for (row, (author, graded)) in rows_of(&people, authors, class, summary) {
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
            unreturned.insert(graded.name.clone(), CELL_IS_KEPT);
            continue;
        }
        let new = points.to_string().replace('.', mark);
        if number(old) == Some(points) {
            unchanged += 1;
            continue;
        }
        if is_numeric(old) {
            let is_in_cell = |&(points, of): &(u32, u32)| number(old) == Some(scale(points, of, maximum));
            let is_earlier = earlier.get(&graded.name).is_some_and(|scores| scores.iter().any(is_in_cell));
            if !(arguments.replace && (is_earlier || request.names(author))) {
                if is_earlier {
                    summary.add(
                        Topic::Kept,
                        format!("{student} has the earlier score {old}, and the results give {new}"),
                    );
                    summary.has_outdated_cells = true;
                } else {
                    let text = format!(
                        "{student} has {old}, which is not from these results. To replace it with {new}, upload the output of:"
                    );
                    summary.add_with_command(Topic::Kept, text, request.replacing(&graded.name));
                }
                unreturned.insert(graded.name.clone(), CELL_IS_KEPT);
                continue;
            }
            summary.add(Topic::Replaced, format!("{student} had {old}, and now has {new}"));
        }
        cells[column.place] = new;
        filled.insert(row);
        if points == 0.0 {
            zeros.push(people.name(row));
        }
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
    summary.extend(Topic::Note, upload::notes(&rows, &column, &filled, &zeros));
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
    let assigned: BTreeSet<&String> = authors.iter().map(|author| &author.submission).collect();
    for graded in class.iter().filter(|graded| !assigned.contains(&graded.name)) {
        unreturned.insert(graded.name.clone(), "the table of names leaves it out");
    }
    Ok(Filled { table: table.to_bytes(), maximum, students, unreturned })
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
    authors: &'a [Author],
    class: &'a [Graded],
    summary: &mut Summary,
) -> BTreeMap<usize, (&'a Author, &'a Graded)> {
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
    let mut rows: BTreeMap<usize, BTreeMap<&String, &Author>> = BTreeMap::new();
    for (author, row) in
        authors.iter().zip(found).filter(|(author, _)| scored.contains_key(&author.submission))
    {
        let Author { submission, assigned, .. } = author;
        match row {
            Ok(row) => rows.entry(row).or_default().extend([(submission, author)]),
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
        summary.extend(Topic::Unmatched, attempts.keys().map(describe));
    }
    rows.retain(|_, attempts| attempts.len() == 1);
    let mut matched = BTreeMap::new();
    for (row, attempts) in rows {
        matched.extend(attempts.into_iter().map(|(submission, author)| (row, (author, scored[submission]))));
    }
    matched
}

#[cfg(test)]
mod tests;
