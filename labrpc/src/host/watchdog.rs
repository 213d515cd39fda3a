//! The watchdog: detects a simulation that neither makes progress nor ends.
//!
//! One OS thread watches all simulations in the process. On Linux, it never relies on wall-clock time, which depends on
//! machine load. A simulation is stuck in any of three cases:
//!
//! - Its OS thread has used a lot of CPU time without calling into labrpc. This indicates an infinite loop.
//! - Its OS thread was asleep in the operating system at every check and used no CPU time. This indicates a real
//!   lock held by a simulated thread that yielded to another.
//! - Its OS thread slept repeatedly, for more time than passed on the virtual clock. This indicates a real-time wait,
//!   such as a timeout on a std channel, in a loop that does call into labrpc.
//!
//! Windows has the first of these checks. Otherwise, outside Linux, a simulation is stuck once it has not called into
//! labrpc for 15 seconds of real time, by default. There, `forbidden.rs` detects real-time waits.
//!
//! On every platform, a simulation that waits for its output to be read, as after Ctrl-Z, is not stuck.
//!
//! A stuck thread cannot be unwound, so the watchdog terminates the process. The report goes to the hook set with
//! [`on_fatal`].

// On other platforms, a stuck thread is not asked to report.
#![cfg_attr(not(target_os = "linux"), allow(dead_code, unused_imports))]

use std::cell::RefCell;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, Mutex, Once, OnceLock, PoisonError};
use std::time::Duration;

use crate::config::Config;
use crate::failure::{Cause, Failure};
use crate::kernel::{Kernel, ProgressCounter};
use crate::location::Place;
use crate::shortage::expect_thread;

/// The interval between watchdog checks.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A thread is considered blocked if it was asleep at this many checks in a row. That takes three seconds on
/// an idle machine, and longer on a busy one.
const ASLEEP_LOOKS: u32 = 30;

/// How long the watchdog waits for a stuck thread to report its location. After that, the watchdog reports the
/// failure without a location.
const REPORT_WITHIN: Duration = Duration::from_secs(3);

/// The exit code after a fatal failure.
const EXIT_CODE: i32 = 101;

/// A failure that terminates the process.
#[derive(Clone, Debug)]
pub struct Fatal {
    /// The label of the run, from [`Config::label`].
    pub label: String,
    /// The run's seed.
    pub seed: u64,
    /// The failure.
    pub failure: Failure,
}

type Hook = Box<dyn Fn(&Fatal) + Send + Sync>;

static HOOK: OnceLock<Hook> = OnceLock::new();

/// Sets a hook for failures that terminate the process: infinite loops, real locks, stack overflows, and
/// exceeding a memory limit.
///
/// The process exits when the hook returns. Only the first call has an effect. Without a hook, the failure
/// goes to standard error. In a test, write to [`io::stderr`] directly, because output that libtest has captured is lost.
///
/// This starts the watchdog thread, so restrictions later placed on the calling thread, such as a sandbox, do not
/// apply to it.
pub fn on_fatal(hook: impl Fn(&Fatal) + Send + Sync + 'static) {
    let _ = HOOK.set(Box::new(hook));
    start();
}

/// True once the process is about to exit. All further output is part of the report.
static IS_ENDING: AtomicBool = AtomicBool::new(false);

pub(super) fn is_ending() -> bool {
    IS_ENDING.load(Ordering::Relaxed)
}

/// Reports a fatal failure and exits the process.
pub(super) fn end_process(fatal: &Fatal) -> ! {
    IS_ENDING.store(true, Ordering::Relaxed);
    match HOOK.get() {
        Some(hook) => hook(fatal),
        // libtest would capture `eprintln!` until the test returns, which it never does.
        None => _ = writeln!(io::stderr(), "{}: {}", fatal.label, fatal.failure),
    }
    std::process::exit(EXIT_CODE);
}

/// Terminates the process with a report on the running thread.
pub(super) fn report_fatal(kernel: &Kernel, cause: impl FnOnce(Place) -> Cause) -> ! {
    let mut place = kernel.place_of_last_operation();
    if kernel.is_outside() {
        place.thread = "the kit".into();
    }
    let failure = Failure { at: Duration::from_nanos(kernel.now()), cause: cause(place) };
    let vitals = Vitals::here().expect("a simulation is watched while it runs");
    end_process(&vitals.fatal(failure));
}

/// The reason the watchdog is requesting a report from a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Suspicion {
    Loops = 1,
    Blocked = 2,
}

/// The state that the watchdog tracks for a simulation.
#[derive(Debug)]
pub(super) struct Vitals {
    label: String,
    seed: u64,
    pulse: Arc<ProgressCounter>,
    suspicion: AtomicU8,
    /// Set by the watchdog, and cleared by the thread that reports the loop.
    pub(super) is_asked_for_loop: AtomicBool,
    cpu_limit: Duration,
    #[cfg(target_os = "linux")]
    thread: super::os_thread::OsThread,
    #[cfg(windows)]
    thread: super::windows_process::OsThread,
}

