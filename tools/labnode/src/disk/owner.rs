//! The file that says which server of which cluster a folder belongs to.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::membership::IDS;
use crate::os::files::write_whole;

/// The file that names the owner of a folder. It is written last, so a folder that contains it is complete.
pub(crate) const OWNER: &str = "server.json";

/// The server that a folder belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Owner {
    /// The name of the cluster.
    pub(crate) cluster: String,
    /// The server's ID.
    pub(crate) server: usize,
    /// The number of peers that Raft gets. It differs once the membership has changed, so that every release refuses to
    /// run such a folder with a fixed membership.
    pub(crate) servers: usize,
    /// The number of servers that the cluster began with; `None` if its membership has never changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) initial: Option<usize>,
}

impl Owner {
    /// A server of a cluster whose membership has never changed.
    pub(crate) fn fixed(cluster: &str, server: usize, servers: usize) -> Owner {
        Owner { cluster: cluster.into(), server, servers, initial: None }
    }

    /// This server after the first membership change.
    pub(crate) fn reconfigured(&self) -> Owner {
        Owner { servers: IDS, initial: Some(self.original().servers), ..self.clone() }
    }

    /// This server before the first membership change.
    pub(crate) fn original(&self) -> Owner {
        Owner::fixed(&self.cluster, self.server, self.initial.unwrap_or(self.servers))
    }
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
pub(crate) fn write_owner(folder: &Path, owner: &Owner) -> Result<(), Error> {
    let path = folder.join(OWNER);
    let text = serde_json::to_vec(owner).expect("an owner can be written");
    write_whole(&path, &text).map_err(|error| Error::file("write", &path, &error))
}
