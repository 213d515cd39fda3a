//! A term in which the instructor and an assistant each have a copy of the results folder, and copy one over the other. Students
//! change their surnames, and upload again. The drive may have no locks. After each step, an export is right or refuses.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use lab::Error;
use labgrading::Policy;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;

use super::{Grades, POINTS, Weight, Work, grades_for};
use crate::class::results_folder::plan::Plan;
use crate::class::results_folder::results::unplanned;
use crate::class::tests::corrections::TESTS;
use crate::class::tests::course::Course;

const FOLDERS: [&str; 2] = ["out", "assistant"];

/// The late days, the appeals, and the weight of the last test.
const SETTINGS: usize = 3;

const WEIGHT: usize = 2;

const PERCENT_PER_DAY: u32 = 10;

/// A decision about one setting. It is known by the step that made it.
#[derive(Clone)]
struct Decided {
    setting: usize,
    /// A number for each student. A weight is the first.
    values: [u32; 3],
    /// The decisions that it knowingly replaces.
    supersedes: Vec<usize>,
}

/// What has been done in a folder, or in one that was copied into it.
#[derive(Clone, Default)]
struct History {
    decisions: BTreeMap<usize, Decided>,
    /// Those that its current record includes or replaces.
    known: BTreeSet<usize>,
    /// The submissions that were last graded, and their work.
    names: [String; 3],
    work: Work,
    /// True if another folder has been copied over it.
    is_merged: bool,
}

impl History {
    /// Adds a command's decisions. A weight replaces every other, but a table only the `replaced` ones: it says nothing
    /// about rows that its author has never seen.
    fn add(&mut self, step: usize, settings: &[usize], numbers: [u32; 3], replaced: &BTreeSet<usize>) {
        for &setting in settings {
            let values = if setting == WEIGHT { [10 + step as u32; 3] } else { numbers };
            let mut supersedes = Vec::new();
            for (&earlier, decided) in &self.decisions {
                if decided.setting == setting && (setting == WEIGHT || replaced.contains(&earlier)) {
                    supersedes.push(earlier);
                }
            }
            self.decisions.insert(step * SETTINGS + setting, Decided { setting, values, supersedes });
        }
        self.known = self.decisions.keys().copied().collect();
    }

    /// `None` if two people have decided one setting, each without knowing of the other.
    fn grades(&self) -> Option<Grades> {
        let mut values = [None; SETTINGS];
        for (step, decided) in &self.decisions {
            let is_superseded = self.decisions.values().any(|later| later.supersedes.contains(step));
            if !is_superseded && values[decided.setting].replace(decided.values).is_some() {
                return None;
            }
        }
        let [days, appeals, weight] = values;
        let weight = weight.map_or(Weight::Default, |[points, ..]| Weight::Points(points));
        Some(grades_for(
            self.work,
            [Weight::Default, Weight::Default, weight],
            days.unwrap_or_default().map(|days| days * PERCENT_PER_DAY),
            appeals.unwrap_or_default().map(|points| points as i32),
        ))
    }
}

struct Term {
    course: Course,
    step: usize,
    /// For each student, their surname, the number of their upload, and the tests that it passes.
    students: [(char, usize, usize); 3],
    histories: [History; 2],
}

impl Term {
    /// Grades today's download from Canvas.
    fn grade(&mut self, folder: usize) {
        _ = fs::remove_dir_all(self.course.path("class"));
        let history = &mut self.histories[folder];
        for (student, (surname, upload, passed)) in self.students.into_iter().enumerate() {
            let name =
                format!("{}{surname}_10{student}_{}", super::STUDENTS[student], 9000 + 10 * upload + student);
            let points: u32 = POINTS[..passed].iter().sum();
            self.course.write(&format!("class/{name}_raft.rs"), &points.to_string());
            history.names[student] = name;
            history.work[student] = passed;
        }
        let options = format!("{TESTS} --control none --out @{}", FOLDERS[folder]);
        self.course.grade_with(usize::MAX, &options, &mut || {}).unwrap();
    }

    /// Writes the tables, and returns the options for some `settings`. The step is part of each, so that no two decisions
    /// are equal.
    fn options(&self, folder: usize, settings: &[usize], numbers: [u32; 3]) -> String {
        let step = self.step;
        let mut late = String::from("name,days_late,attempts\n");
        let mut appeals = String::from("name,adjustment,reason\n");
        for (name, number) in self.histories[folder].names.iter().zip(numbers) {
            late += &format!("{name},{number},{step}\n");
            appeals += &format!("{name},{number},appeal {step}\n");
        }
        self.course.write("late.csv", &late);
        self.course.write("appeals.csv", &appeals);
        let weight = format!("--weight 2a::re_election={}", 10 + step);
        let all = ["--metadata @late.csv", "--adjustments @appeals.csv", &weight];
        let options: Vec<&str> = settings.iter().map(|&setting| all[setting]).collect();
        options.join(" ")
    }

    /// Decides some `settings` in one command.
    fn decide(&mut self, folder: usize, settings: &[usize], numbers: [u32; 3]) -> Result<(), Error> {
        let result = self.course.collect_in(FOLDERS[folder], &self.options(folder, settings, numbers));
        let history = &mut self.histories[folder];
        match &result {
            Ok(_) => history.add(self.step, settings, numbers, &history.known.clone()),
            Err(refusal) => assert!(history.is_merged, "{refusal}"),
        }
        result.map(drop)
    }

