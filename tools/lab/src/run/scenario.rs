//! Runs a scenario in its own `labscenario` process, so that an endless loop or a crash ends only that run.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use labgrading::early_exit::{self, Shortage};
use labgrading::scenario::Finding;
use labgrading::text::decode;
use labtrace::report::Report;
use labtrace::{TraceFile, Verdict};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{installed, process_output};
use crate::error::Error;
use crate::exit::{FAILED, PASSED, UNDECIDED, WRONG_USAGE};
use crate::kit::Kit;
use crate::kit::sources::{self, HIDE_SOURCE};
use crate::os::archive::{read_file, read_within};
use crate::terminal::{self, interrupt};
use crate::threads;

/// The real time limit of a run. The simulator reports an endless loop much sooner.
const TIME_MAX: Duration = Duration::from_secs(60);

/// The maximum size of a run's output, in bytes.
const OUTPUT_MAX: u64 = 128 << 20;

/// No more of a scenario file is read. The parser enforces the actual, lower limit.
const FILE_MAX: u64 = 1 << 20;

/// Makes `labscenario` print [`early_exit::VERDICT_MARKER`].
const MARK_VERDICT: &str = "--mark-verdict";

/// How often a run checks for Ctrl-C.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A `labscenario` binary, which contains one implementation of the labs.
#[derive(Debug)]
pub struct Runner {
    pub(crate) program: PathBuf,
    pub(crate) options: String,
    /// An environment variable of its processes.
    variable: Option<(&'static str, String)>,
    _in_use: Option<File>,
}

impl Clone for Runner {
    fn clone(&self) -> Runner {
        Runner { variable: self.variable.clone(), ..Runner::new(self.program.clone(), &self.options) }
    }
}

/// A process that has exited.
struct Exited {
    status: ExitStatus,
    output: String,
    errors: String,
    /// True if `output` contains a verdict. As in a graded test, an exit code alone is not one.
    has_verdict: bool,
}

impl Exited {
    fn new(status: ExitStatus, output: &str, errors: String) -> Exited {
        let around_marker = output.rsplit_once(&format!("{}\n", early_exit::VERDICT_MARKER));
        let output = around_marker.map_or_else(|| output.into(), |(before, after)| [before, after].concat());
        Exited { status, output, errors, has_verdict: around_marker.is_some() }
    }

    /// The report for a process that gave no result.
    fn explain(&self, name: &str) -> String {
        match self.has_verdict {
            // The code ended the trial run, which `labscenario` reports in the same words.
            true => self.output.clone(),
            false => early_exit::report(name, None, self.status, &self.errors).report,
        }
    }
}

/// The result of a scenario.
#[derive(Debug, Deserialize)]
pub struct RunResult {
    error: Option<SyntaxError>,
    /// The failure that ended the run, if any.
    pub failure: Option<Verdict>,
    /// True if the scenario has `finish with cuts`.
    #[serde(default)]
    pub has_lasting_cuts: bool,
    #[serde(default)]
    actions: Vec<ActionResult>,
    trace: Option<TraceFile>,
}

#[derive(Debug, Deserialize)]
struct SyntaxError {
    line: usize,
    message: String,
}

/// What became of a scenario's action.
#[derive(Debug, Deserialize)]
pub struct ActionResult {
    line: usize,
    /// Its name, such as `crash`.
    pub verb: String,
    /// Its line in the scenario.
    pub text: String,
    /// When it fired, in microseconds.
    at_us: Option<u64>,
    skipped: Option<String>,
    pending: bool,
}

#[derive(Deserialize)]
struct QuizResult {
    finding: Finding,
}

impl RunResult {
    /// Prints a warning for each action that was skipped. After a failure, one that was still waiting needs none.
    pub fn warn_of_skipped_actions(&self) {
        for ActionResult { line, verb, skipped, pending, .. } in &self.actions {
            if let Some(reason) = skipped
                && (!pending || self.failure.is_none())
            {
                terminal::say(format_args!("warning: skipped `{verb}` on line {line}: {reason}"));
            }
        }
    }

    /// The actions that fired, up to the failure, in the order in which they did.
    pub fn fired(&self) -> Vec<&ActionResult> {
        let end = self.failure.as_ref().map_or(u64::MAX, |failure| failure.at_us);
        let mut fired: Vec<&ActionResult> = self.actions.iter().collect();
        fired.retain(|action| action.at_us.is_some_and(|at| at <= end));
        fired.sort_by_key(|action| action.at_us);
        fired
    }

