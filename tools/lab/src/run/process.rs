//! Runs one test in its own process, and reads its verdict.
//!
//! The process receives its run request, with a fresh nonce, on standard input before any student code runs. The
//! verdict is the last record that carries the nonce. If a process exits without one, [`early_exit`] decides
//! whose fault that is.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use labgrading::early_exit::{self, Shortage};
use labgrading::{
    Class, Evidence, FailureReport, Outcome, Record, RunRequest, SeedRange, Test, Usage, Warning,
};
use labtrace::TraceFile;
use labtrace::report::{Report, SectionKind};

use super::binaries::Binaries;
use super::own_tests;
use super::process_output::{ProcessOutput, listen};
use crate::error::Error;
use crate::kit::sources;
use crate::os::sandbox::Task;
use crate::os::{nonce, process_group, worker};
use crate::run::traces::PackedTrace;
use crate::students::is_students;
use crate::terminal::{self, interrupt};

/// How long to wait for more output after a process has exited. Another process may still hold the pipe open.
const SILENCE: Duration = Duration::from_secs(5);

/// Once this many tests of a stage have hung, the rest of the stage is skipped, because each remaining test would take
/// just as long.
pub(crate) const HUNG_MAX: usize = 3;

/// Without a progress line, a running test is named after this time, and again whenever its time has doubled.
const NAMED_AFTER: Duration = Duration::from_secs(15);

/// The environment variable that names an emulator, such as `wine`, for tests that were cross-compiled.
const RUNNER: &str = "LAB_TEST_RUNNER";

/// The result of running a test on one seed.
#[derive(Clone, Debug)]
pub(crate) struct SeedRun {
    pub(crate) seed: u64,
    pub(crate) outcome: Outcome,
    /// The trace hash, in hexadecimal.
    pub(crate) trace_hash: String,
    pub(crate) virtual_ms: u64,
    pub(crate) measures: BTreeMap<String, f64>,
    /// The trace, if this run decided the verdict or traces were requested.
    pub(crate) trace: Option<PackedTrace>,
}

/// The result of running a test on all its seeds.
#[derive(Clone, Debug)]
pub(crate) struct TestRun {
    /// The test ID.
    pub(crate) id: String,
    /// The seeds that have run, in order.
    pub(crate) seeds: Vec<SeedRun>,
    /// The output of the student's code.
    pub(crate) printed: Vec<String>,
    /// The violations of rules that other tests own.
    pub(crate) warnings: Vec<Warning>,
    /// The verdict.
    pub(crate) outcome: Outcome,
    /// The report from which a failure's text was rendered.
    pub(crate) report: Option<Report>,
    /// True if the process exited without a verdict, and did so again when it ran alone.
    pub(crate) has_died: bool,
    /// The seed during which it did.
    pub(crate) fatal_seed: Option<u64>,
    /// True if the test was not run.
    pub(crate) is_skipped: bool,
    /// The resources that the process used, if they were requested.
    pub(crate) usage: Option<Usage>,
}

impl TestRun {
    /// The result of a test that is skipped because of [`HUNG_MAX`].
    pub(crate) fn skipped(test: &Test) -> TestRun {
        TestRun::not_run(test, &format!("{HUNG_MAX} earlier tests hung"))
    }

    /// The result of a test that fails without running.
    pub(crate) fn not_run(test: &Test, reason: &str) -> TestRun {
        let summary = format!("not run: {reason}");
        let report = format!("FAIL {}  ({})\n  {summary}\n", test.id, Class::Stuck);
        let (cause, evidence) = (summary.clone(), Evidence::Silence);
        let failure = FailureReport { class: Class::Stuck, cause, evidence, summary, report };
        TestRun { is_skipped: true, ..TestRun::new(test, Outcome::Failed(failure)) }
    }

    fn new(test: &Test, outcome: Outcome) -> TestRun {
        let (seeds, printed) = (Vec::new(), Vec::new());
        TestRun {
            id: test.id.clone(),
            seeds,
            printed,
            warnings: Vec::new(),
            report: None,
            outcome,
            has_died: false,
            fatal_seed: None,
            is_skipped: false,
            usage: None,
        }
    }

    /// True if the code under test hung.
    pub(crate) fn has_hung(&self) -> bool {
        self.failure().is_some_and(|failure| failure.class == Class::Stuck)
    }

    pub(crate) fn failure(&self) -> Option<&FailureReport> {
        match &self.outcome {
            Outcome::Passed => None,
            Outcome::Failed(failure) => Some(failure),
        }
    }

