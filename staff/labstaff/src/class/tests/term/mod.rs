//! A model-based test of a term. After each random command, the model predicts every export, or why it is refused.
//!
//! `assistant.rs` adds a second copy of the folder, new names and new uploads.

mod assistant;

use std::fs;

use labgrading::Policy;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use serde_json::Value;

use super::cases::assert_refused;
use super::corrections::TESTS;
use super::course::Course;

const STUDENTS: [&str; 3] = ["ann", "bob", "cy"];

/// The points of [`TESTS`].
const POINTS: [u32; 3] = [1, 3, 3];

const DISAGREE: &str = "the shards disagree";

/// The class's results folder, and those of two other machines.
const FOLDERS: [&str; 3] = ["out", "one", "two"];

/// For each student, the number of tests that their submission passes.
type Work = [usize; 3];

/// For each student, their points and their maximum.
type Grades = [(u32, u32); 3];

#[derive(Clone, Copy, Debug, Default)]
enum Weight {
    #[default]
    Default,
    Full,
    Points(u32),
}

#[derive(Clone, Copy, Debug)]
enum Decision {
    Nothing,
    Appeals([i32; 3]),
    Weight(usize, Weight),
    LateDays([u32; 3]),
    UpdatePolicy,
}

/// The penalty for a day, and each student's late days.
#[derive(Clone, Copy, Debug, Default)]
struct Lateness {
    percent: Option<u32>,
    days: Option<[u32; 3]>,
}

#[derive(Clone, Debug, Default)]
struct Folder {
    plan: Option<Work>,
    results: [Option<usize>; 3],
    defaults: Lateness,
    decided: Option<Lateness>,
    weights: [Weight; 3],
    appeals: [i32; 3],
    summary: Option<(Work, Grades)>,
    /// The late days with which each shard has run since the class was last complete.
    shard_days: [Option<[u32; 3]>; 2],
}

impl Folder {
    fn shards_disagree(&self) -> bool {
        let is_decided = self.decided.is_some_and(|decided| decided.days.is_some());
        !is_decided && matches!(self.shard_days, [Some(first), Some(second)] if first != second)
    }

    fn lateness(&self) -> Lateness {
        let decided = self.decided.unwrap_or_default();
        Lateness {
            percent: decided.percent.or(self.defaults.percent),
            days: decided.days.or(self.defaults.days),
        }
    }

    /// `None` if a result is missing.
    fn grades(&self) -> Option<(Work, Grades)> {
        let work = self.plan.filter(|work| work.map(Some) == self.results)?;
        let lateness = self.lateness();
        let percents = lateness.days.unwrap_or_default().map(|days| days * lateness.percent.unwrap_or(0));
        Some((work, grades_for(work, self.weights, percents, self.appeals)))
    }

    /// Returns false if it is refused. `percent` is the catalogue's.
    fn collect(&mut self, decision: Decision, percent: u32) -> bool {
        if self.grades().is_none() || (self.shards_disagree() && !matches!(decision, Decision::LateDays(_))) {
            return false;
        }
        self.shard_days = [None; 2];
        self.defaults = self.lateness();
        match decision {
            Decision::Nothing => {}
            Decision::Appeals(appeals) => self.appeals = appeals,
            Decision::Weight(test, weight) => self.weights[test] = weight,
            Decision::LateDays(days) => self.defaults.days = Some(days),
            Decision::UpdatePolicy => self.defaults.percent = Some(percent),
        }
        self.decided = Some(self.defaults);
        self.summary = self.grades();
        true
    }
}

/// `percents` are each student's penalty.
fn grades_for(work: Work, weights: [Weight; 3], percents: [u32; 3], appeals: [i32; 3]) -> Grades {
    let mut grades = Grades::default();
    for (student, (points, maximum)) in grades.iter_mut().enumerate() {
        for (test, weight) in weights.into_iter().enumerate() {
            let worth = if let Weight::Points(worth) = weight { worth } else { POINTS[test] };
            *maximum += worth;
            if test < work[student] || matches!(weight, Weight::Full) {
                *points += worth;
            }
        }
        *points -= *points * percents[student].min(100) / 100;
        *points = points.saturating_add_signed(appeals[student]).min(*maximum);
    }
    grades
}

/// A run of `grade`.
#[derive(Clone, Copy, Debug, Default)]
struct Run {
    folder: usize,
    shard: Option<usize>,
    only: Option<usize>,
    is_fresh: bool,
    days: Option<[u32; 3]>,
    /// The number of submissions after which it is interrupted.
    limit: Option<usize>,
    /// What `collect` does in the class's folder while each submission runs.
    meanwhile: Option<Decision>,
}

struct Term {
    course: Course,
    work: Work,
    folders: [Folder; 3],
}

impl Term {
    fn percent(&self) -> u32 {
        self.course.catalog.policy.percent_per_late_day
    }

