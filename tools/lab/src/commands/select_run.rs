//! Selects the run for `replay`, `trace`, `view` and `draw`, and loads or reproduces its trace.

use std::path::Path;
use std::time::Duration;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use labgrading::parse_ranges;
use labgrading::{Catalog, RunRequest, SeedRange, Test};
use labtrace::TraceFile;

use super::parse::{parse_seed, parse_time};
use super::run_kind::RunKind;
use crate::build::scenario::Subject;
use crate::build::{Binaries, scenario};
use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::run::scenario::Runner;
use crate::run::traces::{self, PackedTrace};
use crate::run::{process, saved_grades};
use crate::terminal::progress::Progress;

/// The run to repeat.
#[derive(Debug)]
pub struct RunArguments {
    /// The test, such as 2a::initial_election.
    pub(crate) id: String,
    /// The seed. Default: the seed of the test's last failing run.
    pub(crate) seed: Option<u64>,
    /// The numbers of the faults or model steps to keep.
    pub(crate) keep: Option<Vec<usize>>,
}

/// A run that is either loaded from a trace file or reproduced.
#[derive(Debug)]
pub struct RecordedRun {
    /// A test, such as 2a::initial_election, a trace file or a scenario.
    pub run: String,
    /// The seed. Default: the seed of the test's last failing run.
    pub seed: Option<u64>,
    /// The numbers of the faults or model steps to keep.
    pub keep: Option<Vec<usize>>,
}

/// The numbers in one use of `--keep`.
pub(super) type Kept = Vec<usize>;

// The options of both types.
#[derive(Args)]
struct RunOptions {
    /// The seed. Default: the seed of the test's last failing run.
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_seed)]
    seed: Option<u64>,
    /// Keep only these faults or model steps, numbered as in the report: 3,8-12.
    #[arg(long, value_name = "N,...", value_parser = parse_ranges, requires = "seed")]
    keep: Option<Vec<Kept>>,
}

/// Implements [`Args`] for one of those types. Deriving it cannot expand a range into several elements of `keep`.
macro_rules! run_args {
    ($arguments:ident, $name:ident, $value_name:literal, $help:literal) => {
        impl Args for $arguments {
            fn augment_args(command: Command) -> Command {
                let name = Arg::new(stringify!($name)).required(true).value_name($value_name).help($help);
                RunOptions::augment_args(command.arg(name))
            }

            fn augment_args_for_update(command: Command) -> Command {
                Self::augment_args(command)
            }
        }

        impl FromArgMatches for $arguments {
            fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
                let RunOptions { seed, keep } = RunOptions::from_arg_matches(matches)?;
                let $name = matches.get_one(stringify!($name)).cloned().unwrap_or_default();
                Ok($arguments { $name, seed, keep: keep.map(|lists| lists.concat()) })
            }

            fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
                *self = Self::from_arg_matches(matches)?;
                Ok(())
            }
        }
    };
}

run_args!(RunArguments, id, "ID", "The test, such as 2a::initial_election");
run_args!(RecordedRun, run, "ID or FILE", "A test, such as 2a::initial_election, a trace file or a scenario");

/// A time range within a run.
#[derive(Args, Debug)]
pub(crate) struct Part {
    /// Start at this virtual time, such as 380ms or 0.38.
    #[arg(long, value_name = "T", value_parser = parse_time)]
    pub(crate) from: Option<Duration>,
    /// End at this virtual time.
    #[arg(long, value_name = "T", value_parser = parse_time)]
    pub(crate) to: Option<Duration>,
}

