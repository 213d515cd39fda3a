//! The default data folder, and atomic, durable file writes.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// A command's default folder. `cargo lab` sets `LAB_FOLDER` to the kit's data folder.
pub(crate) fn folder(name: &str) -> PathBuf {
    std::env::var_os("LAB_FOLDER").map_or_else(|| "target/lab".into(), PathBuf::from).join(name)
}

/// Atomically creates or replaces a file. Returns once it is durable. On a full disk, the old file is kept.
pub(crate) fn write_whole(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut draft = path.as_os_str().to_owned();
    draft.push(".new");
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

fn parent(path: &Path) -> &Path {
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
    fn a_file_that_cannot_be_written_keeps_its_content() {
        let folder = tempfile::tempdir().expect("the disk has space");
        let file = folder.path().join("a/b/file");
        create_folder(file.parent().expect("it has one")).expect("the disk has space");
        write_whole(&file, b"old").expect("the disk has space");
        // A folder at the temporary file's path has the same effect as a full disk.
        let draft = folder.path().join("a/b/file.new");
        fs::create_dir(&draft).expect("the disk has space");
        write_whole(&file, b"new").expect_err("the draft is in the way");
        assert_eq!(fs::read(&file).expect("it is there"), b"old");
        fs::remove_dir(&draft).expect("it is empty");
        write_whole(&file, b"new").expect("the disk has space");
        assert_eq!(fs::read(&file).expect("it is there"), b"new");
        assert!(!draft.exists());
    }
}
