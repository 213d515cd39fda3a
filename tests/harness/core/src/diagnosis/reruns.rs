//! The diagnostic reruns of a recorded run, whose verdict is already settled.

use std::env;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use labgrading::Test;
use labrpc::{Config, Recording, Turn};
use labtrace::Trace;
use labtrace::analysis::{Selection, Symptom, select};
use labtrace::analysis::{note_lost_wake_up, wake_ups_to_try};
use labtrace::variables::Watching;
use labtrace::{FULL_TRACE, choose_gap, note_gap};
use parking_lot::Mutex;

use super::question::question;
use crate::context::Context;
use crate::judge::run::{RunSpec, SeedRun, run_with, simulate};
use crate::judge::scenario::Scenario;
use crate::recorder::variables::{Budget, Inspection};
use crate::violation::Violation;

/// Tries a variation of a `failed` run for its report, without recording it. A variation that takes far more steps
/// than that run would explain nothing, so it fails at a step limit of its own.
pub(super) fn try_variation(run: RunSpec<'_>, failed: &SeedRun, turn: Option<Turn>) -> SeedRun {
    /// More than a whole storm takes.
    const EXTRA_STEPS: u64 = 500_000;
    let test = &Test { step_limit: run.test.step_limit.min(failed.steps + EXTRA_STEPS), ..run.test.clone() };
    run_with(RunSpec { test, ..run }, Config { record: Recording::Off, turn, ..Config::new(failed.seed) })
}

/// True if a rerun could add variables or values to the trace. Code that is not written yet has none worth showing.
pub(super) fn is_inspectable(run: &SeedRun) -> bool {
    let has_more =
        |trace: &Trace| trace.is_traced() || (trace.watching() == Watching::Available && !run.is_runaway());
    run.trace.as_ref().is_some_and(has_more) && !run.is_unwritten()
}

/// The spurious wake-ups to try on a run that has timed out.
pub(super) fn wake_ups(recorded: &SeedRun) -> Vec<(usize, Duration)> {
    const COST_MAX: u64 = 1_000_000;
    match (&recorded.outcome, &recorded.trace) {
        (Err(violation), Some(trace))
            if violation.rule.symptom() == Symptom::Timeout && recorded.cost < COST_MAX =>
        {
            wake_ups_to_try(trace, violation.at)
        }
        _ => Vec::new(),
    }
}

/// Notes a lost wake-up, if waking one thread that waits on a condition variable, which is always legal, overcomes the timeout.
///
/// A wake-up also changes the schedule. It therefore counts only if control runs, which change the schedule at the same time
/// without waking anything, fail as before.
fn with_lost_wake_up(run: RunSpec<'_>, config: Config, mut recorded: SeedRun) -> SeedRun {
    /// The number of threads that are tried alone.
    const THREADS_MAX: usize = 8;
    const CONTROL_RUNS: u64 = 2;
    let wake_ups = wake_ups(&recorded);
    let (Err(violation), false) = (recorded.outcome.clone(), wake_ups.is_empty()) else { return recorded };
    let further = |wake_ups: &[(usize, Duration)], turn| {
        further_run(run, Config { turn, ..config.clone() }, &recorded, wake_ups)
    };
    let threads = Vec::from_iter(wake_ups.chunk_by(|one, next| one.0 == next.0));
    // One run rules out most timeouts.
    let is_promising = threads.len() == 1 || further(&wake_ups, None).is_some();
    let is_not_luck =
        |at: Duration| (1..=CONTROL_RUNS).all(|way| further(&[], Some(Turn { at, way })).is_none());
    // A later wake-up leaves less room for luck, but also less time for its effect.
    let prove = |own: &[(usize, Duration)]| {
        let mut reruns =
            (0..own.len()).map_while(|first| Some((further(&own[first..], None)?, own[first].1)));
        reruns.find(|&(_, at)| is_not_luck(at))
    };
    if let Some((rerun, _)) =
        threads.into_iter().take(if is_promising { THREADS_MAX } else { 0 }).find_map(prove)
        && let Some(trace) = &mut recorded.trace
    {
        note_lost_wake_up(trace, &rerun, violation.at);
    }
    recorded
}

/// Repeats a `recorded` failure with these wake-ups, and returns its trace if the test gets further.
fn further_run(
    run: RunSpec<'_>,
    config: Config,
    recorded: &SeedRun,
    wake_ups: &[(usize, Duration)],
) -> Option<Trace> {
    let (violation, body, wake_ups) =
        (recorded.outcome.as_ref().err()?, run.scenario.body.clone(), wake_ups.to_vec());
    let body = Arc::new(move |context: &Context| {
        wake_ups.iter().for_each(|&(thread, at)| context.world().wake_spuriously(thread as u32, at));
        body(context);
    });
    let scenario = &Scenario { body, ..run.scenario.clone() };
    let test = &Test {
        time_limit_s: run.test.time_limit_s.min(recorded.virtual_time.as_secs() + 5),
        ..run.test.clone()
    };
    let (rerun, _) =
        repeat(RunSpec { scenario, test, ..run }, config, recorded.clone(), Inspection::default());
    let is_optional = |other: &Violation| {
        test_steps(&rerun) > test_steps(recorded) || (other.at > violation.at && other.rule != violation.rule)
    };
    let got_further = rerun.outcome.as_ref().err().is_none_or(is_optional);
    rerun.trace.filter(|_| got_further)
}

/// How far the test got: the number of its own events, such as checks and faults.
fn test_steps(run: &SeedRun) -> usize {
    run.trace.iter().flat_map(|trace| &trace.events).filter(|event| event.node == 0).count()
}

