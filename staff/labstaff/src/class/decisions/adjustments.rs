//! Adjustments: points that the staff give to or take from one student, each with a reason.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use lab::Error;
use serde::{Deserialize, Serialize};

use super::late_days::whole;
use super::matching::{Row, matched, rows_of, submissions_of};
use crate::class::roster::authors::Author;
use crate::class::roster::csv::{Table, heading};
use crate::class::roster::matcher::Roster;
use crate::class::roster::names::{is_number, letters, plain};
use crate::class::roster::rows;
use crate::class::scores::corrections::{Adjustment, POINTS_MAX};
use crate::class::scores::report::Report;
use crate::class::verdicts::facts::Facts;
use crate::class::verdicts::unscored::Unscored;
use crate::stderr::{folded, say};

const TABLE: &str = "the adjustments";

const COLUMNS: &str = "The table needs the columns name, adjustment and reason";

/// How to make a row unambiguous.
const ADVICE: &str = "In the column name, write the submission's full name";

const UNSUPPORTED: &str =
    "For a student without a submission, or for one member of a group, edit the exported gradebook instead";

/// The rows of the table. They are matched again in each run, because a new upload has a new name.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Adjustments(#[serde(with = "super::stored_rows")] Vec<Vec<String>>);

/// What the table says about a class.
#[derive(Default)]
struct Matches {
    /// For each submission, the description of its first row, and its adjustments.
    found: BTreeMap<String, (String, ByRow)>,
    /// Why some adjustments apply to no submission.
    unmatched: Vec<String>,
    /// The rows that have no adjustment, and name no submission either.
    unread: Vec<String>,
    /// The number of rows that only name a submission.
    only_names: usize,
}

/// A row that changes a grade.
pub(super) struct AppliedRow<'a> {
    pub(crate) content: rows::Content,
    pub(crate) quote: String,
    pub(super) points: i32,
    pub(crate) report: &'a Report,
}

/// Adjustments, by the index of their rows.
type ByRow = BTreeMap<usize, Adjustment>;

/// A table's content. A student is known by the index of their first row.
#[derive(Default)]
struct Parsed {
    heading: usize,
    people: Roster,
    adjustments: BTreeMap<usize, ByRow>,
    /// The student in each row without an adjustment.
    blank: BTreeMap<usize, usize>,
    unused_columns: Vec<String>,
}

impl Adjustments {
    /// Reads the tables in `files`, for a `class` with these authors.
    ///
    /// # Errors
    ///
    /// If a row is malformed, ambiguous, would have no effect, or is in two tables.
    pub(crate) fn read_all(
        files: &[PathBuf],
        authors: &[Author],
        class: &[Unscored],
    ) -> Result<Adjustments, Error> {
        if let [file] = files {
            return Adjustments::read(file, authors, class);
        }
        // Each table may identify students in its own way, so the merged one names their submissions.
        let mut merged = vec![["name", "adjustment", "reason"].map(String::from).to_vec()];
        let mut places = BTreeMap::new();
        for file in files {
            let table = Adjustments::read(file, authors, class)?;
            for warning in table.warnings(authors, &[]) {
                say(&format!("{}:\n{warning}", file.display()));
            }
            for (name, (_, adjustments)) in match_rows(&table.0, authors).unwrap_or_default().found {
                for (row, Adjustment { points, reason }) in adjustments {
                    let place = format!("line {} of {}", row + 1, file.display());
                    if let Some(earlier) =
                        places.insert((name.clone(), points, plain(&reason)), place.clone())
                    {
                        return Err(Error::Usage(folded(&format!(
                            "{place} repeats {earlier}. Delete one, or give it another reason.\nNothing was changed."
                        ))));
                    }
                    merged.push(vec![name.clone(), points.to_string(), reason]);
                }
            }
        }
        Ok(if places.is_empty() { Adjustments::default() } else { Adjustments(merged) })
    }

