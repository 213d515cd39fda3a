//! A property test of the path from a course system's download to its gradebook, on seeded random classes.
//!
//! No student ever gets another's points or late days, and everyone who can be identified gets their own. Nothing is
//! compiled: each submitted file contains the points that it earns, and no two students earn the same.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use lab::kit::Kit;
use lab::os::archive::{gzip, tar};
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;

use super::gradebook::{GradebookArguments, fill};
use super::input::{Graded, graded};
use crate::roster::authors::{Author, assign, authors};
use crate::roster::csv::{Table, line};
use crate::roster::systems::submitters;
use crate::submissions::discover::submissions_in;
use crate::submissions::late_days::LateDays;
use crate::submissions::submission::Submission;

const SEEDS: u64 = 25;
const STUDENTS: usize = 12;

/// Given and family names come from the same short list, so that namesakes and swapped names are common.
const NAMES: [&str; 4] = ["Kim", "Lee", "Zoë", "O'Neill"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum System {
    Canvas,
    Moodle,
    Blackboard,
    Brightspace,
    Gradescope,
    Classroom,
}

#[derive(Debug)]
struct Student {
    given: &'static str,
    family: &'static str,
    /// The course system's ID and the student number. One student's ID is often another's number, or a group's.
    id: usize,
    number: usize,
    /// It may end in another student's login.
    login: String,
    /// The student's points, and also their late days.
    points: u32,
    has_dropped: bool,
    has_submitted: bool,
    /// The group in whose name the student submits, in the systems that put it into the file name.
    group: Option<usize>,
}

impl Student {
    fn name(&self) -> String {
        format!("{} {}", self.given, self.family)
    }
}

fn random_class(rng: &mut Xoshiro256PlusPlus) -> Vec<Student> {
    let [ids, numbers, groups] = [(); 3].map(|()| {
        let mut numbers: Vec<usize> = (1..=STUDENTS).collect();
        numbers.shuffle(rng);
        numbers
    });
    let student = |place: usize| {
        let has_dropped = place > 2 && rng.random_bool(0.2);
        Student {
            given: NAMES[rng.random_range(0..NAMES.len())],
            family: NAMES[rng.random_range(0..NAMES.len())],
            id: ids[place],
            number: numbers[place],
            login: format!("{}u{}", ["", "x_", "x-"][place % 3], place / 3),
            points: place as u32 + 1,
            has_dropped,
            has_submitted: place < 3 || rng.random_bool(0.85),
            group: rng.random_bool(0.2).then_some(groups[place]),
        }
    };
    let mut class: Vec<Student> = (0..STUDENTS).map(student).collect();
    // With names alone, nothing can tell a student who has dropped from a namesake who has not submitted.
    let dropped: Vec<String> =
        class.iter().filter(|student| student.has_dropped).map(Student::name).collect();
    class.iter_mut().for_each(|student| student.has_submitted |= dropped.contains(&student.name()));
    class
}

/// Writes the class's submissions as `system` downloads them.
fn download(system: System, class: &[Student], folder: &Path, rng: &mut Xoshiro256PlusPlus) {
    let write = |name: &str, content: &[u8]| lab::os::disk::write(&folder.join(name), content).unwrap();
    let has_folders = rng.random_bool(0.5);
    let mut metadata = String::new();
    for student in class.iter().filter(|student| student.has_submitted) {
        let Student { given, family, id, number, login, group, .. } = student;
        let name = student.name();
        let late = if rng.random_bool(0.3) { "_LATE" } else { "" };
        let prefix = |attachment: usize| match system {
            System::Canvas => {
                let own = format!("{family}{given}").replace('\'', "").to_lowercase();
                format!("{}{late}_{id}_{attachment}_", group.map_or(own, |group| format!("team_{group}")))
            }
            System::Moodle => {
                let own = format!("{}_{id}", name.replace('\'', ""));
                let author = group.map_or(own, |group| format!("Team {group}_{group}"));
                format!("{author}_assignsubmission_file{}", if has_folders { "/" } else { "_" })
            }
            System::Blackboard => format!("Lab_2_{login}_attempt_2030-01-02-03-04-05_"),
            System::Brightspace => {
                format!("{id}-7 - {name} - Jan 2, 2030 304 PM{}", if has_folders { "/" } else { " - " })
            }
            System::Gradescope => format!("submission_{id}/"),
            System::Classroom => format!("raft-lab-{login}/"),
        };
        let code = student.points.to_string().into_bytes();
        match rng.random_bool(0.5) {
            true => write(&(prefix(100 + id) + "raft.rs"), &code),
            false => {
                write(&(prefix(100 + id) + "code.tar.gz"), &gzip(&tar(&[("raft.rs".into(), code)].into())))
            }
        }
        if rng.random_bool(0.5) {
            write(&(prefix(200 + id) + "report.pdf"), b"report");
        }
        if system == System::Blackboard {
            let receipt = format!("{}.txt", prefix(0).trim_end_matches('_'));
            write(&receipt, format!("Name: {name} ({login})\n").as_bytes());
        }
        metadata += &format!(
            "submission_{id}:\n  :submitters:\n  - :name: {name}\n    :sid: '{number}'\n    :email: {login}@uni.example\n"
        );
    }
    if system == System::Gradescope {
        write("submission_metadata.yml", metadata.as_bytes());
    }
}

/// A table of the enrolled students as `system` exports it, with one more column.
fn table(system: System, students: &[&Student], title: &str, cell: impl Fn(&Student) -> String) -> String {
    let titles = match system {
        System::Canvas | System::Gradescope => "Student,ID,SIS User ID,SIS Login ID,Section",
        System::Moodle => "Identifier,Full name,Email address,Maximum Grade",
        System::Blackboard => "Last Name,First Name,Username,Student ID",
        System::Brightspace => "OrgDefinedId,Username,Last Name,First Name",
        System::Classroom => "identifier,github_username,github_id,name",
    };
    let row = |student: &&Student| {
        let Student { given, family, id, number, login, .. } = student;
        let cells = match system {
            System::Canvas | System::Gradescope => format!("{family}, {given}|{id}|{number}|{login}|A"),
            System::Moodle => format!("Participant {id}|{given} {family}|{login}@uni.example|100.00"),
            System::Blackboard => format!("{family}|{given}|{login}|{number}"),
            System::Brightspace => format!("#{number}|#{login}|{family}|{given}"),
            System::Classroom => format!("{login}|{login}|{id}|{given} {family}"),
        };
        line(cells.split('|').map(str::to_owned).chain([cell(student)]))
    };
    format!("{titles},{title}\n{}", students.iter().map(row).collect::<String>())
}

/// True if the download says beyond doubt which submission is the student's.
fn is_identifiable(system: System, student: &Student, class: &[Student]) -> bool {
    match system {
        System::Canvas | System::Moodle => student.group.is_none(),
        System::Brightspace => class.iter().filter(|other| other.name() == student.name()).count() == 1,
        System::Blackboard | System::Gradescope | System::Classroom => true,
    }
}

/// Reads a download as `cargo lab grade` does.
fn grade(folder: &Path) -> (Vec<Author>, Vec<Graded>) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    let kit = Kit::at(root.to_owned(), root.join("target"));
    let (mut names, mut class) = (Vec::new(), Vec::new());
    for (name, place) in submissions_in(folder).unwrap() {
        let files = Submission::read(&kit, &place).unwrap().files;
        assert_eq!(files.len(), 1, "{name}");
        class.push(graded(&name, String::from_utf8_lossy(&files[0].content).parse().unwrap(), 50, 0));
        names.push(name);
    }
    (authors(&names, &submitters(folder, &names)), class)
}

