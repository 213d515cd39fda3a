//! One round of grading: builds and runs the tests on one version of the code, giving the fastest feedback first.

use std::collections::BTreeSet;

use labgrading::{Catalog, SeedRange, Test};

use super::files::Snapshot;
use crate::error::Error;
use crate::kit::{Code, Kit, todos, ungraded};
use crate::run::grade::Grades;
use crate::run::next_step::{Work, choose};
use crate::run::runner;
use crate::run::saved_grades::{self, SavedGrades};
use crate::show::WatchScreen;
use crate::{build, lint};

/// The progress of a round.
pub(super) enum Update {
    /// The lint's warnings, which may explain a test that never ends.
    Warnings(Vec<String>),
    /// The code compiles.
    Built,
    /// The results so far.
    Results(Box<WatchScreen>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Finished,
    /// The round has completed the current stage, so the next stage must be graded.
    Advanced,
    /// The round was cancelled, or its files changed. It must be repeated, even if the change has been undone.
    Abandoned,
}

pub(super) struct Round<'a> {
    catalog: &'a Catalog,
    kit: &'a Kit,
    tests: Vec<&'a Test>,
    /// False if the student has selected the tests.
    follows_course: bool,
    /// The student's modules that the tests are built from.
    modules: BTreeSet<&'static str>,
    /// The files at the start of the round.
    files: Snapshot,
}

impl<'a> Round<'a> {
    /// A round of the `selected` tests or, if there are none, of all tests that the last change may affect.
    pub(super) fn new(
        catalog: &'a Catalog,
        kit: &'a Kit,
        selected: &[&'a Test],
        files: Snapshot,
    ) -> Result<Round<'a>, Error> {
        let last = saved_grades::read(kit)?;
        let work = Work::read(catalog, kit, &last, &[Code::STUDENT])?;
        let affected = work.affected().into_iter().filter_map(|test| catalog.test(&test.id));
        let tests: Vec<&Test> = if selected.is_empty() { affected.collect() } else { selected.to_vec() };
        let modules = tests.iter().flat_map(|test| Code::STUDENT.students_modules(test.lab())).collect();
        Ok(Round { catalog, kit, tests, follows_course: selected.is_empty(), modules, files })
    }

    /// True if the code that this round grades differs from that in `files`.
    pub(super) fn is_outdated_by(&self, files: &Snapshot) -> bool {
        !self.files.has_same_code(files, &self.modules)
    }

    /// Publishes results as they arrive: warnings, compiler errors, the current test, then each stage in order.
    pub(super) fn run(&self, publish: &dyn Fn(Update)) -> Outcome {
        let (mut warnings, mut errors) = (Vec::new(), String::new());
        let graded = self.warnings().and_then(|found| {
            warnings = found;
            publish(Update::Warnings(warnings.clone()));
            self.grade(&warnings, &mut errors, publish)
        });
        match graded {
            Ok(outcome) => outcome,
            Err(Error::Interrupted(_)) => Outcome::Abandoned,
            // The error may be due to a file that was saved during the build.
            Err(_) if Snapshot::take(self.kit) != self.files => Outcome::Abandoned,
            Err(error) => {
                let error = if errors.is_empty() { error.to_string() } else { errors };
                publish(Update::Results(Box::new(WatchScreen { error, warnings, ..WatchScreen::default() })));
                Outcome::Finished
            }
        }
    }

    fn warnings(&self) -> Result<Vec<String>, Error> {
        let files = self.kit.files_of(&self.modules)?;
        let mut warnings = lint::warnings(&files);
        warnings.extend(self.kit.misnamed_files(&self.modules, &files).warnings);
        warnings.extend(ungraded::warning(self.kit));
        Ok(warnings)
    }

    /// Builds and runs each batch of tests. The compiler's errors go to `errors`.
    fn grade(
        &self,
        warnings: &[String],
        errors: &mut String,
        publish: &dyn Fn(Update),
    ) -> Result<Outcome, Error> {
        let Round { catalog, kit, ref tests, .. } = *self;
        let seeds = |test: &Test| SeedRange { first: 1, last: test.seeds };
        let last = saved_grades::read(kit)?;
        let mut grades = Grades(Vec::new());
        let mut outcome = Outcome::Finished;
        for part in in_parts(catalog, tests, &last) {
            let binaries = build::stages(catalog, kit, &part, Code::STUDENT, Some(errors))?;
            publish(Update::Built);
            let new = runner::all(&part, &binaries, seeds, |_| {})?;
            // The poller may not have seen the latest save yet.
            if self.is_outdated_by(&Snapshot::take(kit)) {
                return Ok(Outcome::Abandoned);
            }
            new.keep_traces(kit)?;
            let (now, _) = saved_grades::update(catalog, kit, &binaries, &new)?;
            grades.0.extend(new.0);
            let work = Work::read(catalog, kit, &now, &[Code::STUDENT])?;
            let chosen =
                if self.follows_course { work.test() } else { work.test_among(tests.iter().copied()) };
            let is_elsewhere = chosen.is_some_and(|chosen| tests.iter().all(|test| test.id != chosen.id));
            outcome = if is_elsewhere { Outcome::Advanced } else { Outcome::Finished };
            publish(Update::Results(Box::new(WatchScreen {
                error: String::new(),
                warnings: warnings.to_vec(),
                grades: Some(grades.clone()),
                left: tests.len() - grades.0.len(),
                changes: saved_grades::Changes::since(&last, &grades, &todos::remaining(kit)?),
                chosen: chosen.cloned(),
                next: work.describe_after(grades.reportable(chosen).and(chosen), ""),
            })));
        }
        Ok(outcome)
    }
}

/// Splits `tests` into batches: the current test, then the remaining tests of each stage.
fn in_parts<'a>(catalog: &Catalog, tests: &[&'a Test], last: &SavedGrades) -> Vec<Vec<&'a Test>> {
    let open = choose(catalog, last, tests.iter().copied());
    let mut parts: Vec<Vec<&Test>> = open.into_iter().map(|test| vec![test]).collect();
    let rest: Vec<&Test> =
        tests.iter().copied().filter(|test| open.is_none_or(|open| open.id != test.id)).collect();
    parts.extend(rest.chunk_by(|one, other| one.stage() == other.stage()).map(<[&Test]>::to_vec));
    parts
}
