//! The folder of a cluster without `--data`. Earlier releases kept it in `target`, where `cargo clean` deletes it.

use std::path::PathBuf;

use super::folder::lock;
use crate::console::print::warn;
use crate::error::Error;
use crate::os::files::{self, create_folder, default_cluster, move_folder, write_whole};

/// Returns the folder for a control command. A cluster of an earlier release may still be running in the old one.
pub(super) fn find() -> PathBuf {
    let (old, new) = (files::folder("cluster"), default_cluster());
    if old.exists() && !new.exists() { old } else { new }
}

/// Returns the folder in which to start the cluster, after moving the old one there.
pub(super) fn prepare() -> Result<PathBuf, Error> {
    let (old, new) = (files::folder("cluster"), default_cluster());
    let both = format!("  old: {}\n  new: {}", old.display(), new.display());
    if old.exists() && new.exists() {
        return Err(Error::usage(format!(
            "the cluster's default folder has changed, and both folders exist:\n{both}\n\
             Neither was touched. Choose one with --data, or move one of them elsewhere."
        )));
    }
    let old_lock = old.exists().then(|| lock(&old)).transpose()?;
    // The kit's .gitignore would not do: an update keeps one that the student has edited.
    let ignore = new.with_file_name(".gitignore");
    if !ignore.exists() {
        let written = create_folder(files::parent(&new)).and_then(|()| write_whole(&ignore, b"*\n"));
        written.map_err(|error| Error::file("write", &ignore, &error))?;
    }
    if old_lock.is_some() {
        warn(format_args!("Moving the cluster's data, so that `cargo clean` cannot delete it:\n{both}"));
        move_folder(&old, &new).map_err(|error| {
            Error::failed(format!(
                "cannot move the data: {error}\nNothing is lost. To use it where it is, name its folder with --data."
            ))
        })?;
    }
    Ok(new)
}
