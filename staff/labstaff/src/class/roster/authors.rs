//! The authors of a class's submissions, according to the course system or to the instructor's table of names.

use std::collections::{BTreeMap, BTreeSet};

use super::csv::heading;
use super::identity::{Identity, Kind, Submitters};
use super::names::{is_number, letters, plain};
use super::systems::{self, canvas, classroom};

/// The columns of a table of names.
const PAIR: [&str; 2] = ["submission", "student"];

/// The titles of two rosters. The first column has GitHub usernames.
const CLASSROOM_50: [&str; 4] = ["username", "firstname", "lastname", "email"];
const GITHUB_CLASSROOM: [&str; 2] = ["githubusername", "identifier"];

/// An author of a submission. A group's submission may have several.
#[derive(Clone, Debug)]
pub(crate) struct Author {
    pub(crate) submission: String,
    /// What the course system reveals; empty if the submission was named by hand.
    pub(crate) identity: Identity,
    /// The student to whom the instructor has assigned the submission. It overrides everything else.
    pub(crate) assigned: Option<String>,
    /// True if the submission may combine files with different prefixes, which were taken for Canvas's attachments.
    pub(crate) is_merged: bool,
    /// The keys of the rows in the staff's tables that have applied to this student, perhaps under another name.
    pub(crate) rows: Vec<Vec<String>>,
}

/// Finds the submissions that a student has now.
pub(crate) struct Successors<'a> {
    authors: &'a [Author],
    /// The submissions whose number is certainly that of a user of Canvas.
    certain: BTreeSet<&'a str>,
}

impl<'a> Successors<'a> {
    pub(crate) fn among(authors: &'a [Author]) -> Successors<'a> {
        Successors {
            authors,
            certain: canvas::with_certain_user(authors.iter().map(|author| &*author.submission)),
        }
    }

    /// The indexes of the authors who are the same student as a `former` one. A name that was made by hand may look like
    /// Canvas's, so its number counts only if the name agrees too.
    pub(crate) fn of(&self, former: &Author) -> Vec<usize> {
        let old = &former.identity;
        let is_generated = canvas::generated(&former.submission).is_some();
        let is_same = |Author { submission, identity, .. }: &Author| match old.has_id_of(identity) {
            Some(false) => false,
            Some(true) if old.ids.contains_key(&Kind::Canvas) => {
                old.name == identity.name || (is_generated && self.certain.contains(&**submission))
            }
            Some(true) => true,
            None => former.submission == *submission,
        };
        (0..self.authors.len()).filter(|&place| is_same(&self.authors[place])).collect()
    }
}

impl Author {
    pub(crate) fn new(submission: &str, identity: Identity) -> Author {
        Author { submission: submission.into(), identity, assigned: None, is_merged: false, rows: Vec::new() }
    }

