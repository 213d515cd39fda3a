//! Finds an assignment's column in a gradebook, and the points that it is worth.
//!
//! | system | title | maximum |
//! |---|---|---|
//! | Canvas | `Lab 2 (4711)`; a title without an ID is a column of notes | the row `Points Possible` |
//! | Moodle's grading worksheet | `Grade` | the column `Maximum Grade` |
//! | Moodle's gradebook | `Assignment: Lab 2 (Real)` | not exported |
//! | Blackboard | `Lab 2 [Total Pts: 100 Score]`, then an ID | in the title |
//! | Brightspace | `Lab 2 Points Grade <Numeric MaxPoints:100>` | in the title |

use crate::class::roster::csv::heading;
use crate::class::roster::names::{is_number, plain};

/// The titles of the grade and of its maximum in Moodle's grading worksheet, in English and German.
const WORKSHEET: [(&str, &str); 2] = [("grade", "maximum grade"), ("bewertung", "bestwertung")];

/// The column to fill in.
#[derive(Debug)]
pub(super) struct Column {
    /// The index of the row with the titles.
    pub(super) heading: usize,
    pub(super) place: usize,
    /// The maximum as the gradebook states it.
    stated: Option<String>,
}

impl Column {
    /// Finds the column with this full or short title. A column with a maximum is preferred to one without.
    pub(super) fn find(rows: &[Vec<String>], title: &str) -> Result<Column, String> {
        let is_meant = |cell: &String| is_called(cell, title);
        let heading = heading(rows, |row| row.iter().any(is_meant))
            .ok_or_else(|| format!("there is no column called '{title}'"))?;
        let places = (0..rows[heading].len()).filter(|&place| is_meant(&rows[heading][place]));
        let column = |place| Column { heading, place, stated: stated_maximum(&rows[heading..], place) };
        let mut columns: Vec<Column> = places.map(column).collect();
        if columns.iter().any(|column| column.stated.is_some()) {
            columns.retain(|column| column.stated.is_some());
        }
        if columns.len() > 1 {
            let titles: Vec<&str> = columns.iter().map(|column| column.title(rows)).collect();
            let (count, titles) = (titles.len(), titles.join(", "));
            return Err(format!("'{title}' matches {count} columns: {titles}; give the full title of one"));
        }
        Ok(columns.remove(0))
    }

