//! A single run of a test with one seed.

use std::collections::BTreeMap;
use std::mem;
use std::sync::atomic::Ordering;
use std::time::Duration;

use labgrading::{Scope, Test};
use labrpc::constants::{UNREACHABLE_LAB2, UNREACHABLE_LAB3};
use labrpc::limits::Overrun;
use labrpc::{Config, Fatal, Recording, Report, ThreadInfo};
use labtrace::Trace;
use parking_lot::Mutex;

use super::kit_panics;
use super::scenario::Scenario;
use super::simulator_failure::{
    is_self_deadlock, violation_of, violation_of_limit, violation_of_run, violation_of_warning,
};
use super::unwritten::not_started;
use crate::context::{Context, Outputs};
use crate::fault_selection::FaultSelection;
use crate::recorder::OpenTrace;
use crate::recorder::variables::Inspection;
use crate::rule::{self, Rule};
use crate::run_limits;
use crate::source_files;
use crate::violation::{Details, Violation};
use crate::warnings::Warnings;

/// No call takes fewer steps, so only large messages make a run cost more than its steps.
const STEPS_PER_UNIT: u64 = 3;

/// The events that are kept of a run that has exhausted its budget. Earlier ones would only repeat them.
const RUNAWAY_EVENTS: usize = 20_000;

/// The cost of a run that has exhausted its budget. It exceeds every budget for reruns, so such a run is not repeated,
/// and is small enough that sums of costs cannot overflow.
const RUNAWAY_COST: u64 = 1 << 32;

/// A test to run.
#[derive(Clone, Copy)]
pub(crate) struct RunSpec<'a> {
    /// The test, from the catalogue.
    pub(crate) test: &'a Test,
    /// Its body and setup.
    pub(crate) scenario: &'a Scenario,
    /// The numbers of the storm faults to keep; `None` keeps all.
    pub(crate) keep: Option<&'a [usize]>,
    /// True if a race phase resumes each thread at once, instead of stalling it.
    pub(crate) skips_preemptions: bool,
}

impl<'a> RunSpec<'a> {
    /// A run with all its faults.
    pub(crate) fn new(test: &'a Test, scenario: &'a Scenario) -> RunSpec<'a> {
        RunSpec { test, scenario, keep: None, skips_preemptions: false }
    }
}

/// The result of a run.
#[derive(Clone, Debug)]
pub(crate) struct SeedRun {
    /// The seed.
    pub(crate) seed: u64,
    /// The run's metrics, or the violation that ended it.
    pub(crate) outcome: Result<BTreeMap<String, f64>, Violation>,
    /// The tolerated violations, at most one per rule.
    pub(crate) warnings: Vec<Violation>,
    /// The trace hash.
    pub(crate) trace_hash: u64,
    /// The virtual time at the end of the run.
    pub(crate) virtual_time: Duration,
    /// The number of simulation steps.
    pub(crate) steps: u64,
    /// What the run counts against the budgets for explaining a failure, in steps.
    pub(crate) cost: u64,
    /// The trace, if the run was recorded.
    pub(crate) trace: Option<Trace>,
    /// The storm's faults, each with its number.
    pub(crate) faults: Vec<(usize, String)>,
    /// The rule of the first [postponed](Context::postpone) violation.
    postponed: Option<Rule>,
    /// The rule that ended the run at once, although it has an owner or is postponed at first.
    pub(crate) enforced: Option<Rule>,
    /// True if the run ended while a [`Context::setup`] was under way.
    pub(crate) is_in_setup: bool,
    /// True if the run ended in its race phase.
    pub(crate) is_in_races: bool,
    /// True if the run ended because a thread waited for a lock that it held itself.
    pub(crate) is_self_deadlock: bool,
    /// The log line that had not finished when the run ended.
    unfinished_log_line: Option<String>,
    /// The log lines that the run has left out.
    pub(crate) muted: Vec<MutedLine>,
}

/// A log line that fails a run only while it is recorded.
#[derive(Clone, Debug)]
pub(crate) struct MutedLine {
    pub(crate) line: String,
    /// The summary of that failure.
    failure: String,
}

impl SeedRun {
    /// The run that a fatal failure has cut short, and its violation.
    pub(crate) fn of_fatal(fatal: &Fatal) -> (SeedRun, Violation) {
        let node = ThreadInfo::current().map(|thread| thread.node);
        let violation = match Overrun::current() {
            Some(overrun) => violation_of_limit(&fatal.failure, &overrun, node),
            None => violation_of(&fatal.failure, node),
        };
        let ended = SeedRun {
            seed: fatal.seed,
            outcome: Err(violation.clone()),
            warnings: Vec::new(),
            trace_hash: 0,
            virtual_time: violation.at,
            steps: 0,
            cost: 0,
            trace: recorded_so_far(),
            faults: Vec::new(),
            postponed: None,
            enforced: None,
            is_in_setup: false,
            is_in_races: false,
            is_self_deadlock: false,
            unfinished_log_line: None,
            muted: Vec::new(),
        };
        (ended, violation)
    }

