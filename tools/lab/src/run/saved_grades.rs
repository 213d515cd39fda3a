//! The latest grade of each test, saved between commands.
//!
//! The file is in cargo's target folder, so `cargo clean` removes it.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use labgrading::{Catalog, Class, Evidence, Stage, Test, Unwritten};
use labtrace::report::{Leads, Report, Row, SectionKind};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::tasks::{can_pass_early, due_task};
use crate::kit::todos::{self, Todo};
use crate::kit::{Code, Kit};
use crate::os::disk;
use crate::run::binaries::Binaries;
use crate::run::grade::{Grade, Grades};
use crate::students;

/// The latest grades of the student's code.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedGrades {
    /// Keyed by test ID.
    pub(crate) tests: BTreeMap<String, SavedGrade>,
    /// The stage that was completed last. Missing in files written by older kits.
    #[serde(default)]
    completion: Option<Completion>,
}

/// The moment at which a stage's last open test passed.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Completion {
    stage: String,
    /// The earlier stages that the same run completed.
    #[serde(default)]
    earlier: Vec<String>,
    /// The hash of the student's files in all labs.
    source: String,
}

/// The latest grade of one test.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedGrade {
    /// The hash of the student's files when they were graded.
    pub(crate) source: String,
    /// The class of the failure; `None` if the test passed.
    pub(crate) class: Option<Class>,
    /// A one-line summary of the failure.
    pub(crate) summary: String,
    /// The cause of the failure. Failures that probably share a root cause have the same value.
    pub(crate) cause: String,
    /// True if the cause is a source line.
    pub(crate) is_line: bool,
    /// The kind of evidence in the report. Missing in files written by older kits.
    #[serde(default)]
    pub(crate) evidence: Option<Evidence>,
    /// The seed that failed, if one did.
    pub(crate) seed: Option<u64>,
    /// The number of seeds that passed. Missing in files written by older kits.
    #[serde(default)]
    pub(crate) passed: u64,
    /// The ID of the violated rule. Missing for a course's own rule, and in files written by older kits.
    #[serde(default)]
    pub(crate) rule: Option<String>,
    /// What hints can say about the failure. Missing in files written by older kits.
    #[serde(default)]
    pub(crate) leads: Leads,
    /// True if the test failed without running. Missing in files written by older kits.
    #[serde(default)]
    pub(crate) is_skipped: bool,
    /// For a test that reached a `todo!`, the rest of its report. Missing in files written by older kits.
    #[serde(default)]
    pub(crate) notes: Vec<String>,
    /// True if the test fails, but has passed on earlier code. Missing in files written by older kits.
    #[serde(default)]
    pub(crate) is_regression: bool,
    /// True if the test passed before its task was started. Missing in files written by older kits.
    #[serde(default)]
    pub(crate) is_early: bool,
    /// True if no other version of the code has got past the `todo!`s of earlier stages in this test. Missing in files
    /// written by older kits.
    #[serde(default)]
    pub(crate) is_first_version: bool,
}

impl SavedGrade {
    /// The missing code at which the test stopped, if any.
    pub(crate) fn unwritten(&self) -> Option<Unwritten<'_>> {
        Unwritten::parse(&self.summary).filter(|_| self.class == Some(Class::NotStarted))
    }

    /// True if the test applies to the servers, and did not pass.
    pub(crate) fn is_open(&self) -> bool {
        self.class.is_some_and(|class| class != Class::NotJudged)
    }

    pub(crate) fn of(grade: &Grade, source: &str) -> SavedGrade {
        let (failure, report) = (grade.failure(), grade.run.report.as_ref());
        let is_unwritten = grade.class() == Some(Class::NotStarted);
        SavedGrade {
            source: source.into(),
            class: grade.class(),
            summary: failure.map(|failure| failure.summary.clone()).unwrap_or_default(),
            cause: failure.map(|failure| failure.cause.clone()).unwrap_or_default(),
            is_line: failure.is_some_and(|failure| failure.evidence == Evidence::Line),
            evidence: failure.map(|failure| failure.evidence),
            seed: grade.failed_seed(),
            passed: grade.seeds_passed(),
            rule: report.and_then(|report| report.rule.clone()),
            leads: report.map(|report| report.leads.clone()).unwrap_or_default(),
            is_skipped: grade.run.is_skipped,
            notes: report.filter(|_| is_unwritten).map(after_summary).unwrap_or_default(),
            is_regression: false,
            is_early: false,
            is_first_version: false,
        }
    }
}

