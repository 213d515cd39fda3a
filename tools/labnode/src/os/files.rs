//! The default folders, and atomic, durable file operations.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

/// A folder for disposable output. `cargo lab` sets `LAB_FOLDER` to a folder inside the kit's target folder.
pub(crate) fn folder(name: &str) -> PathBuf {
    std::env::var_os("LAB_FOLDER").map_or_else(|| "target/lab".into(), PathBuf::from).join(name)
}

/// A cluster's default folder. `cargo lab` sets `LAB_ROOT` to the kit's folder.
pub(crate) fn default_cluster() -> PathBuf {
    PathBuf::from(std::env::var_os("LAB_ROOT").unwrap_or_default()).join(".raftlab/cluster")
}

/// Atomically creates or replaces a file. Returns once it is durable. On a full disk, the old file is kept.
pub(crate) fn write_whole(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut draft = path.as_os_str().to_owned();
    draft.push(".raftlab-draft");
    let write = || {
        fs::write(&draft, content)?;
        sync_path(draft.as_ref())?;
        fs::rename(&draft, path)
    };
    write().inspect_err(|_| _ = fs::remove_file(&draft))?;
    sync_path(parent(path))
}

/// Creates a folder and its parents, for this user alone. Returns once they are durable.
pub(crate) fn create_folder(folder: &Path) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    let parent = parent(folder);
    create_folder(parent)?;
    match DirBuilder::new().mode(0o700).create(folder) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists || !folder.is_dir() => Err(error),
        Err(_) => sync_path(parent),
        // The next attempt would take a folder that is left here for a durable one.
        Ok(()) => sync_path(parent).inspect_err(|_| _ = fs::remove_dir(folder)),
    }
}

/// True if `path` still leads to this open file.
pub(crate) fn is_at(file: &File, path: &Path) -> bool {
    let identity = |found: io::Result<fs::Metadata>| found.ok().map(|found| (found.dev(), found.ino()));
    identity(fs::metadata(path)).is_some_and(|found| Some(found) == identity(file.metadata()))
}

/// Moves a folder, even to another file system. After an interruption, it is at one path or both, and never partial.
pub(crate) fn move_folder(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == ErrorKind::CrossesDevices => move_by_copying(from, to)?,
        renamed => renamed.and_then(|()| sync_path(parent(to)))?,
    }
    sync_path(parent(from))
}

fn move_by_copying(from: &Path, to: &Path) -> io::Result<()> {
    let (draft, obsolete) = (to.with_extension("partial-copy"), from.with_extension("already-copied"));
    // An interrupted move may have left a draft. If it cannot be removed, the copy fails.
    _ = fs::remove_dir_all(&draft);
    copy_folder(from, &draft).inspect_err(|_| _ = fs::remove_dir_all(&draft))?;
    fs::rename(&draft, to)?;
    sync_path(parent(to))?;
    fs::rename(from, &obsolete)?;
    fs::remove_dir_all(obsolete)
}

/// Copies a folder to a new, private one. Returns once its contents are durable.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    // The copies keep their modes, but may get another group.
    DirBuilder::new().mode(0o700).create(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        let (from, to) = (from.join(&name), to.join(&name));
        match from.is_dir() {
            true => copy_folder(&from, &to)?,
            false => fs::copy(&from, &to).and_then(|_| sync_path(&to))?,
        }
    }
    sync_path(to)
}

/// The folder that contains `path`.
pub(crate) fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Makes a file's content durable, or a folder's entries.
pub(crate) fn sync_path(path: &Path) -> io::Result<()> {
    sync(&File::open(path)?, File::sync_all)
}

/// Like [`laboutput::sync`]. If the drive cannot sync, the error is [`ErrorKind::Unsupported`], and says what to do.
pub(crate) fn sync(file: &File, call: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    match laboutput::sync(file, call) {
        Err(error) if laboutput::cannot_sync(&error) => Err(io::Error::new(
            ErrorKind::Unsupported,
            format!(
                "its drive cannot sync: {error}\n\
                 A power failure could lose acknowledged writes there. Name a folder on a local\n\
                 disk with --data, and move any data of this cluster to it."
            ),
        )),
        synced => synced,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_by_copying_survives_a_failure_and_an_interruption() -> io::Result<()> {
        let folder = tempfile::tempdir()?;
        let [from, to, draft] = ["from", "to", "to.partial-copy"].map(|name| folder.path().join(name));
        fs::create_dir_all(from.join("0"))?;
        fs::write(from.join("0/store"), "data")?;
        std::os::unix::fs::symlink("nowhere", from.join("unreadable"))?;
        move_by_copying(&from, &to).expect_err("one file cannot be copied");
        assert!(!to.exists() && !draft.exists());

        fs::remove_file(from.join("unreadable"))?;
        fs::create_dir_all(draft.join("stale"))?;
        move_by_copying(&from, &to)?;
        assert_eq!(fs::read(to.join("0/store"))?, b"data");
        assert_eq!([fs::read_dir(&to)?.count(), fs::read_dir(folder.path())?.count()], [1, 1]);
        assert_eq!(to.metadata()?.mode() & 0o077, 0);
        Ok(())
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_drive_that_cannot_sync_is_an_error_with_advice() {
        for path in ["/proc/version", "/proc"] {
            let error = sync_path(Path::new(path)).expect_err("this file system has no sync");
            assert!(
                error.kind() == ErrorKind::Unsupported && error.to_string().contains("--data"),
                "{error}"
            );
        }
    }

    #[test]
    fn a_file_that_cannot_be_written_keeps_its_content() {
        let folder = tempfile::tempdir().expect("the disk has space");
        let file = folder.path().join("a/b/file");
        create_folder(file.parent().expect("it has one")).expect("the disk has space");
        write_whole(&file, b"old").expect("the disk has space");
        // A folder at the temporary file's path has the same effect as a full disk.
        let draft = folder.path().join("a/b/file.raftlab-draft");
        fs::create_dir(&draft).expect("the disk has space");
        write_whole(&file, b"new").expect_err("the draft is in the way");
        assert_eq!(fs::read(&file).expect("it is there"), b"old");
        fs::remove_dir(&draft).expect("it is empty");
        write_whole(&file, b"new").expect("the disk has space");
        assert_eq!(fs::read(&file).expect("it is there"), b"new");
        assert!(!draft.exists());
    }
}
