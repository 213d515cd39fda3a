//! The entry point of a graded test.
//!
//! Run directly, as by `cargo test --test raft_2a` or an editor, a test runs a few seeds and fails like any Rust test.
//! Under `cargo lab`, or a student kit's plain `cargo test`, it reads a run request from standard input before any
//! student code runs, and writes records to standard output.

use std::io::{self, Write};
use std::panic;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use labgrading::early_exit::Shortage;
use labgrading::{
    Catalog, Outcome, Owner, Record, RunRequest, SeedRange, Test, Usage, Warning, format_record,
};
use labrpc::{Fatal, on_fatal};
use labtrace::TraceFile;
use labtrace::report::Report;
use parking_lot::Mutex;

use super::grade::grade;
use crate::context::Context;
use crate::diagnosis::report::{RunDetails, report};
use crate::diagnosis::reruns::interrupted_rerun;
use crate::diagnosis::{Decided, Diagnoser, Explained, Traces, keep_option};
use crate::judge::diverging_repeat;
use crate::judge::kit_panics;
use crate::judge::run::{RunSpec, SeedRun, run_seed};
use crate::judge::scenario::Scenario;
use crate::judge::simulator_failure::failed_assertion;
use crate::source_files::owner_of;

/// Set by `cargo lab` for the processes it starts.
const REQUEST_ON_STDIN: &str = "LAB_ORDER_ON_STDIN";

/// Set by commands that run many failing tests and do not need their reports.
const VERDICT_ONLY: &str = "LAB_VERDICT_ONLY";

/// Set by commands that show few reports, and run a test again if they need its report in full.
const QUICK_REPORTS: &str = "LAB_QUICK_REPORTS";

/// The seeds of a graded test that is run directly.
const DEFAULT_SEEDS: SeedRange = SeedRange { first: 1, last: 3 };

/// A compiled test, ready to run.
#[derive(Clone)]
pub struct Entry {
    /// The test, from the catalogue.
    pub test: Test,
    /// Its body and setup.
    pub scenario: Scenario,
    /// The hashes of the student files under test, as of when this binary was built.
    pub source: String,
    /// Appended to replay commands when the test is run directly.
    pub replay_suffix: &'static str,
    /// Called under `cargo lab` before any student code runs.
    pub confine: fn(),
    /// A run that precedes the test's own, to learn something about the student's code. Its outcome is ignored.
    pub preparation: Option<fn(&Context)>,
}

impl Entry {
    /// Runs the test.
    ///
    /// # Panics
    ///
    /// If it is run directly and fails.
    pub fn run(self) {
        if REQUEST.is_some() {
            become_worker();
        }
        *RUNNING.lock() = Some(self.clone());
        on_fatal(end_with_report);
        kit_panics::install_hook();
        let run = RunSpec::new(&self.test, &self.scenario);
        if let Some(request) = &*REQUEST {
            // A student's test may start several clusters. As in any Rust test, its first failure counts.
            if HAS_FAILED.load(Ordering::Relaxed) {
                return;
            }
            (self.confine)();
            self.prepare();
            return answer(run, request, &self.source);
        }
        self.prepare();
        let chosen = SeedRange::from_environment().unwrap_or_else(|why| fail_quietly(&format!("{why}\n")));
        let seeds =
            chosen.unwrap_or(if self.test.is_own { self.test.default_seeds() } else { DEFAULT_SEEDS });
        // Other tests share this process, so no `Debug` code may run in it.
        let diagnoser =
            Diagnoser { run, replay_suffix: self.replay_suffix, traces: Traces::None, before_watching: None };
        let mut warn = |warning: Warning| eprintln!("warning: seed {}: {}", warning.seed, warning.seen);
        if let Outcome::Failed(failure) = grade(diagnoser, seeds, &mut |_, _| {}, &mut warn).outcome {
            fail_quietly(&failure.report);
        }
    }

    fn prepare(&self) {
        if let Some(body) = self.preparation {
            let scenario = Scenario { body: Arc::new(body), ..self.scenario.clone() };
            run_seed(RunSpec::new(&self.test, &scenario), 1);
        }
    }
}

/// Calls the function of a test. Under `cargo lab`, a panic before or after its runs becomes the test's verdict.
pub fn call_test(test: &Test, source: &str, function: impl FnOnce()) {
    let Some(request) = &*REQUEST else { return function() };
    kit_panics::install_hook();
    let Err(panic) = kit_panics::caught(function) else { return };
    // As in any Rust test, the first failure is the one that counts.
    if HAS_FAILED.load(Ordering::Relaxed) {
        return;
    }
    let violation = match owner_of(&panic.line) {
        Owner::Kit | Owner::Provided => panic.as_kit_fault(),
        _ => failed_assertion(&panic.line, &panic.message),
    };
    send_finished(request, &Explained::outside_runs(test, &violation), source);
}

/// Prepares a process that runs simulations for `cargo lab`: it ends with its parent, and reports a [`Shortage`].
pub fn become_worker() {
    labrpc::exit_on_shortage(Shortage::Threads as i32, Shortage::Memory as i32);
    labrpc::exit_with_parent();
}

/// Runs a scenario twice with seed 1, and returns the report if the runs differ. Used to test the harness itself.
///
/// # Panics
///
/// If the scenario fails.
pub fn repeat_report(test: &Test, scenario: &Scenario) -> Option<String> {
    let run = RunSpec::new(test, scenario);
    let first = run_seed(run, 1);
    assert!(first.outcome.is_ok(), "the script fails: {:?}", first.outcome);
    diverging_repeat(run, &first)?;
    let diagnoser = Diagnoser { run, replay_suffix: "", traces: Traces::None, before_watching: None };
    match diagnoser.not_repeatable(first.seed).outcome {
        Outcome::Passed => None,
        Outcome::Failed(failure) => Some(failure.report),
    }
}

