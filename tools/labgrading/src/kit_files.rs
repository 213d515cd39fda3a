//! Finds the kit around the current folder, and reads its catalogue and hints.
//!
//! No library contains those files, so editing them recompiles only the tests.

use std::fmt::Display;
use std::fs;
use std::path::Path;

use crate::text::decode;

/// The catalogue's path within a kit.
pub const CATALOG_FILE: &str = "tests/catalog.toml";

/// The path of the hints within a kit.
pub const HINTS_FILE: &str = "handouts/hints.toml";

/// The name of the archive with a student kit's pristine copy, in the kit's folder.
pub const ORIGINAL: &str = "kit-files.tar";

/// Adds the remedy to a `problem` with one of the files of the kit at `root`, if that is a student kit.
pub fn with_remedy(root: &Path, problem: impl Display) -> String {
    if root.join(ORIGINAL).is_file() {
        format!("{problem}\nRun `cargo lab doctor --restore` to restore this file.")
    } else {
        problem.to_string()
    }
}

/// The root of the innermost kit that contains `folder`, even if its catalogue is missing.
pub fn kit_root(folder: &Path) -> Option<&Path> {
    folder
        .ancestors()
        .find(|folder| folder.join(CATALOG_FILE).is_file() || folder.join("tests/harness").is_dir())
}

/// The text of a file in the kit around the current folder. The error says why there is none.
pub(crate) fn read(path: &str) -> Result<String, String> {
    let here = std::env::current_dir().map_err(|error| error.to_string())?;
    let root = kit_root(&here).ok_or_else(|| format!("{} is not in the kit's folder", here.display()))?;
    let bytes = fs::read(root.join(path)).map_err(|error| error.to_string())?;
    decode(&bytes).map_err(|why| format!("{why}; save the file as UTF-8"))
}
