//! Copies of the edited files that `cargo lab update`, `doctor --restore` and `answer --apply` replace.
//!
//! They are kept in `.raftlab`, which is not built, submitted or committed. Beside the originals, they would count as
//! changes to the kit.

use std::fs;
use std::path::{Path, PathBuf};

use crate::error::Error;
use crate::os::transaction::{self, Change};

/// The folder with one numbered subfolder for each command that has replaced edited files.
const BACKUPS: &str = ".raftlab/backups";

/// Applies `changes` to the kit at `root`, and in the same transaction copies the `edited` files into a new folder.
/// Returns that folder, unless there were no such files.
///
/// # Errors
///
/// If a file cannot be read or written. The kit is then unchanged.
pub(crate) fn apply(root: &Path, changes: &[Change<'_>], edited: &[&str]) -> Result<Option<PathBuf>, Error> {
    if edited.is_empty() {
        return transaction::apply(root, changes).map(|()| None);
    }
    let mut folders = (1_u64..).map(|number| format!("{BACKUPS}/{number}"));
    let folder = folders.find(|folder| !root.join(folder).exists()).expect("the range is endless");
    // The kit's own .gitignore may have been edited.
    let mut copies = vec![(format!("{folder}/.gitignore"), b"*\n".to_vec())];
    for path in edited {
        let file = root.join(path);
        let content = fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
        copies.push((format!("{folder}/{path}"), content));
    }
    // The copies come first, in case the process is killed.
    let copies = copies.iter().map(|(path, content)| (path.as_str(), Some(content.as_slice())));
    transaction::apply(root, &Vec::from_iter(copies.chain(changes.iter().copied())))?;
    Ok(Some(root.join(folder)))
}
