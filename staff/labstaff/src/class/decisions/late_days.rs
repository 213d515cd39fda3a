//! Reads each student's late days and attempt count from a table exported by the course platform.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lab::Error;
use serde::{Deserialize, Serialize};

use super::matching::{Row, matched, rows_of, submissions_of};
use crate::class::roster::authors::Author;
use crate::class::roster::csv::{Table, heading};
use crate::class::roster::matcher::Roster;
use crate::class::roster::names::plain;
use crate::class::roster::rows;
use crate::class::scores::deduction::HandedIn;
use crate::stderr::{folded, say};

/// The numeric columns. The first is required.
const COLUMNS: [&str; 2] = ["days_late", "attempts"];

const TABLE: &str = "the table of late days";

const NO_MATCH: &str = "match no submission";

/// How to make a row unambiguous.
const ADVICE: &str = "In the table of late days, write the submission's full name in the column name.";

/// The rows of the table. They are stored with the results, because more submissions may arrive later.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct LateDays(#[serde(with = "super::stored_rows")] Vec<Vec<String>>);

/// What a table says about a class.
#[derive(Debug, Default)]
pub(crate) struct Matches {
    /// The numbers of each submission whose row is not blank.
    pub(crate) handed_in: BTreeMap<String, HandedIn>,
    /// A line on each unused row and column.
    pub(crate) unused: Vec<String>,
    /// A line on each match that no name confirms.
    pub(crate) by_id: Vec<String>,
    /// The number of submissions whose row has no numbers.
    only_names: usize,
}

impl LateDays {
    /// Reads the table in `file`.
    pub(crate) fn read(file: &Path) -> Result<LateDays, Error> {
        let rows =
            Table::read(file, |title| COLUMNS.iter().any(|column| is_called(title, column)))?.by_line();
        people_in(&rows).map_err(|why| {
            Error::Usage(folded(&format!(
                "{}: {why}. The table needs the columns name and days_late, and may have attempts",
                file.display()
            )))
        })?;
        rows::check_comments(&rows, heading_of(&rows), &contents(&rows, &[])).map_err(|why| {
            Error::Usage(folded(&format!("{}: {why}.\nNothing was changed.", file.display())))
        })?;
        Ok(LateDays(rows))
    }

    /// Reads the file that `--metadata` names, and warns about mismatches between it and the submissions.
    pub(crate) fn given(file: &Path, authors: &[Author]) -> Result<LateDays, Error> {
        let late = if file.extension().is_some_and(|extension| extension == "json") {
            let submissions: BTreeSet<&String> = authors.iter().map(|author| &author.submission).collect();
            let submissions: Vec<String> = submissions.into_iter().cloned().collect();
            LateDays(super::gradescope_metadata::table(file, &submissions)?)
        } else {
            LateDays::read(file)?
        };
        let Matches { unused, by_id, only_names, .. } = late.of(authors)?;
        let mut lines: Vec<String> = by_id.iter().map(|line| format!("note: {line}")).collect();
        lines.extend(unused.iter().map(|unused| format!("unused: {unused}")));
        if unused.iter().any(|unused| unused.ends_with(NO_MATCH)) {
            lines.push(ADVICE.into());
        }
        lines.extend(rows::only_names(TABLE, only_names));
        for line in lines {
            say(&folded(&line));
        }
        Ok(late)
    }

