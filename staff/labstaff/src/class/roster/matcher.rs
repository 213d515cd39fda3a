//! Finds each author's row in a gradebook or a table of late days.
//!
//! 1. If an author and a row have the same kind of ID, that ID decides. But a number from a longer file name counts only
//!    if the name agrees too, or if the instructor has named its column.
//! 2. Otherwise, the name must be equal to that of exactly one row.
//! 3. A row that fits two people equally well belongs to neither.

use std::collections::{BTreeMap, BTreeSet};

use super::authors::Author;
use super::identity::{Identity, Kind};
use super::names::{full_name, is_number, letters, plain, sortable_names, without_accents, words};
use super::systems::{canvas, classroom};

/// What a column says about a student.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Id(Kind),
    /// `ID`: Canvas's user ID in a table from Canvas, but possibly a student number in any other.
    SomeId,
    /// Moodle's `Participant 101`, or any other identifier.
    Identifier,
    Name,
    Given,
    Family,
    /// Anything else that a submission may be named after.
    Other,
}

/// The titles of the columns that identify students, in lower case and without punctuation. No other column does.
const TITLES: [(Role, &[&str]); 10] = [
    (Role::SomeId, &["id"]),
    (Role::Identifier, &["identifier"]),
    (
        Role::Id(Kind::Number),
        &["sisuserid", "sid", "studentid", "studentnumber", "idnumber", "idnummer", "orgdefinedid"],
    ),
    (Role::Id(Kind::Login), &["sisloginid", "login", "username"]),
    (Role::Id(Kind::GitHub), &["githubusername"]),
    (Role::Id(Kind::Email), &["email", "emailaddress", "emailadresse"]),
    (Role::Name, &["name", "fullname", "student", "studentname", "vollständigername"]),
    (Role::Given, &["firstname", "givenname", "forename", "vorname"]),
    (Role::Family, &["lastname", "surname", "familyname", "nachname"]),
    (Role::Other, &["submission", "integrationid"]),
];

/// The titles that mark a table as Canvas's or Classroom 50's, and the column that then has a certain kind of ID.
const DIALECTS: [(&[&str], Role, Kind); 2] = [
    (&["student", "section"], Role::SomeId, Kind::Canvas),
    (&["username", "firstname", "githubid"], Role::Id(Kind::Login), Kind::GitHub),
];

/// A normalized value under which a row can be found.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Id(Kind, String),
    Name(String),
    /// A name in Canvas's notation.
    Sortable(String),
    /// Any identifying cell, for a submission that was named by hand.
    Label(String),
}

/// Why a row fits an author, from the weakest reason to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// The IDs are equal, but need a name to confirm them.
    Unconfirmed,
    /// The column that the instructor has named contains a number from the submission's name.
    Number,
    Name,
    Id,
    Assigned,
}

/// The students in a table.
#[derive(Debug, Default)]
pub(crate) struct Roster {
    people: BTreeMap<usize, Person>,
    rows: BTreeMap<Key, BTreeSet<usize>>,
    roles: Vec<Option<Role>>,
    /// True if the instructor has named the column that the submissions are named after.
    pub(crate) trusts_numbers: bool,
}

/// The student in a row.
#[derive(Debug)]
struct Person {
    identity: Identity,
    /// The name or ID shown in messages.
    shown: String,
    /// What Moodle calls the student in anonymous grading: `Participant`, in the course's language.
    anonymous: Option<String>,
    /// See [`Roster::key`].
    key: Vec<String>,
}

/// Why an author has no row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mismatch {
    Missing,
    /// The student in this row has the same name, but another ID.
    Namesake(usize),
    /// This row has the same ID, but the ID is in doubt and the name does not confirm it.
    Unconfirmed(usize),
    /// These rows fit equally well.
    Several(Vec<usize>),
    /// This row also fits the author of another submission.
    Contested(usize, String),
}

