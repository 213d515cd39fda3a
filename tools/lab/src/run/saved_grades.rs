//! The latest grade of each test, and which tests have ever passed, saved between commands.
//!
//! The file is in cargo's target folder, so `cargo clean` removes it. `answer --apply` and `--undo` must replace the
//! progress in one transaction with the student's files, but the target folder may be on another disk. So they begin a
//! new epoch, whose starting point is inside the kit. The target folder's grades count only if they are of that epoch.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labgrading::{Catalog, Class, Evidence, Stage, Test, Unwritten};
use labtrace::report::{Leads, Report, Row, SectionKind};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::tasks::{can_pass_early, due_task};
use crate::kit::todos::{self, Todo};
use crate::kit::{Code, Kit};
use crate::os::{disk, nonce};
use crate::run::binaries::Binaries;
use crate::run::grade::{Grade, Grades};
use crate::students;

/// The latest grades of the student's code.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedGrades {
    /// Keyed by test ID.
    pub(crate) tests: BTreeMap<String, SavedGrade>,
    /// The tests that have passed since their task was started, or whose code an applied answer has supplied.
    #[serde(default)]
    ever_passed: BTreeSet<String>,
    /// Empty until an answer is applied.
    #[serde(default)]
    pub(crate) epoch: String,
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
        for (test, grade) in of_built_labs(binaries, grades) {
            self.insert(catalog, test, grade);
        }
    }

    /// Replaces a test's grade.
    pub(crate) fn insert(&mut self, catalog: &Catalog, test: &Test, grade: SavedGrade) {
        if grade.unwritten().is_some_and(|todo| todo.is_of(test.stage())) {
            // A student who restores the stage's skeleton starts over.
            self.ever_passed.remove(&test.id);
        } else if !grade.is_open() && (!can_pass_early(test) || self.is_task_started(catalog, test)) {
            self.note_as_written(&test.id);
        }
        // A short run does not undo a longer one of the same code.
        let passed = match self.tests.get(&test.id) {
            Some(last) if last.source == grade.source && !last.is_open() && !grade.is_open() => {
                last.passed.max(grade.passed)
            }
            _ => grade.passed,
        };
        self.tests.insert(test.id.clone(), SavedGrade { passed, ..grade });
    }

    /// Records that a test's code is written, so that its next failure is a regression. This gives no points.
    pub(crate) fn note_as_written(&mut self, id: &str) {
        self.ever_passed.insert(id.into());
    }

    /// Forgets all about a test, so that its next failure is not a regression.
    pub(crate) fn forget(&mut self, id: &str) {
        self.tests.remove(id);
        self.ever_passed.remove(id);
    }

    /// The same progress, as the content of [`EPOCH_START`].
    pub(crate) fn in_new_epoch(self) -> SavedGrades {
        SavedGrades { epoch: nonce(), ..self }
    }

    /// True for a checkpoint whose task has not been started, as far as the grades can tell.
    pub(crate) fn is_of_new_task(&self, catalog: &Catalog, test: &Test) -> bool {
        test.is_checkpoint && !self.is_task_started(catalog, test)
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
        !self.is_open(id) || self.ever_passed.contains(id)
    }

    /// True if the test did not pass when it was last graded, but has passed on earlier code.
    pub(crate) fn is_regression(&self, id: &str) -> bool {
        self.tests.get(id).is_some_and(SavedGrade::is_open) && self.ever_passed.contains(id)
    }

    /// True if the student has work to do for a test. Unlike [`SavedGrades::is_open`], false for an ungraded answer.
    pub(crate) fn needs_work(&self, id: &str) -> bool {
        !self.has_ever_passed(id) || self.is_regression(id)
    }

    /// True if each of the stage's tests has passed at some time.
    pub(crate) fn is_written(&self, catalog: &Catalog, stage: &Stage) -> bool {
        catalog.tests_of(&stage.id).all(|test| self.has_ever_passed(&test.id))
    }

    /// True if one of the stage's tests has been graded, or has its code from an answer.
    pub(crate) fn is_begun(&self, stage: &str) -> bool {
        let start = format!("{stage}::");
        self.tests.keys().chain(&self.ever_passed).any(|id| id.starts_with(&start))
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
            let is_open = catalog.tests_of(id).any(|test| self.is_open(&test.id));
            let has_gained_seeds = before.lacks_seeds(catalog, id) && !self.lacks_seeds(catalog, id);
            let needed_work = catalog.tests_of(id).any(|test| before.needs_work(&test.id));
            if !is_open && (needed_work || has_gained_seeds) {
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

    /// True if the stage counts: it is required, or it has been begun.
    pub(crate) fn counts(&self, stage: &Stage) -> bool {
        !stage.is_further || self.is_begun(&stage.id)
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
    /// Compares one more grade with the earlier one. `todos` are those in the current files.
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
    let stored: serde_json::Value = read_note(kit, GRADES)?;
    let mut saved = SavedGrades::deserialize(&stored).unwrap_or_default();
    if stored.get("ever_passed").is_none() {
        // Older kits kept this in flags of each grade.
        for (id, grade) in &saved.tests {
            let flags = &stored["tests"][id];
            if flags["is_regression"] == true || (!grade.is_open() && flags["is_early"] != true) {
                saved.ever_passed.insert(id.clone());
            }
        }
    }
    let start: Option<SavedGrades> = disk::read_state(&kit.root().join(EPOCH_START))?;
    Ok(start.filter(|start| start.epoch != saved.epoch).unwrap_or(saved))
}

/// Saves new grades. Returns all the latest grades, and the changes. Labs that were not built keep their old grades.
pub(crate) fn update(
    catalog: &Catalog,
    kit: &Kit,
    binaries: &Binaries,
    grades: &Grades,
) -> Result<(SavedGrades, Changes), Error> {
    store(catalog, kit, of_built_labs(binaries, grades))
}

/// Like [`update`], for grades in the form in which they are saved.
pub(crate) fn store(
    catalog: &Catalog,
    kit: &Kit,
    grades: Vec<(&Test, SavedGrade)>,
) -> Result<(SavedGrades, Changes), Error> {
    let before = read(kit)?;
    let todos = todos::remaining(kit)?;
    let mut changes = Changes::default();
    let mut status = before.clone();
    for (test, grade) in grades {
        changes.add(&before, &test.id, &grade, &todos);
        status.insert(catalog, test, grade);
    }
    let mut earlier = status.newly_complete(catalog, &before);
    if let Some(stage) = earlier.pop() {
        status.completion = Some(Completion { stage, earlier, source: all_sources(kit)? });
    }
    write_note(kit, GRADES, &status)?;
    Ok((status, changes))
}

fn of_built_labs<'a>(binaries: &Binaries, grades: &'a Grades) -> Vec<(&'a Test, SavedGrade)> {
    let built = grades.0.iter().filter(|grade| !binaries.unbuilt.contains_key(grade.test.lab()));
    built.map(|grade| (&grade.test, SavedGrade::of(grade, binaries.source(&grade.test)))).collect()
}

/// The file that stores the latest grades.
const GRADES: &str = "status.json";

/// The file in the kit that has the progress at the start of the current epoch.
pub(crate) const EPOCH_START: &str = ".raftlab/progress.json";

/// Reads one of the command's state files. A file that is missing, corrupt or from an older kit is treated as empty.
pub(crate) fn read_note<T: DeserializeOwned + Default>(kit: &Kit, name: &str) -> Result<T, Error> {
    disk::read_state(&folder(kit.target()).join(name))
}

/// Writes one of the command's state files.
pub(crate) fn write_note<T: Serialize>(kit: &Kit, name: &str, note: &T) -> Result<(), Error> {
    let text = serde_json::to_string_pretty(note).expect("a note consists of plain data");
    disk::write(&folder(kit.target()).join(name), text)
}

/// Copies the grades from the kit's previous target folder into one that it has not used yet.
pub(crate) fn carry(from: &Path, to: &Path) -> Result<(), Error> {
    match fs::read(folder(from).join(GRADES)) {
        Ok(grades) => disk::write_first(&folder(to).join(GRADES), grades),
        Err(_) => Ok(()),
    }
}

fn folder(target: &Path) -> PathBuf {
    target.join("lab")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_of_released_grades_say_which_tests_have_ever_passed() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        let grade = |class: Option<&str>, flag: &str| serde_json::json!({"source": "", "class": class, "summary": "", "cause": "", "is_line": false, flag: true});
        let released = serde_json::json!({"tests": {
            "2a::passed": grade(None, "is_first_version"),
            "2a::early": grade(None, "is_early"),
            "2a::failed": grade(Some("safety"), "is_first_version"),
            "2a::regressed": grade(Some("safety"), "is_regression"),
        }});
        write_note(&kit, GRADES, &released).unwrap();
        let saved = read(&kit).unwrap();
        assert_eq!(saved.tests.len(), 4);
        assert_eq!(saved.ever_passed, ["2a::passed".into(), "2a::regressed".into()].into());
    }

    #[test]
    fn only_the_stage_whose_last_test_has_just_passed_is_newly_complete() {
        let catalog = students::sample_catalog();
        let passing = |stages: &[&str]| {
            let tests = catalog.tests.iter().filter(|test| stages.contains(&test.stage()));
            let tests = tests.map(|test| (test.id.clone(), SavedGrade::default())).collect();
            SavedGrades { tests, ..SavedGrades::default() }
        };
        let complete = |before, now| passing(now).newly_complete(&catalog, &passing(before)).join(" ");
        assert_eq!(complete(&["2a", "2b"], &["2a", "2b", "3a"]), "3a");
        assert_eq!(complete(&["2a", "3a"], &["2a", "2b", "3a"]), "2b");
        assert_eq!(complete(&["2a", "2b"], &["2a", "2b"]), "");
        assert_eq!(complete(&["2a"], &["2a", "2b", "2c"]), "2b 2c");
    }
}