    /// A line on each row with numbers in the `earlier` table that this one drops or changes.
    pub(crate) fn removed_from(&self, earlier: &LateDays, authors: &[Author]) -> Vec<String> {
        let old = contents(&earlier.0, authors);
        let lines =
            rows::removed("the earlier table of late days", &earlier.0, &old, &contents(&self.0, authors));
        lines.iter().map(|line| folded(line)).collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The rows that have late days or attempts.
    pub(super) fn rows<'a>(&self, authors: &'a [Author]) -> Vec<Row<'a>> {
        let Ok((people, numbers, _)) = people_in(&self.0) else { return Vec::new() };
        let mut contents = contents(&self.0, authors);
        contents.retain(|row, _| numbers[row] != Some(HandedIn::default()));
        matched((TABLE, &self.0), &people, &contents, |row| row, authors)
    }

    /// Looks up the submissions of these authors in the table.
    ///
    /// # Errors
    ///
    /// If it is uncertain whether a row with late days or attempts applies to a submission.
    pub(crate) fn of(&self, authors: &[Author]) -> Result<Matches, Error> {
        if self.is_empty() {
            return Ok(Default::default());
        }
        let (people, handed_in, unread) = people_in(&self.0).map_err(|why| {
            Error::Usage(folded(&format!(
                "the earlier table of late days: {why}; pass --metadata to replace it"
            )))
        })?;
        let mut unused: BTreeSet<usize> = people.rows().collect();
        let (mut found, mut doubts, mut by_id) = (BTreeMap::new(), Vec::new(), Vec::new());
        for (Author { submission, .. }, (row, is_by_id)) in authors.iter().zip(rows_of(&people, authors)) {
            match row {
                Ok(row) => {
                    if is_by_id {
                        by_id.push(format!(
                            "the late days of {} apply to {submission}, by ID alone",
                            people.show(row)
                        ));
                    }
                    unused.remove(&row);
                    if found
                        .insert(submission.clone(), handed_in[&row])
                        .is_some_and(|other| other.unwrap_or_default() != handed_in[&row].unwrap_or_default())
                    {
                        doubts.push(format!("the authors of {submission} have different numbers"));
                    }
                }
                // A student who is not in the table was on time.
                Err(mismatch) => {
                    let rows = mismatch.candidates();
                    unused.retain(|row| !rows.contains(row));
                    if rows.iter().any(|row| handed_in[row].unwrap_or_default() != HandedIn::default()) {
                        doubts.push(people.explain(submission, &mismatch));
                    }
                }
            }
        }
        if !doubts.is_empty() {
            return Err(Error::Usage(folded(&format!(
                "it is unclear who was late:\n{}\n{ADVICE}",
                doubts.join("\n")
            ))));
        }
        let rows = unused.into_iter().map(|row| format!("the late days of {} {NO_MATCH}", people.show(row)));
        let only_names = found.values().filter(|numbers| numbers.is_none()).count();
        let handed_in = found.into_iter().filter_map(|(name, numbers)| Some((name, numbers?))).collect();
        Ok(Matches { handed_in, unused: rows.chain(unread).collect(), by_id, only_names })
    }
}

fn contents(rows: &[Vec<String>], authors: &[Author]) -> rows::Contents {
    let Ok((people, numbers, _)) = people_in(rows) else { return rows::Contents::new() };
    let submissions = submissions_of(&people, authors);
    let mut contents = rows::Contents::new();
    for row in people.rows() {
        if let Some(HandedIn { days_late, attempts }) = numbers[&row] {
            let values = [days_late.to_string(), attempts.to_string()];
            contents.insert(row, rows::Content::of(&people, row, &rows[row], submissions.get(&row), &values));
        }
    }
    contents
}

/// The people in a table, the numbers in each row unless they are blank, and a line on each column or row that is not read.
type Parsed = (Roster, BTreeMap<usize, Option<HandedIn>>, Vec<String>);

fn is_called(title: &str, column: &str) -> bool {
    plain(title).replace([' ', '-'], "_") == column
}

fn place(titles: &[String], column: &str) -> Option<usize> {
    titles.iter().position(|title| is_called(title, column))
}

/// The index of the row with the titles.
fn heading_of(rows: &[Vec<String>]) -> usize {
    heading(rows, |row| COLUMNS.iter().any(|column| place(row, column).is_some())).unwrap_or(0)
}

