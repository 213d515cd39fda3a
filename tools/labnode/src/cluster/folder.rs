//! A cluster's folder, which contains its description and a subfolder and a witness file for each server.

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use labrpc::rng;
use serde::{Deserialize, Serialize};

use crate::disk::{self, Owner};
use crate::error::Error;
use crate::files::{create_folder, write_whole};
use crate::suggest::command;

/// The maximum number of servers in a cluster. A larger cluster would only be slower.
pub(crate) const SERVERS_MAX: usize = 9;

/// The file that describes the cluster.
const DESCRIPTION: &str = "cluster.json";

/// A cluster's folder. No other supervisor can use it until this value is dropped.
pub(super) struct Folder {
    path: PathBuf,
    description: Description,
    _lock: File,
}

/// Describes the cluster stored in a folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Description {
    /// The cluster name, which servers use to recognise their peers.
    name: String,
    /// The number of servers.
    servers: usize,
    /// The servers that have run before and may have voted. Earlier releases did not record this.
    #[serde(default)]
    started: Option<BTreeSet<usize>>,
}

impl Folder {
    /// Opens a cluster's folder. If it contains no cluster, creates one with `servers` servers.
    pub(super) fn open(path: &Path, servers: Option<usize>) -> Result<Folder, Error> {
        create_folder(path).map_err(|error| Error::file("create", path, &error))?;
        let lock = lock(path)?;
        let description = match read(path)? {
            Some(found) if servers.is_none_or(|servers| servers == found.servers) => found,
            Some(found) => {
                return Err(Error::usage(format!(
                    "the cluster in {} has {} servers, and membership changes are not supported;\n\
                     --fresh deletes its data and starts a new one",
                    path.display(),
                    found.servers
                )));
            }
            None => {
                remove_witnesses(path)?;
                Description {
                    name: format!("{:016x}", rng::next_u64()),
                    servers: servers.unwrap_or(3),
                    started: Some(BTreeSet::new()),
                }
            }
        };
        let folder = Folder { path: path.into(), description, _lock: lock };
        // Avoid an unnecessary write, so that a cluster can start on a full disk.
        if !fs::metadata(path.join(DESCRIPTION)).is_ok_and(|file| file.len() > 0) {
            folder.write()?;
        }
        Ok(folder)
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn name(&self) -> &str {
        &self.description.name
    }

    /// The number of servers.
    pub(super) fn servers(&self) -> usize {
        self.description.servers
    }

    /// The given server's folder.
    pub(super) fn of_server(&self, server: usize) -> PathBuf {
        self.path.join(server.to_string())
    }

    /// Refuses to start a server that has run before but would get an empty store. This holds even if its
    /// witness file is gone too. The server itself detects the other ways to lose state.
    pub(super) fn check(&self, server: usize) -> Result<(), Error> {
        let folder = self.of_server(server);
        let has_run = self.description.started.as_ref().is_some_and(|started| started.contains(&server));
        if has_run && disk::is_blank(&folder) {
            return Err(disk::lost_state(server, &folder, "holds no data, but the server has run before"));
        }
        Ok(())
    }

    /// Records that a server has run.
    pub(super) fn note_start(&mut self, server: usize) -> Result<(), Error> {
        let is_new = self.description.started.get_or_insert_default().insert(server);
        if is_new { self.write() } else { Ok(()) }
    }

    fn write(&self) -> Result<(), Error> {
        let text = serde_json::to_vec(&self.description).expect("a description can be written");
        let path = self.path.join(DESCRIPTION);
        write_whole(&path, &text).map_err(|error| Error::file("write", &path, &error))
    }
}

/// Removes a cluster and all of its data from a folder, leaving other files untouched.
pub(crate) fn remove(folder: &Path) -> Result<(), Error> {
    let path = folder.join(DESCRIPTION);
    // An unreadable description must not prevent a new cluster from being created.
    if !path.exists() && from_servers(folder).is_none() {
        return Ok(());
    }
    let _lock = lock(folder)?;
    let data = (0..SERVERS_MAX).map(|server| folder.join(server.to_string()));
    for data in data.filter(|data| disk::is_data(data)) {
        removed(&data, fs::remove_dir_all(&data))?;
    }
    remove_witnesses(folder)?;
    removed(&path, fs::remove_file(&path))
}

/// The witness file of a supervised server. It is outside the server's folder, so that it outlives a deletion or a
/// rollback of that folder.
pub(crate) fn witness_file(cluster: &Path, server: usize) -> PathBuf {
    cluster.join(format!("{server}.witness"))
}

/// Removes the witness files of an earlier cluster, which would keep the servers of a new one from starting.
fn remove_witnesses(folder: &Path) -> Result<(), Error> {
    let mut files = (0..SERVERS_MAX).map(|server| witness_file(folder, server));
    files.try_for_each(|file| removed(&file, fs::remove_file(&file)))
}

fn removed(path: &Path, result: io::Result<()>) -> Result<(), Error> {
    match result {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(Error::file("remove", path, &error)),
        _ => Ok(()),
    }
}

fn lock(folder: &Path) -> Result<File, Error> {
    let path = folder.join("lock");
    let file = File::create(&path).map_err(|error| Error::file("create", &path, &error))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(Error::usage(format!(
            "the cluster in {} is running; `{}` stops it",
            folder.display(),
            command("stop")
        ))),
        // Some file systems do not support locks.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(file),
    }
}

