//! The authors of a class's submissions, according to the course system or to the instructor's table of names.

use std::collections::{BTreeMap, BTreeSet};

use super::csv::heading;
use super::identity::{Identity, Kind, Submitters};
use super::names::{is_number, letters, plain};
use super::rows::others;
use super::systems::{self, classroom};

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
}

impl Author {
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
        let author =
            |identity| Author { submission: name.clone(), identity, assigned: None, is_merged: false };
        identities.into_iter().map(author).collect::<Vec<_>>()
    };
    submissions.iter().flat_map(of_submission).collect()
}

/// Replaces the authors of the submissions in a table of names. A submission may be listed once for each member of a
/// group, or without a student to leave it out.
///
/// # Errors
///
/// If it is unclear which column is which, or if the table separates files that were graded together.
pub(crate) fn assign(authors: &mut Vec<Author>, rows: &[Vec<String>]) -> Result<(), String> {
    let submissions: BTreeSet<String> = authors.iter().map(|author| author.submission.clone()).collect();
    if columns(rows, PAIR).is_none()
        && let Some(roster) = columns(rows, CLASSROOM_50)
    {
        identify(authors, &submissions, roster);
        return Ok(());
    }
    let (known, unknown): (Vec<_>, Vec<_>) =
        pairs(rows, &submissions)?.into_iter().partition(|(submission, _)| submissions.contains(submission));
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
        authors.push(Author {
            submission,
            identity: Identity::default(),
            assigned: Some(student),
            is_merged: false,
        });
    }
    Ok(())
}

/// Quotes each row of a table of names that applies to none of the `submissions`.
pub(crate) fn unused_rows(table: &str, rows: &[Vec<String>], submissions: &[String]) -> Vec<String> {
    let place = |titles: &[&str]| {
        let position = |row: &[String], title: &str| row.iter().position(|cell| letters(cell) == title);
        let heading = heading(rows, |row| titles.iter().all(|title| position(row, title).is_some()))?;
        Some((heading, position(&rows[heading], titles[0])?))
    };
    let cell = |row: usize, column: usize| rows[row].get(column).map_or("", |cell| cell.trim());
    let is_submission = |name: &str| submissions.iter().any(|submission| submission == name);
    if let Some((heading, column)) = place(&PAIR) {
        return others(table, rows, |row| row == heading || is_submission(cell(row, column)));
    }
    let Some((heading, column)) = place(&CLASSROOM_50).or_else(|| place(&GITHUB_CLASSROOM)) else {
        return others(table, rows, |row| is_submission(cell(row, 0)));
    };
    let repositories: Vec<&str> = submissions.iter().map(String::as_str).collect();
    let listed = (heading + 1..rows.len())
        .map(|row| plain(cell(row, column)))
        .filter(|user| !user.is_empty())
        .collect();
    let users: BTreeSet<String> = classroom::usernames(&repositories, &listed).into_values().collect();
    others(table, rows, |row| row == heading || users.contains(&plain(cell(row, column))))
}

/// Gives the author of each repository the name and the email address from Classroom 50's roster. Either may be empty.
fn identify(authors: &mut [Author], submissions: &BTreeSet<String>, roster: Vec<[String; 4]>) {
    let mut students: BTreeMap<String, Identity> = BTreeMap::new();
    for [user, given, family, email] in roster {
        let ids = [(Kind::GitHub, &*user), (Kind::Email, &*email)];
        let identity = Identity::new(format!("{given} {family}").trim(), &ids);
        // A username with conflicting rows identifies nobody.
        let known = students.entry(plain(&user)).or_insert_with(|| identity.clone());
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
}

/// The cells below these titles, row by row; `None` if a title is missing.
fn columns<const N: usize>(rows: &[Vec<String>], titles: [&str; N]) -> Option<Vec<[String; N]>> {
    let places = |row: &[String]| titles.map(|title| row.iter().position(|cell| letters(cell) == title));
    let heading = heading(rows, |row| !places(row).contains(&None))?;
    let places = places(&rows[heading]).map(Option::unwrap_or_default);
    Some(rows[heading + 1..].iter().map(|row| cells(row, places)).collect())
}

fn cells<const N: usize>(row: &[String], places: [usize; N]) -> [String; N] {
    places.map(|place| row.get(place).map_or("", |cell| cell.trim()).to_owned())
}

/// The pairs of submission and student in a table of names.
fn pairs(rows: &[Vec<String>], submissions: &BTreeSet<String>) -> Result<BTreeSet<(String, String)>, String> {
    if let Some(pairs) = columns(rows, PAIR) {
        return Ok(pairs.into_iter().map(Into::into).collect());
    }
    if let Some(roster) = columns(rows, GITHUB_CLASSROOM) {
        let linked = roster.into_iter().filter(|[user, student]| !user.is_empty() && !student.is_empty());
        let students: BTreeMap<String, String> =
            linked.map(|[user, student]| (plain(&user), student)).collect();
        let repositories: Vec<&str> = submissions.iter().map(String::as_str).collect();
        let found = classroom::usernames(&repositories, &students.keys().cloned().collect());
        return Ok(found
            .into_iter()
            .map(|(name, user)| (name.to_owned(), students[&user].clone()))
            .collect());
    }
    // Without titles, the first column must be the only one that names submissions.
    let pairs: BTreeSet<(String, String)> = rows.iter().map(|row| cells(row, [0, 1]).into()).collect();
    let is_clear = pairs.iter().any(|(left, _)| submissions.contains(left))
        && pairs.iter().all(|(left, right)| submissions.contains(left) || !submissions.contains(right));
    is_clear.then_some(pairs).ok_or_else(|| "it needs the columns 'submission' and 'student'".into())
}
