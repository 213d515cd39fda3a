//! The command line: the student kit's commands, plus commands and options that need the reference.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, FromArgMatches, Subcommand};
use lab::commands::{
    ClusterArguments, DrawArguments, PlayArguments, QuizArguments, RunArguments, SearchArguments,
    TestArguments, TestOptions, TraceArguments, TraceFields, ViewArguments, command_line, with_grouped_help,
};
use lablauncher::WhichCode;

use super::bugs::{self, BugsArguments};
use super::code_args::WhichRun;
use super::coverage::{self, CoverageArguments};
use super::groups::STAFF_GROUPS;
use super::refresh::{self, RefreshArguments};
use super::sweep::{self, SweepArguments};
use crate::class::commands::collect::{self, CollectArguments};
use crate::class::commands::grade::{self, GradeArguments};
use crate::class::commands::interview::SheetArguments;
use crate::class::commands::similar::{self, SimilarArguments};
use crate::class::exports::{self, ExportArguments};
use crate::release::{self, ReleaseArguments};

/// The command to run.
pub(crate) enum Invocation {
    /// A command that is also available in student kits.
    Students(ArgMatches),
    /// No subcommand: show the student's progress.
    Status,
    Test(TestArguments, TestOptions, WhichCode),
    Replay(RunArguments, WhichRun),
    Trace(TraceArguments, TraceFields, WhichRun),
    View(ViewArguments, WhichRun),
    Draw(DrawArguments, WhichRun),
    Play(PlayArguments, WhichRun),
    Search(SearchArguments, WhichRun),
    /// `cluster` or `torture`.
    Real(&'static str, ClusterArguments, WhichRun),
    /// `quiz --sheets`, with that option's path.
    Sheets(PathBuf, QuizArguments, SheetArguments),
    Staff(StaffCommand),
}

impl Invocation {
    /// Parses the command line. If it is invalid or asks for help, clap prints its message and exits.
    pub(crate) fn read() -> Invocation {
        Invocation::of(&command().get_matches()).unwrap_or_else(|error| error.exit())
    }

