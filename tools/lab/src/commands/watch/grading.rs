//! Reruns the tests whenever the student saves a file, giving the fastest feedback first.
//!
//! It polls the files five times a second and compares their hash with the one last graded. With so few files,
//! polling is cheap, works on every platform and file system, and avoids the dependencies of a file watcher.

use std::sync::mpsc::Receiver;
use std::time::Duration;

use labgrading::{Catalog, SeedRange, Test};

use crate::error::Error;
use crate::kit::{Code, Kit, todos, ungraded};
use crate::run::grade::Grades;
use crate::run::next_step::Work;
use crate::run::runner;
use crate::run::saved_grades::{self, SavedGrades};
use crate::show::WatchScreen;
use crate::terminal::interrupt;
use crate::{build, lint, students};

/// The polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The progress of a round of grading.
pub(super) enum Update {
    Begun,
    /// The results so far.
    Results(Box<WatchScreen>),
    Ended,
}

/// Regrades after each change, and after each new `selection`, until the user quits. Runs the selected tests or, if there
/// are none, all tests that the change may affect.
pub(super) fn regrade<'a>(
    catalog: &'a Catalog,
    kit: &Kit,
    selections: &Receiver<Vec<&'a Test>>,
    publish: &dyn Fn(Update),
) -> Result<(), Error> {
    let (mut version, mut selected) = (String::new(), Vec::new());
    // Editors save a file in several steps; in between, it may be missing.
    let current = || kit.source_of(Code::STUDENT, students::labs()).ok();
    while !interrupt::requested() {
        if let Ok(tests) = selections.recv_timeout(LOOK_EVERY) {
            (version, selected) = (String::new(), tests);
        }
        let Some(now) = current().filter(|now| *now != version) else { continue };
        version = now;
        publish(Update::Begun);
        let display = |screen: WatchScreen| {
            // An error may be due to a file that was saved during the build.
            if screen.grades.is_some() || current().as_ref() == Some(&version) {
                publish(Update::Results(Box::new(screen)));
            }
        };
        let last = saved_grades::read(kit)?;
        let graded = Work::read(catalog, kit, &last, &[Code::STUDENT]).and_then(|work| {
            let tests = if selected.is_empty() { work.affected() } else { selected.clone() };
            look(catalog, kit, &tests, &version, &display)
        });
        match graded {
            Ok(()) | Err(Error::Interrupted(_)) => {}
            Err(error) => display(WatchScreen { error: error.to_string(), ..WatchScreen::default() }),
        }
        if current().as_ref() == Some(&version) {
            publish(Update::Ended);
        } else {
            // The round was cut short, so another is due even if the edit is undone.
            version.clear();
        }
    }
    Ok(())
}

/// Builds and grades once, showing results as they arrive: compiler errors, the current test, then each stage in
/// order. Stops as soon as the files differ from `version`.
fn look(
    catalog: &Catalog,
    kit: &Kit,
    tests: &[&Test],
    version: &str,
    display: &dyn Fn(WatchScreen),
) -> Result<(), Error> {
    let code = Code::STUDENT;
    let modules = tests.iter().flat_map(|test| code.students_modules(test.lab())).collect();
    let files = kit.files_of(&modules)?;
    let mut warnings = [lint::warnings(&files), kit.misnamed_files(&modules, &files).warnings].concat();
    warnings.extend(ungraded::warning(kit));
    let seeds = |test: &Test| SeedRange { first: 1, last: test.seeds };
    let last = saved_grades::read(kit)?;
    let mut grades = Grades(Vec::new());
    for part in in_parts(tests, &last) {
        if kit.source_of(code, students::labs())? != version {
            return Ok(());
        }
        let mut errors = String::new();
        let binaries = match build::stages(catalog, kit, &part, code, Some(&mut errors)) {
            Ok(binaries) => binaries,
            Err(interrupted @ Error::Interrupted(_)) => return Err(interrupted),
            Err(error) => {
                let error = if errors.is_empty() { error.to_string() } else { errors };
                display(WatchScreen { error, warnings, ..WatchScreen::default() });
                return Ok(());
            }
        };
        let new = runner::all(&part, &binaries, seeds, |_| {})?;
        new.keep_traces(kit)?;
        let (now, _) = saved_grades::update(kit, &binaries, &new)?;
        grades.0.extend(new.0);
        let changes = saved_grades::Changes::since(&last, &grades, &todos::remaining(kit)?);
        let next = Work::read(catalog, kit, &now, &[code])?.describe("");
        let (left, error) = (tests.len() - grades.0.len(), String::new());
        let (grades, warnings) = (Some(grades.clone()), warnings.clone());
        display(WatchScreen { error, warnings, grades, left, changes, next });
    }
    Ok(())
}

/// Splits `tests` into batches: the current test, then the remaining tests of each stage.
fn in_parts<'a>(tests: &[&'a Test], last: &SavedGrades) -> Vec<Vec<&'a Test>> {
    let open = || tests.iter().copied().filter(|test| last.is_open(&test.id));
    let stage = open().next().map(Test::stage);
    let open = open().filter(|test| Some(test.stage()) == stage);
    let open = open.min_by_key(|test| test.task.unwrap_or(u32::MAX));
    let mut parts: Vec<Vec<&Test>> = open.into_iter().map(|test| vec![test]).collect();
    let rest: Vec<&Test> =
        tests.iter().copied().filter(|test| open.is_none_or(|open| open.id != test.id)).collect();
    parts.extend(rest.chunk_by(|one, other| one.stage() == other.stage()).map(<[&Test]>::to_vec));
    parts
}
