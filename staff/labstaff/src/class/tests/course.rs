//! Runs the commands in a temporary folder, with a grader that compiles nothing.

use std::path::{Path, PathBuf};

use clap::{Args, Command};
use lab::Error;
use lab::students::catalog;
use labgrading::{Catalog, Class, Credit, SeedRange, Test, files_under};
use labworktree::Overlay;
use tempfile::TempDir;

use super::samples::{self, Files, RAFT};
use crate::class::commands::{collect, grade};
use crate::class::exports;
use crate::class::intake::submission::Submission;
use crate::class::roster::csv::Table;
use crate::class::scores::report::Report;
use crate::class::verdicts::control::{Request, Run, Verdict};
use crate::class::verdicts::grader::Grading;
use crate::class::verdicts::outcome::{Status, SubmissionOutcome};
use crate::class::verdicts::unscored::{Score, Unscored, sum};

/// A folder with the submissions in `class`, the results in `out`, and `gradebook.csv`.
pub(super) struct Course {
    folder: TempDir,
    pub(super) catalog: Catalog,
}

impl Course {
    pub(super) fn new() -> Course {
        Course { folder: tempfile::tempdir().unwrap(), catalog: catalog().unwrap().clone() }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        samples::write(self.folder.path(), &[(name, text.as_bytes())]);
    }

    pub(super) fn hand_in(&self, files: Files) {
        samples::write(&self.path("class"), files);
    }

    /// Like `cp -r FROM/* out`.
    pub(super) fn copy_results(&self, from: &Path) {
        self.copy_into(from, "out");
    }

    pub(super) fn copy_into(&self, from: &Path, folder: &str) {
        for file in files_under(from).unwrap() {
            let name = file.strip_prefix(from).unwrap();
            if !name.to_string_lossy().starts_with('.') {
                lab::os::disk::write(&self.path(folder).join(name), std::fs::read(&file).unwrap()).unwrap();
            }
        }
    }

    /// Parses a command line, in which `@` marks a path in the folder, and `+` is a space within an argument.
    fn parse<T: Args>(&self, line: &str) -> T {
        let word =
            |word: &str| word.strip_prefix('@').map_or(word.replace('+', " ").into(), |name| self.path(name));
        let command = T::augment_args(Command::new("lab")).no_binary_name(true);
        T::from_arg_matches(&command.try_get_matches_from(line.split_whitespace().map(word)).unwrap())
            .unwrap()
    }

    /// Returns the number of submissions whose results were not reused.
    pub(super) fn grade(&self, options: &str) -> Result<usize, Error> {
        self.grade_until(usize::MAX, options)
    }

    /// Like [`Course::grade`], but is interrupted after `limit` submissions.
    pub(super) fn grade_until(&self, limit: usize, options: &str) -> Result<usize, Error> {
        self.grade_with(limit, &format!("--out @out {options}"), &mut || {})
    }

    /// Grades into the folder that `options` name, and calls `meanwhile` while each submission runs.
    pub(super) fn grade_with(
        &self,
        limit: usize,
        options: &str,
        meanwhile: &mut dyn FnMut(),
    ) -> Result<usize, Error> {
        let kit = samples::kit();
        let arguments = self.parse(&format!("@class {options}"));
        let class =
            grade::Class::open(&self.catalog, &kit, &arguments, Default::default(), |_| Ok(String::new()))?;
        let mut grader = FakeGrader { tests: &class.tests, left: limit, course: self, meanwhile };
        class.grade(&mut grader)?;
        Ok(limit - grader.left)
    }

    pub(super) fn collect(&self, late_days: Option<&str>) -> Result<Vec<Report>, Error> {
        late_days.iter().for_each(|text| self.write("late.csv", text));
        self.collect_with(if late_days.is_some() { "--metadata @late.csv" } else { "" })
    }

    pub(super) fn collect_with(&self, options: &str) -> Result<Vec<Report>, Error> {
        self.collect_in("out", options)
    }

    pub(super) fn collect_in(&self, folder: &str, options: &str) -> Result<Vec<Report>, Error> {
        Ok(collect::combine(&self.catalog, &self.parse(&format!("@{folder} {options}")))?.1)
    }

    /// Like `collect_with`, but a folder in the place of Bob's transcript stops the command between his files.
    pub(super) fn collect_cut_short(&self, options: &str) -> Result<Vec<Report>, Error> {
        let transcript = self.path("out/bob.txt");
        std::fs::rename(&transcript, self.path("aside")).unwrap();
        std::fs::create_dir(&transcript).unwrap();
        let result = self.collect_with(options);
        std::fs::remove_dir(&transcript).unwrap();
        std::fs::rename(self.path("aside"), &transcript).unwrap();
        result
    }

    /// Returns the output, and the summary with its lines unwrapped.
    pub(super) fn export(&self, format: &str, options: &str) -> Result<(String, String), Error> {
        self.export_from("out", format, options)
    }

