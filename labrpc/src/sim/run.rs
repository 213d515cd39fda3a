//! Runs a simulation and reports its outcome.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::log::listen;
use super::{Sim, World, here};
use crate::config::{Config, Recording};
use crate::failure::Failure;
#[cfg(target_os = "linux")]
use crate::host::HandlerStack;
use crate::host::{CacheLoan, Watched};
use crate::ids::NodeId;
use crate::kernel::{ThreadName, install_panic_hook};
use crate::record::Trace;
use crate::thread_info::ThreadPanic;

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

/// Runs `test` in a new simulation and waits for it to finish.
///
/// The run ends when `test` returns. All other threads are then destroyed, wherever they are, and their destructors
/// run unless [`Config::leaves_threads`] applies.
///
/// # Panics
///
/// If called inside a simulation, or if there is a bug in labrpc.
pub fn run<T: Send + 'static>(config: &Config, test: impl FnOnce(World) -> T + Send + 'static) -> Report<T> {
    run_with_panics(config, test).0
}

/// Like [`run`], but also returns each panic with its thread, in order. This includes the `todo!`s that were reached.
///
/// # Panics
///
/// If called inside a simulation, or if there is a bug in labrpc.
pub fn run_with_panics<T: Send + 'static>(
    config: &Config,
    test: impl FnOnce(World) -> T + Send + 'static,
) -> (Report<T>, Vec<ThreadPanic>) {
    run_boxed(config, Box::new(test))
}

/// Takes a boxed closure so that all tests share one compiled copy of this function.
fn run_boxed<T: Send + 'static>(
    config: &Config,
    test: Box<dyn FnOnce(World) -> T + Send>,
) -> (Report<T>, Vec<ThreadPanic>) {
    assert!(here().is_none(), "a simulation cannot be started inside a simulation");
    install_panic_hook();
    // Each run gets a new OS thread, because thread-local state, such as std's hash map keys and the panic count,
    // must not leak from one run to the next.
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name("simulation".into());
        let spawned = thread.spawn_scoped(scope, || run_here(config, test));
        let joined = spawned.expect("the operating system can start one more thread").join();
        joined.unwrap_or_else(|payload| std::panic::resume_unwind(payload))
    })
}

fn run_here<T: Send + 'static>(
    config: &Config,
    test: impl FnOnce(World) -> T + 'static,
) -> (Report<T>, Vec<ThreadPanic>) {
    let _cache = CacheLoan::new();
    let sim = Sim::new(config);
    let kernel = &sim.kernel;
    let entered = sim.enter();
    let watched = Watched::new(config, kernel.pulse().clone());
    #[cfg(target_os = "linux")]
    let _handler_stack = HandlerStack::new();
    let listening = (config.record != Recording::Off).then(listen);
    let result = Arc::new(Mutex::new(None));
    let slot = result.clone();
    let main = kernel.spawn(NodeId::TESTER, ThreadName::Given("test".into()), move || {
        let value = test(World::new());
        *slot.lock() = Some(value);
    });
    kernel.run(main);
    sim.record.close();
    // The rest is cleanup rather than part of the run, so it may depend on earlier runs in this process.
    let (trace_hash, failure) = (sim.hash.get(), kernel.take_failure());
    let (virtual_time, steps, switches) =
        (Duration::from_nanos(kernel.now()), kernel.steps(), kernel.switches());
    let threads = kernel.spawned();
    kernel.destroy_all();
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
    (report, kernel.take_panics())
}
