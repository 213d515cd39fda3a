//! Drafts. A file's new content is written beside it under a hidden name, and then renamed into place.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::hash::BuildHasher;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::rename::rename;

/// A draft of this age was left by a process that was killed.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

/// Who may read a file that did not exist before. A file that is replaced keeps its mode.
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
        let old = fs::metadata(file).ok().filter(|old| old.is_file()).map(|old| old.permissions());
        let mut new = create(&draft.0, old, access)?;
        remove_abandoned(folder_of(&draft.0), &new);
        new.write_all(content)?;
        Ok((draft, new))
    }

    /// Like [`Draft::write`], but returns only once the content is on the disk.
    pub(crate) fn write_durably(file: &Path, content: &[u8], access: Access) -> io::Result<Draft> {
        let (draft, handle) = Draft::write(file, content, access)?;
        handle.sync_all()?;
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

/// Returns once the names in `folder` are on the disk. Windows has no such call, and NTFS journals renames in order.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(windows) {
        return Ok(());
    }
    match File::open(folder)?.sync_all() {
        // fsync(2): not every file system can sync a folder.
        Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
        synced => synced,
    }
}

pub(crate) fn folder_of(file: &Path) -> &Path {
    or_current(file.parent().unwrap_or(file))
}

fn or_current(folder: &Path) -> &Path {
    if folder.as_os_str().is_empty() { Path::new(".") } else { folder }
}

#[cfg(unix)]
fn create(path: &Path, old: Option<Permissions>, access: Access) -> io::Result<File> {
    use std::os::unix::fs::OpenOptionsExt;

    // Nobody else can open the draft before it has the old file's mode.
    let mode = if old.is_some() || access == Access::Private { 0o600 } else { 0o666 };
    let file = File::options().write(true).create_new(true).mode(mode).open(path)?;
    if let Some(old) = old {
        // Not every file system has modes.
        let _ = file.set_permissions(old);
    }
    Ok(file)
}

/// On Windows, a file has the permissions of its folder.
#[cfg(not(unix))]
fn create(path: &Path, _: Option<Permissions>, _: Access) -> io::Result<File> {
    File::create_new(path)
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
}
