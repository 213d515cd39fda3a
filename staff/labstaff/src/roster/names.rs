//! Matches a submission name to a student in a roster.
//!
//! Course platforms may identify the same student as `Müller, Jörg`, `muellerjoerg`, a login or an ID, and they add
//! their own numbers to file names. No column is more trustworthy than another: a number may be one student's login
//! and another's ID. A name must therefore match exactly one person.

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// The title of the column containing the IDs that Canvas uses in file names.
const CANVAS_ID: &str = "ID";

/// The people in a table.
#[derive(Debug, Default)]
pub(crate) struct Roster(Vec<Person>);

#[derive(Debug)]
struct Person {
    /// The row in the table.
    row: usize,
    /// The name shown in messages.
    name: String,
    canvas_id: Option<String>,
    /// The contents of the cells, and their alternative spellings.
    cells: BTreeSet<String>,
    spellings: BTreeSet<String>,
}

/// Why a submission cannot be matched to a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MatchError {
    /// No person has this name.
    Missing,
    /// Several people match; these are their display names.
    Several(Vec<String>),
    /// The matching person also matches this other submission.
    GradedFile(String),
}

impl Roster {
    /// Adds the person in a row, given as pairs of column title and cell.
    pub(crate) fn add<'a>(&mut self, row: usize, cells: impl Iterator<Item = (&'a str, &'a str)>) {
        let cells: Vec<(&str, &str)> = cells
            .map(|(title, cell)| (title.trim(), cell.trim()))
            .filter(|(_, cell)| !cell.is_empty())
            .collect();
        let mut spellings: BTreeSet<String> = cells.iter().flat_map(|(_, cell)| spellings(cell)).collect();
        let part = |titles: [&str; 4]| {
            cells
                .iter()
                .find(|(title, _)| titles.contains(&title.to_lowercase().replace([' ', '_'], "").as_str()))
        };
        let last = part(["lastname", "surname", "familyname", "nachname"]);
        let first = part(["firstname", "givenname", "forename", "vorname"]);
        let full = last.zip(first).map(|((_, last), (_, first))| format!("{last}, {first}"));
        spellings.extend(full.iter().flat_map(|full| self::spellings(full)));
        let plain_cells =
            cells.iter().map(|(_, cell)| plain(cell)).chain(full.as_deref().map(plain)).collect();
        let Some((_, shown)) = cells.first() else { return };
        let name = full.clone().unwrap_or_else(|| (*shown).to_owned());
        let canvas_id = cells.iter().find(|(title, _)| *title == CANVAS_ID).map(|(_, id)| (*id).to_owned());
        self.0.push(Person { row, name, canvas_id, cells: plain_cells, spellings });
    }

    /// Finds the row of each submission's author, given pairs of submission name and author name. The two are equal
    /// unless the user supplied an alias.
    pub(crate) fn rows_of<'a>(
        &self,
        submissions: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> BTreeMap<&'a str, Result<usize, MatchError>> {
        let mut found: BTreeMap<&str, Result<usize, MatchError>> =
            submissions.into_iter().map(|(name, author)| (name, self.row_of(author))).collect();
        let mut of_row: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
        for (name, row) in &found {
            row.iter().for_each(|row| of_row.entry(*row).or_default().push(name));
        }
        for names in of_row.into_values().filter(|names| names.len() > 1) {
            for (place, name) in names.iter().enumerate() {
                let other = names[usize::from(place == 0)];
                found.insert(name, Err(MatchError::GradedFile(other.to_owned())));
            }
        }
        found
    }

    /// The display names of the people who match none of these submissions.
    pub(crate) fn unused<'a>(&self, submissions: impl IntoIterator<Item = &'a str>) -> Vec<String> {
        let authors: Vec<Author> = submissions.into_iter().map(Author::of).collect();
        let fits = |person: &&Person| authors.iter().any(|author| person.is(author));
        self.0.iter().filter(|person| !fits(person)).map(|person| person.name.clone()).collect()
    }

    /// Finds the row of a submission's author.
    pub(crate) fn row_of(&self, submission: &str) -> Result<usize, MatchError> {
        let author = Author::of(submission);
        let all =
            |fits: &dyn Fn(&Person) -> bool| self.0.iter().filter(|person| fits(person)).collect::<Vec<_>>();
        let both = all(&|person| person.has_id_of(&author) && person.has_name_of(&author));
        // Prefer an exact match: `Lee, Kim` and `Kim, Lee` have the same words, but may be different people.
        let exact = all(&|person| person.has_id_of(&author) || person.cells.contains(&author.plain));
        let fitting = match (&both[..], &exact[..]) {
            ([_], _) => both,
            (_, [_, ..]) => exact,
            _ => all(&|person| person.is(&author)),
        };
        match &fitting[..] {
            [] => Err(MatchError::Missing),
            [person] => Ok(person.row),
            several => {
                let name = |person: &&Person| format!("{} in line {}", person.name, person.row + 1);
                Err(MatchError::Several(several.iter().map(name).collect()))
            }
        }
    }
}

