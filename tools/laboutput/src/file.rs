//! Writes single files, and backs up whatever is in their way.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

use crate::draft::{Access, Draft, folder_of, write_atomically};
use crate::error::Error;
use crate::rename::rename;
use crate::signature::Kind;
use crate::sync::sync_folder;

/// No output is larger than this many bytes, so a larger file is backed up without being read.
const SIZE_MAX: u64 = 256 << 20;

/// Signs `content`, and writes it to `file` atomically and durably. An existing file is replaced if it is empty, or has a valid
/// signature of this kind. One that equals the unsigned content stays as it is, and any other is backed up. A pipe or a
/// device gets no signature.
///
/// # Errors
///
/// If the file cannot be written or backed up. It is then unchanged. Also if the sync of its folder fails, which
/// happens after the change. A drive that cannot sync at all, or a folder that cannot be opened, is no error.
pub fn write(file: &Path, kind: Kind, content: &[u8]) -> Result<(), Error> {
    write_signed(file, kind, content, |old| kind.verify(old).is_some())
}

/// Like [`write()`], but also backs up earlier output.
///
/// # Errors
///
/// As for [`write()`].
pub fn write_with_backup(file: &Path, kind: Kind, content: &[u8]) -> Result<(), Error> {
    write_signed(file, kind, content, |_| false)
}

fn write_signed(
    file: &Path,
    kind: Kind,
    content: &[u8],
    is_ours: impl FnOnce(&[u8]) -> bool,
) -> Result<(), Error> {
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
    let access = if kind == Kind::Feedback { Access::Private } else { Access::Default };
    replace_durably(&target, &kind.sign(content), access, is_ours)
}

/// Writes `file` atomically, after backing up the existing file unless it is empty or `is_ours` accepts its content.
pub(crate) fn replace(file: &Path, content: &[u8], is_ours: impl FnOnce(&[u8]) -> bool) -> Result<(), Error> {
    let publish = |draft: &Path| make_way(file, is_ours).and_then(|()| rename(draft, file));
    write_atomically(file, content, publish).map_err(Error::cannot("write", file))
}

/// Like [`replace`], but returns only once the new file is on the disk.
pub(crate) fn replace_durably(
    file: &Path,
    content: &[u8],
    access: Access,
    is_ours: impl FnOnce(&[u8]) -> bool,
) -> Result<(), Error> {
    let attempt = || {
        let draft = Draft::write_durably(file, content, access)?;
        make_way(file, is_ours)?;
        draft.publish(file)
    };
    for folder in attempt().map_err(Error::cannot("write", file))? {
        sync_folder(&folder).map_err(Error::cannot("sync the folder of", file))?;
    }
    Ok(())
}

fn make_way(file: &Path, is_ours: impl FnOnce(&[u8]) -> bool) -> io::Result<()> {
    if is_expendable(file, is_ours)? { Ok(()) } else { rename_to_backup(file) }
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
    sync_folder(folder_of(path))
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

/// A name such as `search-1.scenario` that overwrites no other scenario, since those serve as regression tests.
pub fn scenario_name(stem: &str, scenario: &str) -> String {
    let mut names = (1_u64..).map(|number| format!("{stem}-{number}.scenario"));
    let is_same = |old: Vec<u8>| Kind::Scenario.verify(&old).unwrap_or(old) == scenario.as_bytes();
    names.find(|name| fs::read(name).ok().is_none_or(is_same)).expect("the range is endless")
}
