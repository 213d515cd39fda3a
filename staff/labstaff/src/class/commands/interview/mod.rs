//! `cargo lab quiz --sheets`: writes an interview sheet and its key for each student.
//!
//! A submission is built and run as `grade` does it, in the same sandbox. `students.rs` finds the submissions,
//! `chooser.rs` and `suite.rs` find changes that the tests catch, and `pages.rs` lays out the questions.

mod args;
mod chooser;
mod pages;
mod question;
mod students;
mod suite;

use std::fs;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;
use lab::os::output::resolved;
use lab::terminal::progress::Progress;
use lab::terminal::put;
use labgrading::{Catalog, Test};
use laboutput::Folder;
use labquiz::Solution;
use labworktree::WorkTree;
use serde::{Deserialize, Serialize};

use self::chooser::Chooser;
use self::question::Question;
use self::students::{FOLDERS, Students};
use crate::class::intake::discover;
use crate::class::intake::submission::Submission;
use crate::class::results_folder::plan::Plan;
use crate::class::verdicts::grader::{self, Grader, Grading};
use crate::class::verdicts::hidden_seeds::{Derivation, Secret};
use crate::class::verdicts::hidden_tests;
use crate::class::verdicts::sandboxes::Permission;
use crate::privacy;
use crate::stderr::{folded, near, say};

pub(crate) use self::args::SheetArguments;

/// The number of questions on a sheet.
const QUESTIONS: usize = 3;

/// Separates this use of the course's secret from the hidden seeds, whose input is a test's ID.
const LABEL: &str = "raftlab interview\0";

/// What a student's sheet was written from, stored next to the key so that a later run can resume.
#[derive(Debug, Deserialize, Serialize)]
struct Record {
    /// A hash of the submission, the kit, the stages and the secret.
    input: String,
    /// The number of questions.
    questions: usize,
    /// Why there are too few.
    reasons: Vec<String>,
}

/// A student's files in the output folder.
struct Files {
    sheet: String,
    key: String,
    record: String,
}

impl Files {
    fn of(name: &str) -> Files {
        let [sheets, keys] = FOLDERS;
        Files {
            sheet: format!("{sheets}/{name}.html"),
            key: format!("{keys}/{name}.html"),
            record: format!("{keys}/{name}.json"),
        }
    }
}

/// Writes the sheets for the results folder or the submission at `path`.
pub(crate) fn run(
    catalog: &Catalog,
    kit: &Kit,
    path: &Path,
    stage: Option<&str>,
    arguments: &SheetArguments,
) -> Result<(), Error> {
    let students = Students::at(catalog, path, stage, arguments)?;
    let out = arguments.out.clone().unwrap_or_else(|| kit.target().join("lab").join("interviews"));
    students.check_output(&out)?;
    privacy::open_folder(&out)?;
    let secret = Secret::of(&out, students.secret.as_deref(), Derivation::HmacSha256)?;
    let tree = WorkTree::of(kit, &left_out(kit, &students, &out)?)?;
    let mut tests = Vec::from_iter(&catalog.tests);
    let hidden = hidden_tests::among(kit, &tests)?;
    tests.retain(|test| !hidden.contains(&test.id));
    let is_asked = |test: &&Test| students.stages.iter().any(|stage| stage.id == test.stage());
    let (built, plan) = (tests.iter().copied().filter(is_asked).collect(), Plan::default());
    let permission = Permission { without: &[], allows_unsandboxed: arguments.allow_unsandboxed };
    let grader =
        Grader::new(catalog, kit, tree, built, students.code, &plan, secret.clone())?.permitting(permission);
    let mut writer = Writer { catalog, students: &students, grader, tests, secret, out: Folder::new(&out) };

    let (count, mut complete) = (students.submissions.len(), 0);
    for (done, name) in students.submissions.keys().enumerate() {
        let position = format!("[{}/{count}] {}", done + 1, name.replace(char::is_control, " "));
        let (record, is_reused) = writer.write(kit, name, &position).map_err(|error| match error {
            Error::Interrupted(_) => Error::Interrupted(folded(&format!(
                "interrupted after {done} of {count} students. Run the same command again to continue"
            ))),
            other => other,
        })?;
        let questions = if record.questions == 1 { "question" } else { "questions" };
        say(&format!(
            "{position}: {} {questions}{}",
            record.questions,
            if is_reused { ", from an earlier run" } else { "" }
        ));
        record.reasons.iter().for_each(|reason| say(&format!("  {}", folded(&printable(reason)))));
        complete += usize::from(record.questions == QUESTIONS);
    }
    let [sheets, keys] = FOLDERS.map(|name| near(&out).join(name));
    put(format_args!(
        "{complete} of {count} students have {QUESTIONS} questions\nsheets, to print:    {}\nkeys, for the staff: {}\n",
        sheets.display(),
        keys.display()
    ));
    Ok(())
}

