//! The staff's options of `cargo lab quiz`.

use std::path::PathBuf;

use clap::Args;
use lablauncher::code::Whose;

// Clap would print a doc comment in place of the command's description.
#[derive(Args, Debug)]
#[command(next_help_heading = "Interview sheets")]
pub(crate) struct SheetArguments {
    /// Instead of asking, write a sheet with three questions for each student, and a separate key. PATH is a results
    /// folder of `cargo lab grade`, or one submission. Rerunning the command resumes it.
    #[arg(long, value_name = "PATH", conflicts_with_all = ["seed", "port", "no_open"])]
    pub(crate) sheets: Option<PathBuf>,
    /// The folder for the sheets and keys, instead of `lab/interviews` in cargo's target folder.
    #[arg(long, value_name = "FOLDER", requires = "sheets")]
    pub(crate) out: Option<PathBuf>,
    /// A file with the secret that selects the questions. Default: the secret of the results folder. For one submission,
    /// a secret is generated.
    #[arg(long, value_name = "FILE", requires = "sheets")]
    pub(crate) secret: Option<PathBuf>,
    /// The folder of submissions that was graded, if it has moved since.
    #[arg(long, value_name = "DIR", requires = "sheets")]
    pub(crate) submissions: Option<PathBuf>,
    /// Run lab 3 on the reference Raft. Default: as it was graded.
    #[arg(long, value_name = "WHICH", requires = "sheets")]
    pub(crate) raft: Option<Whose>,
    /// Run submissions even if this machine has no sandbox, such as a Mac. Any sandbox that works is still used.
    #[arg(long, requires = "sheets")]
    pub(crate) allow_unsandboxed: bool,
}