    /// The failure's report, which quotes the code of the kit at `root`.
    pub fn report(&self, root: &Path) -> Option<Report> {
        let failure = self.failure.as_ref()?;
        let recorded = self.trace.as_ref().and_then(|trace| trace.report.clone());
        let mut report = recorded.unwrap_or_else(|| Report::from_text(&failure.report));
        for file in report.files() {
            file.source = sources::matching(root, &file.path, file.hash).unwrap_or_default();
        }
        Some(report)
    }
}

fn decoded<T: DeserializeOwned>(json: &str) -> Result<T, Error> {
    serde_json::from_str(json).map_err(|why| Error::Kit(format!("cannot read the run's result: {why}")))
}

/// Reads a scenario file.
///
/// # Errors
///
/// If it is unreadable, too large, or not text.
pub fn read_scenario(file: &Path) -> Result<String, Error> {
    let bytes = read_file(file, FILE_MAX)
        .map_err(|why| Error::Usage(format!("cannot read {}: {why}", file.display())))?;
    decode(&bytes).map_err(|why| Error::Usage(format!("{}: {why}; save the file as UTF-8", file.display())))
}

impl Runner {
    /// The binary at `program`. `options` select its code in replay commands, like [`crate::kit::Code::suffix`].
    pub fn new(program: PathBuf, options: &str) -> Runner {
        Runner { _in_use: installed::mark_in_use(&program), program, options: options.into(), variable: None }
    }

    /// Copies the binary at `built` to a place where later builds do not overwrite it.
    ///
    /// # Errors
    ///
    /// If it cannot be copied.
    pub fn install(kit: &Kit, built: &Path, options: &str) -> Result<Runner, Error> {
        let code = options.replace(|letter: char| !letter.is_alphanumeric(), "-");
        let folder = Runner::folder(kit).join(format!("code{code}"));
        let (program, _in_use) =
            installed::install(built, &folder).map_err(|error| Error::file("write to", &folder, &error))?;
        Ok(Runner { program, options: options.into(), variable: None, _in_use })
    }

    /// The folder of those copies.
    pub fn folder(kit: &Kit) -> PathBuf {
        kit.target().join("lab").join("runners")
    }

    /// The same binary, with an environment variable.
    pub fn with_variable(&self, name: &'static str, value: String) -> Runner {
        Runner { variable: Some((name, value)), ..self.clone() }
    }

    pub(crate) fn command(&self, subcommand: &str) -> Command {
        let mut command = crate::os::worker(&self.program);
        command.args([subcommand, "--options", &self.options]).envs(self.variable.clone());
        command
    }

    /// Runs `scenario`, and returns the result as JSON. Reports call the run `name`.
    ///
    /// # Errors
    ///
    /// If the process ends without a result. A malformed scenario or a failed check is a result.
    pub fn run(&self, name: &str, scenario: &str) -> Result<String, Error> {
        self.json_of(self.command("run").arg(format!("--name={name}")), name, scenario)
    }

    /// Like [`Runner::run`], but decodes the result.
    ///
    /// # Errors
    ///
    /// Also if the scenario is malformed.
    pub fn result(&self, name: &str, scenario: &str) -> Result<RunResult, Error> {
        let result: RunResult = decoded(&self.run(name, scenario)?)?;
        match &result.error {
            Some(SyntaxError { line, message }) => {
                Err(Error::Usage(format!("{name}, line {line}: {message}")))
            }
            None => Ok(result),
        }
    }

    /// Searches a stage for a run that the quiz can ask about.
    ///
    /// # Errors
    ///
    /// If the machine is at fault, or if the user interrupts the search.
    pub fn find_for_quiz(&self, stage: &str) -> Result<Finding, Error> {
        let mut command = self.command("quiz");
        command.args([stage, "--servers=3", "--seeds=1", "--single-faults"]);
        match self.json_of(&mut command, "search", "") {
            Err(Error::ScenarioDied(_)) => Ok(Finding::Unsuitable),
            json => Ok(decoded::<QuizResult>(&json?)?.finding),
        }
    }

    fn json_of(&self, command: &mut Command, name: &str, input: &str) -> Result<String, Error> {
        let exited = self.execute(command.arg(MARK_VERDICT), input)?;
        // Any earlier lines are the output of the student's code.
        match exited.output.lines().next_back() {
            Some(line) if line.starts_with("{\"") && line.ends_with('}') => Ok(line.into()),
            _ => Err(Error::ScenarioDied(exited.explain(name).trim_end().into())),
        }
    }

