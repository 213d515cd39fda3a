//! `cargo lab test mine`: runs tests that the student has written. They earn no points, and no result is saved.

use labgrading::{Catalog, SeedRange, Test};

use super::test::TestArguments;
use crate::build;
use crate::error::Error;
use crate::exit::{FAILED, PASSED};
use crate::kit::own_tests::OwnProgram;
use crate::kit::{Code, Kit};
use crate::run::{own_tests, runner};
use crate::show;
use crate::terminal::{self, put};

/// The student's own test with this ID, or a whole program of them. Only a build can tell whether the function exists.
pub(super) fn find(kit: &Kit, id: &str) -> Option<Test> {
    let program = OwnProgram::named(kit, id)?.crate_name();
    Some(Test::own(&(program + id.find("::").map_or("", |end| &id[end..]))))
}

/// Runs the student's own tests, and returns the exit code. `None` if `arguments` name no such test.
///
/// # Errors
///
/// If the tests cannot be built or run.
pub fn test_own(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &TestArguments,
    code: Code,
) -> Result<Option<u8>, Error> {
    let Some(wanted) = arguments.names.iter().find_map(|name| find(kit, name)) else { return Ok(None) };
    if arguments.names.len() > 1 || arguments.json {
        return Err(Error::Usage(format!(
            "your own tests are not graded, so run them alone, without --json:\n  cargo lab test {}",
            wanted.id
        )));
    }
    let binaries = build::stages(catalog, kit, &[&wanted], code, None)?;
    let tests = own_tests::select(&binaries, &wanted)?;
    let tests: Vec<&Test> = tests.iter().collect();
    let seeds: SeedRange = arguments.named_seeds().unwrap_or(wanted.default_seeds());
    let grades =
        runner::all(&tests, &binaries, |_| seeds, |grade| put(show::own_test(grade, terminal::width())))?;
    grades.keep_traces(kit)?;
    let Some(report) = grades.0.iter().find_map(|grade| grade.report()) else { return Ok(Some(PASSED)) };
    put(format_args!("\n{}", terminal::rendered(&report, terminal::width())));
    Ok(Some(FAILED))
}