/// The points that each enrolled student gets in a column that is worth twice as much as the tests.
fn export(system: System, enrolled: &[&Student], authors: &[Author], graded: &[Graded]) -> Vec<Option<u32>> {
    let mut authors = authors.to_vec();
    let empty = |system, title| table(system, enrolled, title, |_| String::new());
    let canvas = || empty(System::Canvas, "Grade (9)") + "Points Possible,,,,,100.00\n";
    let text = match system {
        System::Canvas | System::Gradescope => canvas(),
        System::Moodle => empty(system, "Grade"),
        System::Blackboard => empty(system, "Grade [Total Pts: 100 Score] |9"),
        System::Brightspace => empty(system, "Grade Points Grade <Numeric MaxPoints:100>"),
        System::Classroom => {
            assign(&mut authors, &Table::parse(empty(system, "").as_bytes()).unwrap().rows).unwrap();
            canvas()
        }
    };
    let mut arguments = GradebookArguments::default();
    arguments.column = Some("Grade".into());
    let filled = fill(Table::parse(text.as_bytes()).unwrap(), &arguments, &authors, graded).unwrap();
    let rows = Table::parse(&filled.bytes).unwrap().rows;
    let points =
        |row: &Vec<String>| row.last().filter(|cell| !cell.is_empty()).map(|cell| cell.parse().unwrap());
    rows[1..=enrolled.len()].iter().map(points).collect()
}

