//! One run of a test, on one seed.

use std::collections::BTreeMap;
use std::panic::{self, AssertUnwindSafe};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use labgrading::{Catalog, Class, Test};
use labrpc::constants::{UNREACHABLE_LAB2, UNREACHABLE_LAB3};
use labrpc::{Cause, Config, Failure, Recording, Report, Turn};
use labtrace::{Trace, Writer};
use parking_lot::Mutex;

use crate::checks::Scope;
use crate::cluster::Cluster;
use crate::finding::{Finding, Findings, Further, line_in_the_way};
use crate::ids::Nodes;
use crate::kept_faults::KeptFaults;
use crate::kit_faults;
use crate::play::{ClusterBody, Play};
use crate::reads;
use crate::recorder::{self, OpenTrace};
use crate::rule;
use crate::threads::{Thread, server_at};
use crate::watch::Watch;

/// The number of servers of a test.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Servers {
    /// The same in every run.
    Always(usize),
    /// As the seed decides: from the least number to 7, mostly 3 or 5.
    BySeed(usize),
}

impl Servers {
    /// The number of servers on a seed. Each size occurs within any 19 seeds in a row.
    fn on(self, test: &Test, seed: u64) -> usize {
        const SIZES: [usize; 19] = [3, 5, 1, 3, 5, 4, 3, 5, 7, 3, 5, 2, 3, 5, 1, 3, 6, 5, 4];
        match self {
            Servers::Always(servers) => servers,
            Servers::BySeed(least) => {
                // Each test begins elsewhere.
                let first: u64 = test.id.bytes().map(u64::from).sum();
                SIZES[((seed % 19 + first) % 19) as usize].max(least)
            }
        }
    }
}

/// A test to run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RunOf<'a> {
    /// The test, from the catalogue.
    pub(crate) test: &'a Test,
    /// The number of its servers.
    pub(crate) servers: Servers,
    /// The body that the run executes.
    pub(crate) play: Play,
    /// The numbers of the faults to keep of its storm; `None` keeps all.
    pub(crate) keep: Option<&'a [usize]>,
}

/// The result of a run.
#[derive(Clone, Debug)]
pub(crate) struct SeedRun {
    /// The seed.
    pub(crate) seed: u64,
    /// The run's measures, or the finding that ended it.
    pub(crate) outcome: Result<BTreeMap<String, f64>, Finding>,
    /// The hash of everything that happened.
    pub(crate) trace_hash: u64,
    /// Virtual time at the end.
    pub(crate) virtual_time: Duration,
    /// The number of steps of the simulation.
    pub(crate) steps: u64,
    /// Everything that happened, if the run was recorded.
    pub(crate) trace: Option<Trace>,
    /// The faults of its storm, each with its number.
    pub(crate) faults: Vec<(usize, String)>,
}

/// Runs a test on a seed.
pub(crate) fn run_seed(run: RunOf<'_>, seed: u64) -> SeedRun {
    run_with(run, Config { record: Recording::Off, ..Config::new(seed) })
}

/// Runs a test on a seed, and records it. Everything else is as in [`run_seed`].
pub(crate) fn record_seed(run: RunOf<'_>, seed: u64) -> SeedRun {
    run_with(run, Config { record: Recording::Details, ..Config::new(seed) })
}

/// Runs a test as [`record_seed`] does, but with other random choices from some moment on.
pub(crate) fn record_turned(run: RunOf<'_>, seed: u64, turn: Turn) -> SeedRun {
    run_with(run, Config { record: Recording::Details, turn: Some(turn), ..Config::new(seed) })
}

fn run_with(run: RunOf<'_>, config: Config) -> SeedRun {
    let seed = config.seed;
    let scope = Scope::of_stage(run.test.stage());
    let config = Config {
        unreachable: if scope == Scope::Service { UNREACHABLE_LAB3 } else { UNREACHABLE_LAB2 },
        time_limit: run.test.time_limit(),
        step_limit: run.test.step_limit,
        label: run.test.id.clone(),
        allow_unwritten: run.play.is_script(),
        leaves_threads: true,
        ..config
    };
    let findings: Findings = Arc::new(Mutex::new(None));
    let found = findings.clone();
    let servers = run.servers.on(run.test, seed);
    let trace = Trace::new(servers, scope >= Scope::Disk, run.play.sees_applied());
    let trace = OpenTrace::new(Mutex::new(Writer::new(trace)));
    let events = trace.clone();
    *RECORDED.lock() = (config.record != Recording::Off).then(|| trace.clone());
    let RunOf { play, keep, .. } = run;
    let kept_faults = KeptFaults { numbers: keep.map(<[usize]>::to_vec), ..KeptFaults::default() };
    let faults = kept_faults.listed.clone();
    let report = panic::catch_unwind(AssertUnwindSafe(|| {
        labrpc::run(&config, move |world| play.perform(world, servers, scope, found, kept_faults, events))
    }));
    let found = findings.lock().take();
    let faults = std::mem::take(&mut *faults.lock());
    let trace = std::mem::take(&mut *trace.lock());
    match report {
        Ok(Report { outcome, trace_hash, virtual_time, steps, nodes, unwritten, .. }) => {
            let trace = (config.record != Recording::Off).then(|| trace.finish(nodes));
            let outcome = outcome.map_err(|failure| {
                let finding = found.unwrap_or_else(|| finding_of(&failure));
                not_started(&finding, &unwritten).unwrap_or(finding)
            });
            let missing = reads::unwritten(run.test.stage());
            let outcome = match missing.filter(|_| !is_unwritten(&outcome)) {
                Some(missing) => Err(Finding { at: virtual_time, ..missing }),
                None => outcome,
            };
            SeedRun { seed, outcome, trace_hash, virtual_time, steps, trace, faults }
        }
        Err(_) => SeedRun {
            seed,
            outcome: Err(kit_faults::finding()),
            trace_hash: 0,
            virtual_time: Duration::ZERO,
            steps: 0,
            trace: None,
            faults,
        },
    }
}