    pub(super) fn export_from(
        &self,
        folder: &str,
        format: &str,
        options: &str,
    ) -> Result<(String, String), Error> {
        let (output, summary) = exports::export(&self.parse(&format!("{format} @{folder} {options}")))?;
        Ok((String::from_utf8(output).unwrap(), summary.replace("\n  ", " ")))
    }

    /// Fills in the gradebook's last column, `Grade`. Returns the students' cells after the upload, and the summary.
    pub(super) fn fill(&self, options: &str) -> Result<(Vec<String>, String), Error> {
        let (text, summary) =
            self.export("canvas", &format!("--gradebook @gradebook.csv --column Grade {options}"))?;
        let gradebook = Table::read(&self.path("gradebook.csv"), |title| title == "Grade")?;
        let rows = exports::upload::imported(&gradebook.rows, &Table::of(text).unwrap().rows, "Grade");
        let students = rows[1..].iter().filter(|row| row[0] != "Points Possible");
        Ok((students.map(|row| row.last().unwrap().clone()).collect(), summary))
    }
}

struct FakeGrader<'a> {
    tests: &'a [&'a Test],
    /// The number of submissions until it is interrupted.
    left: usize,
    course: &'a Course,
    meanwhile: &'a mut dyn FnMut(),
}

impl Grading for FakeGrader<'_> {
    fn hash(&self, inputs: &str) -> String {
        inputs.into()
    }

    fn seeds(&self, test: &Test) -> Vec<SeedRange> {
        vec![SeedRange { first: 1, last: test.seeds }]
    }

    /// The file `reference` names a test that it fails on seed 8, or says `broken` or `killed`.
    fn run_reference(&mut self, _: &Overlay, requests: Vec<Request<'_>>) -> Result<Vec<Run>, Error> {
        let flaw = std::fs::read_to_string(self.course.path("reference")).unwrap_or_default();
        let run = |request: &Request<'_>| {
            if flaw == "killed" {
                request.result(Verdict::Unknown)
            } else if request.test.id == flaw && (request.seeds.first..=request.seeds.last).contains(&8) {
                request.result(Verdict::Failed { seed: Some(8), summary: "no leader".into() })
            } else {
                request.result(Verdict::Passed)
            }
        };
        if flaw == "broken" { Err(Error::Kit(flaw)) } else { Ok(requests.iter().map(run).collect()) }
    }

    fn prepare(&mut self) -> Result<(), Error> {
        Ok(())
    }

    fn grade(
        &mut self,
        name: &str,
        submission: &Submission,
        credit: Credit,
    ) -> Result<(Unscored, SubmissionOutcome), Error> {
        self.left = self.left.checked_sub(1).ok_or(Error::Interrupted(String::new()))?;
        (self.meanwhile)();
        let outcome = SubmissionOutcome::NothingToGrade;
        let mut unscored = Unscored::of(&self.course.catalog, self.tests, name, submission, &outcome, credit);
        if !submission.files.is_empty() {
            unscored.facts.status = Status::Graded;
            let raft = submission.files.iter().find(|file| file.path == RAFT);
            let mut left: u32 =
                raft.and_then(|file| String::from_utf8_lossy(&file.content).parse().ok()).unwrap_or(0);
            for test in &mut unscored.verdicts.tests {
                let points = if test.id.starts_with('2') { left.min(test.max_points) } else { 0 };
                left -= points;
                test.passed = Some(points > 0);
                (test.points, test.class) = (Some(points), (points == 0).then_some(Class::NotStarted));
            }
            for stage in &mut unscored.verdicts.stages {
                stage.points = unscored
                    .verdicts
                    .tests
                    .iter()
                    .filter(|test| test.id.starts_with(&stage.id))
                    .map(|test| test.points)
                    .sum();
            }
        }
        // Each of these files names a submission, and then the tests that cannot check it, or in which the kit fails.
        let [unchecked, fault] = ["unchecked", "kit-fault"]
            .map(|file| std::fs::read_to_string(self.course.path(file)).unwrap_or_default());
        for id in unchecked.strip_prefix(name).unwrap_or_default().split_whitespace() {
            let verdicts = &mut unscored.verdicts;
            let test = verdicts.tests.iter_mut().find(|test| test.id == id).unwrap();
            verdicts.not_judged.tests += 1;
            verdicts.not_judged.points += test.max_points;
            verdicts.max_points -= test.max_points;
            *test = Score {
                id: id.into(),
                points: Some(0),
                passed: Some(false),
                class: Some(Class::NotJudged),
                ..Score::default()
            };
            for stage in &mut verdicts.stages {
                *stage = sum(&stage.id, &verdicts.tests).unwrap();
            }
        }
        if let Some(id) = fault.strip_prefix(name) {
            unscored.facts.status = Status::KitTrouble;
            for test in &mut unscored.verdicts.tests {
                test.points = None;
                if id.trim().is_empty() {
                    (test.passed, test.class) = (None, None);
                } else if test.id == id.trim() {
                    test.passed = Some(false);
                    test.class = Some(Class::KitFault);
                }
            }
            for stage in &mut unscored.verdicts.stages {
                stage.points = None;
            }
        }
        Ok((unscored, outcome))
    }
}