    /// Runs a scenario file, warns of skipped actions, and returns the trace.
    pub(crate) fn trace(&self, file: &Path) -> Result<TraceFile, Error> {
        let result = self.result(&file.display().to_string(), &read_scenario(file)?)?;
        result.warn_of_skipped_actions();
        let RunResult { failure, trace, .. } = result;
        let mut trace = trace.ok_or_else(|| Error::no_trace(&failure.unwrap_or_default().report))?;
        trace.run.options.clone_from(&self.options);
        Ok(trace)
    }

    /// Runs a scenario file as a test, prints the verdict, and returns the exit code.
    pub(crate) fn check(&self, kit: &Kit, file: &Path, option: Option<&str>) -> Result<u8, Error> {
        let mut command = self.command("check");
        // Any option selects code that is not the student's.
        if self.options.is_empty() && std::env::var_os(HIDE_SOURCE).is_none() {
            command.arg("--sources").arg(kit.root());
        }
        let exited = self.execute(command.arg(MARK_VERDICT).args(option).arg("--").arg(file), "")?;
        let name = file.display().to_string();
        let has_verdict = exited.has_verdict;
        let (code, text) = match exited.status.code() {
            Some(0) if has_verdict => (PASSED, exited.output),
            Some(code) if has_verdict && code == i32::from(UNDECIDED) => (UNDECIDED, exited.output),
            _ if has_verdict => (FAILED, exited.output),
            Some(code) if code == i32::from(WRONG_USAGE) && exited.errors.starts_with("error: ") => {
                return Ok(WRONG_USAGE);
            }
            _ => (FAILED, exited.explain(&name)),
        };
        terminal::put(text);
        Ok(code)
    }

    /// Runs `command` within the limits on time and output, and passes its standard error on.
    fn execute(&self, command: &mut Command, input: &str) -> Result<Exited, Error> {
        let cannot_run = |error| Error::file("run", &self.program, &error);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(cannot_run)?;
        // The process reads its input first, and stops reading only to reject it.
        let _ = child.stdin.take().expect("its input is piped").write_all(input.as_bytes());
        let output = child.stdout.take().expect("its output is piped");
        let errors = child.stderr.take().expect("its errors are piped");
        let errors = threads::spawn(move || process_output::read_errors(errors))?;
        let (sender, receiver) = mpsc::channel();
        threads::spawn(move || sender.send(read_within(output, OUTPUT_MAX)))?;

        let start = Instant::now();
        let output = loop {
            match receiver.recv_timeout(POLL_INTERVAL) {
                _ if interrupt::requested() => {
                    break Err(Error::Interrupted("interrupted; there is no verdict".into()));
                }
                Ok(output) => {
                    break output.map_err(|why| Error::Kit(format!("cannot read the run's result: {why}")));
                }
                Err(RecvTimeoutError::Timeout) if start.elapsed() < TIME_MAX => {}
                Err(_) => {
                    break Err(Error::Kit(format!("the run took over {TIME_MAX:?}; try a shorter duration")));
                }
            }
        };
        if output.is_err() {
            // It may already have exited.
            let _ = child.kill();
        }
        let status = child.wait().map_err(cannot_run)?;
        let output = output?;
        let errors = errors.join().unwrap_or_default();
        errors.lines().for_each(terminal::say);
        if let Some(shortage) = Shortage::of_status(status) {
            return Err(Error::shortage("the scenario has no verdict.", shortage));
        }
        Ok(Exited::new(status, &String::from_utf8_lossy(&output), errors))
    }
}

#[cfg(test)]
mod tests {
    #[cfg(unix)]
    #[test]
    fn a_process_that_exits_without_a_verdict_fails_as_in_a_graded_test() {
        let runner = super::Runner::new("true".into(), "");
        assert_eq!(
            runner.check(&super::Kit::at(".".into(), ".".into()), "a.scenario".as_ref(), None).unwrap(),
            super::FAILED
        );
        let report = runner.run("a.scenario", "").unwrap_err().to_string();
        assert!(report.starts_with("FAIL a.scenario") && report.contains("without a verdict"), "{report}");
    }

    #[test]
    fn only_the_marker_shows_that_there_is_a_verdict() {
        let exited = |output: &str| super::Exited::new(super::ExitStatus::default(), output, String::new());
        let verdict = "PASS a.scenario  seed 1\n";
        assert!(!exited(verdict).has_verdict);
        let marked = exited(&format!("{verdict}{}\n", labgrading::early_exit::VERDICT_MARKER));
        assert_eq!((marked.has_verdict, marked.output.as_str()), (true, verdict));
    }
}