/// Text that may quote a submission, without the characters that would control a terminal.
fn printable(text: &str) -> String {
    text.replace(|letter: char| letter.is_control() && letter != '\n', " ")
}

/// The parts of the kit that no submission may include: answers, other submissions, results, keys and the secret.
fn left_out(kit: &Kit, students: &Students<'_>, out: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut left_out = discover::left_out(kit, students.code, &students.inputs[0], out);
    let root = resolved(kit.root())?;
    for path in students.inputs.iter().chain(&students.secret) {
        left_out.extend(resolved(path)?.strip_prefix(&root).map(Path::to_owned));
    }
    Ok(left_out)
}

/// Writes one student's files at a time.
struct Writer<'a> {
    catalog: &'a Catalog,
    students: &'a Students<'a>,
    grader: Grader<'a>,
    /// The tests that students have.
    tests: Vec<&'a Test>,
    secret: Secret,
    out: Folder,
}

impl Writer<'_> {
    /// Writes a student's sheet and key, unless an earlier run has. Returns their record, and true if it was reused.
    fn write(&mut self, kit: &Kit, name: &str, position: &str) -> Result<(Record, bool), Error> {
        let files = Files::of(name);
        let submission = self.students.read(kit, name);
        let stages = Vec::from_iter(self.students.stages.iter().map(|stage| &stage.id));
        let input = submission.as_ref().map(|submission| {
            self.grader.hash(&format!("{LABEL}{} {stages:?} {}", submission.hash(), self.students.code.name))
        });
        let mut input = input.unwrap_or_default();
        if let Some(record) = self.earlier(&files).filter(|record| !input.is_empty() && record.input == input)
        {
            return Ok((record, true));
        }
        let (questions, reasons) = match submission {
            Ok(submission) => {
                self.grader.prepare()?;
                match self.questions(name, &submission, position) {
                    Err(Error::Kit(why) | Error::Machine(why)) => {
                        // The next run tries again.
                        input.clear();
                        (Vec::new(), vec![format!("the kit failed on this submission: {why}")])
                    }
                    found => found?,
                }
            }
            Err(why) => (Vec::new(), vec![why]),
        };
        // The record goes first and comes back last, so that it never describes other pages.
        self.out.remove(&files.record)?;
        match questions.is_empty() {
            true => self.out.remove(&files.sheet)?,
            false => self.out.write(&files.sheet, pages::sheet(name, &questions))?,
        }
        self.out.write(&files.key, pages::key(name, &questions, &reasons))?;
        let record = Record { input, questions: questions.len(), reasons };
        self.out.write(
            &files.record,
            serde_json::to_string_pretty(&record).expect("a record is plain data") + "\n",
        )?;
        Ok((record, false))
    }

    /// The record of an earlier run, if its pages still exist.
    fn earlier(&self, files: &Files) -> Option<Record> {
        let path = |name: &str| self.out.path().join(name);
        let record: Record = serde_json::from_slice(&fs::read(path(&files.record)).ok()?).ok()?;
        (path(&files.key).is_file() && (record.questions == 0 || path(&files.sheet).is_file()))
            .then_some(record)
    }

    /// A student's questions, and the reasons if they are too few.
    fn questions(
        &self,
        name: &str,
        submission: &Submission,
        position: &str,
    ) -> Result<(Vec<Question>, Vec<String>), Error> {
        let progress = Progress::exclusive(position);
        let (tree, kit) = self.grader.work_tree();
        let (files, tests) = (grader::overlay(submission), self.tests.clone());
        let solution = Solution { catalog: self.catalog, tree, kit, code: self.students.code, files, tests };
        let mut chooser =
            Chooser::new(&solution, &self.students.stages, self.secret.number(&format!("{LABEL}{name}")))?;
        let mut questions = Vec::new();
        while questions.len() < QUESTIONS {
            match chooser.next(&|text| progress.say(format!("{position}: {text}")))? {
                Some(question) => questions.push(question),
                None => return Ok((questions, chooser.reasons())),
            }
        }
        Ok((questions, Vec::new()))
    }
}