/// The late days of each submission if these students are late; `None` if the table is refused.
fn late_days(
    system: System,
    late: &[&Student],
    authors: &[Author],
    file: &Path,
) -> Option<BTreeMap<String, u32>> {
    fs::write(file, table(system, late, "days_late", |student| student.points.to_string())).unwrap();
    let (found, _) = LateDays::read(file).unwrap().0.of(authors).ok()?;
    Some(found.into_iter().map(|(name, handed_in)| (name, handed_in.days_late)).collect())
}

fn check(system: System) {
    for seed in 0..SEEDS {
        let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let class = random_class(rng);
        let folder = tempfile::tempdir().unwrap();
        download(system, &class, folder.path(), rng);
        let (authors, graded) = grade(folder.path());
        assert_eq!(graded.len(), class.iter().filter(|student| student.has_submitted).count(), "seed {seed}");
        let is_due = |student: &Student| student.has_submitted && is_identifiable(system, student, &class);

        let enrolled: Vec<&Student> = class.iter().filter(|student| !student.has_dropped).collect();
        for (student, points) in enrolled.iter().zip(export(system, &enrolled, &authors, &graded)) {
            let is_own = student.has_submitted && points == Some(2 * student.points);
            assert!(
                is_own || (points.is_none() && !is_due(student)),
                "seed {seed}: {points:?} for {student:?}"
            );
        }

        // The first three are always listed, so that the prefix of GitHub Classroom's repositories is clear.
        let is_late =
            |student: &&Student| student.has_submitted && (student.points <= 3 || rng.random_bool(0.3));
        let late: Vec<&Student> = enrolled.iter().copied().filter(is_late).collect();
        let Some(days) = late_days(system, &late, &authors, &folder.path().join("late.csv")) else {
            // A Moodle or Canvas group's number may equal a late student's ID.
            let has_groups = matches!(system, System::Canvas | System::Moodle);
            let is_in_doubt = |student: &&Student| {
                !is_due(student) || (has_groups && class.iter().any(|other| other.group == Some(student.id)))
            };
            assert!(late.iter().any(is_in_doubt), "seed {seed}: a clear table is refused");
            continue;
        };
        for submission in &graded {
            let author = late.iter().find(|student| Some(student.points) == submission.points);
            match days.get(&submission.name) {
                Some(days) => assert_eq!(Some(*days), submission.points, "seed {seed}: {}", submission.name),
                None => assert!(!author.is_some_and(|author| is_due(author)), "seed {seed}: {author:?}"),
            }
        }
    }
}

#[test]
fn from_canvas() {
    check(System::Canvas);
}

#[test]
fn from_moodle() {
    check(System::Moodle);
}

#[test]
fn from_blackboard() {
    check(System::Blackboard);
}

#[test]
fn from_brightspace() {
    check(System::Brightspace);
}

#[test]
fn from_gradescope() {
    check(System::Gradescope);
}

#[test]
fn from_github_classroom() {
    check(System::Classroom);
}
