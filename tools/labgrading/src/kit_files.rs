//! Finds the kit around the current folder, and reads its catalogue and hints.
//!
//! No library contains those files, so editing them recompiles only the tests.

use std::fs;
use std::path::Path;

use crate::text::decode;

/// The catalogue's path within a kit. That file marks the kit's root.
pub const CATALOG_FILE: &str = "tests/catalog.toml";

/// The root of the innermost kit that contains `folder`.
pub fn kit_root(folder: &Path) -> Option<&Path> {
    folder.ancestors().find(|folder| folder.join(CATALOG_FILE).is_file())
}

/// The text of a file in the kit around the current folder. The error says why there is none.
pub(crate) fn read(path: &str) -> Result<String, String> {
    let here = std::env::current_dir().map_err(|error| error.to_string())?;
    let root = kit_root(&here).ok_or_else(|| format!("{} is not in the kit's folder", here.display()))?;
    let bytes = fs::read(root.join(path)).map_err(|error| error.to_string())?;
    decode(&bytes).map_err(|why| format!("{why}; save the file as UTF-8"))
}
