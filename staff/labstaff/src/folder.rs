//! Lists the contents of folders.

use std::path::{Path, PathBuf};

use lab::Error;
use labworktree::{below, readable};

/// The path of the bug collection within the kit.
pub const BUGS: &str = "staff/bugs";

/// The path of the variants folder within the kit.
pub const VARIANTS: &str = "staff/variants";

/// The paths of everything directly in `folder`, sorted by name.
pub fn entries(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    below(folder).max_depth(1).into_iter().map(|entry| Ok(readable(entry)?.into_path())).collect()
}

/// Like [`entries`], but a folder that does not exist is empty.
pub(crate) fn entries_if_any(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    if matches!(folder.try_exists(), Ok(false)) { Ok(Vec::new()) } else { entries(folder) }
}

/// The name of a file or folder, without its extension.
pub fn name_of(file: &Path) -> String {
    file.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

/// The name of a file or folder.
pub(crate) fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// A file name without its extension, which may be `.tar.gz`, or `.tar-1.gz` after a second upload.
pub(crate) fn stem(name: &str) -> &str {
    let is_tar = |dot: &usize| !name[dot + ".tar".len()..].starts_with(char::is_alphabetic);
    let dot = name.to_ascii_lowercase().rfind(".tar").filter(is_tar).or_else(|| name.rfind('.'));
    &name[..dot.unwrap_or(name.len())]
}