/// Reads the description of the cluster in `folder`; `None` if there is no cluster.
fn read(folder: &Path) -> Result<Option<Description>, Error> {
    let path = folder.join(DESCRIPTION);
    let text = match fs::read(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(Error::file("read", &path, &error));
        }
        text => text.unwrap_or_default(),
    };
    // Earlier releases could leave an empty file if the disk was full or the power failed.
    if text.is_empty() {
        return Ok(from_servers(folder));
    }
    let mut found: Description = serde_json::from_slice(&text).map_err(|error| {
        Error::failed(format!(
            "{} is damaged: {error}\nIf you delete this file, it is rebuilt from the servers' data.",
            path.display()
        ))
    })?;
    if found.started.is_none() {
        found.started = from_servers(folder).and_then(|from_servers| from_servers.started);
    }
    Ok(Some(found))
}

/// Reconstructs the description from the servers' folders; `None` if there are none.
fn from_servers(folder: &Path) -> Option<Description> {
    let owner = |server: usize| disk::owner(&folder.join(server.to_string())).ok().flatten();
    let Owner { cluster, servers, .. } = (0..SERVERS_MAX).find_map(owner)?;
    // Servers whose folders are missing may also have run.
    Some(Description { name: cluster, servers, started: Some((0..servers).collect()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_that_was_lost_is_written_anew() {
        let folder = tempfile::tempdir().expect("the disk has space");
        let path = folder.path().join(DESCRIPTION);
        // The disk was full when the cluster first started.
        fs::write(&path, "").expect("the disk has space");
        let first = Folder::open(folder.path(), Some(5)).expect("there is no cluster yet").description;
        assert_eq!((first.servers, first.started), (5, Some(BTreeSet::new())));
        let owner = format!(r#"{{"cluster":"{}","server":1,"servers":5}}"#, first.name);
        fs::create_dir(folder.path().join("1")).expect("the disk has space");
        fs::write(folder.path().join("1/server.json"), owner).expect("the disk has space");
        fs::write(&path, "").expect("the disk has space");
        let second = Folder::open(folder.path(), None).expect("a server knows the cluster").description;
        assert_eq!((second.name, second.servers), (first.name, 5));
        fs::write(&path, "{").expect("the disk has space");
        assert!(Folder::open(folder.path(), None).is_err());
        remove(folder.path()).expect("a damaged description is no obstacle");
        assert!(!path.exists() && !folder.path().join("1").exists());
    }
}