impl Roster {
    /// Reads the students in `rows`, which are paired with their indexes. `only` is the one column that submissions
    /// are named after, if it is known.
    ///
    /// Returns `None` if no column identifies students.
    pub(crate) fn read<'a>(
        titles: &[String],
        rows: impl Iterator<Item = (usize, &'a Vec<String>)>,
        only: Option<usize>,
    ) -> Option<Roster> {
        let titles: Vec<String> = titles.iter().map(|title| letters(title)).collect();
        let role = |title: &String| TITLES.iter().find(|(_, known)| known.contains(&title.as_str()));
        let mut roles: Vec<Option<Role>> = titles.iter().map(|title| Some(role(title)?.0)).collect();
        for (signature, general, kind) in DIALECTS {
            if signature.iter().all(|known| titles.iter().any(|title| title == known)) {
                roles
                    .iter_mut()
                    .flatten()
                    .filter(|role| **role == general)
                    .for_each(|role| *role = Role::Id(kind));
            }
        }
        if let Some(only) = only {
            let has_names = roles.contains(&Some(Role::Name)) || roles.contains(&Some(Role::Family));
            roles[only].get_or_insert(if has_names { Role::Other } else { Role::Name });
        }
        roles.iter().flatten().next()?;
        let mut roster = Roster::default();
        for (row, cells) in rows {
            let cell = |place: usize| {
                // Brightspace puts `#` before IDs.
                let cell = cells.get(place)?.trim().trim_start_matches('#');
                roles[place].zip(Some(cell).filter(|cell| !cell.is_empty()))
            };
            let cells: Vec<(Role, &str)> = (0..roles.len()).filter_map(cell).collect();
            let Some(person) = Person::of(&cells) else { continue };
            let labels: Vec<&str> = match only {
                Some(only) => cell(only).map(|(_, cell)| cell).into_iter().collect(),
                None => {
                    let whole = cells.iter().filter(|(role, _)| !matches!(role, Role::Given | Role::Family));
                    whole.map(|(_, cell)| *cell).chain([person.identity.name.as_str()]).collect()
                }
            };
            for key in person.keys(&labels) {
                roster.rows.entry(key).or_default().insert(row);
            }
            roster.people.insert(row, person);
        }
        Some(Roster { roles, ..roster })
    }

    pub(crate) fn uses_column(&self, place: usize) -> bool {
        self.roles.get(place).is_some_and(Option::is_some)
    }

    /// The indexes of the rows that identify a student.
    pub(crate) fn rows(&self) -> impl Iterator<Item = usize> {
        self.people.keys().copied()
    }

    pub(crate) fn has_name(&self, row: usize) -> bool {
        !self.people[&row].identity.name.is_empty()
    }

    /// The name of the student in a row, or else an ID.
    pub(crate) fn name(&self, row: usize) -> &str {
        &self.people[&row].shown
    }

    /// How a row spells its student, whatever the order of the columns.
    pub(crate) fn key(&self, row: usize) -> &[String] {
        &self.people[&row].key
    }

    /// Names the student in a row, for a message.
    pub(crate) fn show(&self, row: usize) -> String {
        format!("{} in line {}", self.name(row), row + 1)
    }

    /// Finds the row of each author, in order. Two authors get the same row only if they are the same person.
    pub(crate) fn find(&self, authors: &[Author]) -> Vec<Result<usize, Mismatch>> {
        let repositories: Vec<&str> = authors.iter().map(|author| author.submission.as_str()).collect();
        let users = self.people.values().filter_map(|person| person.identity.ids.get(&Kind::GitHub).cloned());
        let users = classroom::usernames(&repositories, &users.collect());
        let fits = |author: &Author| {
            let mut author = author.clone();
            author
                .identity
                .ids
                .extend(users.get(&*author.submission).map(|user| (Kind::GitHub, user.clone())));
            self.fits(&author)
        };
        let fits: Vec<BTreeMap<usize, Option<Evidence>>> = authors.iter().map(fits).collect();
        let mut claims: BTreeMap<usize, Vec<(&Author, Option<Evidence>)>> = BTreeMap::new();
        for (author, own) in authors.iter().zip(&fits) {
            for (&row, &evidence) in own {
                claims.entry(row).or_default().push((author, evidence));
            }
        }
        let row_of = |(author, own): (&Author, &BTreeMap<usize, Option<Evidence>>)| {
            let (&first, _) = own.first_key_value().ok_or(Mismatch::Missing)?;
            let best = own.values().flatten().max().copied().ok_or(Mismatch::Namesake(first))?;
            let rows: Vec<usize> = own.keys().copied().filter(|row| own[row] == Some(best)).collect();
            let [row] = rows[..] else { return Err(Mismatch::Several(rows)) };
            if best == Evidence::Unconfirmed {
                return Err(Mismatch::Unconfirmed(row));
            }
            let mut rivals = claims[&row].iter().filter(|(_, evidence)| *evidence >= Some(best));
            let is_same = |other: &Author| match best {
                Evidence::Number => other.submission == author.submission,
                _ => other.is_same(author),
            };
            match rivals.find(|(other, _)| !is_same(other)) {
                Some((other, _)) => Err(Mismatch::Contested(row, other.submission.clone())),
                None => Ok(row),
            }
        };
        authors.iter().zip(&fits).map(row_of).collect()
    }