fn people_in(rows: &[Vec<String>]) -> Result<Parsed, String> {
    let heading = heading_of(rows);
    let titles = rows.get(heading).ok_or("it is empty")?;
    let [days_late, attempts] = COLUMNS.map(|column| place(titles, column));
    if days_late.is_none() {
        return Err(format!("there is no column '{}'", COLUMNS[0]));
    }
    let others: Vec<usize> =
        (0..titles.len()).filter(|&at| ![days_late, attempts].contains(&Some(at))).collect();
    // If there is only one other column, it has the names, whatever its title.
    let only = others.first().copied().filter(|_| others.len() == 1);
    let people = Roster::read(titles, rows.iter().enumerate().skip(heading + 1), only)
        .ok_or("there is no column 'name'")?;
    let named: BTreeSet<usize> = people.rows().collect();
    let mut handed_in = BTreeMap::new();
    for (row, cells) in rows.iter().enumerate().skip(heading + 1) {
        let cell =
            |place: Option<usize>| place.and_then(|place| cells.get(place)).map_or("", |cell| cell.trim());
        let count = |place| match cell(place) {
            "" => Ok(0),
            text => whole(text).ok_or_else(|| format!("line {}: '{text}' is not a whole number", row + 1)),
        };
        let counts = HandedIn { days_late: count(days_late)?, attempts: count(attempts)? };
        let is_blank = cell(days_late).is_empty() && cell(attempts).is_empty();
        handed_in.insert(row, (!is_blank).then_some(counts));
        if counts != HandedIn::default() && !named.contains(&row) {
            return Err(format!("line {} does not identify a student", row + 1));
        }
    }
    let read: Vec<usize> = days_late.into_iter().chain(attempts).collect();
    let mut unused = rows::unused_columns(TABLE, titles, &people, &read);
    unused.extend(rows::others(TABLE, rows, |row| row == heading || named.contains(&row)));
    for &row in &named {
        if rows[row].iter().skip(titles.len()).any(|cell| !cell.trim().is_empty()) {
            unused.push(format!("the cells without a title in {}", rows::quote(TABLE, rows, row)));
        }
    }
    Ok((people, handed_in, unused))
}

