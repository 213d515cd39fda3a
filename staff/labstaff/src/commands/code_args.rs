//! The options that select the code to run: the student's, the reference, a bug, a variant or a submission.

use std::path::PathBuf;

use clap::Args;
use lab::kit::Code;
use lablauncher::code::{Whose, code};

use crate::bugs::Implementation;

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
    pub(crate) submission: Option<PathBuf>,
}

impl WhichRun {
    pub(crate) fn code(&self) -> Code {
        code(self.solution, self.raft, self.kv)
    }

    /// The bug or variant to run in place of the reference.
    pub(crate) fn implementation(&self) -> Option<Implementation<'_>> {
        let variant = || self.variant.as_deref().map(Implementation::Variant);
        self.bug.as_deref().map(Implementation::Bug).or_else(variant)
    }
}