/// Returns the rerun, and then `recorded`.
fn repeat(run: RunSpec<'_>, config: Config, recorded: SeedRun, inspection: Inspection) -> (SeedRun, SeedRun) {
    /// Formatting the largest state that is watched takes a fraction of this CPU time.
    const STUCK_AFTER: Duration = Duration::from_secs(2);
    let (_alone, enforced) = (ONE_RERUN.lock(), recorded.enforced);
    let muted = recorded.muted.clone();
    *REPEATED.lock() = Some(recorded);
    let config = Config {
        record: Recording::Details,
        stuck_after: config.stuck_after.min(STUCK_AFTER),
        muted_log_lines: muted.iter().map(|muted| muted.line.clone()).collect(),
        ..config
    };
    let rerun = simulate(run, config, enforced, inspection).without(muted);
    (rerun, REPEATED.lock().take().expect("only a fatal failure takes it"))
}

/// Repeats a `recorded` run, and adds any lost wake-up, the watched variables and the values in traced code to its trace.
/// These are most detailed just before `focus`.
///
/// Nothing else runs the student's `Debug` code, and nothing but its results is taken from a rerun. If that code
/// never returns, the hook for fatal failures finds the recorded run through [`interrupted_rerun`].
pub(crate) fn diagnosed(run: RunSpec<'_>, config: Config, recorded: SeedRun, focus: Duration) -> SeedRun {
    let mut recorded = with_lost_wake_up(run, config.clone(), recorded);
    let Some(trace) = recorded.trace.as_ref().filter(|_| is_inspectable(&recorded)) else { return recorded };
    let is_watched = trace.watching() == Watching::Available && !recorded.is_runaway();
    let question = recorded
        .outcome
        .as_ref()
        .err()
        .map(|violation| question(violation, trace, run.scenario.style.is_script()));
    let is_full = env::var_os(FULL_TRACE).is_some();
    let Selection { activations, origin } = select(trace, question, focus, is_full);
    let budget = is_watched.then(|| Budget::new(recorded.steps, trace.added_by(focus)).around(origin));
    let is_timeout = question.is_some_and(|question| question.symptom == Symptom::Timeout);
    let gap = if is_timeout && !is_full { choose_gap(trace, focus) } else { Range::default() };
    let mut plans = vec![Inspection {
        budget,
        gap: gap.clone(),
        activations: activations.clone(),
        ..Inspection::default()
    }];
    if is_watched && !activations.is_empty() {
        // If a faulty `Debug` changes the run, either half may still succeed alone.
        plans.extend([
            Inspection { activations, ..Inspection::default() },
            Inspection { budget, gap: gap.clone(), ..Inspection::default() },
        ]);
    }
    let mut rerun = None;
    let panicked = Arc::new(Mutex::new(None));
    for plan in plans {
        let plan = Inspection { panicked: panicked.clone(), ..plan };
        (rerun, recorded) = inspect(run, &config, recorded, plan);
        if rerun.is_some() {
            break;
        }
    }
    let trace = recorded.trace.as_mut().expect("the run was recorded");
    match rerun {
        // Where a hash map's order is random, runs also diverge without a fault in `Debug`.
        None if !labrpc::is_std_seeded() => trace.note_omission(
            "variables are missing because the run did not replay: on this machine, the seed does not control `HashMap` \
             or std's clocks",
        ),
        rerun => trace.add_variables(rerun),
    }
    note_gap(trace, gap);
    if let Some(line) = panicked.lock().take() {
        trace.note_omission(&format!(
            "some values are left out, because their `Debug` panicked at {line}. This costs no points."
        ));
    }
    if is_watched && trace.watching() == Watching::Available && labrpc::is_std_seeded() {
        trace.set_watching(Watching::Failed);
    }
    recorded
}

/// Returns the trace of a rerun that equals `recorded`, if there is one, and then `recorded`. A rerun that is spoilt by
/// formatting a value is repeated without that value's type.
fn inspect(
    run: RunSpec<'_>,
    config: &Config,
    mut recorded: SeedRun,
    mut plan: Inspection,
) -> (Option<Trace>, SeedRun) {
    /// Each costs a rerun.
    const FAULTY_TYPES_MAX: usize = 6;
    while plan.faulty_types.len() <= FAULTY_TYPES_MAX {
        let rerun;
        (rerun, recorded) = repeat(run, config.clone(), recorded, plan.clone());
        let suspect = plan.suspect.lock().take();
        if let Some(suspect) = suspect {
            plan.faulty_types.push(suspect);
            continue;
        }
        let is_same = (rerun.trace_hash, rerun.virtual_time) == (recorded.trace_hash, recorded.virtual_time);
        let has_same_events =
            |rerun: &Trace| recorded.trace.as_ref().is_some_and(|trace| trace.has_events_of(rerun));
        return (rerun.trace.filter(|rerun| is_same && has_same_events(rerun)), recorded);
    }
    (None, recorded)
}

/// The run that [`diagnosed`] is repeating, and the lock that admits one such rerun at a time.
static REPEATED: Mutex<Option<SeedRun>> = Mutex::new(None);
static ONE_RERUN: Mutex<()> = Mutex::new(());

/// The recorded run, if a fatal failure has occurred only in its rerun.
pub(crate) fn interrupted_rerun() -> Option<SeedRun> {
    let mut recorded = REPEATED.lock().clone()?;
    recorded.trace.as_mut()?.add_variables(None);
    Some(recorded)
}
