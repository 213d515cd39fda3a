//! `cargo lab watch`: reruns the tests whenever the student saves a file, giving the fastest feedback first.
//!
//! It polls the files five times a second and compares their hash with the one last graded. With so few files,
//! polling is cheap, works on every platform and file system, and avoids the dependencies of a file watcher.

use std::thread;
use std::time::Duration;

use labgrading::{Catalog, SeedRange, Test};

use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::{Code, Kit, todos, ungraded};
use crate::run::grade::Grades;
use crate::run::next_step::Work;
use crate::run::runner;
use crate::run::saved_grades::{self, SavedGrades};
use crate::show::{self, WatchScreen};
use crate::terminal::keys::Keys;
use crate::terminal::{self, DULL, Size, interrupt, painted, put};
use crate::{build, lint, students};

/// The polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Regrades after each change until the user quits. Runs the tests that `names` selects or, by default, all tests
/// that the change may affect.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, names: &[String]) -> Result<u8, Error> {
    let named = catalog.select(names)?;
    let _keys = Keys::quit_with(b'q');
    let mut version = String::new();
    while let Some(now) = next_version(kit, &version) {
        version = now;
        announce();
        let last = saved_grades::read(kit)?;
        let work = Work::read(catalog, kit, &last, &[Code::STUDENT])?;
        let tests = if names.is_empty() { work.affected() } else { named.clone() };
        match look(catalog, kit, &tests, &version) {
            Ok(()) => {}
            Err(Error::Interrupted(_)) => break,
            // The cause may be a file that was saved during the build. The next round grades the saved files.
            Err(error) => display(&WatchScreen { error: error.to_string(), ..WatchScreen::default() }),
        }
    }
    Ok(PASSED)
}

/// Waits until the student's files differ from `version`, and returns the new version. Returns `None`
/// once the user quits.
fn next_version(kit: &Kit, version: &str) -> Option<String> {
    while !interrupt::requested() {
        // Editors save a file in several steps; in between, it may be missing.
        match kit.source_of(Code::STUDENT, students::labs()) {
            Ok(now) if now != version => return Some(now),
            _ => thread::sleep(LOOK_EVERY),
        }
    }
    None
}

/// Builds and grades once, showing results as they arrive: compiler errors, the current test, then each stage in
/// order. Stops as soon as the files differ from `version`.
fn look(catalog: &Catalog, kit: &Kit, tests: &[&Test], version: &str) -> Result<(), Error> {
    let code = Code::STUDENT;
    let modules = tests.iter().flat_map(|test| code.students_modules(test.lab())).collect();
    let mut warnings = lint::warnings(&kit.files_of(&modules)?);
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
                display(&WatchScreen { error, warnings, ..WatchScreen::default() });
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
        display(&WatchScreen { error, warnings, grades, left, changes, next });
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

/// Shows a notice at the top of the screen saying that the results below are out of date.
fn announce() {
    if terminal::size().is_some() && terminal::can_rewrite() {
        let words = painted(DULL, "grading your changes; the results below are from the previous run");
        put(format_args!("\x1b7\x1b[H\x1b[2K{words}\x1b8"));
    }
}

/// Redraws the screen. If the output is a file or a pipe, appends to it instead.
fn display(watched: &WatchScreen) {
    match terminal::size().filter(|_| terminal::can_rewrite()) {
        Some(size) => put(format_args!("\x1b[2J\x1b[H{}", show::watched(watched, size))),
        None => {
            let endless = Size { columns: usize::MAX, rows: usize::MAX };
            put(format_args!("{}\n", show::watched(watched, endless)));
        }
    }
}
