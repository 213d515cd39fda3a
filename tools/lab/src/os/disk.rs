//! Atomic file writes: an interruption never leaves a file half-written.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use crate::error::Error;
use crate::os::nonce;

/// Writes a file, creating its folder if necessary. The previous version stays intact until the new one is complete.
///
/// # Errors
///
/// If the file cannot be written.
pub fn write(file: &Path, content: impl AsRef<[u8]>) -> Result<(), Error> {
    write_atomically(file, content.as_ref(), |draft| fs::rename(draft, file))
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
        let linked = fs::hard_link(draft, file);
        fs::remove_file(draft)?;
        linked.or_else(|error| if error.kind() == ErrorKind::AlreadyExists { Ok(()) } else { Err(error) })
    })
}

/// Writes a temporary file next to `file`, then calls `publish` to move it into place.
fn write_atomically(
    file: &Path,
    content: &[u8],
    publish: impl FnOnce(&Path) -> io::Result<()>,
) -> Result<(), Error> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    // Processes on other machines may write to the same folder and have the same process ID.
    let draft = file.with_file_name(format!(".{name}.{}", nonce()));
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let written = folder
        .map_or(Ok(()), fs::create_dir_all)
        .and_then(|()| fs::write(&draft, content))
        .and_then(|()| publish(&draft));
    written.map_err(|error| {
        // The temporary file may never have been created.
        let _ = fs::remove_file(&draft);
        Error::file("write", file, &error)
    })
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
