//! Changes several files in a folder: all of them, or none.
//!
//! All drafts are on the disk before the first file is replaced. A change is on the disk before the next one in another
//! folder begins. So after a power failure, a backup exists if the file that follows it has been replaced.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::draft::{Access, Draft, folder_of};
use crate::error::Error;
use crate::rename::rename;
use crate::sync::sync_folder;

/// A change to one file.
#[derive(Clone, Debug)]
pub struct Change<'a> {
    /// The file. A link is replaced, not followed.
    pub file: PathBuf,
    /// Its new content; `None` removes it.
    pub content: Option<&'a [u8]>,
    /// Who may read it, if it is new.
    pub access: Access,
}

/// A change whose drafts have been written.
struct Step<'a> {
    file: &'a Path,
    new: Option<Draft>,
    /// Where the old file is kept for a rollback, if there is one.
    old: Option<Draft>,
    /// True if the old file is moved there, instead of having been copied.
    moves_old: bool,
}

/// Applies the `changes` in order, and removes the folders below `root` that they leave empty.
///
/// # Errors
///
/// If a file cannot be written or removed. The changes made so far are then rolled back.
pub fn change_files(root: &Path, changes: &[Change<'_>]) -> Result<(), Error> {
    let mut steps = Vec::new();
    for change in changes {
        steps.push(Step::prepare(change).map_err(Error::cannot("write", &change.file))?);
    }
    let mut done = 0;
    let result = commit(&steps, &mut done);
    if result.is_err() {
        // If a rollback fails, the earlier changes stay, because they include the backups.
        for step in steps[..done].iter().rev() {
            step.roll_back().map_err(|cause| Error::in_rollback(step.file, cause))?;
        }
    }
    drop(steps);
    for change in changes {
        let mut folders =
            change.file.ancestors().skip(1).take_while(|up| up.starts_with(root) && *up != root);
        // Removal stops at the first folder that is not empty.
        let _ = folders.try_for_each(fs::remove_dir);
    }
    result
}

/// Applies the `steps`, and counts in `done` those that have changed their files.
fn commit(steps: &[Step<'_>], done: &mut usize) -> Result<(), Error> {
    let mut unsynced = Vec::new();
    for (place, step) in steps.iter().enumerate() {
        let failed = || Error::cannot("replace", step.file);
        if let Some(old) = step.old.as_ref().filter(|_old| step.moves_old) {
            rename(step.file, old.path()).map_err(failed())?;
            *done = place + 1;
            unsynced.push(folder_of(step.file).to_owned());
        }
        if let Some(new) = &step.new {
            unsynced.extend(new.publish(step.file).map_err(failed())?);
            *done = place + 1;
        }
        if steps.get(place + 1).is_none_or(|next| next.file.parent() != step.file.parent()) {
            unsynced.sort();
            unsynced.dedup();
            for folder in unsynced.drain(..) {
                sync_folder(&folder).map_err(failed())?;
            }
        }
    }
    Ok(())
}

impl<'a> Step<'a> {
    fn prepare(Change { file, content, access }: &'a Change<'_>) -> io::Result<Step<'a>> {
        let new = content.map(|content| Draft::write_durably(file, content, *access)).transpose()?;
        // A folder in the way is not moved aside, so the change fails.
        let found = fs::symlink_metadata(file).ok().filter(|found| !found.is_dir());
        // A file stays until it is replaced, so it is not missing if the process is killed.
        let moves_old = new.is_none() || file.is_symlink();
        let old = match found {
            None => None,
            Some(_) if moves_old => Some(Draft::name_for(file)),
            Some(_) => Some(Draft::write(file, &fs::read(file)?, *access)?.0),
        };
        Ok(Step { file, new, old, moves_old })
    }

    fn roll_back(&self) -> io::Result<()> {
        match (&self.old, &self.new) {
            (Some(old), _) => rename(old.path(), self.file),
            (None, Some(_)) => fs::remove_file(self.file),
            (None, None) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(file: &Path, text: &str) {
        fs::create_dir_all(folder_of(file)).unwrap();
        fs::write(file, text).unwrap();
    }

    fn change<'a>(root: &Path, path: &str, content: Option<&'a str>) -> Change<'a> {
        Change { file: root.join(path), content: content.map(str::as_bytes), access: Access::Default }
    }

    #[test]
    fn a_failure_rolls_back_the_earlier_changes() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        for path in ["a/gone", "changed", "taken/mine"] {
            write(&root.join(path), "old");
        }
        let changes =
            [("a/gone", None), ("b/added", Some("new")), ("changed", Some("new")), ("taken", Some("new"))]
                .map(|(path, content)| change(root, path, content));
        let texts = || {
            ["a/gone", "b/added", "changed", "taken/mine"]
                .map(|path| fs::read_to_string(root.join(path)).unwrap_or_default())
        };

        assert!(change_files(root, &changes).unwrap_err().is_rolled_back());
        assert_eq!(texts(), ["old", "", "old", "old"]);
        assert_eq!(fs::read_dir(root).unwrap().count(), 3);

        change_files(root, &changes[..3]).unwrap();
        assert_eq!(texts(), ["", "new", "new", "old"]);
        assert_eq!(fs::read_dir(root).unwrap().count(), 3);
    }

    #[cfg(unix)]
    #[test]
    fn a_file_keeps_its_mode_and_a_link_is_not_followed() {
        use std::os::unix::fs::{PermissionsExt, symlink};

        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        write(&root.join("shared"), "old");
        write(&root.join("original"), "old");
        fs::set_permissions(root.join("shared"), PermissionsExt::from_mode(0o660)).unwrap();
        symlink("original", root.join("link")).unwrap();
        let changes = ["shared", "new/private", "link"]
            .map(|path| Change { access: Access::Private, ..change(root, path, Some("new")) });
        change_files(root, &changes).unwrap();
        let mode = |path| root.join(path).metadata().unwrap().permissions().mode() & 0o777;
        assert_eq!(["shared", "new/private"].map(mode), [0o660, 0o600]);
        assert_eq!(
            ["link", "original"].map(|path| fs::read_to_string(root.join(path)).unwrap()),
            ["new", "old"]
        );
    }
}
