//! The command-line interface of student kits. Commands with many options define them in their own modules.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use super::answer::{self, AnswerArguments};
use super::cluster::{self, ClusterArguments};
use super::draw::DrawArguments;
use super::groups::with_grouped_help;
use super::play::{self, PlayArguments};
use super::quiz::{self, QuizArguments};
use super::search::{self, SearchArguments};
use super::select_run::RunArguments;
use super::test::TestArguments;
use super::trace::TraceArguments;
use super::view::ViewArguments;
use super::{check_history, experiment, torture};
use crate::error::Error;
use crate::terminal;

/// Grade, replay and trace your work on the labs.
///
/// Without a command, shows your progress in each stage and what to do next.
#[derive(Debug, Parser)]
#[command(name = "cargo lab", bin_name = "cargo lab", version, disable_help_subcommand = true)]
#[command(after_long_help = "Exit codes:\n  \
                  0  all tests passed\n  \
                  1  a test failed, or a history is not linearizable\n  \
                  2  invalid usage or malformed input\n  \
                  3  internal error in the kit\n  \
                  4  no verdict (interrupted, or a history check was inconclusive)")]
pub struct Arguments {
    /// The command; without one, `cargo lab` shows the student's progress.
    #[command(subcommand)]
    pub command: Option<Command>,
}

/// Parses this process's arguments. If they are invalid or request help, clap prints a message and exits.
///
/// # Errors
///
/// If they name a command that is available only in the staff kit.
pub fn read_command_line() -> Result<Arguments, Error> {
    let matches = with_grouped_help(Arguments::command(), &[]).try_get_matches();
    let arguments = matches.and_then(|matches| Arguments::from_arg_matches(&matches));
    arguments.map_err(|error| staff_only(&error).unwrap_or_else(|| exit_with(&error)))
}

/// Prints the help, or a usage error, and exits.
fn exit_with(message: &clap::Error) -> ! {
    // If the output is closed, the exit code still reports the result.
    let _ = message.print();
    terminal::explain_exit(message.exit_code());
    std::process::exit(message.exit_code())
}

/// Explains that a command is unavailable because this is a student kit.
fn staff_only(error: &clap::Error) -> Option<Error> {
    const STAFF_ONLY: [(&str, &str); 3] =
        [("bugs", "the bug catalogue"), ("grade", "the class grading tool"), ("release", "the release tool")];
    if error.kind() != ErrorKind::InvalidSubcommand {
        return None;
    }
    let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand) else { return None };
    let (name, what) = STAFF_ONLY.iter().find(|(command, _)| command == name)?;
    Some(Error::Usage(format!("`cargo lab {name}` is unavailable: this kit does not include {what}")))
}

/// The commands of `cargo lab`. Each also needs a group in `groups.rs`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Grade stages or tests; without a stage, all required stages.
    Test(TestArguments),
    /// Rerun one seed of a test; show its last events and verdict.
    Replay(RunArguments),
    /// Print every event of a run, with one column per server.
    Trace(TraceArguments),
    /// Write a run as a single web page, and open it.
    View(ViewArguments),
    /// Export part of a run as an SVG diagram.
    Draw(DrawArguments),
    /// Take the course: rerun the tests on each save, with hints.
    ///
    /// Saving a change to the code being graded stops the tests and starts over. Only a build of the kit's own crates
    /// always finishes first. Ctrl-Z also stops the tests, and `fg` restarts them.
    Watch {
        /// The stage (2a) or the test (2a::initial_election) to work on until it passes. Of several, the last stage
        /// counts. Default: your earlier choice, or else the required stages.
        #[arg(value_name = "STAGE or ID")]
        names: Vec<String>,
    },
    /// Show a hint for the next step; run it again for another.
    Hint {
        /// A test (2b::resends), a task (2b::task_5) or a stage. Default: the failure or the task you should work on next.
        #[arg(value_name = "ID")]
        id: Option<String>,
    },
    /// Open the book in your browser; installs mdBook on first use.
    Book {
        /// Open the Chinese edition (简体中文).
        #[arg(long)]
        chinese: bool,
        /// Build the book and print its path without opening it.
        #[arg(long)]
        no_open: bool,
    },
    /// Compare designs for consensus, caches, overload and more.
    #[command(long_about = experiment::HELP, after_help = experiment::OPTIONS)]
    Experiment {
        /// The experiment, followed by its options.
        #[arg(value_name = "NAME and OPTIONS", trailing_var_arg = true, allow_hyphen_values = true)]
        words: Vec<OsString>,
    },
    /// Check a history for linearizability or strict serializability.
    #[command(long_about = check_history::HELP)]
    CheckHistory {
        /// The history file: EDN events, a Jepsen log, or transactions in JSON.
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Open a diagram of the history in your browser.
        #[arg(long)]
        view: bool,
        /// With --view: write the page and print its path without opening it.
        #[arg(long, requires = "view")]
        no_open: bool,
        /// The initial value of each register, such as 0. Default: nil.
        #[arg(long, value_name = "VALUE", conflicts_with = "view")]
        first: Option<String>,
    },
    /// Run your code as a real cluster that serves Redis clients.
    #[command(long_about = cluster::HELP, after_help = cluster::OPTIONS)]
    Cluster(ClusterArguments),
    /// Inject faults into a real cluster and check its history.
    #[command(long_about = torture::HELP, after_help = torture::OPTIONS)]
    #[command(mut_arg("words", |words| words.value_name("TEST OPTION").help("Any of the test options below")))]
    Torture(ClusterArguments),
    /// Pack your files for submission and show their score.
    Submit {
        /// The archive to write. Your source files are found automatically. Default: submission.tar.gz in the kit's top folder.
        #[arg(value_name = "ARCHIVE")]
        archive: Option<PathBuf>,
    },
    /// Update to a newer kit, keeping your work.
    Update {
        /// The newer kit: its folder, or its .tar.gz or .zip archive.
        #[arg(value_name = "FROM")]
        from: PathBuf,
        /// Accept a kit that is older, belongs to another course, or lacks tests or provided code.
        #[arg(long)]
        force: bool,
    },
    /// Check the compiler, the disk space and the kit's own files.
    Doctor {
        /// Restore any of the kit's own files that have changed, and keep a copy of your versions.
        #[arg(long, conflicts_with = "write_list")]
        restore: bool,
        /// Regenerate the checksums after a deliberate change to the kit.
        #[arg(long, hide = true)]
        write_list: bool,
    },
    /// Show a task's answer, or compare a stage with your code.
    #[command(long_about = answer::HELP)]
    Answer(AnswerArguments),
    /// Debug a test, a trace or a scenario in a browser.
    #[command(long_about = play::HELP)]
    Play(PlayArguments),
    /// Solve puzzles about your own code.
    #[command(long_about = quiz::HELP)]
    Quiz(QuizArguments),
    /// Search for a short run that breaks your Raft or service.
    #[command(long_about = search::HELP)]
    Search(SearchArguments),
}