/// Parses a whole number in any spreadsheet format: `2`, `2.0` or `2E+00`.
pub(crate) fn whole(text: &str) -> Option<u32> {
    let number: f64 = plain(text).replace(',', ".").parse().ok()?;
    (number.fract() == 0.0 && (0.0..=f64::from(u32::MAX)).contains(&number)).then_some(number as u32)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::roster::authors::authors;

    /// The late days of each submission, and the unused rows.
    fn read(text: &str, submissions: &[&str]) -> Result<(Vec<u32>, Vec<String>), String> {
        let submissions: Vec<String> = submissions.iter().map(|name| (*name).into()).collect();
        let rows = Table::of(text)?.rows;
        people_in(&rows)?;
        let found = LateDays(rows).of(&authors(&submissions, &BTreeMap::new()));
        let Matches { handed_in: found, unused, .. } =
            found.map_err(|error| error.to_string().replace("\n  ", " "))?;
        Ok((
            submissions.iter().map(|name| found.get(name).map_or(0, |late| late.days_late)).collect(),
            unused,
        ))
    }

    fn days(text: &str, submissions: &[&str]) -> Vec<u32> {
        read(text, submissions).unwrap().0
    }

    #[test]
    fn a_table_is_read_by_its_headings() {
        let table = "Lab 2\nattempts,Name,remark,Days late\n3,ann,,2.0\n,bob,late,0\n,,,\n,,,\n";
        let unused = [
            "the late days of bob in line 4 match no submission",
            "the column 'remark' in the table of late days",
            "line 1 of the table of late days: Lab 2",
        ];
        assert_eq!(read(table, &["Ann", "cal"]).unwrap(), (vec![2, 0], unused.map(String::from).into()));
        let (_, rows, _) = people_in(&Table::of(table).unwrap().rows).unwrap();
        assert_eq!(rows[&2], Some(HandedIn { days_late: 2, attempts: 3 }));
        assert_eq!(days("who,days_late\nann,1\n", &["ann"]), [1]);
        let refused = |text: &str| read(text, &["ann"]).unwrap_err();
        assert_eq!(refused("name,delay,attempts\nann,1,1\n"), "there is no column 'days_late'");
        assert_eq!(refused("who,tutor,days_late\nann,bob,1\n"), "there is no column 'name'");
        assert_eq!(refused("name,days_late,attempts\nann,two,1\n"), "line 2: 'two' is not a whole number");
        assert_eq!(refused("name,days_late\n,1\n"), "line 2 does not identify a student");
        assert!(
            refused("name,days_late\nann,1\nAnn,\n").contains("ann could be ann in line 2 or Ann in line 3")
        );
    }

    #[test]
    fn a_row_is_removed_if_its_meaning_changes() {
        let removed = |old: &[Vec<String>], new: &[Vec<String>]| {
            LateDays(new.into()).removed_from(&LateDays(old.into()), &[])
        };
        let rows = |text: &str| Table::of(text).unwrap().by_line();
        let old = rows("first name,last name,days_late,attempts\nKim,Lee,1,2\n");
        let resaved = rows("Attempts;Days late;Last name;First name;remark\n2;1,0;Lee;Kim;ill\n");
        assert_eq!(removed(&old, &resaved), [""; 0]);
        for row in ["Kim,Lee,2,1", "Lee,Kim,1,2", "Kim,Lee,,"] {
            let new = rows(&format!("first name,last name,days_late,attempts\n{row}\n"));
            assert_eq!(
                removed(&old, &new),
                ["removed: line 2 of the earlier table of late days: Kim,Lee,1,2"]
            );
        }
    }

    #[test]
    fn only_the_exact_name_in_the_column_of_names_is_late() {
        assert_eq!(days("name,days_late\nKim Lee,2\n", &["Kim Lee", "Lee Kim", "kimlee"]), [2, 0, 0]);
        assert_eq!(days("name,days_late\nKim Lee,2\n", &["leekim_1_5", "kimlee_2_6"]), [2, 0]);
        assert_eq!(days("name,days_late,tutor\nann,2,bob\n", &["ann", "bob"]), [2, 0]);
    }

    #[test]
    fn a_row_never_applies_to_two_people() {
        let namesakes = ["Eva Nagy_7_assignsubmission_file", "Eva Nagy_8_assignsubmission_file"];
        assert_eq!(days("Identifier,Full name,days_late\nParticipant 8,Eva Nagy,2\n", &namesakes), [0, 2]);
        assert_eq!(days(&format!("name,days_late\n{},2\n", namesakes[0]), &namesakes), [2, 0]);
        assert_eq!(days("name,days_late\nEva Nagy,0\n", &namesakes), [0, 0]);
        let refusal = read("name,days_late\nEva Nagy,2\n", &namesakes).unwrap_err();
        assert!(namesakes.iter().all(|name| refusal.contains(name)) && refusal.contains(ADVICE), "{refusal}");
        assert_eq!(days("name,ID,days_late\nEva Nagy,32,2\n", &["nagyeva_31_900"]), [0]);
        assert!(read("ID,days_late\n31,2\n", &["moss_31_2"]).unwrap_err().contains("but not the name"));
    }

    #[test]
    fn both_parts_of_what_a_student_has_handed_in_are_late() {
        let parts = ["Ann_7_assignsubmission_file", "Ann_7_assignsubmission_onlinetext"];
        assert_eq!(days("Name,Days late\nann,2\n", &parts), [2, 2]);
    }

    #[test]
    fn an_id_alone_is_enough_only_in_a_download_from_canvas() {
        let table = "ID,days_late\n31,2\n";
        assert_eq!(days(table, &["amesann_LATE_31_900", "张伟_32_9_submission"]), [2, 0]);
        for class in [
            ["moss_31_2", "bergbob_32_901"],
            ["amesann_31_900", "bob"],
            ["moss_31_2027", "berg_32_2027"],
            ["lab_31_1001", "lab_31_1002"],
            ["Moss_31_900", "Berg_32_901"],
            ["team_31_127_4566", "bergbob_32_901"],
        ] {
            assert!(read(table, &class).unwrap_err().contains("but not the name"), "{class:?}");
        }
        assert!(read("ID,name,days_late\n31,Mia Moss,2\n", &["amesann_31_900"]).is_err());
    }
}
