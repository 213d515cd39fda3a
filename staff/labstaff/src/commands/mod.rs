//! Command dispatch: student commands, which `lab` implements, and staff commands.

pub(crate) mod args;
mod bugs;
mod code_args;
mod coverage;
mod groups;
mod refresh;
pub(crate) mod sweep;
#[cfg(test)]
mod tests;

use lab::build::scenario::Subject;
use lab::build::{self, Binaries};
use lab::commands::{self, ClusterArguments, PlayArguments, RunKind, cluster};
use lab::exit::{FAILED, PASSED};
use lab::kit::{Code, Kit};
use lab::run::scenario::Runner;
use lab::{Error, students};
use labgrading::{Catalog, Test};
use lablauncher::code;
use labworktree::WorkTree;

use self::args::{Invocation, StaffCommand};
use self::code_args::WhichRun;
use crate::class::commands::{collect, grade, interview, similar};
use crate::class::exports;
use crate::class::verdicts::rebuild;
use crate::release;

/// Runs a command, and returns the exit code.
pub(crate) fn run(asked: &Invocation) -> Result<u8, Error> {
    commands::watch_for_interrupts()?;
    dispatch(asked)
}

fn dispatch(asked: &Invocation) -> Result<u8, Error> {
    let catalog = students::catalog()?;
    let build = |which: &WhichRun, kit: &Kit, test: &Test| build_one(catalog, kit, test, which);
    match asked {
        Invocation::Students(matches) => commands::dispatch(catalog, matches),
        Invocation::Status => lablauncher::status(catalog),
        Invocation::Test(arguments, options, which) => {
            lablauncher::test_with(catalog, arguments, options, which)
        }
        Invocation::Replay(arguments, which) => {
            commands::replay(catalog, &Kit::find()?, arguments, |kit, test| build(which, kit, test))
        }
        Invocation::Trace(arguments, fields, which) => {
            let kit = Kit::find()?;
            let runner = runner_for(catalog, &kit, &arguments.run.run, which)?;
            commands::trace_with(
                catalog,
                &kit,
                arguments,
                fields,
                |kit, test| build(which, kit, test),
                runner,
            )
        }
        Invocation::View(arguments, which) => {
            let kit = Kit::find()?;
            let runner = runner_for(catalog, &kit, &arguments.run.run, which)?;
            commands::view_with(catalog, &kit, arguments, |kit, test| build(which, kit, test), runner)
        }
        Invocation::Draw(arguments, which) => {
            let kit = Kit::find()?;
            let runner = runner_for(catalog, &kit, &arguments.run.run, which)?;
            commands::draw_with(catalog, &kit, arguments, |kit, test| build(which, kit, test), runner)
        }
        Invocation::Play(arguments, which) => play(catalog, &Kit::find()?, arguments, which),
        Invocation::Search(arguments, which) => {
            let kit = Kit::find()?;
            commands::search(&kit, arguments, build_runner(catalog, &kit, which, arguments.subject())?)
        }
        Invocation::Real(command, arguments, which) => {
            real(catalog, &Kit::find()?, command, arguments, which)
        }
        Invocation::Sheets(path, quiz, arguments) => {
            interview::run(catalog, &Kit::find()?, path, quiz.stage.as_deref(), arguments).map(|()| PASSED)
        }
        Invocation::Staff(command) => staff(catalog, &Kit::find()?, command),
    }
}

/// Opens a run of the requested code, with that code's source.
fn play(catalog: &Catalog, kit: &Kit, arguments: &PlayArguments, which: &WhichRun) -> Result<u8, Error> {
    let is_overlaid = which.implementation().is_some() || which.submission.is_some();
    if !is_overlaid && which.code() == Code::STUDENT {
        return commands::play(kit, arguments, None);
    }
    let kind = arguments.kind()?;
    let runner =
        if kind == RunKind::Scenario { build_runner(catalog, kit, which, Subject::Service)? } else { None };
    let root = if is_overlaid && kind != RunKind::Trace { WorkTree::root(kit) } else { kit.root().into() };
    let build = |kit: &Kit, test: &Test| build_one(catalog, kit, test, which);
    commands::play_with(kit, arguments, Some(&build), runner, &[root, code::REFERENCE.into()])
}