    /// The rows that have something in common with an author; `None` for those that an ID rules out.
    fn fits(&self, author: &Author) -> BTreeMap<usize, Option<Evidence>> {
        let rows = |key: Key| self.rows.get(&key).into_iter().flatten().copied();
        if let Some(student) = &author.assigned {
            return rows(Key::Label(full_name(student))).map(|row| (row, Some(Evidence::Assigned))).collect();
        }
        let Identity { ids, name, needs_name } = &author.identity;
        let mut keys: Vec<Key> = ids.iter().map(|(kind, id)| Key::Id(*kind, id.clone())).collect();
        keys.push(if ids.contains_key(&Kind::Canvas) {
            Key::Sortable(letters(name))
        } else {
            Key::Name(full_name(name))
        });
        // A table written by hand may have logins in its column of names.
        keys.extend(
            [Kind::Login, Kind::Email].iter().filter_map(|kind| Some(Key::Name(ids.get(kind)?.clone()))),
        );
        let evidence = |person: &Person| {
            let Some((kind, id)) = ids.iter().find(|(kind, _)| person.identity.ids.contains_key(kind)) else {
                return Some(Evidence::Name);
            };
            let is_in_doubt = *needs_name || (person.identity.needs_name && !name.is_empty());
            let evidence =
                if is_in_doubt && !person.is_called(name) { Evidence::Unconfirmed } else { Evidence::Id };
            (person.identity.ids[kind] == *id).then_some(evidence)
        };
        let mut fits: BTreeMap<usize, Option<Evidence>> =
            keys.into_iter().flat_map(rows).map(|row| (row, evidence(&self.people[&row]))).collect();
        if self.trusts_numbers && !author.is_merged {
            // Canvas's pattern also fits names that were made by hand, in which any number may be the ID.
            let numbers: Vec<&str> = match ids.keys().all(|kind| *kind == Kind::Canvas) {
                true => author.submission.split(|letter: char| !letter.is_alphanumeric()).collect(),
                false => ids.get(&Kind::Login).map(String::as_str).into_iter().collect(),
            };
            for row in
                numbers.into_iter().filter(|word| is_number(word)).flat_map(|id| rows(Key::Label(plain(id))))
            {
                fits.insert(row, fits.get(&row).copied().flatten().max(Some(Evidence::Number)));
                // The student whose name it bears is just as likely.
                fits.values_mut().for_each(|fit| *fit = fit.or(Some(Evidence::Number)));
            }
        }
        for row in self.spelled_out(author) {
            let evidence = if self.trusts_numbers { Evidence::Number } else { Evidence::Name };
            fits.insert(row, fits.get(&row).copied().flatten().max(Some(evidence)));
        }
        // A name that a course system has generated contains an ID.
        let evidence = if author.identity == Identity::default() { Evidence::Name } else { Evidence::Id };
        fits.extend(rows(Key::Label(full_name(&author.submission))).map(|row| (row, Some(evidence))));
        fits
    }

    /// The rows whose number and name both occur in a name that was made by hand, such as `Berg_Bo_5002`.
    fn spelled_out(&self, Author { submission, identity, is_merged, .. }: &Author) -> Vec<usize> {
        let only_resembles_canvas =
            identity.ids.contains_key(&Kind::Canvas) && !is_merged && canvas::generated(submission).is_none();
        if *identity != Identity::default() && !only_resembles_canvas {
            return Vec::new();
        }
        let words = words(submission);
        // A student number may have letters, as in `s5002`.
        let parts = submission
            .split(|letter: char| !letter.is_alphanumeric())
            .chain(words.iter().map(String::as_str));
        let numbers = parts.filter(|part| part.contains(|letter: char| letter.is_ascii_digit()));
        let rows = numbers.filter_map(|number| self.rows.get(&Key::Label(plain(number)))).flatten();
        rows.copied().filter(|row| self.people[row].is_named_in(&words)).collect()
    }

