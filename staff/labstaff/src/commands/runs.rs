//! The commands that run one test, scenario or cluster, on code that an option selects.

use lab::Error;
use lab::build::Binaries;
use lab::build::scenario::Subject;
use lab::commands::{
    self, ClusterArguments, DrawArguments, PlayArguments, RunArguments, RunKind, SearchArguments,
    TraceArguments, ViewArguments,
};
use lab::kit::{Code, Kit};
use lab::run::scenario::Runner;
use labgrading::{Catalog, Test};
use lablauncher::code::REFERENCE;
use labworktree::WorkTree;

/// The code that such a command runs.
pub trait Source {
    /// Which labs are the student's, and which the reference's.
    fn code(&self) -> Code;

    /// True if its files are in the work tree, and not in the kit.
    fn is_overlaid(&self) -> bool;

    /// Builds a test against it.
    fn build_test(&self, catalog: &Catalog, kit: &Kit, test: &Test) -> Result<Binaries, Error>;

    /// Builds the scenario runner with it. Returns `None` for the student's, which `lab` builds itself.
    fn build_runner(&self, catalog: &Catalog, kit: &Kit, subject: Subject) -> Result<Option<Runner>, Error>;

    /// Runs it as a real cluster.
    fn run_cluster(
        &self,
        catalog: &Catalog,
        kit: &Kit,
        command: &str,
        arguments: &ClusterArguments,
    ) -> Result<u8, Error>;
}

/// Such a command, with the options that a student kit has too.
#[allow(missing_docs)]
pub enum RunCommand {
    Replay(RunArguments),
    Trace(TraceArguments),
    View(ViewArguments),
    Draw(DrawArguments),
    Play(PlayArguments),
    Search(SearchArguments),
    /// `cluster` or `torture`.
    Real(&'static str, ClusterArguments),
}

impl RunCommand {
    /// Returns the exit code.
    pub fn run(&self, catalog: &Catalog, kit: &Kit, source: &dyn Source) -> Result<u8, Error> {
        let build = |kit: &Kit, test: &Test| source.build_test(catalog, kit, test);
        // It builds nothing unless `name` is a scenario.
        let runner_for = |name: &str| match RunKind::of(name)? {
            RunKind::Scenario => source.build_runner(catalog, kit, Subject::of_file(name.as_ref())),
            _ => Ok(None),
        };
        match self {
            RunCommand::Replay(arguments) => commands::replay(catalog, kit, arguments, build),
            RunCommand::Trace(arguments) => {
                commands::trace(catalog, kit, arguments, build, runner_for(&arguments.run.run)?)
            }
            RunCommand::View(arguments) => {
                commands::view(catalog, kit, arguments, build, runner_for(&arguments.run.run)?)
            }
            RunCommand::Draw(arguments) => {
                commands::draw(catalog, kit, arguments, build, runner_for(&arguments.run.run)?)
            }
            RunCommand::Play(arguments) => play(catalog, kit, arguments, source),
            RunCommand::Search(arguments) => {
                commands::search(kit, arguments, source.build_runner(catalog, kit, arguments.subject())?)
            }
            RunCommand::Real(command, arguments) => source.run_cluster(catalog, kit, command, arguments),
        }
    }
}

/// Opens a run, with the files of its `source`.
fn play(catalog: &Catalog, kit: &Kit, arguments: &PlayArguments, source: &dyn Source) -> Result<u8, Error> {
    if !source.is_overlaid() && source.code() == Code::STUDENT {
        return commands::play(kit, arguments, None, None, &[]);
    }
    let kind = arguments.kind()?;
    let runner = if kind == RunKind::Scenario {
        source.build_runner(catalog, kit, arguments.subject())?
    } else {
        None
    };
    let root =
        if source.is_overlaid() && kind != RunKind::Trace { WorkTree::root(kit) } else { kit.root().into() };
    let build = |kit: &Kit, test: &Test| source.build_test(catalog, kit, test);
    commands::play(kit, arguments, Some(&build), runner, &[root, REFERENCE.into()])
}
