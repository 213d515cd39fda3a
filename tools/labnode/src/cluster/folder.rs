//! A cluster's folder, which contains its description and a subfolder and a witness file for each server.

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use labrpc::rng;
use rustix::fs::{Mode, chmod};
use rustix::process::umask;

use super::description::{Description, Membership, Unreadable};
use crate::console::suggest::command;
use crate::disk::{self, Owner};
use crate::error::Error;
use crate::membership::IDS;
use crate::os::files::{create_folder, is_at, write_whole};

/// The maximum number of servers in a cluster. A larger cluster would only be slower.
pub(crate) const SERVERS_MAX: usize = 9;

/// The file that describes the cluster.
const DESCRIPTION: &str = "cluster.json";

/// The file that a running supervisor keeps locked.
const LOCK: &str = "lock";

/// A cluster's folder. No other supervisor can use it until this value is dropped.
pub(super) struct Folder {
    path: PathBuf,
    description: Description,
    lock: Lock,
}

impl Folder {
    /// Opens a cluster's folder. If it contains no cluster, creates one with `servers` servers.
    pub(super) fn open(path: &Path, servers: Option<usize>) -> Result<Folder, Error> {
        // The servers inherit this, so nothing that the cluster writes can be read by another user.
        umask(Mode::RWXG | Mode::RWXO);
        create_folder(path).map_err(|error| Error::file("create", path, &error))?;
        let lock = lock(path)?;
        close_server_folders(path);
        let description = match read(path)? {
            Some(found) if servers.is_none_or(|servers| servers == found.current().members.len()) => found,
            Some(found) => {
                return Err(Error::usage(format!(
                    "the cluster in {} has {} servers; while it runs,\n\
                     `add` and `remove` change that. Omit --nodes, or choose another --data.",
                    path.display(),
                    found.current().members.len()
                )));
            }
            None => {
                remove_witnesses(path)?;
                Description {
                    name: format!("{:016x}", rng::next_u64()),
                    servers: servers.unwrap_or(3),
                    started: Some(BTreeSet::new()),
                    membership: None,
                }
            }
        };
        let folder = Folder { path: path.into(), description, lock };
        // Avoid an unnecessary write, so that a cluster can start on a full disk.
        if !fs::metadata(path.join(DESCRIPTION)).is_ok_and(|file| file.len() > 0) {
            write(path, &folder.description)?;
        }
        Ok(folder)
    }

