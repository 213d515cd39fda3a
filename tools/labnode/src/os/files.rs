//! The default folders, and atomic, durable file operations.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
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
        File::open(&draft)?.sync_all()?;
        fs::rename(&draft, path)
    };
    write().inspect_err(|_| _ = fs::remove_file(&draft))?;
    sync_folder(parent(path))
}

/// Creates a folder and its parents. Returns once they are durable.
pub(crate) fn create_folder(folder: &Path) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    let parent = parent(folder);
    create_folder(parent)?;
    match fs::create_dir(folder) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists || !folder.is_dir() => Err(error),
        _ => sync_folder(parent),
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
        renamed => renamed.and_then(|()| sync_folder(parent(to)))?,
    }
    sync_folder(parent(from))
}

fn move_by_copying(from: &Path, to: &Path) -> io::Result<()> {
    let (draft, obsolete) = (to.with_extension("partial-copy"), from.with_extension("already-copied"));
    // An interrupted move may have left a draft. If it cannot be removed, the copy fails.
    _ = fs::remove_dir_all(&draft);
    copy_folder(from, &draft).inspect_err(|_| _ = fs::remove_dir_all(&draft))?;
    fs::rename(&draft, to)?;
    sync_folder(parent(to))?;
    fs::rename(from, &obsolete)?;
    fs::remove_dir_all(obsolete)
}

/// Copies a folder to a new path. Returns once its contents are durable.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        let (from, to) = (from.join(&name), to.join(&name));
        match from.is_dir() {
            true => copy_folder(&from, &to)?,
            false => fs::copy(&from, &to).and_then(|_| File::open(&to)?.sync_all())?,
        }
    }
    fs::set_permissions(to, fs::metadata(from)?.permissions())?;
    sync_folder(to)
}

/// The folder that contains `path`.
pub(crate) fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Makes a folder's entries durable.
fn sync_folder(folder: &Path) -> io::Result<()> {
    match File::open(folder)?.sync_all() {
        // Some file systems cannot sync folders.
        Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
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
        Ok(())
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
