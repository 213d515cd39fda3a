//! `cargo lab experiment`. The `labexperiment` binary does the work, and is built on first use.

use std::ffi::OsString;
use std::process::Command;

use crate::build::on_demand;
use crate::error::Error;
use crate::kit::Kit;
use crate::os;

/// The text of `cargo lab experiment --help`.
pub(crate) const HELP: &str = "\
Run a small program in the simulator, and compare its designs in a table.
Without a name, lists the experiments. They are not graded, and do not use your
code.";

/// The part of the command line that `labexperiment` parses, for both `-h` and `--help`.
pub(crate) const OPTIONS: &str = "\
Options, after the name:
  --help           show the experiment's parameters and designs
  --PARAMETER N    change a parameter
  --seed N         the seed (default: 1)
  --design NAME    run only this design
  --view           open the experiment's chart or trace in a browser
  --no-open        with --view: write the page and print its path
  --out FILE       save the chart as SVG, or the trace as a trace file

A design that violates an invariant is a result, so the exit code is still 0.";

/// Builds the experiments, and hands the command line over to them.
pub(super) fn run(kit: &Kit, words: &[OsString]) -> Result<u8, Error> {
    let program = on_demand::build(kit, "labexperiment", "the experiments")?;
    os::exec(Command::new(program).args(words))
}