    /// Notes that this run has left out these log lines.
    pub(crate) fn without(mut self, muted: Vec<MutedLine>) -> SeedRun {
        if let Some(trace) = &mut self.trace {
            for MutedLine { line, failure } in &muted {
                trace.note_omission(&format!(
                    "the log line at {line} is left out. Only a recorded run evaluates it, so this costs no points: \
                     {failure}"
                ));
            }
        }
        SeedRun { muted, ..self }
    }

    fn summary(&self) -> Option<String> {
        self.outcome.as_ref().err().map(Violation::summary)
    }

    pub(crate) fn is_unwritten(&self) -> bool {
        is_unwritten(&self.outcome)
    }

    pub(crate) fn is_runaway(&self) -> bool {
        is_runaway(&self.outcome)
    }
}

/// Runs a test with the given seed.
pub(crate) fn run_seed(run: RunSpec<'_>, seed: u64) -> SeedRun {
    run_with(run, Config { record: Recording::Off, ..Config::new(seed) })
}

/// Like [`run_seed`], but records the run.
pub(crate) fn record_seed(run: RunSpec<'_>, seed: u64) -> SeedRun {
    run_with(run, Config { record: Recording::Details, ..Config::new(seed) })
}

/// Runs a seed. If a log line makes a recorded run fail, the result is a run without that line, like the plain one.
pub(crate) fn run_with(run: RunSpec<'_>, mut config: Config) -> SeedRun {
    let mut muted = Vec::new();
    let mut result = run_to_verdict(run, config.clone());
    while let Some((line, failure)) = result.unfinished_log_line.clone().zip(result.summary()) {
        config.muted_log_lines.push(line.clone());
        let again = run_to_verdict(run, config.clone());
        if again.trace_hash == result.trace_hash && again.summary() == result.summary() {
            break;
        }
        muted.push(MutedLine { line, failure });
        result = again;
    }
    result.without(muted)
}

/// Runs a seed to its end. If the run went on after a violation that is postponed, or whose rule the test owns, the
/// result is a second run that ends at that violation. That run also explains more than an exhausted budget does.
fn run_to_verdict(run: RunSpec<'_>, config: Config) -> SeedRun {
    let whole = simulate(run, config.clone(), None, Inspection::default());
    let owned = whole.warnings.iter().map(|warning| warning.rule).find(|rule| rule.is_owned_by(run.test));
    match owned.or(whole.postponed) {
        Some(rule) if whole.outcome.is_ok() || is_runaway(&whole.outcome) => {
            simulate(run, config, Some(rule), Inspection::default())
        }
        _ => whole,
    }
}

