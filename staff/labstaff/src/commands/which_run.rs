//! The options that select the code to run: the student's, the reference, a bug, a variant or a submission.

use std::path::PathBuf;

use clap::Args;
use lab::Error;
use lab::build::scenario::Subject;
use lab::build::{self, Binaries};
use lab::commands::{ClusterArguments, cluster};
use lab::kit::{Code, Kit};
use lab::run::scenario::Runner;
use labgrading::{Catalog, Test};
use lablauncher::code::{self, Whose, code};

use super::runs::Source;
use crate::class::verdicts::rebuild;

/// Code to run in place of the reference. Only `labmaintain` can build it.
#[derive(Clone, Copy, Debug)]
pub enum Implementation<'a> {
    /// A bug, identified by ID, or a mutant such as `mutant-17`.
    Bug(&'a str),
    /// A variant, identified by name.
    Variant(&'a str),
}

#[derive(Args, Debug)]
pub(crate) struct WhichRun {
    /// Run the reference solution instead of your files.
    #[arg(long, conflicts_with_all = ["raft", "kv"])]
    solution: bool,
    /// Run your lab 3 service on the reference Raft instead of your own.
    #[arg(long, value_name = "WHICH")]
    raft: Option<Whose>,
    /// Run your lab 4 code on the reference for labs 2 and 3 instead of your own.
    #[arg(long, value_name = "WHICH")]
    kv: Option<Whose>,
    /// Run the reference with this bug from the collection, such as E01.
    #[arg(long, value_name = "BUG", conflicts_with_all = ["solution", "raft", "kv"])]
    bug: Option<String>,
    /// Run this correct variant, such as event_loop.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["solution", "raft", "kv", "bug"])]
    variant: Option<String>,
    /// Run this submission, a folder or an archive, in the sandbox in which it was graded.
    #[arg(long, value_name = "PATH", conflicts_with_all = ["solution", "bug", "variant"])]
    submission: Option<PathBuf>,
    /// With --submission: run it even if this machine has no sandbox, such as a Mac.
    #[arg(long, requires = "submission")]
    allow_unsandboxed: bool,
}

impl WhichRun {
    /// The bug or variant to run in place of the reference.
    pub(crate) fn implementation(&self) -> Option<Implementation<'_>> {
        let variant = || self.variant.as_deref().map(Implementation::Variant);
        self.bug.as_deref().map(Implementation::Bug).or_else(variant)
    }
}

impl Source for WhichRun {
    fn code(&self) -> Code {
        code(self.solution, self.raft, self.kv)
    }

    fn is_overlaid(&self) -> bool {
        self.submission.is_some()
    }

    fn build_test(&self, catalog: &Catalog, kit: &Kit, test: &Test) -> Result<Binaries, Error> {
        code::check(self.code(), test)?;
        if let Some(place) = &self.submission {
            return rebuild::build(catalog, kit, vec![test], self.code(), place, self.allow_unsandboxed);
        }
        build::stages(catalog, kit, &[test], self.code(), None)
    }

    fn build_runner(&self, _: &Catalog, kit: &Kit, subject: Subject) -> Result<Option<Runner>, Error> {
        let code = self.code();
        if self.submission.is_some() || ![Code::STUDENT, code::SOLUTION].contains(&code) {
            return Err(Error::Usage(
                "scenarios run only your own code, --solution, --bug or --variant".into(),
            ));
        }
        if code == Code::STUDENT {
            return Ok(None);
        }
        Runner::install(kit, &build::scenario::build(kit, code, subject, None)?, code.suffix).map(Some)
    }

    fn run_cluster(
        &self,
        _: &Catalog,
        kit: &Kit,
        command: &str,
        arguments: &ClusterArguments,
    ) -> Result<u8, Error> {
        if self.submission.is_some() {
            return Err(Error::Usage("a real cluster of a submission would run outside any sandbox".into()));
        }
        cluster::run(kit, self.code(), command, arguments)
    }
}
