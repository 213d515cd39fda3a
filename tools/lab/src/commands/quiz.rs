//! `cargo lab quiz`. The `labquiz` binary does the work, and is built on first use.

use std::process::Command;

use clap::Args;

use super::parse::parse_seed;
use crate::build::on_demand;
use crate::error::Error;
use crate::kit::Kit;
use crate::os;

/// The text of `cargo lab quiz --help`.
pub(super) const HELP: &str = "\
Predict what a small change to your own code would break.

Each question shows a change that still passes the tests without faults. After your prediction, you see a run in which \
the changed code fails, and can open it in the debugger. The quiz uses only tests that your code passes. It works on a \
copy of your files, and is not graded.";

// Clap would print a doc comment in place of the command's description.
#[allow(missing_docs)]
#[derive(Args, Debug)]
pub struct QuizArguments {
    /// A stage from 2a to 3b. Default: all of these that you have written.
    #[arg(value_name = "STAGE")]
    pub stage: Option<String>,
    /// The seed that selects the questions. Default: a random one.
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_seed)]
    pub seed: Option<u64>,
}

/// Builds the quiz, and hands over to it.
pub(super) fn run(kit: &Kit, QuizArguments { stage, seed }: &QuizArguments) -> Result<u8, Error> {
    let program = on_demand::build(kit, "labquiz", None, "the quiz", "building the quiz")?;
    os::exec(Command::new(program).args(seed.map(|seed| format!("--seed={seed}"))).arg("--").args(stage))
}
