//! The program that `cargo lab` starts in the staff's checkout.
//!
//! It handles `test` and the student commands itself. Anything else, including help requests and invalid command
//! lines, is forwarded to `labstaff`, which is built on first use.

use std::env;
use std::process::{Command, ExitCode};

use clap::{ArgMatches, Args, CommandFactory, FromArgMatches};
use lab::build::on_demand;
use lab::commands::{self, Arguments};
use lab::kit::Kit;
use lab::{Error, os};
use lablauncher::WhichCode;

fn main() -> ExitCode {
    if let Some(result) = lab::build::relaunch(&["run", "--package", "lablauncher"]).transpose() {
        return commands::exit_code(result);
    }
    let command = Arguments::command().mut_subcommand("test", WhichCode::augment_args);
    commands::exit_code(match command.try_get_matches() {
        // These two accept any trailing arguments, so a staff option would go unnoticed.
        Ok(matches) if !matches!(matches.subcommand_name(), Some("cluster" | "torture")) => run(&matches),
        _ => run_labstaff(),
    })
}

fn run(matches: &ArgMatches) -> Result<u8, Error> {
    commands::watch_for_interrupts()?;
    let catalog = commands::catalog()?;
    match matches.subcommand() {
        None => lablauncher::status(catalog),
        Some(("test", test)) => lablauncher::test(catalog, &parsed(test), &parsed(test)),
        Some(_) => commands::dispatch(catalog, Some(&parsed(matches))),
    }
}

fn parsed<T: FromArgMatches>(matches: &ArgMatches) -> T {
    T::from_arg_matches(matches).unwrap_or_else(|error| error.exit())
}

fn run_labstaff() -> Result<u8, Error> {
    commands::watch_for_interrupts()?;
    let program = on_demand::build(&Kit::find()?, "labstaff", "the staff's commands")?;
    os::exec(Command::new(program).args(env::args_os().skip(1)))
}
