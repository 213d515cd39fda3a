//! The command line: the student kit's commands, plus commands and options that need the reference.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, CommandFactory, FromArgMatches, Subcommand};
use lab::commands::{Arguments, ClusterArguments, Command, QuizArguments, TestArguments};
use lablauncher::WhichCode;

use super::runs::RunCommand;
use super::which_run::{Implementation, WhichRun};
use crate::class::commands::collect::{self, CollectArguments};
use crate::class::commands::grade::{self, GradeArguments};
use crate::class::commands::interview::SheetArguments;
use crate::class::commands::similar::{self, SimilarArguments};
use crate::class::exports::{self, ExportArguments};
use crate::release::{self, ReleaseArguments};

/// The commands of `labmaintain`, with their lines in the help. That program adds their options.
pub(super) const MAINTENANCE: [(&str, &str); 4] = [
    (
        "bugs",
        "Grade every bug in the collection and every correct variant, and record which tests catch which bugs",
    ),
    ("coverage", "Report how often the tests reach the situations that each stage declares"),
    ("sweep", "Run many seeds, in shards that can run on several machines"),
    ("refresh", "Regenerate the generated parts of the book: outputs, limits, hints and recorded runs"),
];

/// A parsed command line.
pub struct Invocation(pub(super) Request);

/// The command to run.
pub(super) enum Request {
    /// A command that is also available in student kits.
    Students(Command),
    /// No subcommand: show the student's progress.
    Status,
    Test(TestArguments, WhichCode),
    Run(RunCommand, WhichRun),
    /// `quiz --sheets`, with that option's path.
    Sheets(PathBuf, QuizArguments, SheetArguments),
    Staff(StaffCommand),
}

impl Invocation {
    /// Reads any command but those of `labmaintain`.
    pub fn of(matches: &ArgMatches) -> Result<Invocation, clap::Error> {
        let Some((name, own)) = matches.subcommand() else { return Ok(Invocation(Request::Status)) };
        let run = |command| parsed(own).map(|which| Request::Run(command, which));
        Ok(Invocation(match name {
            "test" => Request::Test(parsed(own)?, parsed(own)?),
            "replay" => run(RunCommand::Replay(parsed(own)?))?,
            "trace" => run(RunCommand::Trace(parsed(own)?))?,
            "view" => run(RunCommand::View(parsed(own)?))?,
            "draw" => run(RunCommand::Draw(parsed(own)?))?,
            "play" => run(RunCommand::Play(parsed(own)?))?,
            "search" => run(RunCommand::Search(parsed(own)?))?,
            "cluster" => run(real_cluster("cluster", own)?)?,
            "torture" => run(real_cluster("torture", own)?)?,
            "quiz" => {
                let arguments: SheetArguments = parsed(own)?;
                match arguments.sheets.clone() {
                    Some(path) => Request::Sheets(path, parsed(own)?, arguments),
                    None => Request::Students(parsed(matches)?),
                }
            }
            _ if StaffCommand::has_subcommand(name) => Request::Staff(parsed(matches)?),
            _ => Request::Students(parsed(matches)?),
        }))
    }

    /// The command and its code, if that is a bug or a variant.
    pub fn on_implementation(&self) -> Option<(&RunCommand, Implementation<'_>)> {
        let Request::Run(command, which) = &self.0 else { return None };
        Some((command, which.implementation()?))
    }
}

fn parsed<T: FromArgMatches>(matches: &ArgMatches) -> Result<T, clap::Error> {
    T::from_arg_matches(matches)
}

fn real_cluster(command: &'static str, matches: &ArgMatches) -> Result<RunCommand, clap::Error> {
    let arguments = ClusterArguments::from_arg_matches(matches)?;
    // Everything from the first unknown argument onwards is passed to `labnode`.
    let late = ["--solution", "--raft", "--kv", "--bug", "--variant"];
    if let Some(late) = arguments.words.iter().find(|word| late.iter().any(|late| *word == late)) {
        let why = format!("{} must come before all other options\n", late.to_string_lossy());
        return Err(clap::Error::raw(ErrorKind::ArgumentConflict, why));
    }
    Ok(RunCommand::Real(command, arguments))
}

/// The student kit's command line, extended with staff-only commands and options.
pub fn definition() -> clap::Command {
    let maintenance = MAINTENANCE.map(|(name, about)| clap::Command::new(name).about(about));
    StaffCommand::augment_subcommands(Arguments::command()).subcommands(maintenance).mut_subcommands(
        |command| {
            match command.get_name() {
                "test" => WhichCode::augment_args(command),
                "quiz" => SheetArguments::augment_args(command),
                "replay" | "trace" | "view" | "draw" | "play" => WhichRun::augment_args(command),
                // A real cluster does not run lab 4, and has no sandbox for a submission.
                "cluster" | "torture" => WhichRun::augment_args(command)
                    .mut_arg("kv", |option| option.hide(true))
                    .mut_arg("submission", |option| option.hide(true))
                    .mut_arg("allow_unsandboxed", |option| option.hide(true)),
                // Scenarios run only labs 2 and 3, and have no sandbox either.
                "search" => ["raft", "kv", "submission", "allow_unsandboxed"]
                    .into_iter()
                    .fold(WhichRun::augment_args(command), |command, name| {
                        command.mut_arg(name, |option| option.hide(true))
                    }),
                _ => command,
            }
        },
    )
}

#[derive(Debug, Subcommand)]
pub(crate) enum StaffCommand {
    /// Grade every submission in a folder.
    #[command(long_about = grade::HELP)]
    Grade(GradeArguments),
    /// Correct the grades of a class, or combine its shards.
    #[command(long_about = collect::HELP)]
    Collect(CollectArguments),
    /// Print results in the format of Gradescope, PrairieLearn, Classroom 50, Canvas, JUnit or a spreadsheet.
    #[command(long_about = exports::HELP)]
    Export(ExportArguments),
    /// Prepare a class's submissions for a plagiarism detector.
    #[command(long_about = similar::HELP)]
    Similar(SimilarArguments),
    /// Write a student kit into a new folder, or as an archive.
    #[command(long_about = release::HELP)]
    Release(ReleaseArguments),
}
