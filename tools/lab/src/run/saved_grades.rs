//! The latest grade of each test, saved between commands.
//!
//! The file is in cargo's target folder, so `cargo clean` removes it.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use labgrading::{Class, Evidence, Stage, Unwritten};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::kit::Kit;
use crate::kit::todos::{self, Todo};
use crate::os::disk;
use crate::run::binaries::Binaries;
use crate::run::grade::{Grade, Grades};

/// The latest grades of the student's code.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedGrades {
    /// Keyed by test ID.
    pub(crate) tests: BTreeMap<String, SavedGrade>,
}

/// The latest grade of one test.
#[derive(Clone, Debug, Serialize, Deserialize)]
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
}

impl SavedGrade {
    /// The missing code at which the test stopped, if any.
    pub(crate) fn unwritten(&self) -> Option<Unwritten<'_>> {
        Unwritten::parse(&self.summary).filter(|_| self.class == Some(Class::NotStarted))
    }

    fn of(grade: &Grade, source: &str) -> SavedGrade {
        let failure = grade.failure();
        SavedGrade {
            source: source.into(),
            class: grade.class(),
            summary: failure.map(|failure| failure.summary.clone()).unwrap_or_default(),
            cause: failure.map(|failure| failure.cause.clone()).unwrap_or_default(),
            is_line: failure.is_some_and(|failure| failure.evidence == Evidence::Line),
            evidence: failure.map(|failure| failure.evidence),
            seed: grade.failed_seed(),
            passed: grade.seeds_passed(),
        }
    }
}

impl SavedGrades {
    /// True if the test passed when it was last graded.
    pub(crate) fn has_passed(&self, id: &str) -> bool {
        self.tests.get(id).is_some_and(|last| last.class.is_none())
    }

    /// True if the test applies to the servers and has not passed.
    pub(crate) fn is_open(&self, id: &str) -> bool {
        !self.has_passed(id) && self.is_judged(id)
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
        let gets_further = |grade: &&Grade| {
            let old = before.tests.get(&grade.test.id).and_then(SavedGrade::unwritten);
            let new = grade.failure().and_then(|failure| Unwritten::parse(&failure.summary));
            old.zip(new).is_some_and(|(old, new)| {
                old.task != new.task && todos.iter().all(|todo| todo.text != old.task)
            })
        };
        let ids = |is_meant: fn(&Grade, bool) -> bool| {
            let changed = grades.0.iter().filter(|grade| is_meant(grade, before.has_passed(&grade.test.id)));
            changed.map(|grade| grade.test.id.clone()).collect()
        };
        Changes {
            green: ids(|grade, passed_before| grade.class().is_none() && !passed_before),
            red: ids(|grade, passed_before| grade.class().is_some() && grade.is_judged() && passed_before),
            further: grades.0.iter().find(gets_further).map(|grade| grade.test.id.clone()),
        }
    }
}

/// Reads the latest grades; empty if nothing has been graded yet.
pub(crate) fn read(kit: &Kit) -> Result<SavedGrades, Error> {
    read_note(kit, GRADES)
}

/// Saves new grades. Returns all the latest grades, and the changes. Labs that were not built keep their old grades.
pub(crate) fn update(
    kit: &Kit,
    binaries: &Binaries,
    grades: &Grades,
) -> Result<(SavedGrades, Changes), Error> {
    let mut status = read(kit)?;
    let built = grades.0.iter().filter(|grade| !binaries.unbuilt.contains_key(grade.test.lab()));
    let grades = Grades(built.cloned().collect());
    let changes = Changes::since(&status, &grades, &todos::remaining(kit)?);
    for grade in &grades.0 {
        let remembered = SavedGrade::of(grade, binaries.source(&grade.test));
        status.tests.insert(grade.test.id.clone(), remembered);
    }
    write_note(kit, GRADES, &status)?;
    Ok((status, changes))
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