    /// Fails if the folder is no longer at its path, where commands and the next start would look for it.
    pub(super) fn check_in_place(&self) -> Result<(), Error> {
        is_at(&self.lock.0, &self.path.join(LOCK)).then_some(()).ok_or_else(|| {
            let why = "its folder or its lock was deleted or moved";
            Error::failed(format!("the cluster has stopped, because {why}:\n  {}", self.path.display()))
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn name(&self) -> &str {
        &self.description.name
    }

    /// The number of servers that the cluster began with.
    pub(super) fn initial(&self) -> usize {
        self.description.servers
    }

    pub(super) fn membership(&self) -> Membership {
        self.description.current()
    }

    /// True once a membership change has begun. From then on, the servers' logs may contain configurations.
    pub(super) fn has_changed(&self) -> bool {
        self.description.membership.is_some()
    }

    /// Replaces the membership. Returns once that is durable; on failure, nothing changes.
    pub(super) fn set_membership(&mut self, membership: Membership) -> Result<(), Error> {
        let description = Description { membership: Some(membership), ..self.description.clone() };
        write(&self.path, &description)?;
        self.description = description;
        self.membership().members.into_iter().for_each(|server| self.mark(server));
        Ok(())
    }

    /// Marks a server's folder as part of a changed cluster, in case it is ever used without the description.
    fn mark(&self, server: usize) {
        let (folder, original) = (self.of_server(server), Owner::fixed(self.name(), server, self.initial()));
        if self.has_changed() && disk::owner(&folder).is_ok_and(|found| found.as_ref() == Some(&original)) {
            // This may be the failed disk that is being replaced. Otherwise, the server's next start tries again.
            _ = disk::write_owner(&folder, &original.reconfigured());
        }
    }

    /// True if anything is in the place of a server's folder or witness file.
    pub(super) fn has_files_of(&self, server: usize) -> bool {
        let all = [self.of_server(server), witness_file(&self.path, server), retired(&self.path, server)];
        all.iter().any(|path| path.exists())
    }

    /// Sets aside the files of a server that has been removed. The cluster no longer depends on them, and their disk may
    /// have failed, so errors are ignored.
    pub(super) fn retire(&self, server: usize) {
        let aside = retired(&self.path, server);
        // Even an empty folder shows that the ID has been used, should the description be lost.
        _ = fs::rename(self.of_server(server), &aside).or_else(|_| fs::create_dir(&aside));
        _ = fs::remove_file(witness_file(&self.path, server));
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
        self.mark(server);
        let is_new = self.description.started.get_or_insert_default().insert(server);
        if is_new { write(&self.path, &self.description) } else { Ok(()) }
    }
}

fn write(folder: &Path, description: &Description) -> Result<(), Error> {
    let path = folder.join(DESCRIPTION);
    write_whole(&path, &description.encode()).map_err(|error| Error::file("write", &path, &error))
}

/// Where the folder of a removed server is kept.
fn retired(cluster: &Path, server: usize) -> PathBuf {
    cluster.join(format!("{server}.removed"))
}

/// Removes a cluster and all of its data from a folder. Other files are untouched, except that a file or folder
/// with one of the cluster's names is backed up.
pub(crate) fn remove(folder: &Path) -> Result<(), Error> {
    let path = folder.join(DESCRIPTION);
    // An unreadable description must not prevent a new cluster from being created.
    if !path.exists() && from_servers(folder).is_none() {
        return Ok(());
    }
    let _lock = lock(folder)?;
    let data = (0..IDS).flat_map(|server| [folder.join(server.to_string()), retired(folder, server)]);
    for data in data.filter(|data| disk::is_data(data)) {
        match disk::has_only_data(&data) {
            true => removed(&data, fs::remove_dir_all(&data))?,
            false => laboutput::back_up(&data)?,
        }
    }
    // This removes only empty folders.
    (0..IDS).for_each(|server| _ = fs::remove_dir(retired(folder, server)));
    remove_witnesses(folder)?;
    if fs::read(&path).is_ok_and(|text| !text.is_empty() && Description::decode(&text).is_err()) {
        laboutput::back_up(&path)?;
    }
    removed(&path, fs::remove_file(&path))
}

/// Makes room for a new cluster in `folder`. Removes the cluster there if `is_disposable` accepts its name, and backs
/// up the folder if anything else is left.
pub(crate) fn vacate(folder: &Path, is_disposable: impl FnOnce(&str) -> bool) -> Result<(), Error> {
    if read(folder).is_ok_and(|found| found.is_some_and(|found| is_disposable(&found.name))) {
        remove(folder)?;
    }
    if fs::read_dir(folder).into_iter().flatten().flatten().any(|entry| entry.file_name() != LOCK) {
        let _lock = lock(folder)?;
        laboutput::back_up(folder)?;
    }
    Ok(())
}

/// The witness file of a supervised server. It is outside the server's folder, so that it outlives a deletion or a
/// rollback of that folder.
pub(crate) fn witness_file(cluster: &Path, server: usize) -> PathBuf {
    cluster.join(format!("{server}.witness"))
}

/// Removes the witness files of an earlier cluster, which would keep the servers of a new one from starting.
fn remove_witnesses(folder: &Path) -> Result<(), Error> {
    let mut files = (0..IDS).map(|server| witness_file(folder, server));
    files.try_for_each(|file| {
        disk::back_up_unless_witness(&file)?;
        removed(&file, fs::remove_file(&file))
    })
}

fn removed(path: &Path, result: io::Result<()>) -> Result<(), Error> {
    match result {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(Error::file("remove", path, &error)),
        _ => Ok(()),
    }
}

/// The exclusive lock on a cluster's folder.
pub(super) struct Lock(File);

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing the file is not enough: a process that another thread is spawning shares it until it calls `exec`.
        _ = self.0.unlock();
    }
}

pub(super) fn lock(folder: &Path) -> Result<Lock, Error> {
    let path = folder.join(LOCK);
    let file = File::options().write(true).create(true).truncate(false).open(&path);
    let file = file.map_err(|error| Error::file("create", &path, &error))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(Error::usage(format!(
            "the cluster in {} is running; `{}` stops it",
            folder.display(),
            command("stop")
        ))),
        // Some file systems do not support locks.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(Lock(file)),
    }
}

