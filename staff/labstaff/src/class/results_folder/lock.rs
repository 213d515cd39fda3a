//! The lock on a results folder. No command holds it while it builds or runs a submission, so shards do not wait long.

use std::fs::{self, File, TryLockError};
use std::path::Path;

use lab::Error;
use lab::terminal::file_lock::wait_for_lock;

const FILE: &str = ".raftlab-lock";

const WAITING: &str = "waiting for another command on this results folder";

/// Dropping it releases the lock. So does the end of the process. On a drive without locks it holds nothing, and
/// `conflicts.rs` finds the decisions of commands that have overlapped.
pub(crate) struct Lock {
    _file: Option<File>,
}

impl Lock {
    /// Waits until no other command reads or writes the folder `out`, which is created if necessary.
    pub(crate) fn for_writing(out: &Path) -> Result<Lock, Error> {
        fs::create_dir_all(out).map_err(|error| Error::file("create", out, &error))?;
        let path = out.join(FILE);
        let file = File::options().write(true).create(true).truncate(false).open(&path);
        // A colleague may own the file. A local file system can lock it without write access.
        let file = file.or_else(|error| File::open(&path).or(Err(error)));
        Lock::take(file.map_err(|error| Error::file("create", &path, &error))?, File::try_lock)
    }

    /// Waits until no other command writes the folder. It creates no file.
    pub(crate) fn for_reading(out: &Path) -> Result<Lock, Error> {
        match File::open(out.join(FILE)) {
            Ok(file) => Lock::take(file, File::try_lock_shared),
            Err(_) => Ok(Lock { _file: None }),
        }
    }

    fn take(file: File, try_lock: fn(&File) -> Result<(), TryLockError>) -> Result<Lock, Error> {
        let is_held = wait_for_lock(|| try_lock(&file), WAITING)?;
        Ok(Lock { _file: is_held.then_some(file) })
    }
}