    /// Decides the appeals while another command, which has already read the folder, waits for its late days in a pipe.
    #[cfg(unix)]
    fn overlap(&mut self, folder: usize, numbers: [u32; 3]) {
        let appeals = self.options(folder, &[1], numbers);
        let course = &self.course;
        let pipe = course.path("pipe");
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let slower = std::thread::scope(|scope| {
            let slower = scope.spawn(|| course.collect_in(FOLDERS[folder], "--metadata @pipe"));
            let mut table = fs::File::options().write(true).open(&pipe).unwrap();
            // The next command locks a new file, which excludes nobody.
            fs::remove_file(course.path(FOLDERS[folder]).join(".raftlab-lock")).unwrap();
            course.collect_in(FOLDERS[folder], &appeals).unwrap();
            std::io::copy(&mut fs::File::open(course.path("late.csv")).unwrap(), &mut table).unwrap();
            drop(table);
            slower.join().unwrap()
        });
        fs::remove_file(pipe).unwrap();
        crate::class::tests::cases::assert_refused(slower, "Repeat this command");
        let history = &mut self.histories[folder];
        history.add(self.step, &[1], numbers, &history.known.clone());
    }

    fn copy_over(&mut self, folder: usize) {
        self.course.copy_into(&self.course.path(FOLDERS[1 - folder]), FOLDERS[folder]);
        let mut merged = self.histories[1 - folder].clone();
        merged.decisions.extend(self.histories[folder].decisions.clone());
        self.histories[folder] = History { is_merged: true, ..merged };
    }

    /// Takes the steps that the refusals name.
    fn settle(&mut self, folder: usize, numbers: [u32; 3]) {
        let history = &mut self.histories[folder];
        history.known = history.decisions.keys().copied().collect();
        while let Err(refusal) = self.decide(folder, &[0, 1, WEIGHT], numbers) {
            for file in refusal.to_string().split_once("delete:\n").unwrap().1.lines() {
                fs::remove_file(file.trim()).unwrap();
            }
        }
        let out = self.course.path(FOLDERS[folder]);
        fs::create_dir_all(out.join(".earlier-results")).unwrap();
        for name in unplanned(&out, &Plan::read(&out).unwrap().unwrap()).unwrap() {
            let file = format!("{name}.json");
            fs::rename(out.join(&file), out.join(".earlier-results").join(&file)).unwrap();
        }
        self.histories[folder].is_merged = false;
    }

    /// Returns false if the export is refused.
    fn check(&self, folder: usize) -> bool {
        let history = &self.histories[folder];
        let table = match self.course.export_from(FOLDERS[folder], "csv", "") {
            Ok((table, _)) => table,
            Err(refusal) => {
                assert!(history.is_merged, "{refusal}");
                return false;
            }
        };
        let grades = history.grades().expect("an export has dropped one of two decisions");
        for (name, (points, maximum)) in history.names.iter().zip(grades) {
            assert!(table.contains(&format!("\n{name},graded,{points},{maximum},")), "{grades:?}\n{table}");
        }
        true
    }
}

#[test]
fn with_two_copies_new_names_and_new_uploads_an_export_is_right_or_refuses() {
    let mut outcomes = Vec::new();
    for seed in 0..if std::env::var_os("LAB_LONG_TESTS").is_some() { 200 } else { 8 } {
        println!("seed {seed}");
        let random = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let students = [('a', 0, 1), ('a', 0, 2), ('a', 0, 3)];
        let mut term = Term { course: Course::new(), step: 0, students, histories: Default::default() };
        term.course.catalog.policy = Policy { percent_per_late_day: PERCENT_PER_DAY, ..Policy::default() };
        term.grade(0);
        term.copy_over(1);
        for step in 1..=25 {
            term.step = step;
            let folder = random.random_range(0..2);
            let student = random.random_range(0..3);
            let numbers = [(); 3].map(|()| random.random_range(1..4));
            let action = random.random_range(0..13);
            println!("action {action} in {}, for student {student}, with {numbers:?}", FOLDERS[folder]);
            match action {
                0..=2 => {
                    let (surname, upload, passed) = &mut term.students[student];
                    if action != 0 {
                        *upload = step;
                        *passed = random.random_range(0..4);
                    }
                    if action != 1 {
                        *surname = char::from(b'a' + step as u8);
                    }
                    term.grade(folder);
                }
                3 => term.grade(folder),
                4 | 5 => term.copy_over(folder),
                6 => term.settle(folder, numbers),
                7 => _ = term.decide(folder, &[], numbers),
                #[cfg(unix)]
                8 if !term.histories[folder].is_merged => term.overlap(folder, numbers),
                _ => _ = term.decide(folder, &[random.random_range(0..SETTINGS)], numbers),
            }
            outcomes.push((term.histories[folder].is_merged, term.check(folder)));
        }
    }
    for outcome in [(false, true), (true, true), (true, false)] {
        assert!(outcomes.contains(&outcome), "{outcome:?}");
    }
}
