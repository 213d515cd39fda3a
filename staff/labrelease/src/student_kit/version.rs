//! The version of a student kit, which comes from Git so that releasing the same commit twice gives the same kit.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The time of the last commit that changed the staff's kit in `root`, in UTC. `None` outside a Git repository.
pub fn version(root: &Path) -> Option<String> {
    let date = "--date=format-local:%Y-%m-%dT%H:%M:%SZ";
    git(root, &["log", "-1", "--no-show-signature", "--format=%cd", date, "--", "."])
}

/// True if the staff's kit in `root` has changes that its version does not reflect.
pub fn has_uncommitted_changes(root: &Path) -> bool {
    git(root, &["--no-optional-locks", "status", "--porcelain", "--untracked-files=no", "--", "."]).is_some()
}

/// The commit of the kit in `root`, followed by `-dirty` if it has uncommitted changes.
pub fn commit(root: &Path) -> Option<String> {
    let commit = git(root, &["rev-parse", "--short=12", "HEAD"])?;
    Some(if has_uncommitted_changes(root) { commit + "-dirty" } else { commit })
}

/// A file that changes with every commit and checkout, for a build script to watch.
pub fn reflog(root: &Path) -> Option<PathBuf> {
    let locate = |name| Some(root.join(git(root, &["rev-parse", "--git-path", name])?));
    ["logs/HEAD", "reftable/tables.list"].into_iter().filter_map(locate).find(|file| file.is_file())
}

/// The output of a Git command; `None` if it fails or prints nothing.
pub(crate) fn git(root: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").current_dir(root).env("TZ", "UTC0").args(arguments).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    (output.status.success() && !text.is_empty()).then_some(text)
}
