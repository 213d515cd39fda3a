//! The small JSON files in which commands keep their state, in cargo's target folder.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::Error;
use crate::kit::Kit;
use crate::os::disk;

/// A file that is missing, corrupt or from an older kit is treated as empty.
pub(crate) fn read_note<T: DeserializeOwned + Default>(kit: &Kit, name: &str) -> Result<T, Error> {
    disk::read_state(&path(kit.target(), name))
}

pub(crate) fn write_note<T: Serialize>(kit: &Kit, name: &str, note: &T) -> Result<(), Error> {
    let text = serde_json::to_string(note).expect("a note consists of plain data");
    disk::write(&path(kit.target(), name), text)
}

pub(super) fn path(target: &Path, name: &str) -> PathBuf {
    target.join("lab").join(name)
}
