//! `cargo lab replay`: reruns one seed of a test.

use labgrading::{Catalog, Class, Test};

use super::run_kind::RunKind;
use super::select_run::{RunArguments, run_once};
use crate::build::Binaries;
use crate::error::Error;
use crate::exit::{FAILED, PASSED};
use crate::kit::Kit;
use crate::run::process;
use crate::show;
use crate::terminal::{self, put};

/// Builds a test with `build`, runs one seed, and shows the end of the trace and the verdict.
///
/// # Errors
///
/// If there is no such test, or if it cannot be built or run.
pub fn replay(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &RunArguments,
    build: impl FnOnce(&Kit, &Test) -> Result<Binaries, Error>,
) -> Result<u8, Error> {
    if RunKind::of(&arguments.id)? != RunKind::Test {
        return Err(Error::Usage(format!(
            "{} is a file, but `replay` takes a test\n\
             print its run with `cargo lab trace`, or open it with `cargo lab play`",
            arguments.id
        )));
    }
    let run = run_once(catalog, kit, arguments, build)?;
    put(show::replay(&run, terminal::width())?);
    verdict_on(&run)
}

fn verdict_on(run: &process::TestRun) -> Result<u8, Error> {
    match run.failure() {
        None => Ok(PASSED),
        Some(failure) if failure.class == Class::KitFault => Err(Error::kit_fault(&run.id)),
        Some(_) => Ok(FAILED),
    }
}
