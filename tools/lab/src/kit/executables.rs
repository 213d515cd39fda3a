//! The list of a student kit's executable files. Unlike their modes, it survives any archive and any file system.

use std::collections::BTreeSet;
use std::path::Path;

use crate::error::Error;
use crate::os::archive::Files;

/// The file with one path on each line. A kit without executable files lacks it.
pub const LIST: &str = "kit-executables.txt";

/// The paths of the executable files among a kit's `files`.
pub fn of(files: &Files) -> BTreeSet<&str> {
    let list = files.get(LIST).and_then(|list| str::from_utf8(list).ok()).unwrap_or_default();
    list.lines().filter(|path| files.contains_key(*path)).collect()
}

/// Sets the modes in the kit at `root`, whose files have changed from `old` to `new`.
///
/// # Errors
///
/// If a mode cannot be changed.
pub fn apply(root: &Path, old: &Files, new: &Files) -> Result<(), Error> {
    let (old, new) = (of(old), of(new));
    for path in old.union(&new) {
        let file = root.join(path);
        if file.is_file() && !file.is_symlink() {
            set_executable(&file, new.contains(path))
                .map_err(|error| Error::file("set the mode of", &file, &error))?;
        }
    }
    Ok(())
}

#[cfg(unix)]
fn set_executable(file: &Path, is_executable: bool) -> std::io::Result<()> {
    use std::os::unix::fs::PermissionsExt;

    let old = file.metadata()?.permissions().mode();
    // Copy the read bits to the execute bits, which respects the umask.
    let new = if is_executable { old | (old & 0o444) >> 2 } else { old & !0o111 };
    if new == old { Ok(()) } else { std::fs::set_permissions(file, PermissionsExt::from_mode(new)) }
}

#[cfg(not(unix))]
fn set_executable(_: &Path, _: bool) -> std::io::Result<()> {
    Ok(())
}

/// True if the owner's execute bit is set. Always false on Windows.
pub fn is_executable(file: &Path) -> bool {
    #[cfg(unix)]
    let has_bit = |file: std::fs::Metadata| std::os::unix::fs::MetadataExt::mode(&file) & 0o100 != 0;
    #[cfg(not(unix))]
    let has_bit = |_| false;
    file.metadata().is_ok_and(has_bit)
}
