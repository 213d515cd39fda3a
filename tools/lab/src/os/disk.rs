//! The kit's own files on disk. Writes are atomic: an interruption never leaves a file half-written.
//!
//! These functions replace any file. For a path that the user has named, use [`output`](super::output).

use std::fs;
use std::io::{self, ErrorKind, Read, Write};
use std::path::Path;
use std::time::Duration;

use laboutput::rename;
use laboutput::write_atomically;
use serde::de::DeserializeOwned;

use crate::error::Error;

/// The resolution of modification times on the coarsest file system, FAT.
pub(crate) const TIME_RESOLUTION: Duration = Duration::from_secs(2);

/// Reads a JSON file with a command's state. A file that is missing or corrupt is treated as empty.
pub(crate) fn read_state<T: DeserializeOwned + Default>(file: &Path) -> Result<T, Error> {
    match fs::read(file) {
        Ok(content) => Ok(serde_json::from_slice(&content).unwrap_or_default()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        Err(error) => Err(Error::file("read", file, &error)),
    }
}

/// Writes a file, creating its folder if necessary. The previous version stays intact until the new one is complete.
///
/// # Errors
///
/// If the file cannot be written.
pub fn write(file: &Path, content: impl AsRef<[u8]>) -> Result<(), Error> {
    write_atomically(file, content.as_ref(), |draft| rename(draft, file))
        .map_err(|error| Error::file("write", file, &error))
}

/// Writes a file unless it already exists. If several processes try concurrently, exactly one succeeds.
///
/// # Errors
///
/// If the file cannot be written.
pub fn write_first(file: &Path, content: impl AsRef<[u8]>) -> Result<(), Error> {
    if file.exists() {
        return Ok(());
    }
    write_atomically(file, content.as_ref(), |draft| {
        // Some file systems, such as exFAT, have no hard links. There, the file is empty for a moment.
        let linked =
            fs::hard_link(draft, file).or_else(|_| fs::File::create_new(file)?.write_all(content.as_ref()));
        fs::remove_file(draft)?;
        linked.or_else(|error| if error.kind() == ErrorKind::AlreadyExists { Ok(()) } else { Err(error) })
    })
    .map_err(|error| Error::file("write", file, &error))
}

/// The free space that a build may need.
pub(crate) const ROOM_BYTES: u64 = 256 << 20;

/// True if less than a build may need can be written in `folder`. Only a write shows a quota.
pub fn is_nearly_full(folder: &Path) -> bool {
    let probe = folder.join(format!("{}.probe", super::nonce()));
    let written = fs::File::create_new(&probe)
        .and_then(|mut file| io::copy(&mut io::repeat(1).take(ROOM_BYTES), &mut file));
    let _ = fs::remove_file(probe);
    written.is_err_and(|error| matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded))
}

/// True if this user may write a file, or create files in a folder.
pub fn is_writable(path: &Path) -> bool {
    #[cfg(unix)]
    return rustix::fs::access(path, rustix::fs::Access::WRITE_OK).is_ok();
    // Windows ignores a folder's read-only attribute.
    #[cfg(not(unix))]
    return path.metadata().is_ok_and(|found| found.is_dir() || !found.permissions().readonly());
}

/// The bytes that can still be written in `folder`, or where it will be. `None` if the system does not tell.
#[cfg(unix)]
pub(crate) fn free_space(folder: &Path) -> Option<u64> {
    let disk = rustix::fs::statvfs(folder.ancestors().find(|folder| folder.exists())?).ok()?;
    Some(disk.f_bavail * disk.f_frsize)
}

/// The standard library cannot tell on other systems.
#[cfg(not(unix))]
pub(crate) fn free_space(_folder: &Path) -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_to_write_counts_or_the_first() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("new/file");
        write_first(&file, "one").unwrap();
        write_first(&file, "two").unwrap();
        assert_eq!(fs::read(&file).unwrap(), b"one");
        write(&file, "three").unwrap();
        assert_eq!(fs::read(&file).unwrap(), b"three");
        assert_eq!(fs::read_dir(folder.path().join("new")).unwrap().count(), 1);
    }
}
