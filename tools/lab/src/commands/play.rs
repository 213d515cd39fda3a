//! `cargo lab play`: opens a scenario, a test or a trace file in a browser. `labplay` serves the page and `labscenario`
//! runs scenarios; both are built on first use.

use std::path::{Path, PathBuf};
use std::process::Command;

use clap::builder::PossibleValuesParser;
use clap::{Args, value_parser};
use labgrading::Test;
use labgrading::parse_ranges;
use labgrading::scenario::{Settings, StageRules};

use super::parse::parse_seed;
use super::run_kind::RunKind;
use super::select_run::{Kept, RecordedRun, find_test, last_failure, or_students, run_for_verdict, trace_of};
use crate::build::scenario::Subject;
use crate::build::{self, Binaries, on_demand};
use crate::error::Error;
use crate::kit::{Code, Kit, busy};
use crate::run::scenario::Runner;
use crate::run::traces::{PackedTrace, file_name};
use crate::{os, students};

/// The text of `cargo lab play --help`.
pub(super) const HELP: &str = "\
Debug your cluster in a browser. Go back in time, inspect a server's variables, and click a value to see the line \
that wrote it. While the page is open, the run is repeated whenever you save your code.

  cargo lab play                  a new scenario, with faults of your choice
  cargo lab play --stage 3e       the same with the actions of a stage
  cargo lab play 2a::re_election  the last failure of a test
  cargo lab play FILE             a scenario or a trace file

Save a scenario on the page to use it as a test:

  cargo lab play my.scenario --check";

/// The run to open, or the scenario to check.
#[derive(Args, Debug)]
pub struct PlayArguments {
    /// A test, a trace file or a scenario. Default: a new scenario.
    #[arg(value_name = "ID or FILE")]
    run: Option<String>,
    /// Run a scenario as a test, without a browser.
    #[arg(long, requires = "run", conflicts_with_all = ["servers", "seed", "port"])]
    check: bool,
    /// With --check, also fail if an action is skipped.
    #[arg(long, requires = "check")]
    strict: bool,
    /// Like --check, but give no verdict if a fault is skipped.
    #[arg(long, requires = "run", conflicts_with_all = ["servers", "seed", "port", "check"])]
    retest: bool,
    /// The number of servers in a new scenario, up to 7. Default: 5, or the stage's own.
    #[arg(long, value_name = "N", conflicts_with = "run", value_parser = value_parser!(u8).range(1..=7))]
    servers: Option<u8>,
    /// The number of clients in a new scenario, up to 3. With clients, the servers run lab 3.
    #[arg(long, value_name = "N", conflicts_with = "run", value_parser = value_parser!(u8).range(0..=3))]
    clients: Option<u8>,
    /// Give a new scenario the nodes, the actions and the faults of this stage.
    #[arg(long, conflicts_with = "run", ignore_case = true)]
    #[arg(value_parser = PossibleValuesParser::new(StageRules::ids()))]
    stage: Option<String>,
    /// The seed. Default: that of the test's last failing run, or 1 for a new scenario.
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_seed)]
    seed: Option<u64>,
    /// Keep only these faults or model steps, numbered as in the report: 3,8-12.
    #[arg(long, value_name = "N,...", value_parser = parse_ranges, requires_all = ["seed", "run"])]
    keep: Option<Vec<Kept>>,
    /// Listen on this port of 127.0.0.1. Default: any free port.
    #[arg(long, value_name = "N")]
    port: Option<u16>,
    /// Print the page's address without opening it.
    #[arg(long)]
    no_open: bool,
}

impl PlayArguments {
    /// The code to build for a scenario, if the page cannot rebuild it. On the page, any scenario can gain clients.
    pub fn subject(&self) -> Subject {
        let needed = match &self.run {
            Some(file) => Subject::of_file(Path::new(file)),
            None => Subject::of(&self.new_scenario()),
        };
        let with_clients = Subject::of_stage(StageRules::implied(true));
        if with_clients.labs().is_empty() { needed } else { needed.max(with_clients) }
    }

    /// The text of a new scenario.
    fn new_scenario(&self) -> String {
        let mut text = format!("raftlab scenario 1\nseed {}\n", self.seed.unwrap_or(1));
        if let Some(stage) = &self.stage {
            text += &format!("stage {stage}\n");
        }
        if let Some(servers) = self.servers.or(self.stage.is_none().then_some(5)) {
            text += &format!("servers {servers}\n");
        }
        if let Some(clients) = self.clients {
            text += &format!("clients {clients}\n");
        }
        text + "duration 10s\n"
    }