#[cfg(test)]
impl SavedGrade {
    /// A failure for tests.
    pub(crate) fn violating(rule: &str, evidence: Evidence) -> SavedGrade {
        SavedGrade {
            class: Some(if evidence == Evidence::Silence { Class::Liveness } else { Class::Safety }),
            is_line: evidence == Evidence::Line,
            evidence: Some(evidence),
            rule: Some(rule.into()),
            ..SavedGrade::default()
        }
    }
}

/// The sentences that follow the first one of a report.
fn after_summary(report: &Report) -> Vec<String> {
    let rows = report.section(SectionKind::Observed).into_iter().flat_map(|section| &section.rows).skip(1);
    rows.filter_map(|row| if let Row::Sentence { text, .. } = row { Some(text.clone()) } else { None })
        .collect()
}

/// The hash of the student's files in all labs.
fn all_sources(kit: &Kit) -> Result<String, Error> {
    kit.source_of(Code::STUDENT, students::labs())
}

impl SavedGrades {
    /// Replaces the grades of these tests. Labs that were not built keep their old grades.
    pub(crate) fn add(&mut self, catalog: &Catalog, binaries: &Binaries, grades: &Grades) {
        for grade in grades.0.iter().filter(|grade| is_built(binaries, grade)) {
            self.insert(catalog, &grade.test, SavedGrade::of(grade, binaries.source(&grade.test)));
        }
    }

    /// Replaces a test's grade, and records whether the new one is a regression.
    pub(crate) fn insert(&mut self, catalog: &Catalog, test: &Test, grade: SavedGrade) {
        // A student who restores the stage's skeleton starts over.
        let is_reset = grade.unwritten().is_some_and(|todo| todo.is_of(test.stage()));
        let last = self.tests.get(&test.id);
        let was_early = last.is_some_and(|last| last.is_early);
        let is_regression = grade.is_open() && self.has_ever_passed(&test.id) && !is_reset && !was_early;
        let is_early = !grade.is_open() && can_pass_early(test) && !self.is_task_started(catalog, test);
        let is_first_version = last.is_none_or(|last| {
            let was_blocked = last.unwritten().is_some_and(|todo| !todo.is_of(test.stage()));
            was_blocked || (last.is_first_version && last.source == grade.source)
        });
        // A short run does not undo a longer one of the same code.
        let passed = match last {
            Some(last) if last.source == grade.source && !last.is_open() && !grade.is_open() => {
                last.passed.max(grade.passed)
            }
            _ => grade.passed,
        };
        self.tests.insert(
            test.id.clone(),
            SavedGrade { is_regression, is_early, is_first_version, passed, ..grade },
        );
    }

    /// True if the task for which `test` is due has been started: a checkpoint that needs it has passed, now or earlier.
    pub(crate) fn is_task_started(&self, catalog: &Catalog, test: &Test) -> bool {
        let task = due_task(test);
        catalog.tests_of(test.stage()).any(|other| {
            other.is_checkpoint
                && other.task == task
                && !can_pass_early(other)
                && self.has_ever_passed(&other.id)
        })
    }

    /// True if the test has passed on some version of the code, or does not apply to the servers.
    pub(crate) fn has_ever_passed(&self, id: &str) -> bool {
        self.tests.get(id).is_some_and(|last| !last.is_open() || last.is_regression)
    }