    pub(super) fn title<'a>(&self, rows: &'a [Vec<String>]) -> &'a str {
        rows[self.heading][self.place].trim()
    }

    /// The points that the column is worth, if the user has said `out_of`.
    ///
    /// # Errors
    ///
    /// If they are unknown, or if the file says otherwise.
    pub(super) fn worth(&self, rows: &[Vec<String>], out_of: Option<f64>) -> Result<f64, String> {
        let Some(out_of) = out_of else {
            return self
                .maximum()
                .map_err(|why| format!("{why}. Say what the column is worth with --out-of POINTS"));
        };
        match self.maximum().ok().or_else(|| self.maximum_in_worksheet(rows)) {
            Some(stated) if stated != out_of => Err(format!(
                "the file says that it is worth {stated} points, not {out_of}. Correct --out-of, or change the maximum \
                 in the course system and download the file again"
            )),
            _ => Ok(out_of),
        }
    }

    /// True for Moodle's grading worksheet, which has only one assignment.
    pub(super) fn is_in_worksheet(&self, rows: &[Vec<String>]) -> bool {
        let titles: Vec<String> = rows[self.heading].iter().map(|title| plain(title)).collect();
        let is_titled = |(grade, maximum): &(&str, &str)| {
            titles[self.place] == *grade && titles.iter().any(|title| title == maximum)
        };
        WORKSHEET.iter().any(is_titled) || self.maximum_in_worksheet(rows).is_some()
    }

    /// In any language, each row of a worksheet starts with the word for "participant" and a number, and has the
    /// maximum after the grade. A table of another kind can look alike, so this never decides a grade.
    fn maximum_in_worksheet(&self, rows: &[Vec<String>]) -> Option<f64> {
        let mut common = None;
        for row in rows[self.heading + 1..].iter().filter(|row| !row.is_empty()) {
            let word = row[0].trim_end_matches(|letter: char| letter.is_ascii_digit());
            let is_participant = word != row[0] && word.starts_with(char::is_alphabetic) && word.len() > 3;
            let own = (word, number(row.get(self.place + 1)?)?);
            if !is_participant || *common.get_or_insert(own) != own {
                return None;
            }
        }
        common.map(|(_, maximum)| maximum)
    }

    pub(super) fn is_blackboards(&self, rows: &[Vec<String>]) -> bool {
        plain(self.title(rows)).contains("[total pts:")
    }

    pub(super) fn is_brightspaces(&self, rows: &[Vec<String>]) -> bool {
        plain(self.title(rows)).contains(" points grade")
    }

    /// True if the maximum or a grade has a decimal comma. Other cells may hold any text, even a student's.
    pub(super) fn has_decimal_comma(&self, rows: &[Vec<String>]) -> bool {
        let is_worksheet = self.is_in_worksheet(rows);
        let rows = &rows[self.heading..];
        let cells =
            |place: usize| rows[1..].iter().filter_map(move |row| row.get(place)).map(|cell| cell.trim());
        let mut places = vec![self.place];
        if is_worksheet {
            places.push(self.place + 1);
        } else {
            // Moodle's gradebook states no maximums, but ends each grade's title with its type, as in `(Real)`.
            let has_only_grades = |place: usize| {
                let title = plain(&rows[0][place]);
                title.ends_with(')')
                    && !title.ends_with("(feedback)")
                    && cells(place).all(|cell| ["", "-"].contains(&cell) || is_numeric(cell))
            };
            let is_grade = |&place: &usize| stated_maximum(rows, place).is_some() || has_only_grades(place);
            places.extend((0..rows[0].len()).filter(is_grade));
        }
        let has_comma = |cell: &str| cell.rfind(',') > cell.rfind('.') && number(cell).is_some();
        self.stated.as_deref().into_iter().chain(places.into_iter().flat_map(cells)).any(has_comma)
    }

    /// The points that the file states, or the reason why they are unknown.
    fn maximum(&self) -> Result<f64, String> {
        let stated = self.stated.as_deref().ok_or("the gradebook does not state its maximum")?;
        let maximum = number(stated).filter(|maximum| *maximum > 0.0);
        maximum.ok_or_else(|| format!("its maximum, '{stated}', is not clearly a positive number of points"))
    }
}

/// True if `title` is the full or the short title in this cell.
pub(super) fn is_called(cell: &str, title: &str) -> bool {
    let cell = plain(cell);
    let title = plain(title);
    cell == title || short_title(&cell) == Some(&title)
}

/// A normalized title without what the course system has added to it.
fn short_title(title: &str) -> Option<&str> {
    let moodle = || title.strip_prefix("assignment: ")?.strip_suffix(" (real)");
    let canvas = || title.strip_suffix(')')?.rsplit_once(" (").filter(|(_, id)| is_number(id));
    let others = title.split_once(" [total pts:").or_else(|| title.split_once(" points grade"));
    others.or_else(canvas).map(|(short, _)| short).or_else(moodle)
}

/// The text that states a column's maximum. `rows` starts with the titles.
fn stated_maximum(rows: &[Vec<String>], place: usize) -> Option<String> {
    let title = plain(&rows[0][place]);
    let cell = |row: &Vec<String>, place: usize| row.get(place).map(|cell| cell.trim().to_owned());
    let stated = if let Some((_, rest)) = title.split_once("[total pts:") {
        // Any display other than `Score`, such as `Percentage`, stays in the text and makes it unreadable.
        rest.split(']').next().map(|total| total.trim_end_matches("score").trim().to_owned())
    } else if let Some((_, rest)) = title.split_once("maxpoints:") {
        rest.trim_start().split([' ', '>']).next().map(str::to_owned)
    } else if let Some(row) = rows.iter().find(|row| is_points_possible(row)) {
        cell(row, place)
    } else {
        let (_, wanted) = WORKSHEET.iter().find(|(grade, _)| *grade == title)?;
        let maximum = rows[0].iter().position(|title| plain(title) == *wanted)?;
        let mut cells: Vec<String> = rows[1..].iter().filter_map(|row| cell(row, maximum)).collect();
        cells.retain(|cell| !cell.is_empty());
        cells.dedup_by_key(|cell| number(cell).ok_or_else(|| cell.clone()));
        Some(cells.join(" or "))
    };
    stated.filter(|stated| !stated.is_empty())
}