/// The trace of the run that is being recorded.
static RECORDED: Mutex<Option<OpenTrace>> = Mutex::new(None);

/// What has been recorded of a run that cannot end, because one of its threads is stuck; `None` if it is not recorded.
pub(crate) fn recorded_so_far() -> Option<Trace> {
    let trace = RECORDED.try_lock()?.take()?;
    let writer = std::mem::take(&mut *trace.try_lock()?);
    let names = writer.trace().names.clone();
    Some(writer.finish(names))
}

/// What observes a cluster in a benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Onlookers {
    /// Nothing.
    None,
    /// All checks, as in a graded test.
    Checks,
    /// All checks, and the recorder, as in a run that is replayed.
    Recorder,
}

/// Runs a cluster for a benchmark. Returns the virtual time that it took, and what was recorded.
///
/// # Panics
///
/// If the run fails.
pub fn run_unjudged(servers: usize, seed: u64, onlookers: Onlookers, body: ClusterBody) -> (Duration, Trace) {
    let record = if onlookers == Onlookers::Recorder { Recording::Details } else { Recording::Off };
    let config = Config {
        time_limit: Duration::MAX,
        step_limit: u64::MAX,
        record,
        leaves_threads: true,
        ..Config::new(seed)
    };
    let trace = OpenTrace::new(Mutex::new(Writer::new(Trace::new(servers, true, true))));
    let recorded = trace.clone();
    let report = labrpc::run(&config, move |world| {
        let watch =
            Rc::new(Watch::new(world.clone(), Nodes::only(servers), Scope::Snapshots, Findings::default()));
        match onlookers {
            Onlookers::None => watch.turn_off(),
            _ => recorder::observe(&world, &recorded, watch.clone()),
        }
        body(&mut Cluster::new(world, watch, KeptFaults::default(), None, None));
    });
    if let Err(failure) = report.outcome {
        panic!("a benchmark does not fail: {failure}");
    }
    let trace = std::mem::take(&mut *trace.lock()).finish(report.nodes);
    (report.virtual_time, trace)
}

/// The finding for a server that fails to do something because it has reached a `todo!`. If there are
/// several, one in a handler is the reason, because it kept the script waiting.
fn not_started(finding: &Finding, unwritten: &[Failure]) -> Option<Finding> {
    if finding.rule == rule::NO_PANIC {
        // A thread of the server's own has ended there. Those that waited for its answer panic because none comes.
        let own = unwritten.iter().find(|failure| thread_of(failure) == Some(Thread::Unnamed));
        let first = own.or_else(|| unwritten.first().filter(|_| names_broken_channel(&finding.seen)));
        return first.map(finding_of);
    }
    let reason = unwritten
        .iter()
        .find(|failure| matches!(thread_of(failure), Some(Thread::Handler(_))))
        .or(unwritten.first())?;
    (finding.rule.class == Class::Liveness).then(|| finding_of(reason))
}

/// True if a run has ended at a `todo!`.
fn is_unwritten<T>(outcome: &Result<T, Finding>) -> bool {
    outcome.as_ref().is_err_and(|finding| finding.rule == rule::STAGE_WRITTEN)
}

/// The thread that panicked.
fn thread_of(failure: &Failure) -> Option<Thread<'_>> {
    match &failure.cause {
        Cause::Panic { place, .. } => Some(Thread::of(place)),
        _ => None,
    }
}

/// True if a panic's message shows that the other end of a channel is gone.
fn names_broken_channel(message: &str) -> bool {
    ["RecvError", "SendError", "Disconnected"].iter().any(|error| message.contains(error))
}

