//! Command dispatch. It completes the command line of `labstaff`.

mod bugs;
mod coverage;
mod refresh;
mod sweep;
#[cfg(test)]
mod tests;

use clap::{ArgMatches, Args, Command, FromArgMatches};
use lab::Error;
use lab::commands::{watch_for_interrupts, with_grouped_help};
use lab::exit::{FAILED, PASSED};
use lab::kit::Kit;
use labstaff::commands::{self as staff, Invocation, STAFF_GROUPS};

use self::bugs::BugsArguments;
use self::coverage::CoverageArguments;
use self::refresh::RefreshArguments;
use self::sweep::SweepArguments;
use crate::bugs::InPlaceOfReference;

/// Runs this process's command line, and returns the exit code.
pub(crate) fn main() -> Result<u8, Error> {
    let matches = command().get_matches();
    watch_for_interrupts()?;
    dispatch(&matches)
}

fn definition() -> Command {
    staff::definition().mut_subcommands(|command| match command.get_name() {
        "bugs" => BugsArguments::augment_args(command).long_about(bugs::HELP),
        "coverage" => CoverageArguments::augment_args(command).long_about(coverage::HELP),
        "refresh" => RefreshArguments::augment_args(command).long_about(refresh::HELP),
        "sweep" => SweepArguments::augment_args(command).long_about(sweep::HELP),
        _ => command,
    })
}

fn command() -> Command {
    with_grouped_help(definition(), &STAFF_GROUPS)
}

fn dispatch(matches: &ArgMatches) -> Result<u8, Error> {
    let catalog = lab::commands::catalog()?;
    let has_passed = match matches.subcommand() {
        Some(("bugs", own)) => bugs::run(catalog, &Kit::find()?, &parsed(own))?,
        Some(("coverage", own)) => coverage::run(catalog, &Kit::find()?, &parsed(own))?,
        Some(("sweep", own)) => sweep::sweep(catalog, &Kit::find()?, &parsed(own))?,
        Some(("refresh", own)) => {
            refresh::run(catalog, &Kit::find()?, &parsed(own), &definition()).map(|()| true)?
        }
        _ => {
            let asked = Invocation::of(matches).unwrap_or_else(|error| error.exit());
            return match asked.on_implementation() {
                Some((command, code)) => command.run(catalog, &Kit::find()?, &InPlaceOfReference(code)),
                None => staff::dispatch(&asked),
            };
        }
    };
    Ok(if has_passed { PASSED } else { FAILED })
}

fn parsed<T: FromArgMatches>(matches: &ArgMatches) -> T {
    T::from_arg_matches(matches).unwrap_or_else(|error| error.exit())
}