    fn hand_in(&mut self, student: usize, passed: usize) {
        self.work[student] = passed;
        let points: u32 = POINTS[..passed].iter().sum();
        self.course.write(&format!("class/{}/raft.rs", STUDENTS[student]), &points.to_string());
    }

    /// Writes the table for a decision, and returns its options.
    fn options(&self, decision: Decision) -> String {
        match decision {
            Decision::Nothing => String::new(),
            Decision::UpdatePolicy => "--update-policy".into(),
            Decision::Weight(test, weight) => {
                let value = match weight {
                    Weight::Default => "default".into(),
                    Weight::Full => "full".into(),
                    Weight::Points(points) => points.to_string(),
                };
                format!("--weight {}={value}", TESTS.split(' ').nth(test).unwrap())
            }
            Decision::Appeals(appeals) => {
                let mut table = String::from("name,adjustment,reason\n");
                for (name, points) in STUDENTS.iter().zip(appeals).filter(|(_, points)| *points != 0) {
                    table += &format!("{name},{points},appeal\n");
                }
                self.course.write("appeals.csv", &table);
                "--adjustments @appeals.csv".into()
            }
            Decision::LateDays([ann, bob, cy]) => {
                self.course.write("late.csv", &format!("name,days_late\nann,{ann}\nbob,{bob}\ncy,{cy}\n"));
                "--metadata @late.csv".into()
            }
        }
    }

    fn grade(&mut self, run: Run) {
        println!("{run:?}");
        let mut options = vec![format!("{TESTS} --control none --out @{}", FOLDERS[run.folder])];
        options.extend(run.shard.map(|shard| format!("--shard {}/2", shard + 1)));
        options.extend(run.only.map(|student| format!("--only {}", STUDENTS[student])));
        options.extend(run.is_fresh.then(|| "--fresh".into()));
        options.extend(run.days.map(|days| self.options(Decision::LateDays(days))));
        let mut collected = Vec::new();
        let result = self.course.grade_with(run.limit.unwrap_or(usize::MAX), &options.join(" "), &mut || {
            collected.extend(
                run.meanwhile.map(|decision| self.course.collect_with(&self.options(decision)).is_ok()),
            );
        });

        let percent = self.percent();
        let folder = &mut self.folders[run.folder];
        if run.shard.is_none() && run.days.is_none() && folder.shards_disagree() {
            return assert_refused(result, DISAGREE);
        }
        let earlier = folder.lateness();
        folder.defaults =
            Lateness { percent: earlier.percent.or(Some(percent)), days: run.days.or(earlier.days) };
        if run.shard.is_none() && folder.decided.is_some() {
            folder.decided = Some(folder.defaults);
        }
        match run.shard {
            Some(shard) => folder.shard_days[shard] = Some(folder.defaults.days.unwrap_or_default()),
            None => folder.shard_days = [None; 2],
        }
        folder.plan = Some(self.work);
        folder.summary = None;
        let mut due: Vec<usize> =
            (0..3).filter(|student| run.shard.is_none_or(|shard| student % 2 == shard)).collect();
        due.retain(|&student| match run.only {
            Some(only) => student == only,
            None => run.is_fresh || folder.results[student] != Some(self.work[student]),
        });
        for (number, student) in due.into_iter().enumerate() {
            if run.limit == Some(number) {
                return assert!(matches!(result, Err(lab::Error::Interrupted(_))));
            }
            if let Some(decision) = run.meanwhile {
                assert_eq!(collected[number], self.folders[0].collect(decision, percent));
            }
            self.folders[run.folder].results[student] = Some(self.work[student]);
            self.folders[run.folder].summary = None;
        }
        result.unwrap();
        if run.shard.is_none() {
            self.folders[run.folder].collect(Decision::Nothing, percent);
        }
    }

    fn copy(&mut self, from: usize) {
        println!("copy {from}");
        self.course.copy_results(&self.course.path(FOLDERS[from]));
        let copied = self.folders[from].clone();
        let out = &mut self.folders[0];
        out.plan = copied.plan;
        out.defaults = copied.defaults;
        for (result, new) in out.results.iter_mut().zip(copied.results) {
            *result = new.or(*result);
        }
        for (days, new) in out.shard_days.iter_mut().zip(copied.shard_days) {
            *days = new.or(*days);
        }
    }

    /// If it `is_cut_short`, the command stops at the first change to Bob's files.
    fn collect(&mut self, decision: Decision, is_cut_short: bool) {
        println!("collect {decision:?} {is_cut_short}");
        let options = self.options(decision);
        let result = if is_cut_short {
            self.course.collect_cut_short(&options)
        } else {
            self.course.collect_with(&options)
        };
        let percent = self.percent();
        let is_disputed = self.folders[0].shards_disagree() && !matches!(decision, Decision::LateDays(_));
        if !self.folders[0].collect(decision, percent) {
            assert_refused(result, if is_disputed { DISAGREE } else { "have no result yet" });
        } else if result.is_err() {
            assert_refused(result, "bob.txt");
            self.folders[0].summary = None;
        } else {
            for (name, (points, maximum)) in STUDENTS.iter().zip(self.folders[0].grades().unwrap().1) {
                let page = fs::read_to_string(self.course.path(&format!("out/{name}/index.html"))).unwrap();
                assert!(page.contains(&format!("{name}: {points}/{maximum} points")), "{page}");
            }
        }
    }

