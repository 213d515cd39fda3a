//! Writes single files, and backs up whatever is in their way.

use std::fs;
use std::hash::BuildHasher;
use std::io::{self, ErrorKind, Write};
use std::path::{Component, Path, PathBuf};

use crate::error::Error;
use crate::rename::rename;
use crate::signature::Kind;

/// No output is larger than this many bytes, so a larger file is backed up without being read.
const SIZE_MAX: u64 = 256 << 20;

/// Signs `content`, and writes it to `file` atomically. An existing file is replaced if it is empty, or has a valid
/// signature of this kind. One that equals the unsigned content stays as it is, and any other is backed up. A pipe or a
/// device gets no signature.
///
/// # Errors
///
/// If the file cannot be written or backed up. It is then unchanged.
pub fn write(file: &Path, kind: Kind, content: &[u8]) -> Result<(), Error> {
    // The content may have been read from a signed file.
    let unsigned = kind.verify(content);
    let content = unsigned.as_deref().unwrap_or(content);
    // Renaming a new file into place would replace a pipe or a device.
    if fs::metadata(file).is_ok_and(|found| !found.is_file()) {
        return fs::write(file, content).map_err(Error::cannot("write", file));
    }
    // Messages keep the user's spelling of the path, unless it is indirect.
    let is_direct = !file.is_symlink() && file.parent().is_some_and(|up| up.is_dir() || up == Path::new(""));
    let target = if is_direct { file.into() } else { resolved(file).map_err(Error::cannot("find", file))? };
    let has_length = fs::metadata(&target).is_ok_and(|found| found.len() == content.len() as u64);
    if has_length && fs::read(&target).is_ok_and(|old| old == content) {
        return Ok(());
    }
    replace(&target, &kind.sign(content), |old| kind.verify(old).is_some())
}

/// Writes `file` atomically, after backing up the existing file unless it is empty or `is_ours` accepts its content.
pub(crate) fn replace(file: &Path, content: &[u8], is_ours: impl FnOnce(&[u8]) -> bool) -> Result<(), Error> {
    let publish = |draft: &Path| {
        if !is_expendable(file, is_ours)? {
            rename_to_backup(file)?;
        }
        rename(draft, file)
    };
    write_atomically(file, content, publish).map_err(Error::cannot("write", file))
}

/// True if `file` is missing or empty, or if `is_ours` accepts its content. The kit writes no links.
pub(crate) fn is_expendable(file: &Path, is_ours: impl FnOnce(&[u8]) -> bool) -> io::Result<bool> {
    let found = match fs::symlink_metadata(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(true),
        found => found?,
    };
    if found.is_dir() {
        return Err(ErrorKind::IsADirectory.into());
    }
    let is_readable = found.is_file() && found.len() <= SIZE_MAX;
    Ok(is_readable && fs::read(file).is_ok_and(|old| old.is_empty() || is_ours(&old)))
}

/// Renames a file or folder to `NAME.bak`, or else to `NAME.2.bak` and so on, and says so on standard error. Does
/// nothing if it does not exist.
///
/// # Errors
///
/// If it cannot be renamed.
pub fn back_up(path: &Path) -> Result<(), Error> {
    rename_to_backup(path).map_err(Error::cannot("back up", path))
}

fn rename_to_backup(path: &Path) -> io::Result<()> {
    let numbered = |number: u64| {
        let mut name = path.file_name().unwrap_or_default().to_owned();
        name.push(if number == 1 { ".bak".into() } else { format!(".{number}.bak") });
        path.with_file_name(name)
    };
    let is_free = |backup: &PathBuf| fs::symlink_metadata(backup).is_err();
    let backup = (1..).map(numbered).find(is_free).expect("the range is endless");
    match rename(path, &backup) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        renamed => renamed?,
    }
    eprintln!("note: {} may contain your work, so it was renamed to\n  {}", path.display(), backup.display());
    Ok(())
}

/// Writes a temporary file next to `file`, creating its folder if necessary, and calls `publish` to move it into place.
/// It has the mode of the file that it replaces.
///
/// # Errors
///
/// If the temporary file cannot be written, or if `publish` fails. The temporary file is then removed.
pub fn write_atomically(
    file: &Path,
    content: &[u8],
    publish: impl FnOnce(&Path) -> io::Result<()>,
) -> io::Result<()> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    // Processes on other machines may write to the same folder and have the same process ID.
    #[expect(clippy::disallowed_types, reason = "this never runs in a simulation")]
    let random = std::hash::RandomState::new().hash_one(std::process::id());
    let draft = file.with_file_name(format!(".{name}.lab-{random:016x}"));
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let written = folder.map_or(Ok(()), fs::create_dir_all).and_then(|()| {
        let mut new = fs::File::create(&draft)?;
        // The mode comes first, because the content may be private. Not every file system has modes.
        if let Some(old) = fs::metadata(file).ok().filter(|old| old.is_file() && cfg!(unix)) {
            let _ = new.set_permissions(old.permissions());
        }
        new.write_all(content)
    });
    // The temporary file may never have been created.
    written.and_then(|()| publish(&draft)).inspect_err(|_| _ = fs::remove_file(&draft))
}

/// The absolute path, without links or `..`, that `path` leads to once its missing folders have been created.
///
/// # Errors
///
/// If the path is empty, or the current folder is unknown.
pub fn resolved(path: &Path) -> io::Result<PathBuf> {
    let mut real = PathBuf::new();
    for part in std::path::absolute(path)?.components() {
        match part {
            Component::ParentDir => _ = real.pop(),
            Component::Normal(name) => {
                real = real.join(name).canonicalize().unwrap_or_else(|_| real.join(name))
            }
            root => real.push(root),
        }
    }
    Ok(real)
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_replaced_file_keeps_its_mode() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("run.svg");
        write(&file, Kind::Diagram, b"old").unwrap();
        fs::set_permissions(&file, PermissionsExt::from_mode(0o600)).unwrap();
        write(&file, Kind::Diagram, b"new").unwrap();
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert!(fs::read(file).unwrap().starts_with(b"new"));
    }
}