/// Reads the description of the cluster in `folder`; `None` if there is no cluster.
fn read(folder: &Path) -> Result<Option<Description>, Error> {
    const REBUILT: &str = "If you delete this file, it is rebuilt from the servers' data.";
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
    let mut found = Description::decode(&text).map_err(|unreadable| {
        Error::failed(match unreadable {
            Unreadable::Damaged(error) => format!("{} is damaged: {error}\n{REBUILT}", path.display()),
            Unreadable::Version(version) => {
                format!("{} has version {version}, which needs a later release of the kit", path.display())
            }
        })
    })?;
    if is_outdated(&found, folder) {
        return Err(Error::failed(format!(
            "{} is older than the last membership change.\n{REBUILT}",
            path.display()
        )));
    }
    if found.started.is_none() {
        found.started = from_servers(folder).and_then(|from_servers| from_servers.started);
    }
    Ok(Some(found))
}

/// True if the servers' files show a membership change that `description` does not know of.
fn is_outdated(description: &Description, folder: &Path) -> bool {
    let Some(actual) = from_servers(folder).and_then(|found| found.membership) else { return false };
    let is_retired = |server: &usize| !actual.members.contains(server) && retired(folder, *server).exists();
    description
        .membership
        .as_ref()
        .is_none_or(|recorded| recorded.next < actual.next || recorded.members.iter().any(is_retired))
}

/// Reconstructs the description from the servers' folders; `None` if there are none.
fn from_servers(folder: &Path) -> Option<Description> {
    let owner = |server: usize| disk::owner(&folder.join(server.to_string())).ok().flatten();
    let owner = (0..IDS).filter_map(owner).min_by_key(|owner| owner.initial.is_none())?;
    let Owner { cluster, servers, .. } = owner.original();
    let membership = owner.initial.map(|_| membership_from_files(folder));
    let description = Description { name: cluster, servers, started: None, membership };
    // Servers whose folders are missing may also have run.
    Some(Description { started: Some(description.current().members), ..description })
}

/// Reconstructs the membership of a changed cluster. A server whose change was in progress is kept, voter or not.
fn membership_from_files(folder: &Path) -> Membership {
    let is_member = |&server: &usize| {
        disk::is_data(&folder.join(server.to_string())) || witness_file(folder, server).exists()
    };
    let last = (0..IDS).rfind(|server| is_member(server) || retired(folder, *server).exists());
    // The other servers remember a removed one even after its folder has been deleted.
    let last =
        (0..IDS).map(|server| disk::highest_id_seen(&witness_file(folder, server))).fold(last, Ord::max);
    Membership {
        members: (0..IDS).filter(is_member).collect(),
        next: last.map_or(0, |last| last + 1),
        change: None,
    }
}

/// Keeps other users out of the servers' existing folders, such as those that were restored from a backup.
fn close_server_folders(cluster: &Path) {
    for entry in fs::read_dir(cluster).into_iter().flatten().flatten() {
        if entry.path().join("server.json").is_file() {
            // Some file systems have no permissions.
            _ = chmod(entry.path(), Mode::RWXU);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_released_even_if_its_file_is_shared() {
        let folder = tempfile::tempdir().unwrap();
        let held = lock(folder.path()).unwrap();
        let _inherited = held.0.try_clone().unwrap();
        assert!(lock(folder.path()).is_err());
        drop(held);
        assert!(lock(folder.path()).is_ok());
    }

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