    /// Returns the cause of the refusal, or "exported".
    fn check(&self) -> &'static str {
        let out = &self.folders[0];
        let cause = match (out.grades(), out.summary) {
            _ if out.shards_disagree() => DISAGREE,
            (None, _) => "have no result yet",
            (_, None) => "no complete results",
            (grades, summary) if grades != summary => "have changed since",
            (Some((_, grades)), _) => {
                self.check_exports(grades);
                return "exported";
            }
        };
        assert_refused(self.course.export("csv", ""), cause);
        assert_refused(self.course.fill(""), cause);
        cause
    }

    fn check_exports(&self, grades: Grades) {
        let export = |format, name| self.course.export(format, name).unwrap().0;
        let score = |format, name| {
            let results: Value = export(format, name).parse().unwrap();
            // Without a total, Gradescope sums the tests.
            let tests = results["tests"].as_array().unwrap().iter();
            results["score"]
                .as_f64()
                .unwrap_or_else(|| tests.map(|test| test["score"].as_f64().unwrap()).sum())
        };
        let table = export("csv", "");
        let (cells, _) = self.course.fill("").unwrap();
        for ((name, (points, maximum)), cell) in STUDENTS.into_iter().zip(grades).zip(cells) {
            let share = f64::from(points) / f64::from(maximum);
            assert!(table.contains(&format!("\n{name},graded,{points},{maximum},")), "{grades:?}\n{table}");
            assert!(export("junit", name).contains(&format!("\"{points}/{maximum}\"")));
            assert_eq!(score("gradescope", name), f64::from(points));
            assert!((score("prairielearn", name) - share).abs() < 1e-9);
            assert!((cell.parse::<f64>().unwrap() - 100.0 * share).abs() < 0.006);
        }
    }
}

fn random_decision(random: &mut Xoshiro256PlusPlus) -> Decision {
    match random.random_range(0..8) {
        0 => Decision::Nothing,
        1 => Decision::UpdatePolicy,
        2 => Decision::LateDays([(); 3].map(|()| random.random_range(0..4))),
        3 => Decision::Appeals([(); 3].map(|()| random.random_range(-1..3))),
        4 => Decision::Appeals([0; 3]),
        _ => {
            let weights = [Weight::Default, Weight::Full, Weight::Points(0), Weight::Points(10)];
            Decision::Weight(random.random_range(1..3), weights[random.random_range(0..4)])
        }
    }
}

#[test]
fn every_export_has_the_models_grades_after_any_sequence_of_commands() {
    let mut outcomes = Vec::new();
    for seed in 0..if std::env::var_os("LAB_LONG_TESTS").is_some() { 200 } else { 12 } {
        println!("seed {seed}");
        let random = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut term = Term { course: Course::new(), work: [0; 3], folders: Default::default() };
        term.course.catalog.policy = Policy { percent_per_late_day: 10, ..Policy::default() };
        term.course.write("gradebook.csv", "Student,Grade\nPoints Possible,100\nann,\nbob,\ncy,\n");
        for student in 0..3 {
            term.hand_in(student, student + 1);
        }
        for shard in 0..2 {
            let days = (seed % 4 == 0).then_some([shard as u32, 0, 1]);
            term.grade(Run { folder: shard + 1, shard: Some(shard), days, ..Run::default() });
            term.copy(shard + 1);
        }
        for _ in 0..30 {
            let shard = random.random_range(0..2);
            let student = random.random_range(0..3);
            let run = Run {
                is_fresh: random.random_bool(0.3),
                days: random.random_bool(0.3).then(|| [(); 3].map(|()| random.random_range(0..4))),
                limit: random.random_bool(0.2).then(|| random.random_range(0..2)),
                meanwhile: random.random_bool(0.5).then(|| random_decision(random)),
                ..Run::default()
            };
            match random.random_range(0..13) {
                0 => term.hand_in(student, random.random_range(0..4)),
                1 => term.course.catalog.policy.percent_per_late_day = random.random_range(0..50),
                2 => term.grade(run),
                3 | 4 => term.grade(Run { only: Some(student), ..run }),
                5 => term.grade(Run { shard: Some(shard), ..run }),
                6 => term.grade(Run { folder: shard + 1, shard: Some(shard), ..run }),
                7 | 8 => term.copy(shard + 1),
                _ => term.collect(random_decision(random), random.random_bool(0.2)),
            }
            outcomes.push(term.check());
        }
    }
    assert!(2 * outcomes.iter().filter(|outcome| **outcome == "exported").count() > outcomes.len());
    for cause in ["have no result yet", "no complete results", "have changed since", DISAGREE] {
        assert!(outcomes.contains(&cause), "{cause}");
    }
}