thread_local! {
    static HERE: RefCell<Option<Arc<Vitals>>> = const { RefCell::new(None) };
}

impl Vitals {
    /// Returns the vitals of the simulation that the current OS thread is running.
    pub(super) fn here() -> Option<Arc<Vitals>> {
        HERE.with_borrow(Option::clone)
    }

    /// Attaches the run's label and seed to a fatal failure.
    pub(super) fn fatal(&self, failure: Failure) -> Fatal {
        Fatal { label: self.label.clone(), seed: self.seed, failure }
    }

    pub(super) fn suspicion(&self) -> Option<Suspicion> {
        match self.suspicion.load(Ordering::Relaxed) {
            1 => Some(Suspicion::Loops),
            2 => Some(Suspicion::Blocked),
            _ => None,
        }
    }
}

static WATCHED: Mutex<Vec<Arc<Vitals>>> = Mutex::new(Vec::new());

/// Keeps a simulation under watch until dropped.
pub(crate) struct Watched(Arc<Vitals>);

impl Watched {
    /// Starts watching the simulation that the current OS thread is about to run.
    pub(crate) fn new(config: &Config, pulse: Arc<ProgressCounter>) -> Watched {
        let vitals = Arc::new(Vitals {
            label: config.label.clone(),
            seed: config.seed,
            pulse,
            suspicion: AtomicU8::new(0),
            is_asked_for_loop: AtomicBool::new(false),
            cpu_limit: config.stuck_after,
            #[cfg(target_os = "linux")]
            thread: super::os_thread::OsThread::current(),
            #[cfg(windows)]
            thread: super::windows_process::OsThread::current(),
        });
        start();
        WATCHED.lock().unwrap_or_else(PoisonError::into_inner).push(vitals.clone());
        HERE.set(Some(vitals.clone()));
        Watched(vitals)
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        HERE.set(None);
        let mut watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner);
        watched.retain(|vitals| !Arc::ptr_eq(vitals, &self.0));
    }
}

fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        let thread = std::thread::Builder::new().name("watchdog".into());
        expect_thread(thread.spawn(platform::watch));
    });
}

#[cfg(not(target_os = "linux"))]
mod platform {
    use std::sync::{Arc, PoisonError};
    use std::thread;
    use std::time::Duration;

    use super::{LOOK_EVERY, REPORT_WITHIN, Vitals, WATCHED, end_process};
    use crate::failure::{Cause, Failure};
    use crate::location::{self, Place};

    /// The number of checks without progress after which a simulation is considered stuck. Counting checks instead of
    /// reading the clock excludes time spent at a breakpoint or while the machine is suspended.
    fn checks_max(vitals: &Vitals) -> u32 {
        const BY_DEFAULT: f64 = 150.0;
        (BY_DEFAULT * vitals.cpu_limit.div_duration_f64(crate::constants::STUCK_AFTER)).ceil() as u32
    }

    #[cfg(windows)]
    fn cpu_time(vitals: &Vitals) -> Option<Duration> {
        vitals.thread.cpu_time()
    }

    #[cfg(not(windows))]
    fn cpu_time(_: &Vitals) -> Option<Duration> {
        None
    }

    /// Simulated code has no I/O but its output.
    #[cfg(windows)]
    fn waits_for_reader(vitals: &Vitals) -> bool {
        vitals.thread.is_io_pending()
    }

    #[cfg(not(windows))]
    fn waits_for_reader(_: &Vitals) -> bool {
        crate::host::output::is_full()
    }

    /// Observations of a simulation since its progress count last changed.
    struct Sample {
        vitals: Arc<Vitals>,
        beats: u64,
        cpu_then: Option<Duration>,
        cpu: Option<Duration>,
        /// The number of consecutive checks at which it had not visibly used the CPU.
        idle: u32,
    }

    impl Sample {
        fn take(vitals: Arc<Vitals>, earlier: &[Sample]) -> Sample {
            let (beats, cpu) = (vitals.pulse.beats(), cpu_time(&vitals));
            let last = earlier.iter().find(|last| Arc::ptr_eq(&last.vitals, &vitals) && last.beats == beats);
            let idle = match last {
                Some(last) if last.cpu == cpu => last.idle + u32::from(!waits_for_reader(&vitals)),
                _ => 0,
            };
            Sample { vitals, beats, cpu_then: last.map_or(cpu, |last| last.cpu_then), cpu, idle }
        }
    }

