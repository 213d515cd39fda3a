//! Drafts. A file's new content is written beside it under a hidden name, and then renamed into place.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::hash::BuildHasher;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::rename::rename;
use crate::sync::sync_if_possible;

/// A draft of this age was left by a process that was killed.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

/// Who may read a file that did not exist before. A file that is replaced keeps its mode and its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Whoever the umask allows.
    Default,
    /// Only its owner.
    Private,
}

/// A draft. It is deleted when this is dropped, unless it has been moved.
#[derive(Debug)]
pub(crate) struct Draft(PathBuf);

impl Draft {
    /// A free name for a draft of `file`, in the nearest folder that exists, and so on the same disk.
    pub(crate) fn name_for(file: &Path) -> Draft {
        let folder = file.ancestors().skip(1).map(or_current).find(|folder| folder.is_dir());
        // Processes on other machines may write to the same folder and have the same process ID.
        #[expect(clippy::disallowed_types, reason = "this never runs in a simulation")]
        let random = std::hash::RandomState::new().hash_one(std::process::id());
        Draft(folder.unwrap_or(Path::new(".")).join(signed_name(&format!("{random:016x}"))))
    }

    /// Writes a draft of `file`, and returns it with its open handle.
    pub(crate) fn write(file: &Path, content: &[u8], access: Access) -> io::Result<(Draft, File)> {
        let draft = Draft::name_for(file);
        let mut new = create(&draft.0, file, access)?;
        remove_abandoned(folder_of(&draft.0), &new);
        new.write_all(content)?;
        Ok((draft, new))
    }

    /// Like [`Draft::write`], but returns only once the content is on the disk, if the drive can sync.
    pub(crate) fn write_durably(file: &Path, content: &[u8], access: Access) -> io::Result<Draft> {
        let (draft, handle) = Draft::write(file, content, access)?;
        sync_if_possible(&handle)?;
        Ok(draft)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Renames the draft to `file`. Returns the folders that have changed, which include any that it had to create.
    pub(crate) fn publish(&self, file: &Path) -> io::Result<Vec<PathBuf>> {
        let mut changed = Vec::new();
        for folder in file.ancestors().skip(1).map(or_current) {
            changed.push(folder.to_owned());
            if folder == folder_of(&self.0) {
                break;
            }
        }
        fs::create_dir_all(folder_of(file))?;
        rename(&self.0, file)?;
        Ok(changed)
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // A draft that has been published no longer exists.
        let _ = fs::remove_file(&self.0);
    }
}

/// Writes a cache or a build product to a draft, and calls `publish` to move that into place. Nothing is synced.
///
/// # Errors
///
/// If the draft or its folder cannot be written, or if `publish` fails. The draft is then removed.
pub fn write_atomically(
    file: &Path,
    content: &[u8],
    publish: impl FnOnce(&Path) -> io::Result<()>,
) -> io::Result<()> {
    fs::create_dir_all(folder_of(file))?;
    let (draft, handle) = Draft::write(file, content, Access::Default)?;
    drop(handle);
    publish(draft.path())
}

pub(crate) fn folder_of(file: &Path) -> &Path {
    or_current(file.parent().unwrap_or(file))
}

fn or_current(folder: &Path) -> &Path {
    if folder.as_os_str().is_empty() { Path::new(".") } else { folder }
}

/// Creates the `draft` of `file`, with the group and the mode of that file if it exists.
#[cfg(unix)]
fn create(draft: &Path, file: &Path, access: Access) -> io::Result<File> {
    use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};

    let old = fs::metadata(file).ok().filter(|old| old.is_file());
    // Nobody else can open the draft before it has the old file's group and mode.
    let mode = if old.is_some() || access == Access::Private { 0o600 } else { 0o666 };
    let new = File::options().write(true).create_new(true).mode(mode).open(draft)?;
    let Some(old) = old else { return Ok(new) };
    // Only a member may choose a group, and some file systems ignore the call. So the draft's group is read back.
    let _ = fchown(&new, None, Some(old.gid()));
    let mode = if new.metadata()?.gid() == old.gid() { old.mode() } else { without_group(old.mode()) };
    if mode != old.mode() {
        note_lost_group(file, old.gid());
    }
    // Not every file system has modes.
    let _ = new.set_permissions(PermissionsExt::from_mode(mode));
    Ok(new)
}

/// On Windows, a file has the permissions of its folder.
#[cfg(not(unix))]
fn create(draft: &Path, _: &Path, _: Access) -> io::Result<File> {
    File::create_new(draft)
}

/// The mode for a file that gets another group. The old group's members then count as others, and must gain nothing.
#[cfg(unix)]
fn without_group(mode: u32) -> u32 {
    let denied_to_group = !(mode >> 3) & 0o007;
    mode & !(0o2070 | denied_to_group)
}

/// Says so once for each group, because one command may replace a whole class's results.
#[cfg(unix)]
fn note_lost_group(file: &Path, group: u32) {
    static NOTED: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());
    if NOTED.lock().unwrap_or_else(PoisonError::into_inner).insert(group) {
        eprintln!(
            "note: you cannot give a file to group {group}, so that group loses its rights to the\n\
             files that this command replaces. To share them again, join the group, and use\n\
             chgrp and chmod. The first of them is\n  {}",
            file.display()
        );
    }
}

/// A draft's name ends with a checksum, which proves that the kit chose it.
fn signed_name(random: &str) -> String {
    format!(".lab-draft-{random}-{:08x}", crc32fast::hash(random.as_bytes()))
}

/// Deletes the abandoned drafts in `folder`, once in each process. The `new` draft gives the time by that disk's clock.
fn remove_abandoned(folder: &Path, new: &File) {
    static VISITED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    if !VISITED.lock().unwrap_or_else(PoisonError::into_inner).insert(folder.to_owned()) {
        return;
    }
    let Ok(now) = new.metadata().and_then(|new| new.modified()) else { return };
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.split('-').nth(2).is_some_and(|random| name == signed_name(random))
            && let Ok(written) = entry.metadata().and_then(|old| old.modified())
            && written + ABANDONED_AFTER < now
        {
            // Another user may own it.
            let _ = fs::remove_file(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_drafts_of_the_kit_are_removed() {
        let folder = tempfile::tempdir().unwrap();
        let files = [signed_name("1"), signed_name("2"), ".lab-draft-3-00000000".into()]
            .map(|name| folder.path().join(name));
        for (file, age) in files.iter().zip([3_600, 0, 3_600]) {
            let file = File::create(file).unwrap();
            file.set_modified(file.metadata().unwrap().modified().unwrap() - Duration::from_secs(age))
                .unwrap();
        }
        write_atomically(&folder.path().join("new"), b"", |_| Ok(())).unwrap();
        assert_eq!(files.each_ref().map(|file| file.exists()), [false, true, true]);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
    }

    #[cfg(unix)]
    #[test]
    fn nobody_gains_a_right_when_a_file_gets_another_group() {
        assert_eq!(
            [0o660, 0o664, 0o2775, 0o600, 0o606].map(without_group),
            [0o600, 0o604, 0o705, 0o600, 0o600]
        );
    }
}