    /// True if both are certainly the same person, as for two attempts.
    pub(crate) fn is_same(&self, other: &Author) -> bool {
        let has_id = !self.identity.ids.is_empty() && self.assigned.is_none() && other.assigned.is_none();
        self.submission == other.submission || (has_id && self.identity == other.identity)
    }
}

/// The authors of these submissions.
pub(crate) fn authors(submissions: &[String], submitters: &Submitters) -> Vec<Author> {
    let of_submission = |name: &String| {
        let identities = match submitters.get(name) {
            Some(submitters) => submitters.iter().map(Identity::from).collect(),
            None => {
                let author = systems::parse(name).map(|download| download.author).unwrap_or_default();
                vec![Identity { needs_name: author.ids.values().any(|id| is_number(id)), ..author }]
            }
        };
        identities.into_iter().map(|identity| Author::new(name, identity)).collect::<Vec<_>>()
    };
    submissions.iter().flat_map(of_submission).collect()
}

/// Replaces the authors of the submissions in a table of names. A submission may be listed once for each member of a
/// group, or without a student to leave it out. Returns the rows that were used, including that of the titles.
///
/// # Errors
///
/// If it is unclear which column is which, or if the table separates files that were graded together.
pub(crate) fn assign(authors: &mut Vec<Author>, rows: &[Vec<String>]) -> Result<BTreeSet<usize>, String> {
    let submissions: BTreeSet<String> = authors.iter().map(|author| author.submission.clone()).collect();
    if columns(rows, PAIR).is_none()
        && let Some(roster) = columns(rows, CLASSROOM_50)
    {
        return Ok(identify(authors, &submissions, roster));
    }
    let pairs = pairs(rows, &submissions)?;
    let mut used: BTreeSet<usize> = pairs.heading.into_iter().collect();
    let mut known = BTreeSet::new();
    let mut unknown = BTreeSet::new();
    for (row, [submission, student]) in pairs.rows {
        if submissions.contains(&submission) {
            used.insert(row);
            known.insert((submission, student));
        } else {
            unknown.insert((submission, student));
        }
    }
    let is_listed = |author: &Author| known.iter().any(|(submission, _)| *submission == author.submission);
    let shared = |name: &str| systems::parse(name).map(|download| download.shared);
    for Author { submission, .. } in authors.iter().filter(|author| author.is_merged && is_listed(author)) {
        let is_other = |student: &String| !known.contains(&(submission.clone(), student.clone()));
        let is_part = |name: &str| shared(name).is_some() && shared(name) == shared(submission);
        if let Some((name, _)) = unknown.iter().find(|(name, student)| is_part(name) && is_other(student)) {
            return Err(format!(
                "{name} may have been graded as part of {submission}; put each into a folder, and grade again"
            ));
        }
    }
    authors.retain(|author| !is_listed(author));
    for (submission, student) in known.into_iter().filter(|(_, student)| !student.is_empty()) {
        authors.push(Author { assigned: Some(student), ..Author::new(&submission, Identity::default()) });
    }
    Ok(used)
}

/// Gives the author of each repository the name and the email address from Classroom 50's roster. Either may be empty.
/// Returns the rows that were used.
fn identify(authors: &mut [Author], submissions: &BTreeSet<String>, roster: Columns<4>) -> BTreeSet<usize> {
    let mut students: BTreeMap<String, Identity> = BTreeMap::new();
    for (_, [user, given, family, email]) in &roster.rows {
        let ids = [(Kind::GitHub, user.as_str()), (Kind::Email, email.as_str())];
        let identity = Identity::new(format!("{given} {family}").trim(), &ids);
        // A username with conflicting rows identifies nobody.
        let known = students.entry(plain(user)).or_insert_with(|| identity.clone());
        if *known != identity {
            *known = Identity::default();
        }
    }
    let repositories: Vec<&str> = submissions.iter().map(String::as_str).collect();
    let users = classroom::usernames(&repositories, &students.keys().cloned().collect());
    for author in authors {
        if let Some(user) = users.get(&*author.submission) {
            author.identity = students[user].clone();
        }
    }
    let owners: BTreeSet<String> = users.into_values().collect();
    let mut used: BTreeSet<usize> = roster.heading.into_iter().collect();
    for (row, [user, ..]) in &roster.rows {
        let user = plain(user);
        if owners.contains(&user) && students[&user] != Identity::default() {
            used.insert(*row);
        }
    }
    used
}

/// Some columns of a table.
struct Columns<const N: usize> {
    /// The index of the row with the titles, if there is one.
    heading: Option<usize>,
    /// The index and the cells of each row below it.
    rows: Vec<(usize, [String; N])>,
}

/// The columns with these titles; `None` if a title is missing.
fn columns<const N: usize>(rows: &[Vec<String>], titles: [&str; N]) -> Option<Columns<N>> {
    let places = |row: &[String]| titles.map(|title| row.iter().position(|cell| letters(cell) == title));
    let heading = heading(rows, |row| !places(row).contains(&None))?;
    Some(columns_at(rows, Some(heading), places(&rows[heading]).map(Option::unwrap_or_default)))
}

fn columns_at<const N: usize>(
    rows: &[Vec<String>],
    heading: Option<usize>,
    places: [usize; N],
) -> Columns<N> {
    let mut columns = Columns { heading, rows: Vec::new() };
    for (row, cells) in rows.iter().enumerate().skip(heading.map_or(0, |heading| heading + 1)) {
        if !cells.is_empty() {
            columns
                .rows
                .push((row, places.map(|place| cells.get(place).map_or("", |cell| cell.trim()).to_owned())));
        }
    }
    columns
}

/// True if a table of names can have this cell in its first row: as a title, or without titles as a submission.
pub(crate) fn begins_pairs(cell: &str, submissions: &[String]) -> bool {
    let title = letters(cell);
    PAIR.contains(&&*title)
        || GITHUB_CLASSROOM.contains(&&*title)
        || submissions.iter().any(|name| name == cell.trim())
}

/// The pairs of submission and student in a table of names.
fn pairs(rows: &[Vec<String>], submissions: &BTreeSet<String>) -> Result<Columns<2>, String> {
    if let Some(pairs) = columns(rows, PAIR) {
        return Ok(pairs);
    }
    if let Some(roster) = columns(rows, GITHUB_CLASSROOM) {
        let mut students: BTreeMap<String, Vec<(usize, String)>> = BTreeMap::new();
        for (row, [user, student]) in roster.rows {
            if !user.is_empty() && !student.is_empty() {
                students.entry(plain(&user)).or_default().push((row, student));
            }
        }
        let repositories: Vec<&str> = submissions.iter().map(String::as_str).collect();
        let mut pairs = Columns { heading: roster.heading, rows: Vec::new() };
        for (name, user) in classroom::usernames(&repositories, &students.keys().cloned().collect()) {
            let listed = &students[&user];
            let (_, first) = &listed[0];
            // A username with conflicting rows identifies nobody.
            if listed.iter().all(|(_, student)| plain(student) == plain(first)) {
                for (row, _) in listed {
                    pairs.rows.push((*row, [name.to_owned(), first.clone()]));
                }
            }
        }
        return Ok(pairs);
    }
    // Without titles, the first column must be the only one that names submissions.
    let pairs = columns_at(rows, None, [0, 1]);
    let is_clear = pairs.rows.iter().any(|(_, [left, _])| submissions.contains(left))
        && pairs
            .rows
            .iter()
            .all(|(_, [left, right])| submissions.contains(left) || !submissions.contains(right));
    is_clear.then_some(pairs).ok_or_else(|| "it needs the columns 'submission' and 'student'".into())
}
