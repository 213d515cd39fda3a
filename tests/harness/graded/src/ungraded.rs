//! Ungraded runs: benchmarks and the book's examples.

use std::time::Duration;

use harness_core::runner;
use harness_raft::{Cluster, Monitor};
use labrpc::{Recording, World};
use labtrace::{Trace, TraceFile};

use crate::graded::{ClusterBody, DECODER};

/// How a cluster is instrumented in a benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instrumentation {
    /// No instrumentation.
    None,
    /// All checks, as in a graded test.
    Checks,
    /// All checks plus the recorder, as in a replay.
    Recorder,
}

/// Runs a cluster for a benchmark. Returns the elapsed virtual time and the trace.
///
/// # Panics
///
/// If the run fails.
pub fn run_unjudged(
    servers: usize,
    seed: u64,
    instrumentation: Instrumentation,
    body: ClusterBody,
) -> (Duration, Trace) {
    let record =
        if instrumentation == Instrumentation::Recorder { Recording::Details } else { Recording::Off };
    runner::run_benchmark(servers, seed, record, DECODER, move |context| {
        let monitor = Monitor::new(context);
        match instrumentation {
            Instrumentation::None => monitor.turn_off(),
            _ => context.observe(monitor.clone()),
        }
        body(&mut Cluster::new(monitor, None, None));
    })
}

/// Runs a program in the simulator with this seed, and records it: see [`runner::record_example`].
///
/// # Panics
///
/// If the run fails for any reason other than [`World::fail`].
pub fn record_example(name: &str, seed: u64, example: impl FnOnce(World) + Send + 'static) -> TraceFile {
    runner::record_example(name, seed, DECODER, example)
}
