//! Runs scenarios in a child process, which an endless loop or a stack overflow can end without ending the search.

use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use labgrading::early_exit::{self, Attempt, Shortage};
use labrpc::Recording;
use labtrace::Verdict;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::SearchError;
use super::script::DURATION;
use super::space::Candidate;
use crate::events::{Site, Wanted};
use crate::outcome::Outcome;
use crate::runner::{Execution, Runner};
use crate::support::Support;

/// Distinguishes a reply from the output of the student's code.
const MARKER: &str = "labscenario reply: ";

/// Runs leak their threads, so a process is replaced after this many.
const RUNS_PER_PROCESS: usize = 2_000;

#[derive(Serialize, Deserialize)]
struct Request {
    scenario: String,
    support: Support,
    wanted: Wanted,
}

/// The parts of an [`Execution`] that a search needs.
#[derive(Serialize, Deserialize)]
pub(super) struct Reply {
    pub(super) failure: Option<(Verdict, Vec<Outcome>)>,
    pub(super) sites: Vec<(Duration, Site)>,
    /// True if the workload did not get enough leadership to finish in time.
    pub(super) is_overdue: bool,
}

/// Answers a search's requests on standard input until it closes. A search starts the current program with the
/// argument `worker`, which must call this.
pub(crate) fn serve_search() {
    static CURRENT: Mutex<Option<Runner>> = Mutex::new(None);
    labrpc::on_fatal(|fatal| CURRENT.lock().iter().for_each(|runner| reply(runner.after_fatal(fatal))));
    for line in io::stdin().lines().map_while(Result::ok) {
        let Request { scenario, support, wanted } = serde_json::from_str(&line).expect("the search wrote it");
        let scenario = scenario.parse().expect("the search printed it");
        let runner = Runner::unwatched("search", &scenario, support, Recording::Off, wanted);
        *CURRENT.lock() = Some(runner.clone());
        reply(runner.run());
    }
}

fn reply(Execution { failure, outcomes, sites, .. }: Execution) {
    let is_overdue = outcomes.iter().any(|outcome| outcome.fired.as_ref().is_ok_and(|&at| at >= DURATION));
    let reply = Reply { failure: failure.map(|failure| (failure, outcomes)), sites, is_overdue };
    let line = format!("\n{MARKER}{}\n", serde_json::to_string(&reply).expect("it is plain data"));
    // An error means that the search has ended.
    let _ = io::stdout().write_all(line.as_bytes());
}

/// Why a run has no result.
pub(super) enum NoReply {
    /// The code under test ended the process in this scenario.
    Died {
        report: String,
        scenario: String,
    },
    Error(SearchError),
}

/// Worker processes, which start on demand, and are replaced when necessary.
#[derive(Default)]
pub(super) struct Workers {
    idle: Mutex<Vec<Process>>,
}

impl Workers {
    pub(super) fn run(
        &self,
        candidate: &Candidate,
        support: Support,
        wanted: Wanted,
    ) -> Result<Reply, NoReply> {
        let request = Request { scenario: candidate.to_string(), support, wanted };
        let run = |attempt| {
            if attempt == Attempt::Alone {
                self.end_idle();
            }
            self.call(&request, candidate.baseline.settings.seed)
        };
        early_exit::run_or_repeat_alone(run, Result::is_ok)
    }

    /// Ends the idle processes, so that the next run gets a new one.
    pub(super) fn end_idle(&self) {
        self.idle.lock().clear();
    }

    fn call(&self, request: &Request, seed: u64) -> Result<Reply, NoReply> {
        let cannot_run = |error| {
            NoReply::Error(match Shortage::of_spawn(&error) {
                Some(shortage) => SearchError::Shortage(shortage),
                None => SearchError::Other(format!("cannot run a worker process: {error}")),
            })
        };
        let idle = self.idle.lock().pop();
        let mut process = idle.map_or_else(Process::start, Ok).map_err(cannot_run)?;
        let Some(reply) = process.call(request) else {
            let status = process.child.wait().map_err(cannot_run)?;
            if let Some(shortage) = Shortage::of_status(status) {
                return Err(NoReply::Error(SearchError::Shortage(shortage)));
            }
            let report = early_exit::report("search", Some(seed), status, "").report;
            return Err(NoReply::Died { report, scenario: request.scenario.clone() });
        };
        if reply.failure.is_none() && process.runs < RUNS_PER_PROCESS {
            self.idle.lock().push(process);
        }
        Ok(reply)
    }
}

struct Process {
    child: Child,
    output: BufReader<ChildStdout>,
    runs: usize,
}

impl Process {
    fn start() -> io::Result<Process> {
        let mut command = Command::new(std::env::current_exe()?);
        let mut child = command
            .arg("worker")
            .env(labrpc::PARENT_VARIABLE, std::process::id().to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        let output = BufReader::new(child.stdout.take().expect("its output is piped"));
        Ok(Process { child, output, runs: 0 })
    }

    fn call(&mut self, request: &Request) -> Option<Reply> {
        self.runs += 1;
        let line = serde_json::to_string(request).expect("it is plain data") + "\n";
        self.child.stdin.as_mut()?.write_all(line.as_bytes()).ok()?;
        let mut lines = (&mut self.output).split(b'\n').map_while(Result::ok);
        lines.find_map(|line| serde_json::from_slice(line.strip_prefix(MARKER.as_bytes())?).ok())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // This closes its input first, which makes it exit.
        let _ = self.child.wait();
    }
}