    pub(super) fn of(matches: &ArgMatches) -> Result<Invocation, clap::Error> {
        Ok(match matches.subcommand() {
            None => Invocation::Status,
            Some(("test", test)) => Invocation::Test(
                TestArguments::from_arg_matches(test)?,
                TestOptions::from_arg_matches(test)?,
                WhichCode::from_arg_matches(test)?,
            ),
            Some(("replay", run)) => {
                Invocation::Replay(RunArguments::from_arg_matches(run)?, WhichRun::from_arg_matches(run)?)
            }
            Some(("trace", run)) => Invocation::Trace(
                TraceArguments::from_arg_matches(run)?,
                TraceFields::from_arg_matches(run)?,
                WhichRun::from_arg_matches(run)?,
            ),
            Some(("view", run)) => {
                Invocation::View(ViewArguments::from_arg_matches(run)?, WhichRun::from_arg_matches(run)?)
            }
            Some(("draw", run)) => {
                Invocation::Draw(DrawArguments::from_arg_matches(run)?, WhichRun::from_arg_matches(run)?)
            }
            Some(("play", run)) => {
                Invocation::Play(PlayArguments::from_arg_matches(run)?, WhichRun::from_arg_matches(run)?)
            }
            Some(("search", run)) => {
                Invocation::Search(SearchArguments::from_arg_matches(run)?, WhichRun::from_arg_matches(run)?)
            }
            Some(("quiz", quiz)) => {
                let arguments = SheetArguments::from_arg_matches(quiz)?;
                match arguments.sheets.clone() {
                    Some(path) => Invocation::Sheets(path, QuizArguments::from_arg_matches(quiz)?, arguments),
                    None => Invocation::Students(matches.clone()),
                }
            }
            Some(("cluster", real)) => real_cluster("cluster", real)?,
            Some(("torture", real)) => real_cluster("torture", real)?,
            Some((name, _)) if StaffCommand::has_subcommand(name) => {
                Invocation::Staff(StaffCommand::from_arg_matches(matches)?)
            }
            Some(_) => Invocation::Students(matches.clone()),
        })
    }
}

fn real_cluster(command: &'static str, matches: &ArgMatches) -> Result<Invocation, clap::Error> {
    let arguments = ClusterArguments::from_arg_matches(matches)?;
    // Everything from the first unknown argument onwards is passed to `labnode`.
    let late = ["--solution", "--raft", "--kv", "--bug", "--variant"];
    if let Some(late) = arguments.words.iter().find(|word| late.iter().any(|late| *word == late)) {
        let why = format!("{} must come before all other options\n", late.to_string_lossy());
        return Err(clap::Error::raw(ErrorKind::ArgumentConflict, why));
    }
    Ok(Invocation::Real(command, arguments, WhichRun::from_arg_matches(matches)?))
}

/// The student kit's command line, extended with staff-only commands and options.
pub(super) fn definition() -> clap::Command {
    StaffCommand::augment_subcommands(command_line()).mut_subcommands(|command| {
        match command.get_name() {
            "test" => WhichCode::augment_args(command),
            "quiz" => SheetArguments::augment_args(command),
            "replay" | "trace" | "view" | "draw" | "play" => WhichRun::augment_args(command),
            // A real cluster does not run lab 4, and has no sandbox for a submission.
            "cluster" | "torture" => WhichRun::augment_args(command)
                .mut_arg("kv", |option| option.hide(true))
                .mut_arg("submission", |option| option.hide(true)),
            // Scenarios run only labs 2 and 3, and have no sandbox either.
            "search" => ["raft", "kv", "submission"]
                .into_iter()
                .fold(WhichRun::augment_args(command), |command, name| {
                    command.mut_arg(name, |option| option.hide(true))
                }),
            _ => command,
        }
    })
}

fn command() -> clap::Command {
    with_grouped_help(definition(), &STAFF_GROUPS)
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
    /// Run many seeds, in shards that can run on several machines.
    #[command(long_about = sweep::HELP)]
    Sweep(SweepArguments),
    /// Write a student kit into a new folder, or as an archive.
    #[command(long_about = release::HELP)]
    Release(ReleaseArguments),
    /// Grade every bug in the collection and every correct variant, and record which tests catch which bugs.
    #[command(long_about = bugs::HELP)]
    Bugs(BugsArguments),
    /// Report how often the tests reach the situations that each stage declares.
    #[command(long_about = coverage::HELP)]
    Coverage(CoverageArguments),
    /// Regenerate the generated parts of the book: outputs, limits, hints and recorded runs.
    #[command(long_about = refresh::HELP)]
    Refresh(RefreshArguments),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::verdicts::grader::Layer;

    #[test]
    fn every_help_screen_fits_80_columns() {
        let names = Vec::from_iter(command().get_subcommands().map(|command| command.get_name().to_owned()));
        for name in names.iter().map(Some).chain([None]) {
            for flag in ["-h", "--help"] {
                let words = ["lab"].into_iter().chain(name.map(String::as_str)).chain([flag]);
                let help = command().try_get_matches_from(words).unwrap_err();
                assert_eq!(help.kind(), ErrorKind::DisplayHelp);
                for line in help.to_string().lines() {
                    assert!(line.chars().count() <= 80, "{name:?} {flag}: {line}");
                }
            }
        }
    }

    #[test]
    fn the_common_case_of_grade_and_release_fits_one_screen() {
        for name in ["grade", "release"] {
            let help = command().try_get_matches_from(["lab", name, "--help"]).unwrap_err().to_string();
            assert!(help.lines().take(23).any(|line| line.starts_with("Usage")), "{help}");
        }
    }

    #[test]
    fn the_help_lists_every_command_in_one_group() {
        let help = command().render_long_help().to_string();
        assert!(!help.contains("Other commands"), "add these commands to a group:\n{help}");
        for command in definition().get_subcommands() {
            let name = command.get_name();
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name}:\n{help}");
        }
        let short = command().render_help().to_string();
        assert_eq!(
            definition()
                .get_subcommands()
                .filter(|one| short.contains(&format!("\n  {} ", one.get_name())))
                .count(),
            6
        );
    }

    #[test]
    fn layers_of_protection_keep_their_former_names() {
        for names in ["kernel,lint", "walls,words"] {
            let matches =
                command().try_get_matches_from(["lab", "grade", "DIR", "--without", names]).unwrap();
            let Ok(Invocation::Staff(StaffCommand::Grade(arguments))) = Invocation::of(&matches) else {
                panic!("this is the command grade");
            };
            assert_eq!(arguments.without, [Layer::Kernel, Layer::Lint]);
        }
    }
}
