//! Matches the rows of the staff's tables to submissions. A row that has applied belongs to that student from then on.
//!
//! For example, the row `ccy_LATE_5003_9003` has matched Canvas's user 5003. So it also applies to `dcy_5003_9103`, which is
//! that student's next upload, under a new surname.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::class::roster::authors::{Author, Successors};
use crate::class::roster::identity::Identity;
use crate::class::roster::matcher::{Mismatch, Roster};
use crate::class::roster::names::is_number;
use crate::class::roster::rows::{self, Contents};
use crate::class::roster::systems::canvas;

/// The students to whom rows have applied.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Students(Vec<Student>);

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
struct Student {
    /// See [`Roster::key`]. The row may move, or get other numbers.
    row: Vec<String>,
    submission: String,
    #[serde(flatten)]
    identity: Identity,
}

/// A row that changes a grade, if it applies to anyone.
pub(crate) struct Row<'a> {
    key: Vec<String>,
    /// It is equal for rows with the same effect.
    pub(super) meaning: Vec<String>,
    pub(crate) quote: String,
    authors: Vec<&'a Author>,
}

impl Students {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn by_row(&self) -> BTreeMap<&Vec<String>, Vec<&Student>> {
        let mut by_row: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for student in &self.0 {
            by_row.entry(&student.row).or_default().push(student);
        }
        by_row
    }

    /// These students, and those of the other rows in `defaults`.
    pub(super) fn with_defaults(&self, defaults: &Students) -> Students {
        let known = self.by_row();
        let others = defaults.0.iter().filter(|student| !known.contains_key(&student.row));
        Students(self.0.iter().chain(others).cloned().collect())
    }

    /// Gives each of the `authors` their rows. Those of a submission that is gone pass to its student's new one.
    pub(crate) fn assign_rows(&self, authors: &mut [Author]) {
        let mut current = BTreeMap::new();
        for (place, author) in authors.iter().enumerate() {
            current.insert((&author.submission, &author.identity.name), place);
        }
        let successors = Successors::among(authors);
        let mut rows = Vec::new();
        for student in &self.0 {
            let places = match current.get(&(&student.submission, &student.identity.name)) {
                Some(&place) => vec![place],
                None => successors.of(&Author::new(&student.submission, student.identity.clone())),
            };
            rows.extend(places.into_iter().map(|place| (place, &student.row)));
        }
        for (place, row) in rows {
            authors[place].rows.push(row.clone());
        }
    }

    /// The students of these `rows`. One that no longer applies keeps its student.
    pub(super) fn of(&self, rows: &[Row<'_>]) -> Students {
        let known = self.by_row();
        let mut students = BTreeMap::new();
        for row in rows {
            let own: Vec<Student> = match known.get(&row.key) {
                Some(earlier) if row.has_left(earlier) => earlier.iter().copied().cloned().collect(),
                _ => row.authors.iter().map(|author| row.student(author)).collect(),
            };
            students.insert(&row.key, own);
        }
        Students(students.into_values().flatten().collect())
    }

    /// The `rows` that once applied and no longer do, each with the submission to which it applied.
    pub(super) fn lapsed<'a>(&self, rows: Vec<Row<'a>>) -> Vec<(Row<'a>, &str)> {
        let known = self.by_row();
        let mut lapsed = Vec::new();
        for row in rows {
            if let Some(earlier) = known.get(&row.key).filter(|earlier| row.has_left(earlier)) {
                lapsed.push((row, earlier[0].submission.as_str()));
            }
        }
        lapsed
    }
}

impl Row<'_> {
    /// True if it applies to nobody, or only to authors whose IDs differ from those of the `earlier` students.
    fn has_left(&self, earlier: &[&Student]) -> bool {
        self.authors.iter().all(|author| {
            earlier.iter().all(|student| student.identity.has_id_of(&author.identity) == Some(false))
        })
    }

    fn student(&self, author: &Author) -> Student {
        Student {
            row: self.key.clone(),
            submission: author.submission.clone(),
            identity: author.identity.clone(),
        }
    }
}

/// The rows of a table that have `contents`. `person_of` gives the row under which `people` knows a row's student.
pub(super) fn matched<'a>(
    (table, cells): (&str, &[Vec<String>]),
    people: &Roster,
    contents: &Contents,
    person_of: impl Fn(usize) -> usize,
    authors: &'a [Author],
) -> Vec<Row<'a>> {
    let mut by_person: BTreeMap<usize, Vec<&Author>> = BTreeMap::new();
    for (author, (row, _)) in authors.iter().zip(rows_of(people, authors)) {
        if let Ok(row) = row {
            by_person.entry(row).or_default().push(author);
        }
    }
    let mut matched = Vec::new();
    for (&row, content) in contents {
        let person = person_of(row);
        matched.push(Row {
            key: people.key(person).to_vec(),
            meaning: content.keys().next().cloned().unwrap_or_default(),
            quote: rows::quote(table, cells, row),
            authors: by_person.get(&person).cloned().unwrap_or_default(),
        });
    }
    matched
}

/// The row of each author in a table of the staff's, and whether it was matched by an ID that no name confirms.
pub(super) fn rows_of(people: &Roster, authors: &[Author]) -> Vec<(Result<usize, Mismatch>, bool)> {
    let downloaded = canvas::with_certain_user(authors.iter().map(|author| &*author.submission));
    let by_key: BTreeMap<&[String], usize> = people.rows().map(|row| (people.key(row), row)).collect();
    let rows_owned_by = |author: &Author| -> BTreeSet<usize> {
        author.rows.iter().filter_map(|key| by_key.get(&key[..]).copied()).collect()
    };
    let mut owners: BTreeMap<usize, &Author> = BTreeMap::new();
    for author in authors {
        owners.extend(rows_owned_by(author).into_iter().map(|row| (row, author)));
    }
    let mut rows = Vec::new();
    for (author, found) in authors.iter().zip(people.find(authors)) {
        let own: Vec<usize> = rows_owned_by(author).into_iter().collect();
        let is_id_certain = downloaded.contains(&*author.submission) || is_number(&author.submission);
        // A namesake does not get a row that belongs to another student.
        let is_free = |row: &usize| {
            own.contains(row)
                || owners
                    .get(row)
                    .is_none_or(|owner| owner.identity.has_id_of(&author.identity) != Some(false))
        };
        rows.push(match (found, &own[..]) {
            (Ok(row) | Err(Mismatch::Unconfirmed(row)), _)
                if is_free(&row) && !people.has_name(row) && is_id_certain =>
            {
                (Ok(row), true)
            }
            (Ok(row), _) if is_free(&row) => (Ok(row), false),
            (_, [row]) => (Ok(*row), false),
            (Err(mismatch), []) if mismatch.candidates().iter().any(is_free) => (Err(mismatch), false),
            (_, []) => (Err(Mismatch::Missing), false),
            _ => (Err(Mismatch::Several(own)), false),
        });
    }
    rows
}

/// The submission of each row that certainly has one.
pub(super) fn submissions_of(people: &Roster, authors: &[Author]) -> BTreeMap<usize, String> {
    let rows = authors.iter().zip(rows_of(people, authors));
    rows.filter_map(|(author, (row, _))| Some((row.ok()?, author.submission.clone()))).collect()
}