    fn read(file: &Path, authors: &[Author], class: &[Unscored]) -> Result<Adjustments, Error> {
        let refusal =
            |why: String| Error::Usage(folded(&format!("{}: {why}.\nNothing was changed.", file.display())));
        let table = Table::read(file, |title| is_called(title, "adjustment") || is_called(title, "reason"))?;
        let new = Adjustments(table.by_line());
        let heading = parse(&new.0).map_err(refusal)?.heading;
        rows::check_comments(&new.0, heading, &new.contents(&[])).map_err(refusal)?;
        let matches = match_rows(&new.0, authors).map_err(refusal)?;
        matches.check_reasons().map_err(refusal)?;
        // A row may wait for a settlement, so that one table of marks can list the whole class.
        let others = class.iter().filter(|one| one.without_verdict().is_empty());
        match &matches.unused(others.map(|one| &one.facts))[..] {
            [] if table.rows.len() == 1 => Ok(Adjustments::default()),
            [] => Ok(new),
            unused => Err(refusal(unused.join(";\n"))),
        }
    }

    /// What to say when this table replaces an `earlier` one.
    pub(crate) fn changes(&self, earlier: &Adjustments, authors: &[Author]) -> Vec<String> {
        let mut lines = rows::removed(
            "the earlier adjustments",
            &earlier.0,
            &earlier.contents(authors),
            &self.contents(authors),
        );
        lines.extend(rows::only_names(TABLE, match_rows(&self.0, authors).unwrap_or_default().only_names));
        lines
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The adjustments of each submission that has some.
    ///
    /// # Errors
    ///
    /// If a new submission has made a row ambiguous.
    pub(crate) fn of(&self, authors: &[Author]) -> Result<BTreeMap<String, Vec<Adjustment>>, Error> {
        if self.is_empty() {
            return Ok(BTreeMap::new());
        }
        let matches = match_rows(&self.0, authors).map_err(|why| {
            Error::Usage(folded(&format!(
                "the stored adjustments: {why}.\nTo replace them, run `cargo lab collect OUT --adjustments FILE`."
            )))
        })?;
        Ok(matches
            .found
            .into_iter()
            .map(|(name, (_, adjustments))| (name, adjustments.into_values().collect()))
            .collect())
    }

    pub(crate) fn contents(&self, authors: &[Author]) -> rows::Contents {
        let Ok(parsed) = parse(&self.0) else { return rows::Contents::new() };
        let submissions = submissions_of(&parsed.people, authors);
        let mut contents = rows::Contents::new();
        for (first, adjustments) in parsed.adjustments {
            for (row, adjustment) in adjustments {
                let values = [adjustment.points.to_string(), adjustment.reason];
                let content = rows::Content::of(
                    &parsed.people,
                    first,
                    &self.0[first],
                    submissions.get(&first),
                    &values,
                );
                contents.insert(row, content);
            }
        }
        contents
    }

    pub(super) fn rows<'a>(&self, authors: &'a [Author]) -> Vec<Row<'a>> {
        let Ok(parsed) = parse(&self.0) else { return Vec::new() };
        let mut first_rows = BTreeMap::new();
        for (&first, own) in &parsed.adjustments {
            first_rows.extend(own.keys().map(|&row| (row, first)));
        }
        matched((TABLE, &self.0), &parsed.people, &self.contents(authors), |row| first_rows[&row], authors)
    }

    pub(super) fn applied<'a>(&self, authors: &[Author], reports: &'a [Report]) -> Vec<AppliedRow<'a>> {
        let found = match_rows(&self.0, authors).unwrap_or_default().found;
        let contents = self.contents(authors);
        let mut applied = Vec::new();
        for report in reports.iter().filter(|report| report.has_score()) {
            let Some((_, adjustments)) = found.get(&report.facts.name) else { continue };
            for (&row, adjustment) in adjustments {
                applied.push(AppliedRow {
                    content: contents[&row].clone(),
                    quote: rows::quote(TABLE, &self.0, row),
                    points: adjustment.points,
                    report,
                });
            }
        }
        applied
    }

    /// A warning about each adjustment that no longer has its full effect, and about each unused row.
    pub(crate) fn warnings(&self, authors: &[Author], reports: &[Report]) -> Vec<String> {
        let limited = reports.iter().filter(|report| report.excess() != 0);
        let limited =
            limited.map(|report| format!("{} is limited to {}", report.facts.name, report.out_of()));
        let matches = match_rows(&self.0, authors).unwrap_or_default();
        let lines = matches.unused(reports.iter().map(|report| &report.facts)).into_iter().chain(limited);
        let mut warnings: Vec<String> = lines.map(|line| folded(&format!("adjustment: {line}"))).collect();
        for column in parse(&self.0).unwrap_or_default().unused_columns {
            warnings.push(folded(&format!("unused: {column}; every row applies, whatever it has there")));
        }
        warnings.extend(matches.unread.iter().map(|row| folded(&format!("unused: {row}"))));
        if !matches.unread.is_empty() {
            warnings.push(folded(
                "An unused row has no adjustment, and names no submission. If it should have, separate its cells as in the line of titles.",
            ));
        }
        warnings
    }
}

