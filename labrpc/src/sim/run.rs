//! Runs a simulation and reports its outcome.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::log::{OpenLines, listen};
use super::{Sim, World, here, is_std_seeded};
use crate::config::{Config, Recording};
use crate::failure::{Cause, Failure};
#[cfg(target_os = "linux")]
use crate::host::HandlerStack;
use crate::host::{CacheLoan, Meter, Watched, own_frames};
use crate::ids::NodeId;
use crate::kernel::{ThreadName, install_panic_hook};
use crate::limits::{Limits, Overrun};
use crate::record::Trace;
use crate::shortage::expect_thread;
use crate::thread_info::ThreadPanic;
use crate::warning::Warning;

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Report<T> {
    /// The value that the test returned, or the failure that ended the run.
    pub outcome: Result<T, Failure>,
    /// A hash of every scheduling decision, message, save and fault, along with their virtual times.
    pub trace_hash: u64,
    /// Virtual time at the end of the run.
    pub virtual_time: Duration,
    /// Number of operations, such as lock acquisitions and sends, accurate to within one preemption interval.
    pub steps: u64,
    /// Number of thread switches.
    pub switches: u64,
    /// Number of threads that were spawned.
    pub threads: u32,
    /// The names of all nodes, indexed by ID. The tester's node comes first.
    pub nodes: Vec<String>,
    /// The trace, if the configuration requests one.
    pub trace: Option<Trace>,
    /// Each `todo!` that a thread reached, in order, if [`Config::allow_unwritten`] is set.
    pub unwritten: Vec<Failure>,
}

/// What is known about a run besides its [`Report`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Diagnostics {
    /// Each panic with its thread, in order. This includes the `todo!`s that were reached.
    pub panics: Vec<ThreadPanic>,
    /// The units of [work](Limits) that the run did.
    pub work: u64,
    /// The limit that ended the run, if one did.
    pub overrun: Option<Overrun>,
    /// If a recorded run with limits ran out of virtual time: the test's stack frames with debug information, innermost first.
    pub test_frames: Vec<String>,
    /// The nodes that were paused at the end.
    pub paused: Vec<NodeId>,
    /// What the run did that would not work on real threads: the first case of each kind.
    pub warnings: Vec<Warning>,
    /// The last `tracing` event, as `file:line`, whose arguments panicked or never returned.
    pub unfinished_log_line: Option<String>,
}

/// A run that holds more memory than this, in bytes, unwinds all its threads at the end, so that it leaks none.
const LEAK_MAX: isize = 8 << 20;

/// Runs `test` in a new simulation and waits for it to finish.
///
/// The run ends when `test` returns. All other threads are then destroyed, wherever they are, and their destructors
/// run unless [`Config::leaves_threads`] applies.
///
/// # Panics
///
/// If called inside a simulation, or if there is a bug in labrpc.
pub fn run<T: Send + 'static>(config: &Config, test: impl FnOnce(World) -> T + Send + 'static) -> Report<T> {
    run_with_limits(config, Limits::NONE, test).0
}

/// Like [`run`], but fails a run that exceeds the `limits`.
///
/// # Panics
///
/// If called inside a simulation, or if there is a bug in labrpc.
pub fn run_with_limits<T: Send + 'static>(
    config: &Config,
    limits: Limits,
    test: impl FnOnce(World) -> T + Send + 'static,
) -> (Report<T>, Diagnostics) {
    assert!(here().is_none(), "a simulation cannot be started inside a simulation");
    // The first call runs the self-test, which must precede every other run.
    is_std_seeded();
    run_on_new_thread(config, limits, Box::new(test))
}

/// Takes a boxed closure so that all tests share one compiled copy of this function.
pub(super) fn run_on_new_thread<T: Send + 'static>(
    config: &Config,
    limits: Limits,
    test: Box<dyn FnOnce(World) -> T + Send>,
) -> (Report<T>, Diagnostics) {
    if cfg!(panic = "abort") {
        panic!(
            "a simulation ends threads by unwinding them; remove `panic = \"abort\"` from Cargo's profile or flags"
        );
    }
    install_panic_hook();
    // Each run gets a new OS thread, because thread-local state, such as std's hash map keys and the panic count,
    // must not leak from one run to the next.
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name("simulation".into());
        let spawned = thread.spawn_scoped(scope, || run_here(config, limits, test));
        let joined = expect_thread(spawned).join();
        joined.unwrap_or_else(|payload| std::panic::resume_unwind(payload))
    })
}

fn run_here<T: Send + 'static>(
    config: &Config,
    limits: Limits,
    test: impl FnOnce(World) -> T + 'static,
) -> (Report<T>, Diagnostics) {
    let is_recorded = config.record != Recording::Off;
    // Cached blocks would move between the run and its recording without passing the meter.
    let _cache = (!is_recorded).then(CacheLoan::new);
    let sim = Sim::new(config);
    let kernel = &sim.kernel;
    let entered = sim.enter();
    let watched = Watched::new(config, kernel.pulse().clone());
    #[cfg(target_os = "linux")]
    let _handler_stack = HandlerStack::new();
    let open_lines = OpenLines::default();
    let listening = is_recorded.then(|| listen(&config.muted_log_lines, &open_lines));
    let result = Arc::new(Mutex::new(None));
    let slot = result.clone();
    let main = kernel.spawn(NodeId::TESTER, ThreadName::Given("test".into()), move || {
        let value = test(World::new());
        *slot.lock() = Some(value);
    });
    kernel.set_limits(limits);
    let memory = Meter::run(limits.memory, || kernel.run(main));
    sim.record.close();
    // The rest is cleanup rather than part of the run, so it may depend on earlier runs in this process.
    let (trace_hash, failure) = (sim.hash.get(), kernel.take_failure());
    let (virtual_time, steps, switches) =
        (Duration::from_nanos(kernel.now()), kernel.steps(), kernel.switches());
    let threads = kernel.spawned();
    let (paused, test_frames) = (sim.nodes.paused(), Rc::new(Cell::default()));
    if is_recorded
        && limits != Limits::NONE
        && matches!(failure, Some(Failure { cause: Cause::TimeLimit { .. }, .. }))
    {
        let frames = test_frames.clone();
        kernel.before_kill(main, move || frames.set(own_frames()));
    }
    kernel.destroy_all(memory < LEAK_MAX);
    drop((listening, watched, entered));
    let outcome = match failure {
        Some(failure) => Err(failure),
        None => Ok(result.lock().take().expect("the test returned, as nothing failed")),
    };
    let nodes = sim.nodes.names();
    let report = Report {
        outcome,
        trace_hash,
        virtual_time,
        steps,
        switches,
        threads,
        unwritten: kernel.take_unwritten(),
        trace: sim.record.take_trace(&nodes),
        nodes,
    };
    let (panics, work, overrun) = (kernel.take_panics(), kernel.work(), kernel.overrun());
    let warnings = kernel.take_warnings();
    let unfinished_log_line = open_lines.lock().pop();
    let test_frames = test_frames.take();
    (report, Diagnostics { panics, work, overrun, test_frames, paused, warnings, unfinished_log_line })
}