    /// The failure's report. Only its text exists if the test did not run, or if the kit has failed.
    pub(crate) fn report(&self) -> Option<Report> {
        let failure = self.failure()?;
        Some(self.report.clone().unwrap_or_else(|| Report::from_text(&failure.report)))
    }

    /// Attaches the trace of the earlier seed whose metric determined the overall verdict.
    fn add_trace(&mut self, file: &str) {
        let seed = TraceFile::read(file).map(|file| file.run.seed);
        if let Some(run) = self.seeds.iter_mut().find(|run| Ok(run.seed) == seed) {
            run.trace = Some(PackedTrace::of(file));
        }
    }

    /// The trace of the last seed that has one.
    pub(crate) fn trace(&self) -> Option<&PackedTrace> {
        self.seeds.iter().rev().find_map(|run| run.trace.as_ref())
    }

    /// Like [`TestRun::trace`], but decompressed and parsed.
    pub(crate) fn opened_trace(&self) -> Result<Option<TraceFile>, Error> {
        let opened = self.trace().map(PackedTrace::open).transpose();
        opened.map_err(|why| Error::Kit(format!("the trace of {} cannot be read: {why}", self.id)))
    }
}

/// The running test processes, by process ID.
static RUNNING: Mutex<BTreeMap<u32, Child>> = Mutex::new(BTreeMap::new());

fn running() -> MutexGuard<'static, BTreeMap<u32, Child>> {
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Kills every test process, so that it exits without a verdict.
pub(crate) fn kill_all() {
    for child in running().values_mut() {
        // It may already have exited.
        let _ = child.kill();
    }
}

/// A request to run these seeds with all faults, and to send a trace only on failure.
pub(crate) fn order(seeds: SeedRange, replay_suffix: &str) -> RunRequest {
    RunRequest { nonce: nonce(), seeds, trace: false, keep: None, replay_suffix: replay_suffix.into() }
}

/// Runs `test` as requested, and calls `after_seed` once for each seed.
///
/// # Errors
///
/// If the machine keeps the test from reaching a verdict, or if the user interrupts it.
pub(crate) fn run(
    test: &Test,
    binaries: &Binaries,
    order: &RunRequest,
    after_seed: &mut dyn FnMut(),
) -> Result<TestRun, Error> {
    let mut last_counted = None;
    let mut count = |seed| {
        if Some(seed) > last_counted {
            last_counted = Some(seed);
            after_seed();
        }
    };
    let has_verdict = |result: &Result<TestRun, Error>| match result {
        Ok(run) => !run.has_died && run.failure().is_none_or(|failure| failure.class != Class::KitFault),
        Err(error) => !matches!(error, Error::Machine(_)),
    };
    early_exit::run_or_repeat_alone(|_| run_once(test, binaries, order, &mut count), has_verdict)
}

fn run_once(
    test: &Test,
    binaries: &Binaries,
    order: &RunRequest,
    after_seed: &mut dyn FnMut(u64),
) -> Result<TestRun, Error> {
    let (child, received) = start(test, binaries, order)?;
    let process_id = child.id();
    running().insert(process_id, child);
    if interrupt::requested() {
        // This process may have started while the others were being killed.
        kill_all();
    }
    let Received { mut run, has_started, verdict, errors } =
        read_records(test, process_id, &received, after_seed);
    // The process has exited or closed its output. Its children must not keep running alongside other tests.
    let child = running().remove(&process_id).expect("only this thread removes it");
    let status = end(child)?;
    if interrupt::requested() {
        return Err(Error::Interrupted("interrupted; no result was saved".into()));
    }
    // A student's test need not start a simulation, and may go on after one.
    let is_plain = test.is_own
        && Shortage::of_status(status).is_none()
        && verdict.as_ref().map_or(!has_started, |(outcome, _)| *outcome == Outcome::Passed);
    run.has_died = verdict.is_none() && !is_plain;
    run.outcome = match verdict {
        _ if is_plain => own_tests::outcome(test, status, &errors),
        None if !has_started => return Err(did_not_start(test, status, &errors)),
        None => {
            // A submission can choose its exit status, so the grader runs a control instead.
            if !binaries.is_submission
                && let Some(shortage) = Shortage::of_status(status)
            {
                return Err(no_verdict(test, shortage));
            }
            let seed = run.seeds.last().map_or(order.seeds.first, |last| last.seed.saturating_add(1));
            let seed = (seed <= order.seeds.last).then_some(seed);
            run.fatal_seed = seed;
            let failure = early_exit::report(&test.id, seed, status, &errors);
            let mut report = Report::from_text(&failure.report);
            if let Some(seed) = seed {
                let (id, suffix) = (&test.id, &order.replay_suffix);
                report.add(SectionKind::Replay, format!("cargo lab replay {id} --seed {seed}{suffix}"));
            }
            run.report = Some(report);
            Outcome::Failed(failure)
        }
        Some((outcome, source)) if source == binaries.source(test) => outcome,
        Some(_) => return Err(program_changed(test)),
    };
    if let (Outcome::Failed(failure), Some(report)) = (&mut run.outcome, &mut run.report) {
        complete(report, test, binaries, &run.printed);
        failure.report = report.to_string();
    }
    run.printed.extend(errors.lines().map(str::to_owned));
    Ok(run)
}

