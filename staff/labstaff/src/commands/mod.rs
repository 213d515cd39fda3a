//! Command dispatch: student commands, which `lab` implements, and staff commands.

pub(crate) mod args;
pub(crate) mod groups;
pub(crate) mod runs;
pub mod sweep_results;
pub(crate) mod which_run;

use std::env;
use std::process::Command;

use lab::build::on_demand;
use lab::commands::{self, with_grouped_help};
use lab::exit::{FAILED, PASSED};
use lab::kit::Kit;
use lab::{Error, os};
use labgrading::Catalog;

pub use self::args::{Invocation, definition};
use self::args::{MAINTENANCE, Request, StaffCommand};
pub use self::groups::STAFF_GROUPS;
pub use self::runs::Source;
pub use self::which_run::Implementation;
use crate::class::commands::collect::{self, CollectArguments};
use crate::class::commands::{grade, interview, similar};
use crate::class::exports;
use crate::class::results_folder::plan::Plan;
use crate::release;

/// Runs this process's command line, and returns the exit code. If that is invalid or asks for help, clap prints its
/// message and exits.
pub fn main() -> Result<u8, Error> {
    // Only `labmaintain` knows the options of its commands, and so their help.
    let command = env::args_os().skip(1).find(|word| word != "help").unwrap_or_default();
    if MAINTENANCE.iter().any(|(name, _)| command == *name) {
        return run_labmaintain();
    }
    let matches = with_grouped_help(definition(), &STAFF_GROUPS).get_matches();
    let asked = Invocation::of(&matches).unwrap_or_else(|error| error.exit());
    if asked.on_implementation().is_some() {
        return run_labmaintain();
    }
    commands::watch_for_interrupts()?;
    dispatch(&asked)
}

fn run_labmaintain() -> Result<u8, Error> {
    commands::watch_for_interrupts()?;
    let program = on_demand::build(&Kit::find()?, "labmaintain", "the maintainers' commands")?;
    os::exec(Command::new(program).args(env::args_os().skip(1)))
}

/// Runs a command that needs no bug or variant.
pub fn dispatch(asked: &Invocation) -> Result<u8, Error> {
    let catalog = commands::catalog()?;
    match &asked.0 {
        Request::Students(command) => commands::dispatch(catalog, Some(command)),
        Request::Status => lablauncher::status(catalog),
        Request::Test(arguments, which) => lablauncher::test(catalog, arguments, which),
        Request::Run(command, which) => command.run(catalog, &Kit::find()?, which),
        Request::Sheets(path, quiz, arguments) => {
            interview::run(catalog, &Kit::find()?, path, quiz.stage.as_deref(), arguments).map(|()| PASSED)
        }
        Request::Staff(command) => staff(catalog, &Kit::find()?, command),
    }
}

/// Runs a staff-only command.
fn staff(catalog: &Catalog, kit: &Kit, command: &StaffCommand) -> Result<u8, Error> {
    match command {
        StaffCommand::Grade(arguments) => grade::run(catalog, kit, arguments).map(|()| PASSED),
        StaffCommand::Collect(arguments) => collect(catalog, arguments),
        StaffCommand::Similar(arguments) => similar::run(kit, arguments).map(|()| PASSED),
        StaffCommand::Export(arguments) => exports::run(arguments).map(|()| PASSED),
        StaffCommand::Release(arguments) => release::run(catalog, kit, arguments).map(|()| PASSED),
    }
}

/// Collects a class or a sweep, whichever the folder has.
fn collect(catalog: &Catalog, arguments: &CollectArguments) -> Result<u8, Error> {
    os::output::check_folder(&arguments.out)?;
    if Plan::read(&arguments.out)?.is_some() {
        return collect::run(catalog, arguments).map(|()| PASSED);
    }
    let has_passed = sweep_results::collect(&arguments.out)?.ok_or_else(|| collect::no_results(arguments))?;
    Ok(if has_passed { PASSED } else { FAILED })
}
