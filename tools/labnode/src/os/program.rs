//! This program, which a supervisor runs once more for each server, and the signals that end it.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use rustix::process::{Resource, getrlimit};
use signal_hook::consts::TERM_SIGNALS;

use super::files::is_at;
use crate::error::Error;

/// The address space that a server needs, in megabytes. Each connection has a thread, and so a stack.
const ADDRESS_SPACE_MIN: u64 = 1000;

/// The program as it was when this process started. A build may replace the file at its path.
pub(crate) struct Program {
    path: PathBuf,
    file: File,
}

impl Program {
    /// Finds the program, and checks that it has the memory to run as a server.
    pub(crate) fn current() -> Result<Program, Error> {
        if let Some(limit) = address_space().filter(|&limit| limit < ADDRESS_SPACE_MIN) {
            return Err(Error::failed(format!(
                "a server needs {ADDRESS_SPACE_MIN} MB of virtual memory, but `ulimit -v` allows {limit} MB.\n\
                 Raise that limit, and try again."
            )));
        }
        let path = std::env::current_exe().map_err(Error::cannot("find this program"))?;
        Ok(Program { file: File::open(&path).map_err(|error| Error::file("open", &path, &error))?, path })
    }

    /// Returns a command that runs the program, unless it has changed: new code has not passed the probe.
    pub(crate) fn command(&self) -> Result<Command, Error> {
        let is_same = |new: Vec<u8>| {
            let mut old = vec![0; new.len()];
            self.file.read_exact_at(&mut old, 0).is_ok() && old == new
        };
        if !is_at(&self.file, &self.path) && !fs::read(&self.path).is_ok_and(is_same) {
            return Err(Error::failed(
                "the cluster's program has been rebuilt or deleted, but all servers must run\n\
                 the same code. Stop the cluster, and start it again.",
            ));
        }
        let mut command = Command::new(&self.path);
        // By default, glibc reserves 64 MB for each of up to eight arenas per core.
        command.envs(address_space().map(|_| ("MALLOC_ARENA_MAX", "2")));
        Ok(command)
    }
}

/// The limit on virtual memory, in megabytes.
fn address_space() -> Option<u64> {
    getrlimit(Resource::As).current.map(|bytes| bytes >> 20)
}

/// Returns a flag that Ctrl-C and the other termination signals set from now on, instead of ending the process.
pub(crate) fn termination_flag() -> Result<Arc<AtomicBool>, Error> {
    let flag = Arc::<AtomicBool>::default();
    for &signal in TERM_SIGNALS {
        signal_hook::flag::register(signal, flag.clone()).map_err(Error::cannot("handle signals"))?;
    }
    Ok(flag)
}
