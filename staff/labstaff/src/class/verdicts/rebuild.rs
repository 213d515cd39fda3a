//! Rebuilds a single submission, for the `--submission` option of `replay`, `trace`, `view` and `draw`.

use std::path::Path;

use lab::Error;
use lab::build::Binaries;
use lab::kit::{Code, Kit};
use lab::students::labs;
use labgrading::{Catalog, Test};
use laboutput::quoted;
use labworktree::WorkTree;

use super::grader::Grader;
use super::hidden_seeds::Secret;
use super::sandboxes::Permission;
use crate::class::intake::discover;
use crate::class::intake::submission::Submission;
use crate::class::results_folder::plan::Plan;

/// Builds `tests` with the submission at `path`, for a replay.
pub(crate) fn build(
    catalog: &Catalog,
    kit: &Kit,
    tests: Vec<&Test>,
    code: Code,
    path: &Path,
    allows_unsandboxed: bool,
) -> Result<Binaries, Error> {
    if !path.exists() {
        return Err(Error::Usage(format!("there is no submission '{}'", path.display())));
    }
    let submission =
        Submission::read(kit, &discover::submission_at(path)?, &code.needed_modules(catalog, &tests))?;
    if submission.files.is_empty() {
        let why = submission.doubt.unwrap_or_else(|| "it has nothing to grade".into());
        return Err(Error::Usage(format!("'{}': {why}", path.display())));
    }
    let needs_raft = labs().first().is_some_and(|raft| code.given_for(raft).is_none());
    if needs_raft && submission.lacks_raft() {
        let path = path.display();
        return Err(Error::Usage(format!(
            "'{path}' has no raft.rs; name the folder or the file that has it"
        )));
    }
    let tree = WorkTree::of(kit, &discover::left_out(kit, code, path, path))?;
    let plan = Plan::default();
    let grader = Grader::new(catalog, kit, tree, tests, code, &plan, Secret::default())?
        .permitting(Permission { without: &[], allows_unsandboxed });
    let suffix = format!("{} --submission {}", code.suffix, quoted(path));
    grader.binaries(&submission, &suffix)
}