/// True for Canvas's row of maximums.
pub(super) fn is_points_possible(row: &[String]) -> bool {
    row.iter().any(|cell| plain(cell) == "points possible")
}

/// True if a cell holds a number, even one whose value is ambiguous.
pub(super) fn is_numeric(cell: &str) -> bool {
    is_number(&cell.trim().trim_start_matches('-').replace(['.', ','], ""))
}

/// Parses a number with either decimal mark and any grouping of digits. `None` if it is ambiguous, as `1,000` is.
pub(super) fn number(cell: &str) -> Option<f64> {
    let cell = cell.replace(|letter: char| letter.is_whitespace() || "'’".contains(letter), "");
    let Some(last) = cell.rfind(['.', ',']) else { return cell.parse().ok().filter(|_| is_number(&cell)) };
    let (whole, mark, fraction) = (&cell[..last], &cell[last..=last], &cell[last + 1..]);
    let could_group = fraction.len() == 3 && (1..=3).contains(&whole.len()) && !whole.starts_with('0');
    if could_group || whole.contains(mark) {
        return None;
    }
    format!("{}.{fraction}", whole.replace(['.', ','], ""))
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::roster::csv::Table;

    fn find(text: &str, title: &str) -> Result<(usize, f64), String> {
        let column =
            Column::find(&Table::parse(text.as_bytes(), |cell| is_called(cell, title))?.rows, title)?;
        Ok((column.place, column.maximum()?))
    }

    #[test]
    fn the_maximum_is_read_in_each_systems_format() {
        let cases = [
            ("Student,Raft (9)\n  Points Possible,\"1,200.00\"\n", "Raft", 1200.0),
            ("Student;Raft (9)\n  Points Possible;1.200,50\n", "raft (9)", 1200.5),
            ("Identifier,Grade,Maximum Grade\nParticipant 1,,20.00\nParticipant 2,,20\n", "Grade", 20.0),
            ("Username,Raft [Total Pts: 12.5 Score] |88\n", "Raft", 12.5),
            ("Username,Raft Points Grade <Numeric MaxPoints:30 Weight:5>\n", "Raft", 30.0),
        ];
        for (text, title, maximum) in cases {
            assert_eq!(find(text, title), Ok((1, maximum)), "{text}");
        }
    }

    #[test]
    fn a_maximum_that_is_missing_or_unclear_is_not_guessed() {
        for text in [
            "Email address,Assignment: Raft (Real)\n",
            "Student,Raft\n",
            "Student,Raft (9)\nPoints Possible,\"1,200\"\n",
            "Student,Raft (9)\nPoints Possible,0.00\n",
            "Student,Raft\nPoints Possible,(read only)\n",
            "Username,Raft [Total Pts: 50 Percentage] |88\n",
            "Username,Raft [Total Pts: up to 50 Score] |88\n",
        ] {
            assert!(find(text, "Raft").unwrap_err().contains("its maximum"), "{text}");
        }
    }

    #[test]
    fn the_assignment_is_preferred_to_notes_but_not_to_another_assignment() {
        assert_eq!(find("Student,Raft,Raft (9)\nPoints Possible,,5\n", "Raft"), Ok((2, 5.0)));
        let twice = "Student,Raft (8),Raft (9)\nPoints Possible,4,5\n";
        assert!(find(twice, "Raft").unwrap_err().starts_with("'Raft' matches 2 columns: Raft (8), Raft (9)"));
        assert_eq!(find(twice, "Raft (9)"), Ok((2, 5.0)));
        assert_eq!(find(twice, "Paxos").unwrap_err(), "there is no column called 'Paxos'");
    }
}
