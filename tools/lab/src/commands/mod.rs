//! The commands of `cargo lab`, one module each. `args.rs` parses the command line, and [`dispatch`] runs it.

mod answer;
mod args;
mod book;
mod build_warnings;
mod cargo_test;
mod check_history;
pub mod cluster;
mod doctor;
mod draw;
mod experiment;
mod groups;
mod hint;
mod own_tests;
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

use labgrading::kit_files::{CATALOG_FILE, with_remedy};
use labgrading::{Catalog, Test};

use crate::error::Error;
use crate::exit::{KIT_FAILED, PASSED};
use crate::kit::{Code, Kit, busy, pristine};
use crate::os::process_group;
use crate::run::process;
use crate::terminal::{self, interrupt};
use crate::{build, students};

pub use self::args::{Arguments, Command, read_command_line};
pub use self::cargo_test::cargo_test;
pub use self::cluster::ClusterArguments;
pub use self::draw::{DrawArguments, draw};
pub use self::groups::{CommandGroup, grouped_commands, with_grouped_help};
pub use self::own_tests::test_own;
pub use self::parse::parse_count;
pub use self::play::{PlayArguments, play, record_test};
pub use self::quiz::QuizArguments;
pub use self::replay::replay;
pub use self::run_kind::RunKind;
pub use self::search::{SearchArguments, search};
pub use self::select_run::{RecordedRun, RunArguments};
pub use self::status::status;
pub use self::test::{TestArguments, test};
pub use self::trace::{TraceArguments, trace};
pub use self::view::{ViewArguments, view};

/// Prints a command's error, if any, and returns the process's exit code.
pub fn exit_code(result: Result<u8, Error>) -> ExitCode {
    let code = result.unwrap_or_else(|error| {
        terminal::print_error(&error);
        error.exit_code()
    });
    terminal::explain_exit(code.into());
    ExitCode::from(code)
}

/// The catalogue, for a command that needs a kit.
///
/// # Errors
///
/// If the current folder is not inside a kit, or if its catalogue is invalid.
pub fn catalog() -> Result<&'static Catalog, Error> {
    let kit = Kit::find()?;
    students::catalog().map_err(|mistake| Error::Kit(with_remedy(kit.root(), mistake)))
}

/// Like [`catalog`]. `doctor` falls back to the catalogue as it was released, so that it can restore that file.
///
/// # Errors
///
/// As for [`catalog`].
pub fn catalog_for(command: Option<&Command>) -> Result<&'static Catalog, Error> {
    if matches!(command, Some(Command::Doctor { write_list: false, .. }))
        && students::catalog().is_err()
        && let Some(released) = pristine::released(&Kit::find()?, CATALOG_FILE)
    {
        students::use_catalog(&released);
    }
    catalog()
}

/// Makes Ctrl-C and SIGTERM kill the test processes and compilers. The command then reports the interruption.
///
/// # Errors
///
/// If the machine refuses a thread.
pub fn watch_for_interrupts() -> Result<(), Error> {
    // The handler has the first thread.
    #[cfg(target_os = "linux")]
    crate::os::use_one_arena()?;
    interrupt::watch(|| {
        process::kill_all();
        process_group::end();
    })
}

/// Runs a command on the student's code, and returns the exit code. Without a command, shows their progress.
///
/// # Errors
///
/// If the command cannot be run. A failing test is not an error.
pub fn dispatch(catalog: &Catalog, command: Option<&Command>) -> Result<u8, Error> {
    let kit = &Kit::find()?;
    let Some(command) = command else {
        pristine::remove_old_folders(kit)?;
        return status(catalog, kit, &[Code::STUDENT]);
    };
    // These stay open while the learner does something else.
    let is_lasting = matches!(command, Command::Watch { .. } | Command::Play(_) | Command::Book { .. });
    let _busy = if is_lasting { None } else { busy::announce(kit) };
    let build = |kit: &Kit, test: &Test| build::stages(catalog, kit, &[test], Code::STUDENT, None);
    match command {
        Command::Test(arguments) => match test_own(catalog, kit, arguments, Code::STUDENT)? {
            Some(exit_code) => Ok(exit_code),
            None => test(catalog, kit, arguments, &catalog.select(&arguments.names)?, Code::STUDENT),
        },
        Command::Replay(arguments) => replay(catalog, kit, arguments, build),
        Command::Trace(arguments) => trace(catalog, kit, arguments, build, None),
        Command::View(arguments) => view(catalog, kit, arguments, build, None),
        Command::Draw(arguments) => draw(catalog, kit, arguments, build, None),
        Command::Watch { names } => watch::run(catalog, kit, names),
        Command::Hint { id } => hint::run(catalog, kit, id.as_deref()).map(|()| PASSED),
        Command::Book { chinese, no_open } => book::run(kit, !no_open, *chinese).map(|()| PASSED),
        Command::Experiment { words } => experiment::run(kit, words),
        Command::CheckHistory { file, view, no_open, first } => {
            check_history::check(kit, file, view.then_some(!no_open), first.as_deref())
        }
        Command::Cluster(arguments) => cluster::run(kit, Code::STUDENT, "cluster", arguments),
        Command::Torture(arguments) => torture::run(kit, arguments),
        Command::Submit { archive } => submit::run(catalog, kit, archive.as_deref()).map(|()| PASSED),
        Command::Update { from, force } => update::run(kit, from, *force).map(|()| PASSED),
        Command::Doctor { write_list: true, .. } => doctor::write_list(kit).map(|()| PASSED),
        Command::Doctor { restore: true, .. } => pristine::restore(kit).map(|()| PASSED),
        Command::Doctor { .. } => Ok(if doctor::examine(kit)? { PASSED } else { KIT_FAILED }),
        Command::Answer(arguments) => answer::run(catalog, kit, arguments).map(|()| PASSED),
        Command::Play(arguments) => play(kit, arguments, None, None, &[]),
        Command::Quiz(arguments) => quiz::run(kit, arguments),
        Command::Search(arguments) => search(kit, arguments, None),
    }
}