/// Kills a test process and its children, unless they have exited.
fn end(mut child: Child) -> Result<ExitStatus, Error> {
    process_group::kill(child.id());
    child.wait().map_err(|error| Error::Kit(format!("cannot wait for a test process: {error}")))
}

fn no_verdict(test: &Test, shortage: Shortage) -> Error {
    Error::shortage(format_args!("{} has no verdict, although it also ran alone.", test.id), shortage)
}

/// The error for a process that has ended before any of the student's code could run.
fn did_not_start(test: &Test, status: ExitStatus, errors: &str) -> Error {
    if let Some(shortage) = Shortage::of_status(status) {
        return no_verdict(test, shortage);
    }
    let mut text = format!("{} has no verdict: its program did not start ({status}).\n", test.id);
    for line in errors.lines().filter(|line| !line.trim().is_empty()).take(2) {
        text += &format!("  {line}\n");
    }
    Error::Machine(text + "The machine may be short of memory or threads. Close other programs, and retry.")
}

/// The error for a test whose program is no longer the one that this command has built.
fn program_changed(test: &Test) -> Error {
    Error::Kit(format!(
        "{} was not graded: its program has been rebuilt or deleted.\n\
         A save causes that while `cargo lab watch` or `cargo lab play` is open.\n\
         Run this command again.",
        test.id
    ))
}

/// Adds to a report what its test process could not know.
fn complete(report: &mut Report, test: &Test, binaries: &Binaries, printed: &[String]) {
    // A student's report may involve the staff's code for an earlier lab, whose text must stay out of it.
    for file in report.files().filter(|file| binaries.is_staffs || is_students(&file.path)) {
        file.source = sources::matching(&binaries.root, &file.path, file.hash).unwrap_or_default();
    }
    if report.section(SectionKind::Checked).is_some() {
        // Only on Linux does the trace include the output.
        if !printed.is_empty() && report.section(SectionKind::Output).is_none() && !cfg!(target_os = "linux")
        {
            report.insert(SectionKind::Output, "of your code is printed by the replay command");
        }
        binaries.limitations(test).into_iter().for_each(|note| report.insert(SectionKind::Note, note));
    }
}

/// What a test process has sent.
struct Received {
    run: TestRun,
    /// False if the process never got as far as the student's code.
    has_started: bool,
    /// The verdict, with the hash of its source.
    verdict: Option<(Outcome, String)>,
    /// Standard error.
    errors: String,
}

/// Collects the output of a test process until it closes.
fn read_records(
    test: &Test,
    process_id: u32,
    received: &Receiver<ProcessOutput>,
    after_seed: &mut dyn FnMut(u64),
) -> Received {
    let mut run = TestRun::new(test, Outcome::Passed);
    let mut has_started = false;
    let (mut verdict, mut errors) = (None, String::new());
    // A trace arrives in a separate record, just before its seed's record.
    let mut next_trace: Option<String> = None;
    let (mut is_running, mut has_ended) = (false, false);
    let (start, mut notice_due) = (Instant::now(), NAMED_AFTER);
    loop {
        if start.elapsed() >= notice_due && !terminal::can_rewrite() {
            terminal::say(format_args!("{} has been running for {} s", test.id, start.elapsed().as_secs()));
            notice_due *= 2;
        }
        match received.recv_timeout(SILENCE) {
            // libtest prints before and after the test, and each record begins with a newline.
            Ok(ProcessOutput::Printed(line)) if is_running && !line.is_empty() => run.printed.push(line),
            Ok(ProcessOutput::Printed(_)) => {}
            Ok(ProcessOutput::Errors(text)) => errors = text,
            Ok(ProcessOutput::Record(record)) => {
                is_running = !matches!(record, Record::Finished { .. });
                match record {
                    Record::Started => has_started = true,
                    Record::Warning(warning) => run.warnings.push(warning),
                    Record::Trace { file } => next_trace = Some(file),
                    Record::Seed { seed, outcome, trace_hash, virtual_ms, measures } => {
                        let trace = next_trace.take().map(|file| PackedTrace::of(&file));
                        // A seed is reported again, in full, after the rerun for its variables.
                        run.seeds.pop_if(|last| last.seed == seed);
                        run.seeds.push(SeedRun { seed, outcome, trace_hash, virtual_ms, measures, trace });
                        after_seed(seed);
                    }
                    Record::Finished { outcome, source, report, usage } => {
                        run.report = report.map(|report| *report);
                        run.usage = usage;
                        next_trace.take().into_iter().for_each(|file| run.add_trace(&file));
                        verdict = Some((outcome, source));
                    }
                }
            }
            Err(RecvTimeoutError::Disconnected) => break,
            // A process may have exited and left a child that holds its pipes open.
            Err(RecvTimeoutError::Timeout) if has_ended => break,
            Err(RecvTimeoutError::Timeout) => {
                let mut running = running();
                let child = running.get_mut(&process_id).expect("it is removed later");
                has_ended = !matches!(child.try_wait(), Ok(None));
            }
        }
    }
    Received { run, has_started, verdict, errors }
}

