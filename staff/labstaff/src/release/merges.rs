//! Keeps an unfinished merge out of a release.

use std::collections::BTreeSet;

use labrelease::Files;

use super::course::list;

/// Refuses if Git has `unmerged` files.
pub(super) fn check(unmerged: &BTreeSet<String>) -> Result<(), String> {
    if unmerged.is_empty() {
        return Ok(());
    }
    Err(list("a merge is unfinished. These files have conflicts:", unmerged)
        + "Resolve them and commit, or run `git merge --abort`.")
}

/// A warning that names the files with Git's conflict markers. It is no refusal, because a page may explain them.
pub(super) fn conflict_markers(files: &Files) -> String {
    let mut paths = Vec::new();
    for (path, content) in files {
        let text = String::from_utf8_lossy(content);
        if text.contains("\n>>>>>>> ") && text.lines().any(|line| line.starts_with("<<<<<<< ")) {
            paths.push(path);
        }
    }
    list("warning: these files have the markers of a merge conflict:", paths)
}
