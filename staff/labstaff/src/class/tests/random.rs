//! A property test of the path from a course system's download to its gradebook, on seeded random classes.
//!
//! Each student gets exactly their own points and late days, or an empty cell and a line in the summary. Everyone who
//! follows the manual and can be identified gets their points. No two students earn the same.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use lab::Error;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;

use super::course::Course;
use super::samples::{Files, RAFT, from_windows, kit_file, submitted, tar, tar_gz, zip};
use crate::class::decisions::late_days::LateDays;
use crate::class::results_folder::plan::Plan;
use crate::class::roster::authors::Author;
use crate::class::roster::csv::line;

const SEEDS: u64 = 25;
const STUDENTS: usize = 12;

/// The points of a draft, which are no student's own.
const DRAFT: &[u8] = b"30";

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
    /// Students name their own files, and the gradebook is from Canvas.
    ByHand,
}

/// How a student hands in the work.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Habit {
    Submit,
    Loose,
    Nested,
    BesideSkeleton,
    BesideService,
    SubmitBesideDraft,
    BesideDraft,
    SubmitTwice,
    DamagedBesideDraft,
}

impl Habit {
    const CLEAR: [Habit; 5] =
        [Habit::Submit, Habit::Loose, Habit::Nested, Habit::BesideSkeleton, Habit::BesideService];
    const UNCLEAR: [Habit; 4] =
        [Habit::SubmitBesideDraft, Habit::BesideDraft, Habit::SubmitTwice, Habit::DamagedBesideDraft];

    fn files(self, raft: &[u8]) -> Vec<(&'static str, Vec<u8>)> {
        let work: Files = &[(RAFT, raft)];
        let (archive, draft) = (|| ("submission.tar.gz", submitted(work)), ("raft.rs", DRAFT.to_vec()));
        match self {
            Habit::Submit => vec![archive()],
            Habit::Loose => vec![("raft-2.rs", raft.into())],
            Habit::Nested => vec![("all.tar-1.gz", tar_gz(&[("lab/code.bin", &zip(work))]))],
            Habit::BesideSkeleton => {
                vec![("code.tar", tar(work)), ("raft.rs", from_windows(&kit_file(RAFT)))]
            }
            Habit::BesideService => vec![("code.zip", zip(work)), ("server.rs", DRAFT.into())],
            Habit::SubmitBesideDraft => vec![archive(), draft],
            Habit::BesideDraft => vec![("code.zip", zip(work)), draft],
            Habit::SubmitTwice => vec![archive(), ("old.tgz", submitted(&[(RAFT, DRAFT)]))],
            Habit::DamagedBesideDraft => vec![("code.zip", zip(work)[..40].into()), draft],
        }
    }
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
    habit: Habit,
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

fn random_class(follows_manual: bool, rng: &mut Xoshiro256PlusPlus) -> Vec<Student> {
    let [ids, numbers, groups] = [(); 3].map(|()| {
        let mut numbers: Vec<usize> = (1..=STUDENTS).collect();
        numbers.shuffle(rng);
        numbers
    });
    let habits =
        if follows_manual { vec![Habit::Submit] } else { [&Habit::CLEAR[..], &Habit::UNCLEAR].concat() };
    let student = |place: usize| {
        let has_dropped = place > 2 && rng.random_bool(0.2);
        Student {
            given: NAMES[rng.random_range(0..NAMES.len())],
            family: NAMES[rng.random_range(0..NAMES.len())],
            id: ids[place],
            number: numbers[place],
            login: format!("{}u{}", ["", "x_", "x-"][place % 3], place / 3),
            points: place as u32 + 1,
            habit: habits[rng.random_range(0..habits.len())],
            has_dropped,
            has_submitted: place < 3 || rng.random_bool(0.85),
            group: (!follows_manual && rng.random_bool(0.2)).then_some(groups[place]),
        }
    };
    let mut class: Vec<Student> = (0..STUDENTS).map(student).collect();
    // With names alone, nothing can tell a student who has dropped from a namesake who has not submitted.
    let dropped: Vec<String> =
        class.iter().filter(|student| student.has_dropped).map(Student::name).collect();
    class.iter_mut().for_each(|student| student.has_submitted |= dropped.contains(&student.name()));
    class
}

/// Writes the class's submissions as `system` downloads them. In an early download, some are still drafts.
fn download(system: System, class: &[Student], course: &Course, is_early: bool, mut rng: Xoshiro256PlusPlus) {
    let write = |name: &str, content: &[u8]| course.hand_in(&[(name, content)]);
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
            System::ByHand if student.habit == Habit::Submit => format!("{login}/"),
            System::ByHand if has_folders => format!("{family}_{number:03}_2/"),
            System::ByHand => format!("lab_2_{number}_"),
        };
        let code = if rng.random_bool(0.3) && is_early {
            DRAFT.into()
        } else {
            student.points.to_string().into_bytes()
        };
        for (place, (file, content)) in student.habit.files(&code).into_iter().enumerate() {
            write(&(prefix(100 + 20 * place + id) + file), &content);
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
        System::Canvas | System::Gradescope | System::ByHand => "Student,ID,SIS User ID,SIS Login ID,Section",
        System::Moodle => "Identifier,Full name,Email address,Maximum Grade",
        System::Blackboard => "Last Name,First Name,Username,Student ID",
        System::Brightspace => "OrgDefinedId,Username,Last Name,First Name",
        System::Classroom => "identifier,github_username,github_id,name",
    };
    let row = |student: &&Student| {
        let Student { given, family, id, number, login, .. } = student;
        let cells = match system {
            System::Canvas | System::Gradescope | System::ByHand => {
                format!("{family}, {given}|{id}|{number}|{login}|A")
            }
            System::Moodle => format!("Participant {id}|{given} {family}|{login}@uni.example|88.00"),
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
        System::ByHand => student.habit == Habit::Submit,
    }
}

/// Writes a gradebook whose column is worth twice as much as the tests. Returns the options for the export.
fn write_gradebook(system: System, enrolled: &[&Student], course: &Course) -> &'static str {
    let empty = |system, title| table(system, enrolled, title, |_| String::new());
    let canvas = || empty(System::Canvas, "Grade (9)") + "Points Possible,,,,,88.00\n";
    let text = match system {
        System::Canvas | System::Gradescope | System::ByHand => canvas(),
        System::Moodle => empty(system, "Grade"),
        System::Blackboard => empty(system, "Grade [Total Pts: 88 Score] |9"),
        System::Brightspace => empty(system, "Grade Points Grade <Numeric MaxPoints:88>"),
        System::Classroom => {
            course.write("names.csv", &empty(system, ""));
            canvas()
        }
    };
    course.write("gradebook.csv", &text);
    if system == System::Classroom { "--names @names.csv" } else { "" }
}