    /// The kind of the run.
    ///
    /// # Errors
    ///
    /// If there is no such run, or if an option does not apply to it.
    pub fn kind(&self) -> Result<RunKind, Error> {
        let Some(name) = &self.run else {
            Settings::read(&self.new_scenario()).map_err(|error| Error::Usage(error.message))?;
            return Ok(RunKind::Scenario);
        };
        let kind = RunKind::of(name)?;
        if kind == RunKind::Test {
            find_test(students::catalog()?, name)?;
        }
        Err(Error::Usage(match kind {
            RunKind::Test if self.check || self.retest => {
                format!("--check is for scenarios; use: cargo lab test {name}")
            }
            RunKind::Trace if self.check || self.retest => {
                "--check is for scenarios; `cargo lab trace` prints a trace file".into()
            }
            RunKind::Trace | RunKind::Scenario if self.seed.is_some() => {
                format!("{name} has its own seed; omit --seed")
            }
            _ => return Ok(kind),
        }))
    }
}

/// Builds a test with other code than the student's.
type Build<'a> = &'a dyn Fn(&Kit, &Test) -> Result<Binaries, Error>;

/// Opens or checks a run, by default of the student's code.
///
/// A scenario uses `runner` instead, if given. With `build`, a test is run only once, on its result. `sources` is then the
/// root of the kit that has the code, followed by the folders in it that the page may show besides the labs.
///
/// # Errors
///
/// If there is no such run, or if a binary cannot be built or started. A failed check is not an error.
pub fn play(
    kit: &Kit,
    arguments: &PlayArguments,
    build: Option<Build<'_>>,
    runner: Option<Runner>,
    sources: &[PathBuf],
) -> Result<u8, Error> {
    let busy = busy::announce(kit);
    let run = match (arguments.kind()?, &arguments.run) {
        (_, Some(file)) if arguments.check || arguments.retest => {
            return or_students(kit, runner, Subject::of_file(Path::new(file)))?.check(
                kit,
                Path::new(file),
                arguments.strict.then_some("--strict").or(arguments.retest.then_some("--retest")),
            );
        }
        (RunKind::Test, Some(id)) => test_arguments(kit, id, arguments, build)?,
        (RunKind::Trace, Some(file)) => vec![format!("--trace={file}")],
        (_, Some(file)) => vec![format!("--scenario={file}")],
        (_, None) => vec![format!("--new={}", arguments.new_scenario())],
    };
    let mut server = Command::new(on_demand::build(kit, "labplay", "the web server")?);
    server.args(run);
    server.args(arguments.port.map(|port| format!("--port={port}")));
    server.args(arguments.no_open.then_some("--no-open"));
    if let Some(Runner { program, options, .. }) = &runner {
        server.arg("--runner").arg(program).args(["--options", options]);
    }
    drop(busy);
    os::exec(server.args(sources))
}

/// The server's arguments for a test.
fn test_arguments(
    kit: &Kit,
    id: &str,
    arguments: &PlayArguments,
    build: Option<Build<'_>>,
) -> Result<Vec<String>, Error> {
    let catalog = students::catalog()?;
    let test = &find_test(catalog, id)?;
    let (seed, keep) = match arguments.seed {
        Some(seed) => (seed, arguments.keep.as_ref().map(|lists| lists.concat())),
        None => last_failure(catalog, kit, test)?,
    };
    let Some(build) = build else {
        let keep = keep.map(|numbers| {
            ["--keep".into()].into_iter().chain(numbers.into_iter().map(|number| number.to_string()))
        });
        return Ok(keep
            .into_iter()
            .flatten()
            .chain([format!("--test={}", test.id), format!("--seed={seed}")])
            .collect());
    };
    let (packed, trace) = trace_of(&run_for_verdict(test, &build(kit, test)?, seed, keep)?)?;
    let file = kit.target().join("lab/pages").join(format!("{}-{}.trace", file_name(id), trace.run.hash));
    packed.write(&file)?;
    Ok(vec![format!("--trace={}", file.display()), format!("--options={}", trace.run.options)])
}

/// Builds and runs a test on the student's code, for `labplay`. Compiler errors go to `log`.
///
/// # Errors
///
/// If the code does not compile, or if the run ends without a trace.
pub fn record_test(kit: &Kit, run: &RecordedRun, log: &mut String) -> Result<PackedTrace, Error> {
    let catalog = students::catalog()?;
    let test = &find_test(catalog, &run.run)?;
    let binaries = build::stages(catalog, kit, &[test], Code::STUDENT, Some(log))?;
    Ok(trace_of(&run_for_verdict(test, &binaries, run.seed.unwrap_or(1), run.keep.clone())?)?.0)
}
