//! The commands of `cargo lab`, one module each. `args.rs` parses the command line, and [`dispatch`] runs it.

mod answer;
mod args;
mod book;
mod cargo_test;
mod check_history;
pub mod cluster;
mod doctor;
mod draw;
mod experiment;
mod groups;
mod help;
mod hint;
mod parse;
mod play;
mod quiz;
mod replay;
mod run_kind;
mod search;
mod select_run;
mod status;
pub mod submit;
mod test;
mod torture;
mod trace;
mod update;
mod view;
mod watch;

use std::process::ExitCode;

use clap::{ArgMatches, Subcommand};
use labgrading::{Catalog, Test};

use self::args::{AddedCommand, parsed};
use crate::build;
use crate::error::Error;
use crate::exit::{KIT_FAILED, PASSED};
use crate::kit::{Code, Kit, pristine};
use crate::os::process_group;
use crate::run::process;
use crate::terminal::{self, interrupt};

pub use self::args::{Arguments, Command, command_line, read_command_line};
pub use self::cargo_test::cargo_test;
pub use self::cluster::ClusterArguments;
pub use self::draw::{DrawArguments, draw, draw_with};
pub use self::groups::{CommandGroup, grouped_commands, with_grouped_help};
pub use self::help::with_wrapped_help;
pub use self::parse::parse_count;
pub use self::play::{PlayArguments, play, play_with, record_test};
#[doc(hidden)]
pub use self::quiz::QuizArguments;
pub use self::replay::replay;
pub use self::run_kind::RunKind;
pub use self::search::{SearchArguments, search};
pub use self::select_run::{Part, RecordedRun, RunArguments};
pub use self::status::status;
pub use self::test::{TestArguments, TestOptions, test, test_with};
pub use self::trace::{TraceArguments, TraceFields, trace, trace_with};
pub use self::view::{ViewArguments, view, view_with};

/// Prints a command's error, if any, and returns the process's exit code.
pub fn exit_code(result: Result<u8, Error>) -> ExitCode {
    let code = result.unwrap_or_else(|error| {
        terminal::print_error(&error);
        error.exit_code()
    });
    terminal::explain_exit(code.into());
    ExitCode::from(code)
}

/// Installs a Ctrl-C handler that kills the test processes and compilers. The command then reports the interruption.
///
/// # Errors
///
/// If a handler is already installed.
pub fn watch_for_interrupts() -> Result<(), Error> {
    interrupt::watch(|| {
        process::kill_all();
        process_group::end();
    })
}

/// Runs any command of [`command_line`] on the student's code, and returns the exit code.
///
/// # Errors
///
/// As for [`run`].
pub fn dispatch(catalog: &Catalog, matches: &ArgMatches) -> Result<u8, Error> {
    if let Some(("trace", matches)) = matches.subcommand() {
        return trace_with(
            catalog,
            &Kit::find()?,
            &parsed(matches),
            &parsed(matches),
            students_code(catalog),
            None,
        );
    }
    if let Some(("test", matches)) = matches.subcommand() {
        let (kit, arguments) = (Kit::find()?, parsed::<TestArguments>(matches));
        return test_with(
            catalog,
            &kit,
            &arguments,
            &parsed(matches),
            &catalog.select(&arguments.names)?,
            Code::STUDENT,
        );
    }
    if !matches.subcommand_name().is_some_and(AddedCommand::has_subcommand) {
        return run(catalog, &parsed(matches));
    }
    match parsed(matches) {
        AddedCommand::Answer(arguments) => answer::run(catalog, &Kit::find()?, &arguments).map(|()| PASSED),
        AddedCommand::Play(arguments) => play(&Kit::find()?, &arguments, None),
        AddedCommand::Quiz(arguments) => quiz::run(&Kit::find()?, &arguments),
        AddedCommand::Search(arguments) => search(&Kit::find()?, &arguments, None),
    }
}

/// Builds a test with the student's code.
fn students_code(catalog: &Catalog) -> impl Fn(&Kit, &Test) -> Result<build::Binaries, Error> {
    move |kit, test| build::stages(catalog, kit, &[test], Code::STUDENT, None)
}

/// Runs a [`Command`] on the student's code, and returns the exit code.
///
/// # Errors
///
/// If the command cannot be run. A failing test is not an error.
pub fn run(catalog: &Catalog, arguments: &Arguments) -> Result<u8, Error> {
    let students_code = students_code(catalog);
    match &arguments.command {
        Some(Command::CheckHistory { file, view, no_open, first }) => {
            check_history::check(&Kit::find()?, file, view.then_some(!no_open), first.as_deref())
        }
        None => {
            let kit = Kit::find()?;
            pristine::remove_old_folders(&kit)?;
            status(catalog, &kit, &[Code::STUDENT])
        }
        Some(Command::Test(arguments)) => {
            let kit = Kit::find()?;
            test(catalog, &kit, arguments, &catalog.select(&arguments.names)?, Code::STUDENT)
        }
        Some(Command::Replay(arguments)) => replay(catalog, &Kit::find()?, arguments, students_code),
        Some(Command::Trace(arguments)) => trace(catalog, &Kit::find()?, arguments, students_code),
        Some(Command::View(arguments)) => view(catalog, &Kit::find()?, arguments, students_code),
        Some(Command::Draw(arguments)) => draw(catalog, &Kit::find()?, arguments, students_code),
        Some(Command::Watch { names }) => watch::run(catalog, &Kit::find()?, names),
        Some(Command::Hint { id }) => hint::run(catalog, &Kit::find()?, id.as_deref()).map(|()| PASSED),
        Some(Command::Book { chinese, no_open }) => {
            book::run(&Kit::find()?, !no_open, *chinese).map(|()| PASSED)
        }
        Some(Command::Experiment { words }) => experiment::run(&Kit::find()?, words),
        Some(Command::Cluster(arguments)) => cluster::run(&Kit::find()?, Code::STUDENT, "cluster", arguments),
        Some(Command::Torture(arguments)) => torture::run(&Kit::find()?, arguments),
        Some(Command::Submit { archive }) => submit::run(catalog, &Kit::find()?, archive).map(|()| PASSED),
        Some(Command::Update { from, force }) => update::run(&Kit::find()?, from, *force).map(|()| PASSED),
        Some(Command::Doctor { write_list: true, .. }) => doctor::write_list(&Kit::find()?).map(|()| PASSED),
        Some(Command::Doctor { restore: true, .. }) => pristine::restore(&Kit::find()?).map(|()| PASSED),
        Some(Command::Doctor { .. }) => Ok(if doctor::examine(&Kit::find()?)? { PASSED } else { KIT_FAILED }),
    }
}
