//! `cargo lab play`: an interactive cluster. `labplay` serves its page and `labscenario` runs its scenarios; both are
//! built on first use.

use std::path::PathBuf;
use std::process::Command;

use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::{Args, value_parser};

use super::parse::parse_seed;
use super::select_run::or_students;
use crate::build::on_demand;
use crate::build::scenario::Subject;
use crate::error::Error;
use crate::kit::Kit;
use crate::os;
use crate::run::scenario::Runner;

/// The text of `cargo lab play --help`.
pub(super) const HELP: &str = "\
Run your Raft as an interactive cluster in a browser. Crash servers, cut links and drop messages, then go back in \
time and try something else. It works as soon as stage 2A does.

Your actions form a scenario, which runs again whenever you save your code. Save it on the page to use it as a test:

  cargo lab play my.scenario --check";

/// The scenario to open or check.
#[derive(Args, Debug)]
pub struct PlayArguments {
    /// A saved scenario. Default: a new one.
    #[arg(value_name = "FILE", value_parser = PathBufValueParser::new().try_map(existing_file))]
    file: Option<PathBuf>,
    /// Run FILE as a test, without a browser.
    #[arg(long, requires = "file", conflicts_with_all = ["servers", "seed"])]
    check: bool,
    /// With --check, also fail if an action is skipped.
    #[arg(long, requires = "check")]
    strict: bool,
    /// The number of servers in a new scenario, up to 7.
    #[arg(long, value_name = "N", default_value_t = 5, conflicts_with = "file")]
    #[arg(value_parser = value_parser!(u8).range(1..=7))]
    servers: u8,
    /// The seed of a new scenario.
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with = "file", value_parser = parse_seed)]
    seed: u64,
    /// Print the page's address without opening it.
    #[arg(long)]
    no_open: bool,
}

/// Catches a mistyped name before anything is built.
fn existing_file(path: PathBuf) -> Result<PathBuf, &'static str> {
    if path.is_file() { Ok(path) } else { Err("there is no such file") }
}

/// Opens or checks a scenario with `runner`, or by default with the student's code.
///
/// # Errors
///
/// If a binary cannot be built or started. A failed check is not an error.
pub fn play(kit: &Kit, arguments: &PlayArguments, runner: Option<Runner>) -> Result<u8, Error> {
    match &arguments.file {
        Some(file) if arguments.check => {
            or_students(kit, runner, Subject::of_file(file))?.check(file, arguments.strict)
        }
        _ => serve(kit, arguments, runner),
    }
}

fn serve(kit: &Kit, arguments: &PlayArguments, runner: Option<Runner>) -> Result<u8, Error> {
    let program = on_demand::build(kit, "labplay", None, "the web server", "building the web server")?;
    let mut server = Command::new(program);
    server.args([format!("--servers={}", arguments.servers), format!("--seed={}", arguments.seed)]);
    server.args(arguments.no_open.then_some("--no-open"));
    if let Some(Runner { program, options, .. }) = &runner {
        server.arg("--runner").arg(program).args(["--options", options]);
    }
    os::exec(server.arg("--").args(&arguments.file))
}