/// The finding for a failure that the simulated world itself reports.
pub(crate) fn finding_of(failure: &Failure) -> Finding {
    let failure = &with_own_frames(failure);
    let said = failure.cause.to_string();
    let (rule, expected) = match &failure.cause {
        Cause::Panic { place, .. } => match failure.cause.unwritten() {
            Some(what) => {
                let (what, line) = next_to_write(what, &place.line);
                let seen = format!("write this next, in {line}: {what}");
                let finding = Finding::new(rule::STAGE_WRITTEN, "no `todo!` is reached", seen);
                return Finding { at: failure.at, ..finding.at_line(Some(line)) };
            }
            None if Thread::of(place) == Thread::Testers || kit_faults::is_kits(&place.line) => {
                (rule::KIT, "a verdict")
            }
            None => (rule::NO_PANIC, "the servers run"),
        },
        Cause::Deadlock { .. } | Cause::TimeLimit { .. } => (rule::CLUSTER_GOES_ON, "the test finishes"),
        Cause::Stuck { .. } => (rule::THREADS_GO_ON, "the test finishes"),
        Cause::StackOverflow { .. } => (rule::NO_OVERFLOW, "the servers run"),
        Cause::StepLimit { .. } | Cause::Polling { .. } => (rule::NO_POLLING, "the test finishes"),
        Cause::TooManyThreads { .. } => (rule::THREADS_END, "the test finishes"),
        Cause::SwallowedCrash { .. } | Cause::LockNeededByDrop { .. } => {
            (rule::CRASH_AT_ANY_MOMENT, "its threads unwind")
        }
        Cause::Stopped { .. } => (rule::KIT, "a finding"),
    };
    let by = match &failure.cause {
        Cause::Panic { place, .. } | Cause::StackOverflow { place, .. } => server_at(place),
        _ => None,
    };
    let line = line_of(&failure.cause).map(str::to_owned);
    let finding = Finding::new(rule, expected, said).with(Further { line, by, ..Further::default() });
    Finding { at: failure.at, ..finding }
}

/// What a `todo!` at `line` asks for, and where to write it. The default body of an optional function is in the contract, and
/// names the student's file.
fn next_to_write<'a>(what: &'a str, line: &'a str) -> (&'a str, &'a str) {
    what.rsplit_once(", in ").filter(|_| line.contains("/src/lib.rs:")).unwrap_or((what, line))
}

/// The same failure, with only those stack frames that are in files of students, if there are any. The kit's own parts of
/// their crates, such as a derived `clone`, are not where a loop is.
fn with_own_frames(failure: &Failure) -> Failure {
    let mut failure = failure.clone();
    if let Cause::Stuck { frames, .. } | Cause::StackOverflow { frames, .. } = &mut failure.cause {
        let catalog = Catalog::load().expect("the build script has read it");
        let modules: Vec<&String> = catalog.labs.iter().flat_map(|lab| &lab.modules).collect();
        let is_own = |frame: &String| modules.iter().any(|module| frame.starts_with(*module));
        if frames.iter().any(is_own) {
            frames.retain(is_own);
        }
    }
    failure
}

/// The line of source to which a cause points.
fn line_of(cause: &Cause) -> Option<&str> {
    match cause {
        Cause::Stuck { frames, place, .. } | Cause::StackOverflow { frames, place, .. } => {
            Some(frames.first().unwrap_or(&place.line))
        }
        Cause::Panic { place, .. }
        | Cause::SwallowedCrash { place, .. }
        | Cause::StepLimit { place, .. }
        | Cause::Polling { place }
        | Cause::LockNeededByDrop { place, .. } => Some(&place.line),
        Cause::TooManyThreads { like, .. } => like.as_ref().map(|stuck| stuck.place.line.as_str()),
        Cause::Deadlock { waiting, .. } => line_in_the_way(waiting),
        Cause::TimeLimit { .. } | Cause::Stopped { .. } => None,
    }
}

#[cfg(test)]
mod tests {
    use labrpc::Place;

    use super::*;

    fn panicked(thread: &str, message: &str) -> Failure {
        let place = Place { thread: format!("node S0 {thread}"), line: "labraft/src/raft.rs:9:5".into() };
        Failure { at: Duration::from_secs(1), cause: Cause::Panic { place, message: message.into() } }
    }

    #[test]
    fn an_optional_function_is_to_be_written_in_the_students_file() {
        let place =
            Place { thread: "node S0 thread 'Swap handler'".into(), line: "labkv/src/lib.rs:99:9".into() };
        let message = "not yet implemented: 3D: `swap`, in labkv/src/server.rs".into();
        let found = finding_of(&Failure { at: Duration::ZERO, cause: Cause::Panic { place, message } });
        assert_eq!(found.seen, "write this next, in labkv/src/server.rs: 3D: `swap`");
    }

    #[test]
    fn a_thread_that_is_not_written_explains_why_others_panic() {
        let reached = |thread| panicked(thread, "not yet implemented: 2A: the loop");
        let told = |message, reached: &[Failure]| {
            let finding = finding_of(&panicked("thread 'RequestVote handler'", message));
            not_started(&finding, reached).map(|finding| finding.seen)
        };
        let expected = Some("write this next, in labraft/src/raft.rs:9:5: 2A: the loop".to_owned());
        let (own, handler) =
            (reached("thread spawned at labraft/src/raft.rs:4:1"), reached("thread 'start'"));
        assert_eq!(told("index out of bounds", std::slice::from_ref(&own)), expected);
        assert_eq!(told("it answers: RecvError", std::slice::from_ref(&handler)), expected);
        assert_eq!(told("index out of bounds", &[handler]), None);
        assert_eq!(told("it answers: RecvError", &[]), None);
    }
}
