//! Starts threads. Unlike those of std, these functions return an error if the machine refuses one.

use std::io;
use std::thread::{Builder, JoinHandle, Scope, ScopedJoinHandle};

use labgrading::early_exit::Shortage;

use crate::error::Error;

/// Like [`std::thread::spawn`].
pub(crate) fn spawn<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<JoinHandle<T>, Error> {
    Builder::new().spawn(work).map_err(refused)
}

/// Like [`Scope::spawn`].
///
/// # Errors
///
/// If the machine refuses the thread.
pub fn spawn_scoped<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    work: impl FnOnce() -> T + Send + 'scope,
) -> Result<ScopedJoinHandle<'scope, T>, Error> {
    Builder::new().spawn_scoped(scope, work).map_err(refused)
}

fn refused(_: io::Error) -> Error {
    Error::shortage("this command cannot continue.", Shortage::Threads)
}
