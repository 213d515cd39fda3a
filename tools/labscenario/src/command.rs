//! The command line behind `cargo lab play` and `cargo lab search`. An endless loop or a stack overflow ends the process.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{self, Command, ExitCode};
use std::time::Duration;

use clap::{Parser, Subcommand};
use labgrading::Class;
use labgrading::early_exit::{self, Shortage};
use labgrading::scenario::{BYTES_MAX, Finding};
use labgrading::text::decode_lossily;
use laboutput::Kind;
use laboutput::quoted;
use labrpc::Recording;
use labtrace::report::{Report, source_lines};
use labtrace::{TraceFile, Verdict, micros, seconds};
use serde::Serialize;
use serde_json::{Value, json};

use crate::outcome::{ClockReading, Outcome, Skip};
use crate::runner::{Execution, Runner};
use crate::scenario::{Action, Scenario, Step, Which};
use crate::search::{Conclusion, Ending, Search, SearchError, serve_search};
use crate::support::Support;
use crate::systems::is_built;

// Without this, cargo would warn that the dependency is unused. The manifest explains it.
#[cfg(unix)]
use rustix as _;
#[cfg(windows)]
use windows_sys as _;

/// The exit code if the scenario could not be run.
const NOT_RUN: u8 = 2;

/// The exit code if a search ran out of time or could not continue, or if a retest is inconclusive.
const UNDECIDED: u8 = 4;

/// The error if a scenario needs a lab that was not built.
const NOT_BUILT: &str = "to use lab 3 or 4, save the scenario as a file and pass that to `cargo lab play`";

/// Runs a scenario on your code. Use it through `cargo lab play`.
#[derive(Parser)]
struct Arguments {
    #[command(subcommand)]
    mode: Mode,
    /// Appended to the replay command in a report
    #[arg(long, global = true, default_value = "", allow_hyphen_values = true)]
    options: String,
    /// Print a marker line after a verdict, for `cargo lab`
    #[arg(long, global = true, hide = true)]
    mark_verdict: bool,
}

#[derive(Subcommand)]
enum Mode {
    /// Run the scenario on standard input, and print the result as one line of JSON
    Run {
        /// The scenario's name in a report
        #[arg(long, default_value = "scenario", allow_hyphen_values = true)]
        name: String,
    },
    /// Run a scenario file as a test
    Check {
        file: String,
        /// Fail if an action is skipped
        #[arg(long)]
        strict: bool,
        /// Give no verdict if a fault is skipped
        #[arg(long)]
        retest: bool,
        /// The kit from which the report quotes code
        #[arg(long)]
        sources: Option<PathBuf>,
    },
    /// Search for a scenario that fails. Prints lines that begin with `progress: `, then the report, and
    /// then lines that begin with `command: `, which must not be wrapped
    Search {
        #[command(flatten)]
        search: Search,
        /// The file for the counterexample
        #[arg(long)]
        out: Option<String>,
    },
    /// Search for a run that the quiz can ask about, and print the result as one line of JSON
    Quiz(Search),
    /// Run the scenarios of a search
    Worker,
    /// Print what the code supports, as JSON
    Probe,
}

/// Runs the command that the arguments name, on the code that `harness::link` has supplied.
pub fn main() -> ExitCode {
    let Arguments { mode, options, mark_verdict } = Arguments::parse();
    harness_core::runner::become_worker();
    let result = match mode {
        Mode::Run { name } => run(&name, mark_verdict),
        Mode::Check { file, strict, retest, sources } => {
            check(file, strict, retest, sources, options, mark_verdict)
        }
        Mode::Search { search: parameters, out } => search(&parameters, out, &options),
        Mode::Quiz(search) => search_for_quiz(&search, mark_verdict),
        Mode::Worker => {
            serve_search();
            Ok(ExitCode::SUCCESS)
        }
        Mode::Probe => {
            print_json(Support::detect(print_json));
            Ok(ExitCode::SUCCESS)
        }
    };
    result.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::from(NOT_RUN)
    })
}

