//! Settings for a run and for a node's stalls.

use std::ops::Range;
use std::time::Duration;

use crate::constants::{DEFAULT_STEP_LIMIT, DEFAULT_TIME_LIMIT, STUCK_AFTER, UNREACHABLE_LAB2};

/// Runs whose seed is a multiple of this number use priority scheduling.
const PRIORITIES_ONE_SEED_IN: u64 = 4;

/// Everything a run depends on. Two runs of the same program with equal configurations are identical.
#[derive(Clone, Debug)]
pub struct Config {
    /// Determines every random choice.
    pub seed: u64,
    /// Fails the run once this much virtual time has passed.
    pub time_limit: Duration,
    /// Fails the run after this many operations, such as lock acquisitions and sends.
    pub step_limit: u64,
    /// How much of the run is recorded. Only a recorded run evaluates the arguments of `tracing` events.
    pub record: Recording,
    /// How long a call to an unreachable server takes to return.
    pub unreachable: Range<Duration>,
    /// Makes the run diverge from a given time onward.
    pub turn: Option<Turn>,
    /// Mean number of operations between preemptions; `None` lets the seed choose.
    pub preemption_mean: Option<u32>,
    /// Decides which thread runs next.
    pub schedule: Schedule,
    /// Identifies the run if a failure terminates the process; see [`crate::on_fatal`].
    pub label: String,
    /// A thread that uses this much CPU time without calling into labrpc is considered stuck.
    pub stuck_after: Duration,
    /// Makes a `todo!` end only the thread that reaches it, not the whole run. [`Report::unwritten`] lists each
    /// `todo!` that was reached.
    ///
    /// [`Report::unwritten`]: crate::Report::unwritten
    pub allow_unwritten: bool,
    /// Destroys threads spawned by a node's code without unwinding them, both on a crash and at the end of the run.
    /// This cuts the running time by up to 20%.
    ///
    /// Destructors do not run on such threads, so everything they own is leaked. This applies only to the first
    /// [`LEFT_BEHIND_MAX`] threads in a process; any further threads unwind when their run ends.
    ///
    /// Do not set this if a node can reach values that are pinned to another node's stacks, as in an
    /// intrusive list: the destructors that would unlink them do not run.
    ///
    /// [`LEFT_BEHIND_MAX`]: crate::constants::LEFT_BEHIND_MAX
    pub leaves_threads: bool,
    /// The `tracing` events, each as `file:line`, whose arguments are not evaluated even in a recorded run.
    pub muted_log_lines: Vec<String>,
}

impl Config {
    /// Creates the default configuration, which records nothing.
    pub fn new(seed: u64) -> Config {
        Config {
            seed,
            time_limit: DEFAULT_TIME_LIMIT,
            step_limit: DEFAULT_STEP_LIMIT,
            record: Recording::Off,
            unreachable: UNREACHABLE_LAB2,
            turn: None,
            preemption_mean: None,
            schedule: Schedule::BySeed,
            label: format!("seed {seed}"),
            stuck_after: STUCK_AFTER,
            allow_unwritten: false,
            leaves_threads: false,
            muted_log_lines: Vec::new(),
        }
    }

    /// Returns true if threads are scheduled by priority, or false if they are picked at random.
    pub(crate) fn is_by_priorities(&self) -> bool {
        match self.schedule {
            Schedule::BySeed => self.seed.is_multiple_of(PRIORITIES_ONE_SEED_IN),
            Schedule::Random => false,
            Schedule::Priorities => true,
        }
    }
}

/// A divergence point. Two runs that differ only in this setting are identical up to that point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Turn {
    /// The virtual time of the divergence.
    pub at: Duration,
    /// Selects one of the possible continuations.
    pub way: u64,
}

/// How much of a run is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recording {
    /// Nothing is recorded. An [`Observer`](crate::Observer) receives all events except notes, facts and stalls.
    Off,
    /// The observer also receives notes, facts and stalls, so that it can keep its own record.
    Details,
    /// Like `Details`, and the [`Report`](crate::Report) also contains a trace.
    Trace,
}

/// A policy for choosing the thread that runs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// Every fourth seed uses [`Schedule::Priorities`]; the rest use [`Schedule::Random`].
    BySeed,
    /// The next thread is chosen at random.
    Random,
    /// The thread with the highest priority runs. Priorities change at a few random points in the run.
    Priorities,
}

/// How often the threads of a node stall, and for how long.
///
/// A stalled thread does not run, as if the operating system had descheduled it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stalls {
    /// On average, a thread stalls at one out of every `one_in` stall points. Stall points occur at every operation,
    /// such as a lock or a send, and also before a disk read, after a save, and after waking from a condition
    /// variable. An unlock counts as eight stall points.
    pub one_in: u32,
    /// The duration of a stall, roughly log-uniform: given a range of 1 to 16 ms, stalls of 1 to 2 ms are as likely
    /// as stalls of 8 to 16 ms.
    pub span: Range<Duration>,
}