/// Runs the requested code as a real cluster.
fn real(
    catalog: &Catalog,
    kit: &Kit,
    command: &str,
    arguments: &ClusterArguments,
    which: &WhichRun,
) -> Result<u8, Error> {
    if which.submission.is_some() {
        return Err(Error::Usage("a real cluster of a submission would run outside any sandbox".into()));
    }
    let Some(implementation) = which.implementation() else {
        return cluster::run(kit, which.code(), command, arguments);
    };
    let program = crate::bugs::build_cluster(catalog, kit, implementation)?;
    Err(cluster::become_program(kit, &program, command, arguments))
}

/// Runs a staff-only command.
fn staff(catalog: &Catalog, kit: &Kit, command: &StaffCommand) -> Result<u8, Error> {
    match command {
        StaffCommand::Grade(arguments) => grade::run(catalog, kit, arguments).map(|()| PASSED),
        StaffCommand::Collect(arguments) => {
            Ok(if collect::run(catalog, arguments)? { PASSED } else { FAILED })
        }
        StaffCommand::Similar(arguments) => similar::run(kit, arguments).map(|()| PASSED),
        StaffCommand::Sweep(arguments) => {
            Ok(if sweep::sweep(catalog, kit, arguments)? { PASSED } else { FAILED })
        }
        StaffCommand::Export(arguments) => exports::run(arguments).map(|()| PASSED),
        StaffCommand::Release(arguments) => release::run(catalog, kit, arguments).map(|()| PASSED),
        StaffCommand::Bugs(arguments) => {
            Ok(if bugs::run(catalog, kit, arguments)? { PASSED } else { FAILED })
        }
        StaffCommand::Coverage(arguments) => {
            Ok(if coverage::run(catalog, kit, arguments)? { PASSED } else { FAILED })
        }
        StaffCommand::Refresh(arguments) => {
            refresh::run(catalog, kit, arguments, &args::definition()).map(|()| PASSED)
        }
    }
}

/// Builds the scenario runner with the selected code. Returns `None` for the student's, which `lab` builds itself.
fn build_runner(
    catalog: &Catalog,
    kit: &Kit,
    which: &WhichRun,
    subject: Subject,
) -> Result<Option<Runner>, Error> {
    let code = which.code();
    if which.submission.is_some() || ![Code::STUDENT, code::SOLUTION].contains(&code) {
        return Err(Error::Usage("scenarios run only your own code, --solution, --bug or --variant".into()));
    }
    match which.implementation() {
        Some(implementation) => crate::bugs::build_runner(catalog, kit, implementation, subject).map(Some),
        None if code == Code::STUDENT => Ok(None),
        None => Runner::install(kit, &build::scenario::build_for(kit, code, subject, None)?, code.suffix)
            .map(Some),
    }
}

/// Like [`build_runner`], but builds nothing unless `name` is a scenario.
fn runner_for(catalog: &Catalog, kit: &Kit, name: &str, which: &WhichRun) -> Result<Option<Runner>, Error> {
    if RunKind::of(name)? == RunKind::Scenario {
        build_runner(catalog, kit, which, Subject::of_file(name.as_ref()))
    } else {
        Ok(None)
    }
}

/// Builds a test against the selected code.
fn build_one(catalog: &Catalog, kit: &Kit, test: &Test, which: &WhichRun) -> Result<Binaries, Error> {
    if let Some(implementation) = which.implementation() {
        return crate::bugs::build(catalog, kit, test, implementation);
    }
    code::check(which.code(), test)?;
    if let Some(place) = &which.submission {
        return rebuild::build(catalog, kit, vec![test], which.code(), place);
    }
    build::stages(catalog, kit, &[test], which.code(), None)
}
