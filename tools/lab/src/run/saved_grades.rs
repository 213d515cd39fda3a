//! The latest grade of each test, saved between commands.
//!
//! This is only a cache, in cargo's target folder. Each grade has the hash of the files that got it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labgrading::{Catalog, Class, Evidence, Stage, Test, Unwritten};
use labtrace::report::{Leads, Report, Row, SectionKind};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::Kit;
use crate::kit::identity::Identity;
use crate::kit::todos::Todo;
use crate::os::disk;
use crate::run::binaries::Binaries;
use crate::run::grade::{Grade, Grades};

/// Grades of the student's code.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedGrades {
    /// Keyed by test ID.
    pub(crate) tests: BTreeMap<String, SavedGrade>,
    /// The version of the kit whose tests gave them.
    #[serde(default)]
    pub(crate) kit_version: Option<String>,
}

/// The latest grade of one test. Older kits did not write all fields.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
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
    pub(crate) evidence: Option<Evidence>,
    /// The seed that failed, if one did.
    pub(crate) seed: Option<u64>,
    /// The number of seeds that passed.
    pub(crate) passed: u64,
    /// The ID of the violated rule. Missing for a course's own rule.
    pub(crate) rule: Option<String>,
    /// What hints can say about the failure.
    pub(crate) leads: Leads,
    /// True if the test failed without running.
    pub(crate) is_skipped: bool,
    /// For a test that reached a `todo!`, the rest of its report.
    pub(crate) notes: Vec<String>,
    /// For such a test, the sentence that says which of its calls reached the `todo!`.
    pub(crate) context: Vec<String>,
    /// True for a test that an applied answer is known to pass. It has not run, and gives no points.
    #[serde(skip)]
    pub(crate) is_assumed: bool,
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

    /// True if `test` passed, but on fewer seeds than its default.
    pub(crate) fn is_short(&self, test: &Test) -> bool {
        // Older kits did not count the seeds.
        self.class.is_none() && (1..test.seeds).contains(&self.passed)
    }

    pub(crate) fn of(grade: &Grade, source: &str) -> SavedGrade {
        let (failure, report) = (grade.failure(), grade.run.report.as_ref());
        let unwritten = if grade.class() == Some(Class::NotStarted) { report } else { None };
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
            notes: sentences(unwritten, SectionKind::Observed).skip(1).collect(),
            context: sentences(unwritten, SectionKind::Context).collect(),
            is_assumed: false,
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

fn sentences(report: Option<&Report>, kind: SectionKind) -> impl Iterator<Item = String> {
    let rows = report.and_then(|report| report.section(kind)).into_iter().flat_map(|section| &section.rows);
    rows.filter_map(|row| if let Row::Sentence { text, .. } = row { Some(text.clone()) } else { None })
}

impl SavedGrades {
    /// Replaces a test's grade, unless a short run of the same code has passed, which shows less.
    pub(crate) fn insert(&mut self, test: &Test, grade: SavedGrade) {
        let shows_more = |last: &SavedGrade| {
            last.source == grade.source
                && grade.class.is_none()
                && if last.class.is_none() { last.passed > grade.passed } else { grade.is_short(test) }
        };
        if !self.tests.get(&test.id).is_some_and(shows_more) {
            self.tests.insert(test.id.clone(), grade);
        }
    }

    /// True if the test has its points.
    pub(crate) fn has_passed(&self, id: &str) -> bool {
        self.tests.get(id).is_some_and(|last| last.class.is_none() && !last.is_assumed)
    }

    /// True if the test has no grade, or applies to the servers and has not passed.
    pub(crate) fn is_open(&self, id: &str) -> bool {
        self.tests.get(id).is_none_or(SavedGrade::is_open)
    }

    /// True if none of a stage's tests is open.
    pub(crate) fn is_done(&self, catalog: &Catalog, stage: &str) -> bool {
        catalog.tests_of(stage).all(|test| !self.is_open(&test.id))
    }

    /// False if the test could not check the servers.
    pub(crate) fn is_judged(&self, id: &str) -> bool {
        self.tests.get(id).is_none_or(|last| last.class != Some(Class::NotJudged))
    }

    /// True if the stage counts: it is required, or it has been graded.
    pub(crate) fn counts(&self, stage: &Stage) -> bool {
        !stage.is_optional || self.of_stage(&stage.id).next().is_some()
    }

    /// The grades of a stage's tests.
    pub(crate) fn of_stage(&self, stage: &str) -> impl Iterator<Item = &SavedGrade> {
        let start = format!("{stage}::");
        self.tests.iter().filter(move |(id, _)| id.starts_with(&start)).map(|(_, last)| last)
    }
}

/// How new grades differ from the latest ones. This is news, and decides nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// The newly passing tests.
    pub(crate) green: Vec<String>,
    /// The tests that used to pass and now fail.
    pub(crate) red: Vec<String>,
    /// The first test that stopped at a `todo!` which has since been implemented, and now stops at another.
    pub(crate) further: Option<String>,
    /// The stages with a test that newly passes, or passes on more seeds.
    pub(crate) improved: BTreeSet<String>,
}