/// Starts a test process, listens to it, and sends it the run request.
fn start(
    test: &Test,
    binaries: &Binaries,
    order: &RunRequest,
) -> Result<(Child, Receiver<ProcessOutput>), Error> {
    let program = binaries.program(test.stage());
    let mut command = match std::env::var_os(RUNNER) {
        Some(runner) => {
            let mut command = Command::new(runner);
            command.arg(program);
            command
        }
        // A sandbox may have its own process IDs.
        None if binaries.sandbox.is_some() => Command::new(program),
        None => worker(program),
    };
    // Backtraces show paths relative to the current folder.
    command.current_dir(&binaries.root);
    command.args(["--exact", &test.path(), "--nocapture", "--test-threads=1"]).env("LAB_ORDER_ON_STDIN", "1");
    command.envs(binaries.variables.iter().map(|(name, value)| (name, value)));
    if let Some(sandbox) = &binaries.sandbox {
        command = sandbox.wrap(&command, Task::Test);
    }
    // Use a process group, so that the test's children can be killed along with it.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        // Newer versions of Cargo delete a program before they rebuild it.
        .map_err(|error| {
            if program.exists() { Error::file("run", program, &error) } else { program_changed(test) }
        })?;
    let received = match listen(order.nonce.clone(), &mut child) {
        Ok(received) => received,
        Err(refused) => {
            let _ = child.kill();
            end(child)?;
            return Err(refused);
        }
    };
    let mut stdin = child.stdin.take().expect("its input is piped");
    // The write fails if the process has died. The reader then sees that there is no verdict.
    let _ = writeln!(stdin, "{}", serde_json::to_string(order).expect("a request consists of plain data"));
    Ok((child, received))
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;
    use crate::students::sample_catalog;

    #[test]
    fn only_what_is_printed_during_the_test_is_kept() {
        let (sender, received) = mpsc::channel();
        let print = |line: &str| sender.send(ProcessOutput::Printed(line.into())).unwrap();
        let record = |record| sender.send(ProcessOutput::Record(record)).unwrap();
        print("test stage_2a::vote_table ... ");
        record(Record::Started);
        print("ok so far");
        print("");
        record(Record::Trace { file: String::new() });
        print("test result: ok.");
        record(Record::Finished {
            outcome: Outcome::Passed,
            source: "hash".into(),
            report: None,
            usage: None,
        });
        print("ok");
        drop(sender);
        let catalog = sample_catalog();
        let Received { run, verdict, .. } = read_records(&catalog.tests[0], 0, &received, &mut |_| {});
        assert_eq!(run.printed, ["ok so far", "test result: ok."]);
        assert_eq!(verdict, Some((Outcome::Passed, "hash".into())));
    }

    #[test]
    fn a_missing_program_has_been_rebuilt_or_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let test = &sample_catalog().tests[0];
        let binaries = Binaries {
            warning: None,
            programs: [(test.stage().into(), folder.path().join("missing"))].into(),
            _in_use: Default::default(),
            unbuilt: BTreeMap::new(),
            untraced: Vec::new(),
            is_staffs: false,
            is_submission: false,
            sources: BTreeMap::new(),
            tests: String::new(),
            root: folder.path().into(),
            sandbox: None,
            replay_suffix: String::new(),
            variables: Vec::new(),
        };
        let error = start(test, &binaries, &order(SeedRange::only(1), "")).err().unwrap().to_string();
        assert!(error.contains("has been rebuilt or deleted"), "{error}");
    }
}
