//! `cargo lab search`: looks for a scenario with few faults that breaks the student's code. `labscenario` does the
//! search; this command shows its progress and its report.

use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};

use clap::builder::PossibleValuesParser;
use clap::{Args, value_parser};
use labgrading::early_exit::Shortage;
use labgrading::scenario::{StageRules, System};

use super::select_run::or_students;
use crate::build::scenario::Subject;
use crate::error::Error;
use crate::exit::{FAILED, PASSED, UNDECIDED, WRONG_USAGE};
use crate::kit::{Kit, busy};
use crate::os::output::Output;
use crate::run::scenario::{POLL_INTERVAL, Runner};
use crate::terminal::progress::Progress;
use crate::terminal::{self, interrupt};
use crate::threads;

/// The text of `cargo lab search --help`.
pub(super) const HELP: &str = "\
Search for a short run that breaks your code. In 2A to 2D, 3A and 3B, the search runs a small cluster \
with up to two faults. A fault is a lost, late or duplicated message, an isolated server, a thread that stalls after \
releasing a lock, or from 2C on, a crash. Each run then ends all faults, and checks that the cluster makes progress.

In 2E, 2F and 3C to 3E, it adds one fault to a run with that stage's reads, membership changes, swaps or lock. \
In 3E, that is a lost or late message of a client, or a client that pauses or crashes.

In 4B to 4F, it runs two groups, with a migration or two conflicting transactions. The faults are at the messages of those \
protocols: one is lost, late or duplicated, or its group restarts. From 4C on a controller can crash, and from 4E on a client.

It stops at the first failure, and saves that run as a scenario for `cargo lab play`. It is not graded.

Exit codes: 0 all runs passed; 1 a run failed, or the stage is unfinished; 4 out of time, or interrupted.";

/// The bounds of a search.
#[derive(Args, Debug)]
pub struct SearchArguments {
    /// The stage. Default: the last one of lab 2 that your code implements.
    #[arg(value_name = "STAGE", value_parser = PossibleValuesParser::new(StageRules::ids()), ignore_case = true)]
    stage: Option<String>,
    /// The time budget.
    #[arg(long, value_name = "N", default_value_t = 60, value_parser = value_parser!(u32).range(1..))]
    seconds: u32,
    /// The number of servers, up to 7. 2F adds one more, and lab 4's groups always have 3.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u8).range(1..=7))]
    servers: u8,
    /// Try the election timeouts of seeds 1 to N.
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = value_parser!(u16).range(1..=1_000))]
    seeds: u16,
    /// The number of worker processes. Default: RUST_TEST_THREADS, or one per core, up to 8.
    #[arg(long, value_name = "N", value_parser = value_parser!(u8).range(1..))]
    jobs: Option<u8>,
    /// Save the failing run here. Default: a new file, such as search-1.scenario.
    #[arg(long, value_name = "FILE")]
    out: Option<String>,
}

impl SearchArguments {
    /// The code that the search runs.
    pub fn subject(&self) -> Subject {
        self.rules().map_or(Subject::default(), Subject::of_stage)
    }

    fn rules(&self) -> Option<&'static StageRules> {
        StageRules::named(self.stage.as_ref()?)
    }
}

/// Searches with `runner`, or by default with the student's code.
///
/// # Errors
///
/// If the binary cannot be built or started, or the search is interrupted. A counterexample is not an error.
pub fn search(kit: &Kit, arguments: &SearchArguments, runner: Option<Runner>) -> Result<u8, Error> {
    let SearchArguments { stage, seconds, servers, seeds, jobs, out } = arguments;
    out.iter().try_for_each(|file| Output::Scenario.check(file.as_ref()))?;
    if arguments.rules().is_some_and(|stage| stage.system == System::Sharded) && *servers != 3 {
        return Err(Error::Usage("each group of lab 4 has three servers; omit --servers".into()));
    }
    let _busy = busy::announce(kit);
    let runner = or_students(kit, runner, arguments.subject())?;
    let mut command = runner.command("search");
    command.args(stage.as_deref().map(str::to_lowercase));
    command.args([
        format!("--seconds={seconds}"),
        format!("--servers={servers}"),
        format!("--seeds={seeds}"),
    ]);
    command
        .args(jobs.map(|jobs| format!("--jobs={jobs}")))
        .args(out.iter().map(|out| format!("--out={out}")));
    let cannot_run = |error| Error::file("run", &runner.program, &error);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().map_err(cannot_run)?;
    let report = follow(&mut child);
    if report.is_err() {
        // It may already have exited. Its workers exit when their input closes.
        let _ = child.kill();
    }
    let output = child.wait_with_output().map_err(cannot_run)?;
    let (report, error) = (report?, String::from_utf8_lossy(&output.stderr));
    if let Some(shortage) = Shortage::of_status(output.status) {
        return Err(Error::shortage("the search has no verdict.", shortage));
    }
    let code = match output.status.code().map(u8::try_from) {
        Some(Ok(code @ (PASSED | FAILED | WRONG_USAGE | UNDECIDED))) => code,
        _ => {
            return Err(Error::Kit(format!(
                "the search ended without a result ({})\n{error}",
                output.status
            )));
        }
    };
    terminal::put(report);
    error.lines().for_each(terminal::say);
    Ok(code)
}

/// Shows the progress of a search until it ends, and returns its report, fitted to the terminal.
fn follow(child: &mut Child) -> Result<String, Error> {
    let output = BufReader::new(child.stdout.take().expect("its output is piped"));
    let (sender, lines) = mpsc::channel();
    threads::spawn(move || output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)))?;
    let (progress, mut report) = (Progress::new("searching"), String::new());
    loop {
        match lines.recv_timeout(POLL_INTERVAL) {
            _ if interrupt::requested() => {
                return Err(Error::Interrupted("interrupted; there is no verdict".into()));
            }
            Ok(line) => match line.split_once(": ") {
                Some(("progress", text)) => progress.say(text),
                // With a line break in it, a command could not be pasted.
                Some(("command", text)) => report.extend([text, "\n"]),
                _ if line.is_empty() => report.push('\n'),
                _ => report += &terminal::fitted(&line, terminal::width()),
            },
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Ok(report),
        }
    }
}