impl Changes {
    /// Compares one more grade with the earlier one. `todos` are those in the current files.
    pub(crate) fn add(&mut self, before: &SavedGrades, test: &Test, grade: &SavedGrade, todos: &[Todo]) {
        let old = before.tests.get(&test.id);
        let was_open = before.is_open(&test.id);
        if grade.class.is_none() && was_open {
            self.green.push(test.id.clone());
        } else if grade.is_open() && !was_open && grade.class != Some(Class::NotStarted) {
            self.red.push(test.id.clone());
        }
        if !grade.is_open() && (was_open || old.is_some_and(|old| old.is_short(test))) {
            self.improved.insert(test.stage().into());
        }
        if let Some((old, new)) = old.and_then(SavedGrade::unwritten).zip(grade.unwritten())
            && old.task != new.task
            && todos.iter().all(|todo| todo.text != old.task)
        {
            self.further.get_or_insert_with(|| test.id.clone());
        }
    }
}

/// Reads the latest grades; empty if nothing has been graded yet.
pub(crate) fn read(kit: &Kit) -> Result<SavedGrades, Error> {
    let mut saved: SavedGrades = read_note(kit, GRADES)?;
    let kit_version = Identity::read(kit).and_then(|identity| identity.version);
    if saved.kit_version != kit_version {
        // The tests may have changed, so no grade is current.
        for grade in saved.tests.values_mut() {
            grade.source.clear();
        }
    }
    Ok(SavedGrades { kit_version, ..saved })
}

/// Grades in the form in which they are saved. Labs that were not built have none.
pub(crate) fn of_run<'a>(binaries: &Binaries, grades: &'a Grades) -> Vec<(&'a Test, SavedGrade)> {
    let built = grades.0.iter().filter(|grade| !binaries.unbuilt.contains_key(grade.test.lab()));
    built.map(|grade| (&grade.test, SavedGrade::of(grade, binaries.source(&grade.test)))).collect()
}

/// Adds to the saved grades.
pub(crate) fn store(kit: &Kit, grades: Vec<(&Test, SavedGrade)>) -> Result<(), Error> {
    let mut saved = read(kit)?;
    for (test, grade) in grades {
        saved.insert(test, grade);
    }
    write_note(kit, GRADES, &saved)
}

/// The file that stores the latest grades.
const GRADES: &str = "status.json";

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
    use crate::kit::identity::IDENTITY;
    use crate::students::sample_catalog;

    #[test]
    fn released_grades_load_and_an_update_makes_them_outdated() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        let released = serde_json::json!({
            "tests": {"2a::failed": {"source": "f00", "class": "safety", "summary": "", "cause": "", "is_regression": true}},
            "ever_passed": ["2a::failed"], "epoch": "1", "completion": {"stage": "2a", "source": ""},
        });
        write_note(&kit, GRADES, &released).unwrap();
        let grade = || read(&kit).unwrap().tests.remove("2a::failed").unwrap();
        assert_eq!((grade().class, &*grade().source), (Some(Class::Safety), "f00"));
        disk::write(&kit.root().join(IDENTITY), r#"{"course": "standard", "version": "2027"}"#).unwrap();
        assert_eq!((grade().class, &*grade().source), (Some(Class::Safety), ""));
    }

    #[test]
    fn a_short_run_does_not_hide_a_failure_of_the_same_code() {
        let test = &sample_catalog().tests[0];
        let mut saved = SavedGrades::default();
        saved.insert(test, SavedGrade::violating("ONE_VOTE", Evidence::Act));
        for (passed, is_open) in [(1, true), (test.seeds, false)] {
            saved.insert(test, SavedGrade { passed, ..SavedGrade::default() });
            assert_eq!(saved.is_open(&test.id), is_open);
        }
    }
}
