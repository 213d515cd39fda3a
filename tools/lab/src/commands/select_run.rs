//! Selects the run for `replay`, `trace`, `view` and `draw`, and loads or reproduces its trace.

use std::path::Path;
use std::time::Duration;

use clap::Args;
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
#[derive(Args, Debug)]
pub struct RunArguments {
    /// The test, such as 2a::initial_election.
    #[arg(value_name = "ID")]
    pub id: String,
    /// The seed. Default: the seed of the test's last failing run.
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_seed)]
    pub seed: Option<u64>,
    /// Keep only these faults or model steps, numbered as in the report: 3,8,12.
    #[arg(long, value_name = "N,...", value_delimiter = ',', num_args = 1, requires = "seed")]
    pub keep: Option<Vec<usize>>,
}

/// A run that is either loaded from a trace file or reproduced.
#[derive(Args, Debug)]
pub struct RecordedRun {
    /// A test, such as 2a::initial_election, a trace file or a scenario.
    #[arg(value_name = "ID or FILE")]
    pub run: String,
    /// The seed. Default: the seed of the test's last failing run.
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_seed)]
    pub seed: Option<u64>,
    /// Keep only these faults or model steps, numbered as in the report: 3,8,12.
    #[arg(long, value_name = "N,...", value_delimiter = ',', num_args = 1, requires = "seed")]
    pub keep: Option<Vec<usize>>,
}

/// A time range within a run.
#[derive(Args, Debug)]
pub struct Part {
    /// Start at this virtual time, such as 380ms or 0.38.
    #[arg(long, value_name = "T", value_parser = parse_time)]
    pub from: Option<Duration>,
    /// End at this virtual time.
    #[arg(long, value_name = "T", value_parser = parse_time)]
    pub to: Option<Duration>,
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
        None => Runner::install(
            kit,
            &scenario::build_for(kit, Code::STUDENT, subject, None)?,
            Code::STUDENT.suffix,
        ),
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
    Some(numbers.split(',').filter_map(|number| number.parse().ok()).collect())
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