    pub(super) fn watch() {
        let mut samples = Vec::new();
        loop {
            thread::sleep(LOOK_EVERY);
            let watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner).clone();
            samples = watched.into_iter().map(|vitals| Sample::take(vitals, &samples)).collect();
            for Sample { vitals, cpu_then, cpu, idle, .. } in &samples {
                let loops =
                    cpu.zip(*cpu_then).map(|(now, then)| now.saturating_sub(then) >= vitals.cpu_limit);
                if loops == Some(true) || *idle >= checks_max(vitals) {
                    if crate::host::loops::ask(vitals) {
                        thread::sleep(REPORT_WITHIN);
                    }
                    let line =
                        vitals.pulse.last_operation.load().map_or("an unknown line".into(), location::line);
                    let place = Place { thread: "a thread".into(), line };
                    let cause = Cause::Stuck { place, blocked: loops == Some(false), frames: Vec::new() };
                    end_process(&vitals.fatal(Failure { at: vitals.pulse.now(), cause }));
                }
            }
        }
    }
}

#[cfg(target_os = "linux")]
mod platform {
    use std::collections::BTreeMap;
    use std::fs;
    use std::sync::atomic::Ordering;
    use std::sync::{Arc, PoisonError};
    use std::thread;
    use std::time::{Duration, Instant};

    use super::{ASLEEP_LOOKS, LOOK_EVERY, REPORT_WITHIN, Suspicion, Vitals, WATCHED, end_process};
    use crate::failure::{Cause, Failure};
    use crate::host::output;
    use crate::location::Place;

    /// Observations of a simulation.
    struct Sample {
        /// The progress count as of the last call into labrpc.
        steps: u64,
        cpu_then: Duration,
        cpu_last: Duration,
        asleep: u32,
        /// The last virtual time at which the virtual clock had kept pace with the time spent asleep.
        virtual_then: Duration,
        asleep_in_all: u32,
    }

    pub(super) fn watch() {
        let mut looks: BTreeMap<i32, Sample> = BTreeMap::new();
        loop {
            thread::sleep(LOOK_EVERY);
            let watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner).clone();
            looks.retain(|id, _| watched.iter().any(|vitals| vitals.thread.id() == *id));
            for vitals in watched {
                if let Some(suspicion) = look(&vitals, &mut looks) {
                    ask_to_report(&vitals, suspicion);
                }
            }
        }
    }

    fn look(vitals: &Arc<Vitals>, looks: &mut BTreeMap<i32, Sample>) -> Option<Suspicion> {
        let id = vitals.thread.id();
        let (cpu, is_asleep) = thread_times(id)?;
        let (steps, now) = (vitals.pulse.beats(), vitals.pulse.now());
        let fresh =
            Sample { steps, cpu_then: cpu, cpu_last: cpu, asleep: 0, virtual_then: now, asleep_in_all: 0 };
        let seen = looks.entry(id).or_insert(fresh);
        let was_asleep = is_asleep && cpu == seen.cpu_last && !output::is_full();
        seen.cpu_last = cpu;
        if now.saturating_sub(seen.virtual_then) >= LOOK_EVERY * seen.asleep_in_all {
            (seen.virtual_then, seen.asleep_in_all) = (now, 0);
        }
        seen.asleep_in_all += u32::from(was_asleep);
        if seen.steps != steps {
            (seen.steps, seen.cpu_then, seen.asleep) = (steps, cpu, 0);
        } else {
            seen.asleep = if was_asleep { seen.asleep + 1 } else { 0 };
        }
        if cpu - seen.cpu_then >= vitals.cpu_limit {
            Some(Suspicion::Loops)
        } else if seen.asleep >= ASLEEP_LOOKS || seen.asleep_in_all >= ASLEEP_LOOKS {
            Some(Suspicion::Blocked)
        } else {
            None
        }
    }

    /// Returns the CPU time used by a thread of this process, and whether the thread is currently asleep.
    fn thread_times(id: i32) -> Option<(Duration, bool)> {
        let stat = fs::read_to_string(format!("/proc/self/task/{id}/stat")).ok()?;
        // The second field is the thread's name in parentheses. It can contain anything, so skip to its end.
        let fields: Vec<&str> = stat[stat.rfind(')')? + 1..].split_whitespace().collect();
        let ticks: u64 = fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?;
        // Linux counts these in hundredths of a second on every platform that Rust supports.
        Some((Duration::from_millis(ticks * 10), *fields.first()? == "S"))
    }

    /// Signals the thread to report its location, which only that thread can determine. Does not return.
    fn ask_to_report(vitals: &Arc<Vitals>, suspicion: Suspicion) {
        if suspicion == Suspicion::Blocked || !crate::host::loops::ask(vitals) {
            vitals.suspicion.store(suspicion as u8, Ordering::Relaxed);
            vitals.thread.interrupt();
        }
        let asked = Instant::now();
        while asked.elapsed() < REPORT_WITHIN {
            thread::sleep(LOOK_EVERY);
        }
        let place = Place { thread: "a thread of the simulation".into(), line: "an unknown line".into() };
        let cause = Cause::Stuck { place, blocked: suspicion == Suspicion::Blocked, frames: Vec::new() };
        end_process(&vitals.fatal(Failure { at: Duration::ZERO, cause }));
    }
}
