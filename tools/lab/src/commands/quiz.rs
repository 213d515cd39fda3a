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
Solve puzzles about your own code.

A puzzle makes one small change to a copy of your code, and opens a cluster that runs it. Inject faults until a rule breaks. \
Your scenario counts if the changed code fails it, and your own code passes it. Without a browser, type the name of a \
scenario file instead.

Once you have broken a rule, other changes that break it become questions: you see the faults of a failing run, and \
choose among four rules. Nothing is graded.";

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
    /// Listen on this port of 127.0.0.1. Default: any free port.
    #[arg(long, value_name = "N")]
    pub port: Option<u16>,
    /// Print the page's address without opening it.
    #[arg(long)]
    pub no_open: bool,
}

/// Builds the quiz, and hands over to it.
pub(super) fn run(
    kit: &Kit,
    QuizArguments { stage, seed, port, no_open }: &QuizArguments,
) -> Result<u8, Error> {
    let mut quiz = Command::new(on_demand::build(kit, "labquiz", "the quiz")?);
    quiz.args(seed.map(|seed| format!("--seed={seed}")));
    quiz.args(port.map(|port| format!("--port={port}")));
    quiz.args(no_open.then_some("--no-open"));
    os::exec(quiz.arg("--").args(stage))
}