impl Matches {
    /// Refuses likely slips in a new table. A stored one keeps its meaning.
    fn check_reasons(&self) -> Result<(), String> {
        for (_, adjustments) in self.found.values() {
            let mut seen = BTreeSet::new();
            for (row, Adjustment { points, reason }) in adjustments {
                let line = row + 1;
                if is_number(reason) {
                    return Err(format!(
                        "line {line}: its reason is only the number {reason}; give whole points, and a reason in words"
                    ));
                }
                if !seen.insert((points, plain(reason))) {
                    return Err(format!(
                        "line {line}: it repeats an earlier line; delete it, or give it another reason"
                    ));
                }
            }
        }
        Ok(())
    }

    fn unused<'a>(&self, class: impl Iterator<Item = &'a Facts>) -> Vec<String> {
        let unscored = class.filter(|facts| !facts.status.has_score()).filter_map(|facts| {
            let (row, _) = self.found.get(&facts.name)?;
            Some(format!("{row} has no score to adjust ({})", facts.status.describe()))
        });
        self.unmatched.iter().cloned().chain(unscored).collect()
    }
}

fn match_rows(rows: &[Vec<String>], authors: &[Author]) -> Result<Matches, String> {
    let Parsed { heading, people, adjustments, blank, .. } = parse(rows)?;
    let mut known = BTreeSet::new();
    let mut unmatched = BTreeSet::from_iter(adjustments.keys().copied());
    let (mut matches, mut seen) = (Matches::default(), BTreeMap::new());
    for (Author { submission, .. }, (row, _)) in authors.iter().zip(rows_of(&people, authors)) {
        match &row {
            Ok(row) => known.extend([*row]),
            Err(mismatch) => known.extend(mismatch.candidates()),
        }
        let row = match row {
            Err(mismatch) if mismatch.candidates().iter().any(|row| adjustments.contains_key(row)) => {
                return Err(format!("{}. {ADVICE}", people.explain(submission, &mismatch)));
            }
            row => row.ok(),
        };
        let own = row.and_then(|row| adjustments.get(&row));
        if let Some((row, own)) = row.zip(own) {
            unmatched.remove(&row);
            matches.found.insert(submission.clone(), (people.show(row), own.clone()));
        }
        let own: Vec<&Adjustment> = own.into_iter().flat_map(ByRow::values).collect();
        if seen.insert(submission, own.clone()).is_some_and(|partners| partners != own) {
            let (row, _) = &matches.found[submission];
            return Err(format!(
                "{row} shares the grade of {submission} with a group. {ADVICE}. {UNSUPPORTED}"
            ));
        }
    }
    for row in unmatched {
        // By itself, the row may match a submission that a more exact row has taken.
        let alone = Roster::read(&rows[heading], [(row, &rows[row])].into_iter(), None).unwrap_or_default();
        let rival = authors.iter().zip(rows_of(&alone, authors)).find(|(_, (found, _))| found.is_ok());
        let shown = people.show(row);
        matches.unmatched.push(match rival {
            Some((author, _)) => {
                format!("{shown} and another row both name {}; use the same name in both", author.submission)
            }
            None => format!("{shown} matches no submission. {ADVICE}. {UNSUPPORTED}"),
        });
    }
    matches.only_names = blank.values().filter(|student| known.contains(student)).count();
    matches.unread = rows::others(TABLE, rows, |row| {
        row >= heading && blank.get(&row).is_none_or(|student| known.contains(student))
    });
    Ok(matches)
}