/// The request from `cargo lab`, under which a process runs only one test.
static REQUEST: LazyLock<Option<RunRequest>> = LazyLock::new(|| {
    std::env::var_os(REQUEST_ON_STDIN)?;
    let mut line = String::new();
    io::stdin().read_line(&mut line).expect("cargo lab sends a request");
    Some(serde_json::from_str(&line).expect("cargo lab and the tests agree on the format of a request"))
});

/// The most recently started test.
static RUNNING: Mutex<Option<Entry>> = Mutex::new(None);

/// True once a failure has been sent.
static HAS_FAILED: AtomicBool = AtomicBool::new(false);

/// The result of the seed whose variables are being recorded.
static DECIDED: Mutex<Option<Decided>> = Mutex::new(None);

/// Reports a failure after which the process cannot continue.
fn end_with_report(fatal: &Fatal) {
    let (ended, violation) = SeedRun::of_fatal(fatal);
    let seed = fatal.seed;
    let entry = RUNNING.lock().clone().expect("a test has installed this handler");
    let Some(request) = &*REQUEST else {
        // `cargo test` runs several tests concurrently.
        let catalog = Catalog::load().expect("the build script has read it");
        let test = catalog.test(&fatal.label).cloned().unwrap_or_else(|| Test::own(&fatal.label));
        let text = report(&test, seed, &violation, RunDetails::default(), entry.replay_suffix).to_string();
        // libtest would capture `eprint!` until the test returns, which it never does.
        let _ = io::stderr().write_all(text.as_bytes());
        return;
    };
    let run = RunSpec::new(&entry.test, &entry.scenario);
    let diagnoser = Diagnoser {
        run,
        replay_suffix: &request.replay_suffix,
        traces: Traces::Failures,
        before_watching: None,
    };
    let (mut explained, ended) = match interrupted_rerun().zip(DECIDED.lock().clone()) {
        Some((recorded, decided)) => (diagnoser.without_variables(&recorded, &decided), recorded),
        None => (diagnoser.fatal(&ended, &violation), ended),
    };
    send_trace(request, explained.trace.take());
    send_verdict(request, &ended, &explained, &entry.source);
}

/// Sends the outcome of a test that ends with this run.
fn send_verdict(request: &RunRequest, last: &SeedRun, explained: &Explained, source: &str) {
    // A median fails the test, but none of its seeds.
    if last.outcome.is_err() || explained.outcome == Outcome::Passed {
        send(request, &seed_record(last, explained.outcome.clone()));
    }
    send_finished(request, explained, source);
}

fn send_finished(request: &RunRequest, Explained { outcome, report, .. }: &Explained, source: &str) {
    HAS_FAILED.store(*outcome != Outcome::Passed, Ordering::Relaxed);
    let usage = std::env::var_os(Usage::VARIABLE).and_then(|_| Usage::of_this_process());
    let report = report.clone().map(Box::new);
    send(request, &Record::Finished { outcome: outcome.clone(), source: source.into(), report, usage });
}

fn send_trace(request: &RunRequest, trace: Option<TraceFile>) {
    trace.into_iter().for_each(|trace| send(request, &Record::Trace { file: trace.write() }));
}

fn seed_record(seed_run: &SeedRun, outcome: Outcome) -> Record<Report> {
    Record::Seed {
        seed: seed_run.seed,
        outcome,
        trace_hash: format!("{:016x}", seed_run.trace_hash),
        virtual_ms: seed_run.virtual_time.as_millis() as u64,
        measures: seed_run.outcome.clone().unwrap_or_default(),
    }
}

fn send(request: &RunRequest, record: &Record<Report>) {
    let text = format_record(&request.nonce, record);
    let mut out = io::stdout().lock();
    // An error means that the reader has closed the pipe.
    let _ = out.write_all(text.as_bytes()).and_then(|()| out.flush());
}

fn answer(run: RunSpec<'_>, request: &RunRequest, source: &str) {
    let run = RunSpec { keep: request.keep.as_deref(), ..run };
    send(request, &Record::Started);
    let traces = match request.trace {
        true => Traces::All,
        false if std::env::var_os(VERDICT_ONLY).is_some() => Traces::VerdictOnly,
        false if std::env::var_os(QUICK_REPORTS).is_some() => Traces::QuickFailures,
        false => Traces::Failures,
    };
    let replay_suffix = format!("{}{}", keep_option(request.keep.as_deref()), request.replay_suffix);
    let before_watching = |recorded: &SeedRun, decided: Decided| {
        // `cargo lab` uses the last verdict. This one remains if the rerun aborts, which no hook can intercept.
        send_verdict(request, recorded, &decided.explained, source);
        *DECIDED.lock() = Some(decided);
    };
    let diagnoser =
        Diagnoser { run, replay_suffix: &replay_suffix, traces, before_watching: Some(&before_watching) };
    let graded = kit_panics::caught(|| {
        let mut after_seed = |seed_run: &SeedRun, explained: Explained| {
            send_trace(request, explained.trace);
            send(request, &seed_record(seed_run, explained.outcome));
        };
        grade(diagnoser, request.seeds, &mut after_seed, &mut |warning| {
            send(request, &Record::Warning(warning))
        })
    });
    let mut explained =
        graded.unwrap_or_else(|panic| Explained::outside_runs(run.test, &panic.as_kit_fault()));
    send_trace(request, explained.trace.take());
    send_finished(request, &explained, source);
}

/// Fails the running test with only this text, without a panic message or backtrace.
fn fail_quietly(text: &str) -> ! {
    eprint!("{text}");
    panic::resume_unwind(Box::new("the test failed"));
}