    /// The same tests with the grades that `change` returns, if any.
    pub(crate) fn filter_map(&self, change: impl Fn(&str, &SavedGrade) -> Option<SavedGrade>) -> SavedGrades {
        let tests = self.tests.iter().filter_map(|(id, grade)| Some((id.clone(), change(id, grade)?)));
        SavedGrades { tests: tests.collect(), completion: None }
    }

    /// The IDs of the stages that were completed last, unless the student has edited a file since.
    pub(crate) fn just_completed(&self, kit: &Kit) -> Result<Vec<&String>, Error> {
        match &self.completion {
            Some(Completion { stage, earlier, source }) if *source == all_sources(kit)? => {
                Ok(earlier.iter().chain([stage]).collect())
            }
            _ => Ok(Vec::new()),
        }
    }

    /// The IDs of the stages that pass now, but did not `before`, or only on too few seeds.
    fn newly_complete(&self, catalog: &Catalog, before: &SavedGrades) -> Vec<String> {
        let mut stages = Vec::new();
        for Stage { id, .. } in &catalog.stages {
            let is_open = |saved: &SavedGrades| catalog.tests_of(id).any(|test| saved.is_open(&test.id));
            let has_gained_seeds = before.lacks_seeds(catalog, id) && !self.lacks_seeds(catalog, id);
            if !is_open(self) && (is_open(before) || has_gained_seeds) {
                stages.push(id.clone());
            }
        }
        stages
    }

    /// True if one of a stage's tests has passed, but on fewer seeds than its default.
    pub(crate) fn lacks_seeds(&self, catalog: &Catalog, stage: &str) -> bool {
        catalog.tests_of(stage).any(|test| {
            // Older kits did not count the seeds.
            self.has_passed(&test.id) && (1..test.seeds).contains(&self.tests[&test.id].passed)
        })
    }

    /// True if the test passed when it was last graded.
    pub(crate) fn has_passed(&self, id: &str) -> bool {
        self.tests.get(id).is_some_and(|last| last.class.is_none())
    }

    /// True if the test applies to the servers and has not passed.
    pub(crate) fn is_open(&self, id: &str) -> bool {
        self.tests.get(id).is_none_or(SavedGrade::is_open)
    }

    /// False if the test could not check the servers.
    pub(crate) fn is_judged(&self, id: &str) -> bool {
        self.tests.get(id).is_none_or(|last| last.class != Some(Class::NotJudged))
    }

    /// True if the stage counts: it is required, or it has been graded.
    pub(crate) fn counts(&self, stage: &Stage) -> bool {
        !stage.is_further || self.of_stage(&stage.id).next().is_some()
    }

    /// The grades of a stage's tests.
    pub(crate) fn of_stage(&self, stage: &str) -> impl Iterator<Item = &SavedGrade> {
        let start = format!("{stage}::");
        self.tests.iter().filter(move |(id, _)| id.starts_with(&start)).map(|(_, last)| last)
    }
}

/// The tests whose results have changed since the last run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// The newly passing tests.
    pub(crate) green: Vec<String>,
    /// The tests that used to pass and now fail.
    pub(crate) red: Vec<String>,
    /// The first test that stopped at a `todo!` which has since been implemented, and now stops at another.
    pub(crate) further: Option<String>,
}

impl Changes {
    /// Compares `grades` with earlier ones. `todos` are those in the current files.
    pub(crate) fn since(before: &SavedGrades, grades: &Grades, todos: &[Todo]) -> Changes {
        let mut changes = Changes::default();
        grades
            .0
            .iter()
            .for_each(|grade| changes.add(before, &grade.test.id, &SavedGrade::of(grade, ""), todos));
        changes
    }