pub(crate) fn simulate(
    run: RunSpec<'_>,
    config: Config,
    enforced: Option<Rule>,
    inspection: Inspection,
) -> SeedRun {
    // The first call may parse the catalogue, which must not count against the run.
    source_files::labs();
    let seed = config.seed;
    let Scenario { servers, style, scope, decoder, missing, body } = run.scenario.clone();
    let config = Config {
        unreachable: if scope == Scope::Service { UNREACHABLE_LAB3 } else { UNREACHABLE_LAB2 },
        time_limit: run.test.time_limit() / run_limits::catalogue_headroom(),
        step_limit: run.test.step_limit / u64::from(run_limits::catalogue_headroom()),
        label: run.test.id.clone(),
        allow_unwritten: style.is_script(),
        leaves_threads: true,
        ..config
    };
    let servers = servers.on(run.test, seed);
    let selection = FaultSelection { numbers: run.keep.map(<[usize]>::to_vec), ..FaultSelection::default() };
    let trace = Trace::new(servers, scope >= Scope::Disk, true);
    let outputs = Outputs {
        warnings: Warnings::new(run.test.precautions, enforced),
        inspection: inspection.into(),
        skips_preemptions: run.skips_preemptions,
        is_own_test: run.test.is_own,
        ..Outputs::new(trace, selection)
    };
    *RECORDED.lock() = (config.record != Recording::Off).then(|| outputs.trace.clone());
    let shared = outputs.clone();
    let report = kit_panics::caught(|| {
        labrpc::run_with_limits(&config, run_limits::of_simulator(), move |world| {
            body(&Context::new(world, servers, scope, decoder, shared))
        })
    });
    let found = outputs.violation.lock().take();
    let mut warnings = outputs.warnings.take();
    let mut metrics = mem::take(&mut *outputs.metrics.lock());
    metrics.extend(outputs.probes.take());
    let faults = mem::take(&mut *outputs.faults.listed.lock());
    let mut trace = outputs.take_trace();
    match report {
        Ok((Report { outcome, trace_hash, virtual_time, steps, nodes, .. }, diagnostics)) => {
            if let Some(warning) = diagnostics.warnings.first() {
                let place = warnings.partition_point(|earlier| earlier.at <= warning.at);
                warnings.insert(place, violation_of_warning(warning));
            }
            let is_self_deadlock = outcome.as_ref().is_err_and(is_self_deadlock);
            let outcome = outcome.map(|()| metrics).map_err(|failure| {
                let violation = found.unwrap_or_else(|| violation_of_run(&failure, &diagnostics, &nodes));
                not_started(&violation, &failure, &diagnostics.panics, &outputs.waiting.lock())
                    .filter(|_| config.allow_unwritten)
                    .unwrap_or(violation)
            });
            let outcome = match missing.filter(|_| !is_unwritten(&outcome)) {
                Some(missing) => Err(Violation { at: virtual_time, ..missing }),
                None => outcome,
            };
            if is_runaway(&outcome) {
                trace.keep_last(RUNAWAY_EVENTS);
            }
            let mut trace = (config.record != Recording::Off).then(|| trace.finish(nodes));
            let outcome = after_obstacle(outcome, outputs.obstacle.lock().take(), trace.as_mut());
            // A limit on work or memory is reached with or without a stall.
            let is_in_races = outputs.is_in_races.load(Ordering::Relaxed) && !is_runaway(&outcome);
            let mut cost = steps.max(STEPS_PER_UNIT * diagnostics.work);
            if is_runaway(&outcome) {
                cost = RUNAWAY_COST;
                trace.iter_mut().for_each(|trace| {
                    trace.note_omission("this run is too large to shrink, or to watch its variables")
                });
            }
            SeedRun {
                seed,
                outcome,
                warnings,
                trace_hash,
                virtual_time,
                steps,
                cost,
                trace,
                faults,
                postponed: *outputs.postponed.lock(),
                enforced,
                is_in_setup: outputs.setups.load(Ordering::Relaxed) > 0,
                is_in_races,
                is_self_deadlock,
                unfinished_log_line: diagnostics.unfinished_log_line,
                muted: Vec::new(),
            }
        }
        Err(panic) => SeedRun {
            seed,
            outcome: Err(panic.as_kit_fault()),
            warnings,
            trace_hash: 0,
            virtual_time: Duration::ZERO,
            steps: 0,
            cost: 0,
            trace: None,
            faults,
            postponed: None,
            enforced,
            is_in_setup: false,
            is_in_races: false,
            is_self_deadlock: false,
            unfinished_log_line: None,
            muted: Vec::new(),
        },
    }
}

/// The trace of the run that is being recorded.
static RECORDED: Mutex<Option<OpenTrace>> = Mutex::new(None);

/// The partial trace of a run that cannot finish because one of its threads is stuck; `None` if the run is not
/// recorded.
fn recorded_so_far() -> Option<Trace> {
    let trace = RECORDED.try_lock()?.take()?;
    let writer = mem::take(&mut *trace.try_lock()?);
    let names = writer.trace().names.clone();
    Some(writer.finish(names))
}

/// Puts `obstacle` first in a violation that it can explain. Without one, a stuck client explains an exhausted budget.
fn after_obstacle<T>(
    outcome: Result<T, Violation>,
    obstacle: Option<String>,
    trace: Option<&mut Trace>,
) -> Result<T, Violation> {
    let is_runaway = is_runaway(&outcome);
    outcome.map_err(|mut violation| {
        if let Some(obstacle) = obstacle.filter(|_| is_runaway || violation.rule.is_about_timeout()) {
            violation.seen = format!("{obstacle}\n{}", violation.seen);
            violation.details.summary = None;
        } else if let Some(stuck) = trace
            .filter(|_| violation.rule == rule::WORK_IS_BOUNDED)
            .and_then(|trace| trace.involve_stuck_client(violation.at))
        {
            violation.seen = format!("{stuck}\nMeanwhile, {}", violation.seen);
            violation.expected = "the call returns".into();
            *violation.details = Details::default();
        }
        violation
    })
}

/// True if a run has ended at a `todo!`.
fn is_unwritten<T>(outcome: &Result<T, Violation>) -> bool {
    outcome.as_ref().is_err_and(|violation| violation.rule == rule::STAGE_WRITTEN)
}

/// True if a run has used up a resource, so that repeating it is expensive.
fn is_runaway<T>(outcome: &Result<T, Violation>) -> bool {
    outcome
        .as_ref()
        .is_err_and(|violation| [rule::WORK_IS_BOUNDED, rule::THREADS_ARE_BOUNDED].contains(&violation.rule))
}