    /// Explains why a submission has no row.
    pub(crate) fn explain(&self, submission: &str, mismatch: &Mismatch) -> String {
        match mismatch {
            Mismatch::Missing => format!("{submission} matches no student"),
            Mismatch::Namesake(row) => {
                format!("{submission} matches no student: {} has another ID", self.show(*row))
            }
            Mismatch::Unconfirmed(row) => {
                format!("{submission} contains the ID of {}, but not the name", self.show(*row))
            }
            Mismatch::Several(rows) => {
                let people: Vec<String> = rows.iter().map(|row| self.show(*row)).collect();
                format!("{submission} could be {}", people.join(" or "))
            }
            Mismatch::Contested(row, other) => {
                format!("{submission} and {other} both match {}", self.show(*row))
            }
        }
    }
}

impl Person {
    /// The student that these cells describe; `None` if there are no cells.
    fn of(cells: &[(Role, &str)]) -> Option<Person> {
        let cell = |wanted: Role| cells.iter().find(|(role, _)| *role == wanted).map(|(_, cell)| *cell);
        let name = match cell(Role::Family).zip(cell(Role::Given)) {
            Some((family, given)) => format!("{family}, {given}"),
            None => cell(Role::Name).unwrap_or_default().to_owned(),
        };
        // Of two IDs of one kind, the later one counts.
        let mut ids: Vec<(Kind, &str)> =
            cell(Role::SomeId).into_iter().flat_map(|id| [(Kind::Canvas, id), (Kind::Number, id)]).collect();
        ids.extend(
            cell(Role::Id(Kind::Login)).filter(|login| login.contains('@')).map(|login| (Kind::Email, login)),
        );
        let mut anonymous = None;
        for &(role, cell) in cells {
            // Moodle translates `Participant`, and in some languages the title. A student number's prefix is shorter.
            let (word, number) =
                cell.split_at(cell.trim_end_matches(|letter: char| letter.is_ascii_digit()).len());
            match role {
                Role::Id(kind) => ids.push((kind, cell)),
                Role::Identifier | Role::SomeId if word.chars().count() >= 3 && is_number(number) => {
                    ids.push((Kind::Participant, number));
                    anonymous = Some(letters(word));
                }
                _ => {}
            }
        }
        let needs_name = cell(Role::SomeId).is_some() && !name.is_empty();
        let identity = Identity { needs_name, ..Identity::new(&name, &ids) };
        let shown = if name.is_empty() { cells.first()?.1.to_owned() } else { name };
        let mut key: Vec<String> = cells.iter().map(|(_, cell)| plain(cell)).collect();
        key.sort();
        key.insert(0, plain(&shown));
        key.dedup();
        Some(Person { identity, shown, anonymous, key })
    }

    /// The values under which the student can be found. `labels` are what a submission may be named after.
    fn keys(&self, labels: &[&str]) -> Vec<Key> {
        let Identity { ids, name, .. } = &self.identity;
        let logins = labels.iter().filter_map(|label| Some(label.split_once('@')?.0));
        let labels = labels.iter().copied().chain(logins).filter(|label| !label.is_empty());
        (ids.iter().map(|(kind, id)| Key::Id(*kind, id.clone())))
            .chain(labels.map(|label| Key::Label(full_name(label))))
            .chain((!name.is_empty()).then(|| Key::Name(full_name(name))))
            .chain(sortable_names(name).into_iter().map(Key::Sortable))
            .collect()
    }

    /// True if consecutive words spell this student's whole name, with the given or the family name first.
    fn is_named_in(&self, words: &[String]) -> bool {
        let own = &self.identity.name;
        let spellings = sortable_names(own).into_iter().chain([letters(&full_name(own))]);
        let spellings: Vec<String> = spellings.map(|name| without_accents(&name)).collect();
        let mut runs = (1..=words.len()).flat_map(|length| words.windows(length));
        runs.any(|run| spellings.contains(&without_accents(&run.concat())))
    }

    /// True if `name`, from a file name, is this student's. Moodle may put a group's name before it.
    fn is_called(&self, name: &str) -> bool {
        let own = &self.identity.name;
        (!own.is_empty() && letters(&full_name(name)).ends_with(&letters(&full_name(own))))
            || sortable_names(own).iter().any(|own| without_accents(own) == without_accents(&letters(name)))
            || self.anonymous == Some(letters(name))
    }
}

impl Mismatch {
    /// The rows that might be the author's.
    pub(crate) fn candidates(&self) -> &[usize] {
        match self {
            Mismatch::Missing | Mismatch::Namesake(_) => &[],
            Mismatch::Unconfirmed(row) | Mismatch::Contested(row, _) => std::slice::from_ref(row),
            Mismatch::Several(rows) => rows,
        }
    }
}