fn is_called(title: &str, column: &str) -> bool {
    letters(title).trim_end_matches('s') == column
}

fn parse(rows: &[Vec<String>]) -> Result<Parsed, String> {
    let places = |row: &[String], column: &str| {
        Vec::from_iter((0..row.len()).filter(|&at| is_called(&row[at], column)))
    };
    let heading =
        heading(rows, |row| places(row, "adjustment").len() + places(row, "reason").len() > 1).unwrap_or(0);
    let titles = rows.get(heading).ok_or(format!("it is empty. {COLUMNS}"))?;
    let place = |column: &str| match places(titles, column)[..] {
        [place] => Ok(place),
        [] => Err(format!("line {} has no column '{column}'. {COLUMNS}", heading + 1)),
        _ => Err(format!("line {} has the column '{column}' twice", heading + 1)),
    };
    let (points, reason) = (place("adjustment")?, place("reason")?);
    let body = || rows.iter().enumerate().skip(heading + 1);
    let everyone =
        Roster::read(titles, body(), None).ok_or(format!("no column identifies students. {COLUMNS}"))?;
    let mut first_rows = BTreeMap::new();
    let mut adjustments: BTreeMap<usize, ByRow> = BTreeMap::new();
    let mut blank = BTreeMap::new();
    for (row, cells) in body() {
        let cell = |at: usize| cells.get(at).map_or("", |cell| cell.trim());
        let fail = |why: &str| Err(format!("line {}: {why}", row + 1));
        let student = Vec::from_iter(
            (0..titles.len()).filter(|&at| everyone.uses_column(at)).map(|at| plain(cell(at))),
        );
        let first = *first_rows.entry(student).or_insert(row);
        if (titles.len()..cells.len()).any(|at| !cell(at).is_empty()) {
            return fail("it has more cells than titles; put quotation marks around text with a comma");
        }
        if cell(reason).is_empty() && (cell(points).is_empty() || signed(cell(points)) == Some(0)) {
            blank.insert(row, first);
            continue;
        }
        let words = cell(reason).split(|letter: char| letter.is_control()).filter(|part| !part.is_empty());
        let adjustment = match signed(cell(points)) {
            _ if cell(points).is_empty() => return fail("it has a reason, but no adjustment"),
            None => {
                return fail(&format!(
                    "'{}' is not a whole number of points up to {POINTS_MAX}",
                    cell(points)
                ));
            }
            Some(_) if cell(reason).is_empty() => {
                return fail("it has no reason, which the student's feedback needs");
            }
            Some(points) => Adjustment { points, reason: Vec::from_iter(words).join(" ") },
        };
        adjustments.entry(first).or_default().insert(row, adjustment);
    }
    let people =
        Roster::read(titles, first_rows.values().map(|&row| (row, &rows[row])), None).unwrap_or_default();
    let unused_columns = rows::unused_columns(TABLE, titles, &everyone, &[points, reason]);
    let named = BTreeSet::from_iter(people.rows());
    let nameless = adjustments.iter().find(|(student, _)| !named.contains(student));
    match nameless.and_then(|(_, own)| own.keys().next()) {
        Some(row) => Err(format!("line {}: it names no student", row + 1)),
        None => Ok(Parsed { heading, people, adjustments, blank, unused_columns }),
    }
}

/// Parses `3`, `+3` or `-3`. A spreadsheet may write a typographic minus, or an apostrophe before the sign.
/// A Chinese input method may type full-width characters.
fn signed(cell: &str) -> Option<i32> {
    let cell = plain(cell.trim_start_matches('\''));
    let (sign, digits) = cell.strip_prefix(['-', '−', '–']).map_or((1, &*cell), |digits| (-1, digits));
    whole(digits).filter(|points| *points <= POINTS_MAX).map(|points| sign * points as i32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sign_is_read_however_it_was_typed() {
        assert_eq!(["-2", "'-2", "−2,0", "－２"].map(signed), [Some(-2); 4]);
        assert_eq!(["2", "+2", "＋２"].map(signed), [Some(2); 3]);
        assert_eq!(["2-", "(2)", "--2", "-"].map(signed), [None; 4]);
    }
}
