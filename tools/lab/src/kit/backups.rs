//! Copies of the edited files that `cargo lab update`, `doctor --restore` and `answer` replace.
//!
//! They are kept in `.raftlab`, which is not built, submitted or committed. Beside the originals, they would count as
//! changes to the kit.

use std::fs;
use std::path::{Path, PathBuf};

use crate::error::Error;
use crate::os::transaction::{self, Change};

/// The folder with one numbered subfolder for each command that has replaced edited files.
pub(crate) const BACKUPS: &str = ".raftlab/backups";

/// Hides `.raftlab` from Git, even if the kit's own `.gitignore` has been edited. It is outside the backups, so copying
/// one back cannot replace that file.
pub(super) const IGNORE: &str = ".raftlab/.gitignore";
pub(super) const IGNORE_ALL: &[u8] = b"*\n";

/// Applies `changes` to the kit at `root`, and in the same transaction copies the `edited` files into a new folder.
/// Returns that folder, unless there were no such files.
///
/// # Errors
///
/// If a file cannot be read or written. The kit is then unchanged.
pub(crate) fn apply(root: &Path, changes: &[Change<'_>], edited: &[&str]) -> Result<Option<PathBuf>, Error> {
    let mut folders = (1_u64..).map(|number| format!("{BACKUPS}/{number}"));
    let folder = folders.find(|folder| !root.join(folder).exists()).expect("the range is endless");
    let mut copies = Vec::new();
    for path in edited {
        let file = root.join(path);
        let content = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
        copies.push((format!("{folder}/{path}"), content));
    }
    // The copies come first, in case the process is killed.
    let copies = copies.iter().map(|(path, content)| (path.as_str(), Some(content.as_slice())));
    let mut all: Vec<Change<'_>> = copies.chain(changes.iter().copied()).collect();
    if all.iter().any(|(path, _)| path.starts_with(".raftlab/")) && !root.join(IGNORE).exists() {
        all.insert(0, (IGNORE, Some(IGNORE_ALL)));
    }
    transaction::apply(root, &all)?;
    Ok((!edited.is_empty()).then(|| root.join(folder)))
}
