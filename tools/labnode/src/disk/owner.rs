//! The file that says which server of which cluster a folder belongs to.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::files::write_whole;

/// The file that names the owner of a folder. It is written last, so a folder that contains it is complete.
pub(crate) const OWNER: &str = "server.json";

/// The server that a folder belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Owner {
    /// The name of the cluster.
    pub(crate) cluster: String,
    /// The server's ID.
    pub(crate) server: usize,
    /// The number of servers in the cluster.
    pub(crate) servers: usize,
}

/// Reads the owner of a folder. Returns `None` if that file is missing or damaged.
pub(crate) fn owner(folder: &Path) -> Result<Option<Owner>, Error> {
    let path = folder.join(OWNER);
    match fs::read(&path) {
        Ok(text) => Ok(serde_json::from_slice(&text).ok()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::file("read", &path, &error)),
    }
}

/// Records the owner of a folder.
pub(super) fn write_owner(folder: &Path, owner: &Owner) -> Result<(), Error> {
    let path = folder.join(OWNER);
    let text = serde_json::to_vec(owner).expect("an owner can be written");
    write_whole(&path, &text).map_err(|error| Error::file("write", &path, &error))
}
