//! Selects the run for `replay`, `trace`, `view` and `draw`, and loads or reproduces its trace.

use std::path::Path;
use std::time::Duration;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use labgrading::parse_ranges;
use labgrading::{Catalog, RunRequest, SeedRange, Test};
use labtrace::TraceFile;
use labtrace::report::SectionKind;

use super::own_tests;
use super::parse::{parse_seed, parse_time};
use super::run_kind::RunKind;
use crate::build::scenario::Subject;
use crate::build::{Binaries, scenario};
use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::run::next_step::Work;
use crate::run::process::{self, TestRun};
use crate::run::runner;
use crate::run::scenario::Runner;
use crate::run::status::Status;
use crate::run::traces::{self, PackedTrace};
use crate::terminal::progress::Progress;

/// The run to repeat.
#[derive(Args, Debug)]
pub struct RunArguments {
    /// The test, such as 2a::initial_election. Default: the failure you should work on next.
    #[arg(value_name = "ID")]
    pub(crate) id: Option<String>,
    #[command(flatten)]
    pub(super) options: RunOptions,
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
#[derive(Args, Debug)]
pub(super) struct RunOptions {
    /// The seed. Default: the seed of the test's last failing run.
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_seed)]
    pub(super) seed: Option<u64>,
    /// Keep only these faults or model steps, numbered as in the report: 3,8-12.
    #[arg(long, value_name = "N,...", value_parser = parse_ranges, requires = "seed")]
    pub(super) keep: Option<Vec<Kept>>,
}

// Deriving this cannot expand a range into several elements of `keep`.
impl Args for RecordedRun {
    fn augment_args(command: Command) -> Command {
        let help = "A test, such as 2a::initial_election, a trace file or a scenario";
        RunOptions::augment_args(
            command.arg(Arg::new("run").required(true).value_name("ID or FILE").help(help)),
        )
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for RecordedRun {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let RunOptions { seed, keep } = RunOptions::from_arg_matches(matches)?;
        let run = matches.get_one("run").cloned().unwrap_or_default();
        Ok(RecordedRun { run, seed, keep: keep.map(|lists| lists.concat()) })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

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
    let test = &find_test(catalog, name)?;
    if seed.is_none()
        && let Some(kept) = traces::kept(kit, test)?
    {
        return Ok(kept);
    }
    let (seed, keep) = match seed {
        Some(seed) => (*seed, keep.clone()),
        None => last_failure(catalog, kit, test)?,
    };
    trace_of(&run_once(test, &build(kit, test)?, seed, keep)?)
}

pub(super) fn trace_of(run: &TestRun) -> Result<(PackedTrace, TraceFile), Error> {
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

fn run_once(test: &Test, binaries: &Binaries, seed: u64, keep: Option<Vec<usize>>) -> Result<TestRun, Error> {
    if test.is_own {
        // For a name that matches no test, the program would succeed.
        crate::run::own_tests::select(binaries, test)?;
    }
    let order =
        RunRequest { trace: true, keep, ..process::order(SeedRange::only(seed), &binaries.replay_suffix) };
    let _progress = Progress::new(format!("running {} on seed {seed}", test.id));
    process::run(test, binaries, &order, &mut || {})
}

/// Runs a seed with the faults in `keep`. If that passes, it runs the whole seed, and returns that run if it fails.
pub(super) fn run_for_verdict(
    test: &Test,
    binaries: &Binaries,
    seed: u64,
    keep: Option<Vec<usize>>,
) -> Result<TestRun, Error> {
    let is_shrunk = keep.is_some();
    let run = run_once(test, binaries, seed, keep)?;
    if !is_shrunk || run.failure().is_some() {
        return Ok(run);
    }
    let Some(mut whole) = runner::failure_of(test, binaries, SeedRange::only(seed))? else { return Ok(run) };
    if let Some(report) = &mut whole.run.report {
        report
            .insert(SectionKind::Note, format!("the shrunk run passes, but the whole of seed {seed} fails"));
    }
    Ok(whole.run)
}

/// The seed of a test's last failing run, and the storm faults selected by its `--keep` option.
pub(super) fn last_failure(
    catalog: &Catalog,
    kit: &Kit,
    test: &Test,
) -> Result<(u64, Option<Vec<usize>>), Error> {
    if test.is_own {
        let no_failure =
            || Error::Usage(format!("{0} has no failed run; specify a seed: {0} --seed 1", test.id));
        let (_, trace) = traces::kept(kit, test)?.ok_or_else(no_failure)?;
        return Ok((trace.run.seed, kept_faults(&trace.run.options)));
    }
    let work = Work::read(catalog, kit, &[Code::STUDENT])?;
    let status = work.saved.status(test, |grade| work.version.produced(test.lab(), grade));
    let failure = status.as_ref().and_then(Status::failure);
    let Some(seed) = failure.and_then(|failure| failure.seed) else {
        let id = &test.id;
        let why = if failure.is_some() { "failed without a trace" } else { "did not fail" };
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

/// The test with this ID: one of the catalogue, or one of the student's own.
pub(super) fn find_test(catalog: &Catalog, id: &str) -> Result<Test, Error> {
    if let Some(test) = catalog.test(id) {
        return Ok(test.clone());
    }
    if let Some(stage) = catalog.stage(id) {
        let ids: Vec<&str> = catalog.tests_of(&stage.id).map(|test| test.id.as_str()).collect();
        return Err(Error::Usage(format!(
            "'{}' is a stage; specify one of its tests: {}",
            stage.id,
            ids.join(", ")
        )));
    }
    match own_tests::find(&Kit::find()?, id) {
        Some(test) if id.contains("::") => Ok(test),
        Some(_) => Err(Error::Usage(format!("specify one of the tests that `cargo lab test {id}` lists"))),
        None => Err(catalog.unknown(id).into()),
    }
}
