//! Reads each student's late days and attempt count from a table exported by the course platform.

use std::collections::BTreeMap;
use std::path::Path;

use lab::Error;
use serde::{Deserialize, Serialize};

use crate::roster::csv::{Table, heading};
use crate::roster::names::{MatchError, Roster, plain};
use crate::stderr::{say, shortened};

/// The numeric columns. Any other column may identify the student.
const COLUMNS: [&str; 2] = ["days_late", "attempts"];

/// The rows of the table. They are stored with the results, because more submissions may arrive later.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct LateDays(Vec<Vec<String>>);

/// How late a submission was, and which attempt it was.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct HandedIn {
    /// Days after the deadline; a partial day counts as one.
    pub(crate) days_late: u32,
    /// The number of times that the student has submitted, including this attempt.
    pub(crate) attempts: u32,
}

impl LateDays {
    /// Reads the table in `file`. Also returns a warning for the user, if there is one.
    pub(crate) fn read(file: &Path) -> Result<(LateDays, Option<String>), Error> {
        let table = Table::read(file)?;
        people_in(&table.rows).map_err(|why| {
            Error::Usage(format!(
                "{}: {why}. The table needs a column with names, and {} with whole numbers",
                file.display(),
                COLUMNS.join(" or ")
            ))
        })?;
        let guess = table.guess().map(|guess| format!("{}: {guess}", file.display()));
        Ok((LateDays(table.rows), guess))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Looks up these submissions in the table. Also returns the people who have no submission.
    ///
    /// # Errors
    ///
    /// If a submission matches several people.
    pub(crate) fn of(
        &self,
        submissions: &[String],
    ) -> Result<(BTreeMap<String, HandedIn>, Vec<String>), Error> {
        if self.is_empty() {
            return Ok(Default::default());
        }
        let (people, handed_in) = people_in(&self.0).map_err(Error::Usage)?;
        let mut found = BTreeMap::new();
        for name in submissions {
            match people.row_of(name) {
                Ok(row) => drop(found.insert(name.clone(), handed_in[&row])),
                // Students who are not in the table are assumed to have submitted on time.
                Err(MatchError::Missing) => {}
                Err(unclear) => {
                    let why = unclear.describe(name, "the table of late days");
                    return Err(Error::Usage(format!("{why}, in the table of late days")));
                }
            }
        }
        Ok((found, people.unused(submissions.iter().map(String::as_str))))
    }
}

/// Returns the late-days table (the given one, or else the previous run's) and its entries for these submissions.
/// Warns about mismatches between the table and the submissions.
pub(crate) fn late_days(
    named: Option<&Path>,
    earlier: Option<&LateDays>,
    submissions: &[String],
) -> Result<(LateDays, BTreeMap<String, HandedIn>), Error> {
    let earlier = earlier.cloned().unwrap_or_default();
    let Some(file) = named else {
        if !earlier.is_empty() {
            say("using the late days and attempts from the earlier run; pass --metadata to change them");
        }
        let (handed_in, _) = earlier.of(submissions)?;
        return Ok((earlier, handed_in));
    };
    let (late, note) = match file.extension().is_some_and(|extension| extension == "json") {
        true => (LateDays(super::gradescope::table(file, submissions)?), None),
        false => LateDays::read(file)?,
    };
    note.iter().for_each(|note| say(note));
    let (handed_in, others) = late.of(submissions)?;
    if !others.is_empty() {
        say(&format!("the table of late days has names without a submission: {}", shortened(&others)));
    }
    // The earlier run would already have rejected an ambiguous name.
    let (before, _) = earlier.of(submissions).unwrap_or_default();
    let lost: Vec<&String> = before.keys().filter(|name| !handed_in.contains_key(*name)).collect();
    if !lost.is_empty() {
        say(&format!(
            "these were in the earlier table of late days, and are not in this one: {}",
            shortened(&lost)
        ));
    }
    Ok((late, handed_in))
}

/// The people in a table, and the data in each row.
fn people_in(rows: &[Vec<String>]) -> Result<(Roster, BTreeMap<usize, HandedIn>), String> {
    let place = |row: &[String], column: &str| {
        row.iter().position(|title| plain(title).replace([' ', '-'], "_") == column)
    };
    let is_heading = |row: &[String]| COLUMNS.iter().any(|column| place(row, column).is_some());
    let heading = heading(rows, is_heading).unwrap_or(0);
    let titles = rows.get(heading).ok_or("it is empty")?;
    let [days_late, attempts] = COLUMNS.map(|column| place(titles, column));
    if days_late.is_none() && attempts.is_none() {
        return Err(format!("there is no column '{}'", COLUMNS[0]));
    }
    let mut people = Roster::default();
    let mut handed_in = BTreeMap::new();
    for (row, cells) in rows.iter().enumerate().skip(heading + 1) {
        let cell =
            |place: Option<usize>| place.and_then(|place| cells.get(place)).map_or("", |cell| cell.trim());
        let count = |place| match cell(place) {
            "" => Ok(0),
            text => whole(text).ok_or_else(|| format!("line {}: '{text}' is not a whole number", row + 1)),
        };
        let counts = HandedIn { days_late: count(days_late)?, attempts: count(attempts)? };
        handed_in.insert(row, counts);
        let others = titles.iter().zip(cells).enumerate();
        let others = others.filter(|(place, _)| ![days_late, attempts].contains(&Some(*place)));
        let others: Vec<(&str, &str)> =
            others.map(|(_, (title, cell))| (title.as_str(), cell.as_str())).collect();
        if counts != HandedIn::default() && others.iter().all(|(_, cell)| cell.trim().is_empty()) {
            return Err(format!("line {} does not identify a student", row + 1));
        }
        people.add(row, others.into_iter());
    }
    Ok((people, handed_in))
}

/// Parses a whole number in any spreadsheet format: `2`, `2.0` or `2E+00`.
fn whole(text: &str) -> Option<u32> {
    let number: f64 = plain(text).replace(',', ".").parse().ok()?;
    (number.fract() == 0.0 && (0.0..=f64::from(u32::MAX)).contains(&number)).then_some(number as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, submissions: &[&str]) -> Result<(BTreeMap<String, HandedIn>, Vec<String>), String> {
        let submissions: Vec<String> = submissions.iter().map(|name| (*name).into()).collect();
        let rows = Table::parse(text.as_bytes())?.rows;
        people_in(&rows)?;
        LateDays(rows).of(&submissions).map_err(|error| error.to_string())
    }

    #[test]
    fn a_table_is_read_by_its_headings() {
        let table = "Lab 2\nattempts,Name,remark,days_late\n3,ann,,2\n,bob,late,0\n,,,\n,,,\n";
        let (found, others) = read(table, &["Ann", "cal"]).unwrap();
        assert_eq!(found, BTreeMap::from([("Ann".into(), HandedIn { days_late: 2, attempts: 3 })]));
        assert_eq!(others, ["bob"]);
        let refused = |text: &str| read(text, &["ann"]).unwrap_err();
        assert_eq!(refused("name,late\n"), "there is no column 'days_late'");
        assert_eq!(refused("name,days_late,attempts\nann,two,1\n"), "line 2: 'two' is not a whole number");
        assert_eq!(refused("days_late,attempts\n1,1\n"), "line 2 does not identify a student");
        assert_eq!(
            refused("name,days_late,attempts\nann,1,\nAnn,,\n"),
            "ann could be ann in line 2 or Ann in line 3, in the table of late days"
        );
    }

    #[test]
    fn both_parts_of_what_a_student_has_handed_in_are_late() {
        let parts = ["Ann_7_assignsubmission_file", "Ann_7_assignsubmission_onlinetext"];
        let (found, _) = read("Name,Days late\nann,2.0\n", &parts).unwrap();
        assert_eq!(parts.map(|part| found[part].days_late), [2, 2]);
    }
}