impl Person {
    fn is(&self, author: &Author) -> bool {
        self.has_id_of(author) || self.has_name_of(author)
    }

    fn has_id_of(&self, author: &Author) -> bool {
        author.canvas_id.is_some() && self.canvas_id == author.canvas_id
    }

    fn has_name_of(&self, author: &Author) -> bool {
        !self.spellings.is_disjoint(&author.spellings)
    }
}

impl MatchError {
    /// Explains why a submission cannot be matched to a person in `table`.
    pub(crate) fn describe(&self, submission: &str, table: &str) -> String {
        match self {
            MatchError::Missing => format!("{submission} is not in {table}"),
            MatchError::Several(people) => format!("{submission} could be {}", people.join(" or ")),
            MatchError::GradedFile(other) => {
                format!("{submission} and {other} are the same person in {table}")
            }
        }
    }
}

/// The author's identity, as derived from the submission name.
struct Author {
    plain: String,
    spellings: BTreeSet<String>,
    canvas_id: Option<String>,
}

impl Author {
    fn of(submission: &str) -> Author {
        // Moodle: `Müller, Jörg_12345_assignsubmission_file`. The number does not appear in any gradebook.
        let moodle = submission.split_once("_assignsubmission_").and_then(|(rest, _)| rest.rsplit_once('_'));
        if let Some((name, _)) = moodle.filter(|(_, number)| is_number(number)) {
            return Author::called(name, None);
        }
        if let Some(CanvasFile { author, id, .. }) = CanvasFile::of(submission) {
            return Author::called(author, Some(id.to_owned()));
        }
        Author::called(submission, None)
    }

    fn called(name: &str, canvas_id: Option<String>) -> Author {
        Author { plain: plain(name), spellings: spellings(name), canvas_id }
    }
}

/// A file name generated by Canvas: `muellerjoerg_late_123_4561_submission.zip`.
pub(crate) struct CanvasFile<'a> {
    /// The author's name.
    pub(crate) author: &'a str,
    pub(crate) id: &'a str,
    /// The original file name; empty if several files have been combined.
    pub(crate) name: &'a str,
}

impl CanvasFile<'_> {
    pub(crate) fn of(file: &str) -> Option<CanvasFile<'_>> {
        let (author, rest) = file.split_once('_')?;
        let (mark, after) = rest.split_once('_')?;
        let (id, rest) = if mark.eq_ignore_ascii_case("late") { after } else { rest }.split_once('_')?;
        let (attachment, name) = rest.split_once('_').unwrap_or((rest, ""));
        let is_from_canvas = !author.is_empty() && is_number(id) && is_number(attachment);
        is_from_canvas.then_some(CanvasFile { author, id, name })
    }
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Normalizes whitespace, case, Unicode form and number format.
pub(crate) fn plain(text: &str) -> String {
    let plain: String = text.trim().nfkc().flat_map(char::to_lowercase).collect();
    // Spreadsheets drop leading zeros, and may append a decimal part.
    let whole = [".0", ",0"].iter().find_map(|end| plain.strip_suffix(end)).unwrap_or(&plain);
    if !is_number(whole) {
        return plain;
    }
    let digits = whole.trim_start_matches('0');
    if digits.is_empty() { "0".into() } else { digits.into() }
}

/// The possible spellings of a name, login, email address or number. Two strings match if they share a spelling.
fn spellings(text: &str) -> BTreeSet<String> {
    let plain = plain(text);
    if is_number(&plain) {
        return [plain].into();
    }
    let mut all = BTreeSet::from([plain.clone()]);
    if let Some((login, _)) = plain.split_once('@').filter(|(_, host)| host.contains('.')) {
        all.insert(login.to_owned());
    }
    for simple in [without_marks(&plain), without_marks(&with_e(&plain))] {
        let words: Vec<&str> =
            simple.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
        // Canvas writes the family name first.
        let turned = simple.split_once(',').map(|(last, first)| format!("{first} {last}"));
        let mut sorted = words.clone();
        sorted.sort_unstable();
        all.extend([words.concat(), sorted.join(" ")]);
        all.extend(turned.map(|name| name.chars().filter(|letter| letter.is_alphanumeric()).collect()));
    }
    all.remove("");
    all
}