/// Returns the trace of a run, both compressed and parsed. It comes from a file, from the saved failing runs, or from
/// running the test or the scenario. `runner` is as in [`or_students`].
pub(super) fn recorded(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &RecordedRun,
    build: impl FnOnce(&Kit, &Test) -> Result<Binaries, Error>,
    runner: Option<Runner>,
) -> Result<(PackedTrace, TraceFile), Error> {
    let RecordedRun { run: name, seed, keep } = arguments;
    let file = Path::new(name);
    match RunKind::of(name)? {
        RunKind::Test => {}
        RunKind::Trace => return PackedTrace::read(file),
        RunKind::Scenario if seed.is_some() => {
            return Err(Error::Usage(format!("--seed is for tests; set the `seed` line in {name} instead")));
        }
        RunKind::Scenario => {
            let trace = or_students(kit, runner, Subject::of_file(file))?.trace(file)?;
            return Ok((PackedTrace::of(&trace.write()), trace));
        }
    }
    if seed.is_none()
        && let Some(kept) = traces::kept(kit, find_test(catalog, name)?)?
    {
        return Ok(kept);
    }
    let run =
        run_once(catalog, kit, &RunArguments { id: name.clone(), seed: *seed, keep: keep.clone() }, build)?;
    let report = run.failure().map(|failure| failure.report.clone()).unwrap_or_default();
    let opened = run.opened_trace()?;
    run.trace().cloned().zip(opened).ok_or_else(|| Error::no_trace(&report))
}

/// Returns `runner`, or builds one with the student's code.
pub(super) fn or_students(kit: &Kit, runner: Option<Runner>, subject: Subject) -> Result<Runner, Error> {
    match runner {
        Some(runner) => Ok(runner),
        None => {
            Runner::install(kit, &scenario::build(kit, Code::STUDENT, subject, None)?, Code::STUDENT.suffix)
        }
    }
}

pub(super) fn run_once(
    catalog: &Catalog,
    kit: &Kit,
    arguments: &RunArguments,
    build: impl FnOnce(&Kit, &Test) -> Result<Binaries, Error>,
) -> Result<process::TestRun, Error> {
    let test = find_test(catalog, &arguments.id)?;
    let (seed, keep) = match arguments.seed {
        Some(seed) => (seed, arguments.keep.clone()),
        None => last_failure(kit, test)?,
    };
    let binaries = build(kit, test)?;
    let order = process::order(SeedRange { first: seed, last: seed }, &binaries.replay_suffix);
    let order = RunRequest { trace: true, keep, ..order };
    let _progress = Progress::new(format!("running {} on seed {seed}", test.id));
    process::run(test, &binaries, &order, &mut || {})
}

/// The seed of a test's last failing run, and the storm faults selected by its `--keep` option.
pub(super) fn last_failure(kit: &Kit, test: &Test) -> Result<(u64, Option<Vec<usize>>), Error> {
    let last = saved_grades::read(kit)?.tests.remove(&test.id);
    let failed = last.filter(|last| last.class.is_some());
    let Some(seed) = failed.as_ref().and_then(|last| last.seed) else {
        let id = &test.id;
        let why = if failed.is_some() { "failed without a trace" } else { "did not fail" };
        return Err(Error::Usage(format!("{id} {why} when it last ran; specify a seed: {id} --seed 1")));
    };
    let kept = traces::kept(kit, test)?.filter(|(_, trace)| trace.run.seed == seed);
    Ok((seed, kept.and_then(|(_, trace)| kept_faults(&trace.run.options))))
}

/// The fault numbers that follow `--keep` in a run's options.
fn kept_faults(options: &str) -> Option<Vec<usize>> {
    let numbers = options.split_whitespace().skip_while(|word| *word != "--keep").nth(1)?;
    parse_ranges(numbers).ok()
}

pub(super) fn find_test<'a>(catalog: &'a Catalog, id: &str) -> Result<&'a Test, Error> {
    catalog.test(id).ok_or_else(|| match catalog.stage(id) {
        Some(stage) => {
            let ids: Vec<&str> = catalog.tests_of(&stage.id).map(|test| test.id.as_str()).collect();
            Error::Usage(format!("'{}' is a stage; specify one of its tests: {}", stage.id, ids.join(", ")))
        }
        None => catalog.unknown(id).into(),
    })
}