/// Regrades a part of the class, and the rest only if `collect` asks for it.
fn regrade(course: &Course, rng: &mut Xoshiro256PlusPlus) {
    let options = ["2a", "2a --fresh", "2a --shard 1/2", "2a --shard 2/3"][rng.random_range(0..4)];
    let run = course.grade_until(rng.random_range(0..STUDENTS), options);
    assert!(matches!(run, Ok(_) | Err(Error::Interrupted(_))), "{run:?}");
    if course.collect(None).is_err() {
        assert!(course.export("csv", "").is_err());
        course.grade("2a").unwrap();
    }
}

/// The late days of each submission if these students are late; `None` if the table is refused.
fn late_days(
    system: System,
    late: &[&Student],
    authors: &[Author],
    file: &Path,
) -> Option<BTreeMap<String, u32>> {
    fs::write(file, table(system, late, "days_late", |student| student.points.to_string())).unwrap();
    let found = LateDays::read(file).unwrap().of(authors).ok()?.handed_in;
    Some(found.into_iter().map(|(name, handed_in)| (name, handed_in.days_late)).collect())
}

fn check(system: System) {
    for seed in 0..SEEDS {
        let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let (class, course) = (random_class(seed % 5 == 0, rng), Course::new());
        download(system, &class, &course, true, rng.clone());
        course.grade(if seed % 3 == 0 { "2a --seeds 1" } else { "2a" }).unwrap();
        download(system, &class, &course, false, rng.clone());
        regrade(&course, rng);
        let is_due = |student: &Student| student.has_submitted && is_identifiable(system, student, &class);

        let enrolled: Vec<&Student> = class.iter().filter(|student| !student.has_dropped).collect();
        let (cells, summary) = course.fill(write_gradebook(system, &enrolled, &course)).unwrap();
        assert_eq!(cells.len(), enrolled.len());
        let mut skipped = 0;
        for ((student, cell), line) in enrolled.iter().zip(cells).zip(2..) {
            let context = format!("seed {seed}: '{cell}' for {student:?}\n{summary}");
            if !cell.is_empty() {
                assert!(student.has_submitted && cell == (2 * student.points).to_string(), "{context}");
            } else if summary
                .lines()
                .any(|text| text.starts_with("missing") && text.ends_with(&format!(" {line}")))
            {
                assert!(!is_due(student), "{context}");
            } else {
                skipped += 1;
                assert!(Habit::UNCLEAR.contains(&student.habit), "{context}");
                assert!(summary.matches("skipped: ").count() >= skipped, "{context}");
            }
        }

        let authors = Plan::read(&course.path("out")).unwrap().unwrap().authors();
        // The first three are always listed, so that the prefix of GitHub Classroom's repositories is clear.
        let is_late =
            |student: &&Student| student.has_submitted && (student.points <= 3 || rng.random_bool(0.3));
        let late: Vec<&Student> = enrolled.iter().copied().filter(is_late).collect();
        let Some(days) = late_days(system, &late, &authors, &course.path("late.csv")) else {
            // A Moodle or Canvas group's number may equal a late student's ID.
            let has_groups = matches!(system, System::Canvas | System::Moodle);
            let is_in_doubt = |student: &&Student| {
                !is_due(student) || (has_groups && class.iter().any(|other| other.group == Some(student.id)))
            };
            let has_free_names =
                system == System::ByHand && class.iter().any(|other| other.habit != Habit::Submit);
            assert!(has_free_names || late.iter().any(is_in_doubt), "seed {seed}: a clear table is refused");
            continue;
        };
        for submission in course.collect(None).unwrap().iter().filter(|report| report.points.is_some()) {
            let author = late.iter().find(|student| Some(student.points) == submission.points);
            match days.get(&submission.facts.name) {
                Some(days) => {
                    assert_eq!(Some(*days), submission.points, "seed {seed}: {}", submission.facts.name)
                }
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

#[test]
fn from_files_named_by_hand() {
    check(System::ByHand);
}