/// Transliterates umlauts as in German: `ö` becomes `oe`.
fn with_e(text: &str) -> String {
    let letter = |letter: char| match letter {
        'ä' => "ae".into(),
        'ö' | 'ø' => "oe".into(),
        'ü' => "ue".into(),
        'å' => "aa".into(),
        _ => letter.to_string(),
    };
    text.chars().map(letter).collect()
}

fn without_marks(text: &str) -> String {
    let letter = |letter: char| match letter {
        'ß' => "ss".to_owned(),
        'ø' => "o".into(),
        'ł' => "l".into(),
        'đ' => "d".into(),
        'ı' => "i".into(),
        'æ' => "ae".into(),
        _ => letter.to_string(),
    };
    text.nfkd().filter(|letter| !is_combining_mark(*letter)).map(letter).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TITLES: [&str; 4] = ["Student", "ID", "SIS User ID", "SIS Login ID"];

    fn people(rows: &[[&str; 4]]) -> Roster {
        let mut people = Roster::default();
        for (row, cells) in rows.iter().enumerate() {
            people.add(row, TITLES.into_iter().zip(cells.iter().copied()));
        }
        people
    }

    #[test]
    fn the_same_person_is_found_by_each_name_that_a_course_system_uses() {
        let class = people(&[
            ["Müller, Jörg", "123", "20019", "jmueller"],
            ["Baker, Ben", "124", "0042", "ben@uni.edu"],
            ["Åström, Ida-Li", "125", "20021", "ida"],
        ]);
        let jorg = [
            "Müller, Jörg",
            "jörg müller",
            "Jo\u{308}rg Mu\u{308}ller",
            "Müller, Jörg_12345_assignsubmission_file",
            "muellerjoerg_late_123_4561_submission",
            "mullerjorg_123_4561_raft",
            "JMUELLER",
            "20019",
            "123",
        ];
        for name in jorg {
            assert_eq!(class.row_of(name), Ok(0), "{name}");
        }
        for name in ["Ben", "Ben Baker", "42", "0042", "bakerben"] {
            assert_eq!(class.row_of(name), Ok(1), "{name}");
        }
        assert_eq!(class.row_of("astromidali_125_9_raft"), Ok(2));
        assert_eq!(class.row_of("eve"), Err(MatchError::Missing));
        // The number is Moodle's internal ID.
        assert_eq!(class.row_of("Eve_123_assignsubmission_file"), Err(MatchError::Missing));
    }

    #[test]
    fn a_name_that_fits_two_people_is_nobodys() {
        let class = people(&[
            ["Zimmer, Zoe", "20031", "10777", "zoe"],
            ["Öztürk, Can", "5004", "20031", "can"],
            ["Lee, Kim", "7", "8", "kim"],
            ["Lee, Kim", "9", "10", "kim2"],
        ]);
        let several = |names: [&str; 2]| Err(MatchError::Several(names.map(str::to_owned).to_vec()));
        assert_eq!(class.row_of("20031"), several(["Zimmer, Zoe in line 1", "Öztürk, Can in line 2"]));
        assert_eq!(class.row_of("Kim Lee"), several(["Lee, Kim in line 3", "Lee, Kim in line 4"]));
        assert_eq!(class.row_of("leekim_9_44_raft"), Ok(3));
        let found = class.rows_of(["zoe", "Zoe Zimmer", "can"].map(|name| (name, name)));
        assert_eq!(found["zoe"], Err(MatchError::GradedFile("Zoe Zimmer".into())));
        assert_eq!(found["Zoe Zimmer"], Err(MatchError::GradedFile("zoe".into())));
        assert_eq!(found["can"], Ok(1));
    }

    #[test]
    fn a_name_in_two_columns_is_put_together() {
        let mut class = Roster::default();
        class.add(3, [("LastName", "Archer"), ("FirstName", "Ann"), ("ID", "17")].into_iter());
        assert_eq!(class.row_of("Ann Archer"), Ok(3));
        assert_eq!(class.row_of("archerann_17_4_raft"), Ok(3));
    }
}
