//! `cargo lab replay`: reruns one seed of a test.

use labgrading::{Catalog, Class, Test};

use super::run_kind::RunKind;
use super::select_run::{RunArguments, find_test, last_failure, run_for_verdict};
use crate::build::Binaries;
use crate::error::Error;
use crate::exit::{FAILED, PASSED};
use crate::kit::{Code, Kit};
use crate::run::next_step::Work;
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
    let test = match &arguments.id {
        Some(id) if RunKind::of(id)? != RunKind::Test => {
            return Err(Error::Usage(format!(
                "{id} is a file, but `replay` takes a test\n\
                 print its run with `cargo lab trace`, or open it with `cargo lab play`"
            )));
        }
        Some(id) => &find_test(catalog, id)?,
        None => current_failure(&Work::read(catalog, kit, &[Code::STUDENT])?)?,
    };
    let (seed, keep) = match arguments.options.seed {
        Some(seed) => (seed, arguments.options.keep.as_ref().map(|lists| lists.concat())),
        None => last_failure(catalog, kit, test)?,
    };
    let run = run_for_verdict(test, &build(kit, test)?, seed, keep)?;
    put(show::replay(&run, terminal::width())?);
    verdict_on(&run)
}

/// The test that `hint` is about, or else one that fails in a stage that is set aside.
pub(super) fn current_failure<'a>(work: &Work<'a>) -> Result<&'a Test, Error> {
    let test = match work.place() {
        Some(place) => Some(place.test).filter(|test| work.latest.failure(&test.id).is_some()),
        None => work.other_failures(None).first().copied(),
    };
    test.ok_or_else(|| {
        Error::Usage(
            "there is no failure to replay\nRun `cargo lab test`, or name a run: cargo lab replay 2a::vote_table --seed 1".into(),
        )
    })
}

fn verdict_on(run: &process::TestRun) -> Result<u8, Error> {
    match run.failure() {
        None => Ok(PASSED),
        Some(failure) if failure.class == Class::KitFault => Err(Error::kit_fault(&run.id)),
        Some(_) => Ok(FAILED),
    }
}