fn run(name: &str, mark_verdict: bool) -> Result<ExitCode, String> {
    let text = read(io::stdin()).map_err(|error| format!("cannot read the scenario: {error}"))?;
    match text.parse::<Scenario>() {
        Err(error) => print_json(json!({ "error": error })),
        Ok(scenario) if !is_built(&scenario.settings) => {
            print_json(json!({ "error": { "line": 1, "message": NOT_BUILT } }));
        }
        Ok(scenario) => {
            let support = probe(name, mark_verdict)?;
            let runner = Runner::new(name, &scenario, support, Recording::Details);
            execute(runner, move |execution| print_json(Output::new(&scenario, support, execution)));
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn check(
    file: String,
    strict: bool,
    retest: bool,
    sources: Option<PathBuf>,
    options: String,
    mark_verdict: bool,
) -> Result<ExitCode, String> {
    let text = File::open(&file).and_then(read).map_err(|error| format!("cannot read {file}: {error}"))?;
    let scenario: Scenario = text.parse().map_err(|error| format!("{file}, {error}"))?;
    if !is_built(&scenario.settings) {
        return Err(NOT_BUILT.into());
    }
    let runner = Runner::new(&file, &scenario, probe(&file, mark_verdict)?, Recording::Details);
    let is_fault = |step: &Step| {
        matches!(
            step.action,
            Action::Stall(..)
                | Action::Drop(_)
                | Action::Hold(_)
                | Action::Duplicate(_)
                | Action::Deliver(_)
                | Action::DropOne(..)
                | Action::DeliverOne(..)
                | Action::Pause(_)
                | Action::Intercept(_)
                | Action::Crash(_)
                | Action::Restart(_)
                | Action::Isolate(_)
        )
    };
    let required = Vec::from_iter(scenario.steps.iter().map(|step| retest && is_fault(step)));
    let misses_fault = move |outcomes: &[Outcome]| {
        outcomes.iter().zip(&required).any(|(outcome, &is_required)| is_required && outcome.skip.is_some())
    };
    let is_inconclusive = misses_fault.clone();
    let execution = execute(runner, move |Execution { hash, failure, outcomes, trace, start, .. }| {
        for (step, outcome) in scenario.steps.iter().zip(outcomes) {
            // After a failure, a step that was still waiting needs no warning.
            if let Err(reason) = &outcome.fired
                && failure
                    .as_ref()
                    .is_none_or(|failure| step.trigger.is_none() && micros(*start + step.at) < failure.at_us)
            {
                eprintln!("warning: skipped `{}` on line {}: {reason}", step.action.verb(), step.line);
            }
        }
        let replay = format!("  replay    cargo lab play {}{options}", quoted(Path::new(&file)));
        let finish = scenario.steps.iter().zip(outcomes).filter(|(step, _)| step.action.is_finish());
        let end = finish
            .filter_map(|(_, outcome)| outcome.fired.clone().ok())
            .min()
            .unwrap_or(*start + scenario.settings.duration);
        let run = format!("{file}  seed {}  t={}s  hash {hash:016x}", scenario.settings.seed, seconds(end));
        let count = format!("{} of {} actions skipped", skipped(outcomes), outcomes.len());
        let verdict = match failure {
            Some(failure) => {
                let quoting = || Some(with_code(trace.as_ref()?.report.clone()?, sources.as_ref()?));
                format!(
                    "{}  hash      {hash:016x}\n{replay}",
                    quoting().unwrap_or_else(|| failure.report.clone())
                )
            }
            None if skipped(outcomes) == 0 => format!("PASS {run}"),
            None if is_inconclusive(outcomes) => format!(
                "INCONCLUSIVE {run}\n  No rule was violated, but a fault was skipped, so the bug may still be there.\n  \
                 Run `cargo lab search` again."
            ),
            None if strict => format!(
                "FAIL {run}  ({count})\n  No rule was violated, but --strict requires every action to run.\n{replay}"
            ),
            None => format!("PASS {run}  ({count})"),
        };
        print_verdict(&verdict, mark_verdict);
    });
    let has_failed = execution.failure.is_some() || (strict && skipped(&execution.outcomes) > 0);
    Ok(match has_failed {
        true => ExitCode::FAILURE,
        false if misses_fault(&execution.outcomes) => ExitCode::from(UNDECIDED),
        false => ExitCode::SUCCESS,
    })
}

fn skipped(outcomes: &[Outcome]) -> usize {
    outcomes.iter().filter(|outcome| outcome.skip.is_some()).count()
}

fn search(search: &Search, out: Option<String>, options: &str) -> Result<ExitCode, String> {
    let Conclusion { report, ending, .. } =
        match search.run(probe("search", false)?, &|text| print(&format!("progress: {text}"))) {
            Ok(conclusion) => conclusion,
            Err(SearchError::Shortage(shortage)) => return Ok(ExitCode::from(shortage as u8)),
            Err(SearchError::Other(error)) => {
                eprintln!("error: {error}");
                return Ok(ExitCode::from(UNDECIDED));
            }
        };
    print(&report);
    if let Ending::Found(scenario) = &ending {
        let file = out.unwrap_or_else(|| laboutput::scenario_name("search", scenario));
        laboutput::write(file.as_ref(), Kind::Scenario, scenario.as_bytes())
            .map_err(|error| format!("{error}; choose another file with --out"))?;
        let play = format!("cargo lab play {}{options}", quoted(Path::new(&file)));
        print(&format!("command:   replay    {play}\ncommand:   retest    {play} --retest"));
    }
    Ok(match ending {
        Ending::Exhausted => ExitCode::SUCCESS,
        Ending::OutOfTime => ExitCode::from(UNDECIDED),
        _ => ExitCode::FAILURE,
    })
}

fn search_for_quiz(search: &Search, mark_verdict: bool) -> Result<ExitCode, String> {
    match search.for_quiz(probe("search", mark_verdict)?) {
        Ok(finding) => print_json(json!({ "finding": finding })),
        Err(SearchError::Shortage(shortage)) => return Ok(ExitCode::from(shortage as u8)),
        // A change can make the code unrepeatable.
        Err(SearchError::Other(_)) => print_json(json!({ "finding": Finding::Unsuitable })),
    }
    Ok(ExitCode::SUCCESS)
}

/// Renders a report with the lines of its excerpts, from those files in `root` that are unchanged since the build.
fn with_code(mut report: Report, root: &Path) -> String {
    for file in report.files() {
        let text = std::fs::read_to_string(root.join(&file.path)).unwrap_or_default();
        if file.hash == Some(labgrading::text_hash(text.as_bytes())) {
            file.source = source_lines(&text);
        }
    }
    report.to_string()
}

/// Runs a scenario and reports its result, even if the run ends the process.
fn execute(runner: Runner, report: impl Fn(&Execution) + Clone + Send + Sync + 'static) -> Execution {
    labrpc::on_fatal({
        let (runner, report) = (runner.clone(), report.clone());
        move |fatal| report(&runner.after_fatal(fatal))
    });
    let execution = runner.run();
    report(&execution);
    execution
}

/// Probes the code in a child process, so that the scenario still runs if the probe hits an endless loop.
/// If the child dies, reports that as the failure of the run `name`, and exits.
fn probe(name: &str, mark_verdict: bool) -> Result<Support, String> {
    let run = |_| {
        let mut command = Command::new(std::env::current_exe()?);
        command.env(labrpc::PARENT_VARIABLE, std::process::id().to_string()).arg("probe").output()
    };
    let support = |output: &process::Output| -> Option<Support> {
        serde_json::from_str(String::from_utf8_lossy(&output.stdout).lines().last()?).ok()
    };
    let output = early_exit::run_or_repeat_alone(run, |output| {
        output.as_ref().is_ok_and(|output| support(output).is_some())
    });
    let shortage = match &output {
        Ok(output) => Shortage::of_status(output.status),
        Err(error) => Shortage::of_spawn(error),
    };
    if let Some(shortage) = shortage {
        process::exit(shortage as i32);
    }
    let output = output.map_err(|error| format!("cannot start a trial run: {error}"))?;
    support(&output).ok_or_else(|| {
        let failure = early_exit::report(name, None, output.status, &String::from_utf8_lossy(&output.stderr));
        print_verdict(failure.report.trim_end(), mark_verdict);
        process::exit(1)
    })
}

/// Reads no more than the parser needs to reject an oversized scenario, even in UTF-16.
fn read(input: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    input.take(2 * (BYTES_MAX as u64 + 2)).read_to_end(&mut bytes)?;
    // `cargo lab` has already refused a file that is not text.
    Ok(decode_lossily(&bytes))
}

fn print(text: &str) {
    if let Err(error) = writeln!(io::stdout(), "{text}")
        && error.kind() != io::ErrorKind::BrokenPipe
    {
        eprintln!("cannot write the output: {error}");
    }
}

fn print_verdict(text: &str, is_marked: bool) {
    print(text);
    if is_marked {
        print(early_exit::VERDICT_MARKER);
    }
}

/// Starts a new line first, because the student's code may have printed an incomplete one.
fn print_json(value: impl Serialize) {
    print(&format!("\n{}", serde_json::to_string(&value).expect("it is plain data")));
}

/// The output of `run`.
#[derive(Serialize)]
struct Output<'a> {
    header: Value,
    hash: String,
    failure: Option<&'a Verdict>,
    /// True if the failure is a `todo!`.
    not_started: bool,
    /// True if the scenario has `finish with cuts`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_lasting_cuts: bool,
    supports: Support,
    actions: Vec<Value>,
    clocks: Vec<ClockReading>,
    trace: Option<&'a TraceFile>,
}

impl<'a> Output<'a> {
    fn new(scenario: &Scenario, supports: Support, execution: &'a Execution) -> Output<'a> {
        let actions = scenario
            .steps
            .iter()
            .zip(&execution.outcomes)
            .map(|(step, outcome)| action_json(step, outcome, execution.start));
        let mut clocks =
            Vec::from_iter(execution.outcomes.iter().flat_map(|outcome| &outcome.clocks).copied());
        clocks.sort_by_key(|reading| reading.at_us);
        let failure = execution.failure.as_ref();
        let settings = &scenario.settings;
        Output {
            header: json!({
                "seed": settings.seed,
                "servers": settings.servers,
                "clients": settings.clients,
                "duration_us": micros(settings.duration),
                "latency_us": micros(settings.latency),
                "snapshots": settings.snapshots,
                "limit": settings.limit,
                "stage": settings.stage.map(ToString::to_string),
                "system": settings.rules().system,
                "features": settings.rules().features(),
                "start_us": micros(execution.start),
            }),
            hash: format!("{:016x}", execution.hash),
            failure,
            not_started: failure.is_some_and(|failure| failure.class == Class::NotStarted.to_string()),
            has_lasting_cuts: scenario.steps.iter().any(|step| step.action == Action::FinishWithCuts),
            supports,
            actions: actions.collect(),
            clocks,
            trace: execution.trace.as_ref(),
        }
    }
}

fn action_json(step: &Step, outcome: &Outcome, start: Duration) -> Value {
    let command = match &step.action {
        Action::Submit(_, command) => Some(command),
        Action::Invoke(.., operation) => operation.value(),
        _ => None,
    };
    json!({
        "line": step.line,
        "text": step.to_string(),
        "what": format!("{step:#}"),
        "verb": step.action.verb(),
        "command": command,
        "key": if let Action::Invoke(_, key, _) = &step.action { Some(key) } else { None },
        "message": outcome.message,
        "is_on_copy": matches!(step.action, Action::DropOne(Which::Copy, _) | Action::DeliverOne(Which::Copy, _)),
        "due_us": micros(start + step.at),
        "at_us": outcome.fired.as_ref().ok().copied().map(micros),
        "skipped": outcome.fired.as_ref().err(),
        "skip": json!(outcome.skip)["reason"],
        "pending": outcome.skip == Some(Skip::RunEnded),
        "servers": outcome.servers,
        "nodes": outcome.nodes,
        "source": outcome.source,
        "leader": outcome.leader,
        "accepted": outcome.accepted.map(|id| json!({ "index": id.index, "term": id.term, "command": command })),
    })
}