    /// Like [`Changes::since`], for one more grade.
    pub(crate) fn add(&mut self, before: &SavedGrades, id: &str, grade: &SavedGrade, todos: &[Todo]) {
        match before.has_passed(id) {
            false if grade.class.is_none() => self.green.push(id.into()),
            true if grade.is_open() => self.red.push(id.into()),
            _ => {}
        }
        if let Some((old, new)) = before.tests.get(id).and_then(SavedGrade::unwritten).zip(grade.unwritten())
            && old.task != new.task
            && todos.iter().all(|todo| todo.text != old.task)
        {
            self.further.get_or_insert_with(|| id.into());
        }
    }
}

/// Reads the latest grades; empty if nothing has been graded yet.
pub(crate) fn read(kit: &Kit) -> Result<SavedGrades, Error> {
    read_note(kit, GRADES)
}

/// Saves new grades. Returns all the latest grades, and the changes. Labs that were not built keep their old grades.
pub(crate) fn update(
    catalog: &Catalog,
    kit: &Kit,
    binaries: &Binaries,
    grades: &Grades,
) -> Result<(SavedGrades, Changes), Error> {
    let before = read(kit)?;
    let built = Grades(grades.0.iter().filter(|grade| is_built(binaries, grade)).cloned().collect());
    let changes = Changes::since(&before, &built, &todos::remaining(kit)?);
    let mut status = before.clone();
    status.add(catalog, binaries, grades);
    let mut earlier = status.newly_complete(catalog, &before);
    if let Some(stage) = earlier.pop() {
        status.completion = Some(Completion { stage, earlier, source: all_sources(kit)? });
    }
    write_note(kit, GRADES, &status)?;
    Ok((status, changes))
}

/// Deletes the grades of the tests for which `is_gone` holds, so that their next failure is not a regression.
pub(crate) fn forget(kit: &Kit, is_gone: impl Fn(&str) -> bool) -> Result<(), Error> {
    let kept = read(kit)?.filter_map(|id, grade| (!is_gone(id)).then(|| grade.clone()));
    write_note(kit, GRADES, &kept)
}

fn is_built(binaries: &Binaries, grade: &Grade) -> bool {
    !binaries.unbuilt.contains_key(grade.test.lab())
}

/// The file that stores the latest grades.
const GRADES: &str = "status.json";

/// Reads one of the command's state files. A file that is missing, corrupt or from an older kit is treated as empty.
pub(crate) fn read_note<T: DeserializeOwned + Default>(kit: &Kit, name: &str) -> Result<T, Error> {
    let path = folder(kit).join(name);
    match fs::read_to_string(&path) {
        Ok(text) => Ok(serde_json::from_str(&text).unwrap_or_default()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        Err(error) => Err(Error::file("read", &path, &error)),
    }
}

/// Writes one of the command's state files.
pub(crate) fn write_note<T: Serialize>(kit: &Kit, name: &str, note: &T) -> Result<(), Error> {
    let text = serde_json::to_string_pretty(note).expect("a note consists of plain data");
    disk::write(&folder(kit).join(name), text)
}

fn folder(kit: &Kit) -> PathBuf {
    kit.target().join("lab")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_stage_whose_last_test_has_just_passed_is_newly_complete() {
        let catalog = students::sample_catalog();
        let passing = |stages: &[&str]| {
            let tests = catalog.tests.iter().filter(|test| stages.contains(&test.stage()));
            let tests = tests.map(|test| (test.id.clone(), SavedGrade::default())).collect();
            SavedGrades { tests, completion: None }
        };
        let complete = |before, now| passing(now).newly_complete(&catalog, &passing(before)).join(" ");
        assert_eq!(complete(&["2a", "2b"], &["2a", "2b", "3a"]), "3a");
        assert_eq!(complete(&["2a", "3a"], &["2a", "2b", "3a"]), "2b");
        assert_eq!(complete(&["2a", "2b"], &["2a", "2b"]), "");
        assert_eq!(complete(&["2a"], &["2a", "2b", "2c"]), "2b 2c");
    }
}
