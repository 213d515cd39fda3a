//! Copies of the edited files that `cargo lab update`, `doctor --restore` and `answer` replace.
//!
//! They are kept in `.raftlab`, which is not built, submitted or committed. Beside the originals, they would count as
//! changes to the kit.

use std::fs;
use std::path::{Path, PathBuf};

use laboutput::Access;

use crate::error::Error;
use crate::os::disk;
use crate::students::is_students;
use crate::terminal::progress::Progress;

/// A path in the kit, and its new content; `None` removes the file.
pub(crate) type Change<'a> = (&'a str, Option<&'a [u8]>);

/// What happens to a student's source file that is a symbolic link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Links {
    /// The file that it leads to is written. A student may keep their code in a synced folder.
    Follow,
    /// It becomes a plain file. In a published kit, it might lead to the staff's own files.
    Replace,
}

/// The folder with one numbered subfolder for each command that has replaced edited files.
pub(crate) const BACKUPS: &str = ".raftlab/backups";

/// Hides `.raftlab` from Git, even if the kit's own `.gitignore` has been edited. It is outside the backups, so copying
/// one back cannot replace that file.
const IGNORE: &str = ".raftlab/.gitignore";
const IGNORE_ALL: &[u8] = b"*\n";

/// Writes one of the learner's records in `.raftlab`. `path` is relative to the kit at `root`.
pub(crate) fn write_record(root: &Path, path: &str, content: &[u8]) -> Result<(), Error> {
    disk::write_first(&root.join(IGNORE), IGNORE_ALL)?;
    disk::write(&root.join(path), content)
}

/// Applies `changes` to the kit at `root`, and in the same transaction copies the `edited` files into a new folder.
/// Returns that folder, unless there were no such files. `access` applies to the kit's files that did not exist.
///
/// # Errors
///
/// If a file cannot be read or written. The kit is then unchanged.
pub(crate) fn apply(
    root: &Path,
    changes: &[Change<'_>],
    edited: &[&str],
    links: Links,
    access: Access,
) -> Result<Option<PathBuf>, Error> {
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
    let mut files = Vec::new();
    for (path, content) in all {
        let mut file = root.join(path);
        if links == Links::Follow && content.is_some() && is_students(path) && file.is_symlink() {
            // A dangling link is replaced.
            file = file.canonicalize().unwrap_or(file);
        }
        // The originals may be in a folder that only their owner can open.
        let access = if path.starts_with(".raftlab/") { Access::Private } else { access };
        files.push(laboutput::Change { file, content, access });
    }
    let _progress = Progress::new("writing the files");
    match laboutput::change_files(root, &files) {
        Ok(()) => Ok((!edited.is_empty()).then(|| root.join(folder))),
        Err(error) if error.is_rolled_back() => {
            Err(Error::of_io(format!("{error}\nNothing was changed."), error.cause()))
        }
        Err(error) => Err(Error::Kit(format!("{error}\nRepeat the command once that file can be written."))),
    }
}
