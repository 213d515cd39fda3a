//! Records a run for a space-time diagram.

use harness_core::Decoder;
use harness_core::runner::record_example;
use labtrace::TraceFile;

use crate::experiment::{Program, Settings};

/// A violation stops a run at once. This margin gives the final states room in a diagram.
const MARGIN_US: u64 = 100_000;

/// Runs a program on one seed, and returns its trace. It is the same run that the table reports for that seed.
pub(crate) fn record(name: &str, program: Program, settings: &Settings, seed: u64) -> TraceFile {
    let settings = settings.clone();
    let mut trace = record_example(name, seed, &Decoder::NONE, move |world| drop(program(&world, &settings)));
    trace.run.length_us += MARGIN_US;
    trace
}
